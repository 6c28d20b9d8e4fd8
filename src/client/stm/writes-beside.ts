// Stops a transaction whose function conflicts with itself: it reads a key through its attempt, and writes that key
// beside the attempt, directly with the client. Each retry would repeat the write (docs/design/recipes.md).
//
// Invariant: only a write from the function's own async context is refused or stops the transaction. The writes of other
// tasks can only cause the next attempt to be observed. A task that the function has started shares that context, so a write
// is refused only if the function seems to wait for it.

import { clientErrors, type RpcError } from '../../errors.js';
import { nameOf } from '../base/bytes.js';
import { withEither } from '../base/cancellation.js';
import { untilWoken } from '../base/timing.js';
import { warnOnce } from '../base/warnings.js';
import type { Connection } from '../connection/connection.js';
import type { CallOptions } from '../connection/options.js';
import { affects, type Change, type Observer, type SentWrite, type SentWrites } from '../connection/sent-writes.js';

/** After this many conflicts, attempts are observed even if no write of the client explains them. */
const UNOBSERVED_CONFLICTS_MAX = 3;
/** The conflicts in a row that a function may cause with writes which could not be refused beforehand. */
const OWN_CONFLICTS_MAX = 5;
/** How long a repeated write is held back. A function that has not ended by then is taken to wait for it. */
const HOLD_MS = 1_000;

const COMMITTED_BESIDE =
  'a transaction has committed, but its function also writes a key directly that it has read, and has run more than once: write through the attempt';

/** What an attempt has done so far. Keys are given as their `nameOf`, relative to the namespace. */
export interface Footprint {
  /** The revision of its reads, or 0 before the first response. */
  readonly revision: number;
  /** Undefined for a key that does not exist. */
  readonly reads: ReadonlyMap<string, { readonly modRevision: number } | undefined>;
  readonly writes: ReadonlyMap<string, unknown>;
}

/** The calls that an attempt makes to its detector. */
export interface AttemptHooks {
  /** Its revision is now fixed, so a write from now on can conflict with it. */
  onSnapshot(): void;
  /** Sends its commit with `send`. Throws instead if the attempt must not commit. */
  commit<T>(send: () => Promise<T>): Promise<T>;
}

/** The keys that an attempt has read and the client has changed since, with the mod revision that it has read. */
type Overwritten = ReadonlyMap<string, number>;

/** The connection and the signal of a transaction. */
interface Call {
  readonly connection: Connection;
  readonly signal: AbortSignal | undefined;
}

/** Follows one attempt. */
class Watch implements AttemptHooks {
  /** Set if a write was refused. The attempt then sends no commit. */
  refusedKey: string | undefined;
  readonly #call: Call;
  readonly #sent: SentWrites;
  readonly #prefix: string;
  readonly #footprint: () => Footprint;
  readonly #suspects: Overwritten;
  /** The writes that are held back while the function runs, and afterwards the commit that waits for them. */
  readonly #waiting = new Set<() => void>();
  /** The number of writes that were not sent at once, and have not ended. */
  #delayed = 0;
  /** The writes of the function. Undefined if the attempt is not observed. */
  #own: SentWrite[] | undefined;
  /** The positions in the client's writes at the snapshot and at the commit, if the attempt is not observed. */
  #start: number | undefined;
  #stop: number | undefined;
  #phase: 'running' | 'committing' | 'ended' = 'running';

  constructor(call: Call, sent: SentWrites, prefix: string, footprint: () => Footprint, suspects: Overwritten) {
    this.#call = call;
    this.#sent = sent;
    this.#prefix = prefix;
    this.#footprint = footprint;
    this.#suspects = suspects;
  }

  async run<T>(isObserved: boolean, attempt: () => Promise<T>): Promise<T> {
    if (isObserved) this.#own = [];
    try {
      return await (isObserved ? this.#sent.observe(this.#observer, attempt) : attempt());
    } finally {
      this.#enter('ended');
    }
  }

  #enter(phase: 'committing' | 'ended'): void {
    if (this.#start !== undefined) this.#stop ??= this.#sent.stop();
    if (this.#phase !== 'ended') this.#phase = phase;
    this.#wake();
  }

  onSnapshot(): void {
    if (this.#own === undefined && this.#phase === 'running') this.#start ??= this.#sent.start();
  }

  commit<T>(send: () => Promise<T>): Promise<T> {
    if (this.refusedKey !== undefined) throw errorOf(this.refusedKey);
    this.#enter('committing');
    const sendUnobserved = (): Promise<T> => this.#sent.unobserved(this.#observer, send);
    if (this.#delayed === 0) return sendUnobserved();
    // The commit must not overtake a write that would have made it conflict.
    return this.#wait().then(sendUnobserved);
  }

  /** Resolves after HOLD_MS or at `#wake`, and at once if the transaction or a write is interrupted. */
  async #wait(writeSignal?: AbortSignal): Promise<void> {
    const { connection, signal } = this.#call;
    if (connection.closed || signal?.aborted || writeSignal?.aborted) return;
    await withEither(signal, writeSignal, (either) =>
      untilWoken(connection.environment, this.#waiting, HOLD_MS, either),
    );
  }

  #wake(): void {
    for (const wake of this.#waiting) wake();
  }

  readonly #observer: Observer = (write, options) => {
    if (this.#phase === 'ended') return undefined;
    this.#own?.push(write);
    return this.#repeatedKey(write.changes) === undefined ? undefined : this.#admit(write, options);
  };

  async #admit(write: SentWrite, options: CallOptions): Promise<void> {
    this.#delayed++;
    void write.ended().then(() => {
      if (--this.#delayed === 0) this.#wake();
    });
    // A conditional write may change nothing this time. If that cannot be found out, it is sent.
    const key = this.#repeatedKey(await write.predict(options).catch(() => []));
    if (key === undefined) return;
    await this.#wait(options.signal);
    if (this.#phase !== 'running' || options.signal?.aborted) return;
    this.refusedKey = key;
    throw errorOf(key);
  }

  /** A key whose write has made the previous attempt conflict, and with which `changes` would do the same to this one. */
  #repeatedKey(changes: readonly Change[]): string | undefined {
    const { revision, reads } = this.#footprint();
    if (this.#phase !== 'running' || revision === 0) return undefined;
    for (const [name, modRevision] of this.#suspects) {
      const read = reads.get(name);
      // The function has restored the key, as by creating and deleting it, so the conflict had another cause.
      if (reads.has(name) && (read?.modRevision ?? 0) === modRevision) continue;
      const effective = changes.filter(({ isDeletion }) => !isDeletion || read !== undefined);
      if (effective.some((change) => affects(change, this.#prefix + name))) return name;
    }
    return undefined;
  }

  /** By the function if the attempt was observed, and otherwise by any task of the client. */
  overwritten(): Overwritten {
    const { revision, reads } = this.#footprint();
    const writes = this.#own ?? this.#sent.between(this.#start ?? 0, this.#stop ?? 0);
    const changes = writes.flatMap((write) => ((write.revision ?? revision + 1) > revision ? write.changes : []));
    const found = new Map<string, number>();
    for (const [name, read] of reads) {
      const last = changes.findLast((change) => affects(change, this.#prefix + name));
      if (last !== undefined && (read !== undefined || !last.isDeletion)) found.set(name, read?.modRevision ?? 0);
    }
    return found;
  }
}

const errorOf = (name: string): RpcError => clientErrors.wroteBeside(Buffer.from(name, 'latin1').toString());

const NONE: Overwritten = new Map();

/** Follows the attempts of one transaction. Calls of `attempt` must not overlap. */
export class WritesBeside {
  readonly #call: Call;
  readonly #sent: SentWrites | undefined;
  readonly #prefix: string;
  /** The keys that the next attempt's function may not overwrite again. */
  #suspects = NONE;
  #isObserved = false;
  #conflicts = 0;
  /** The conflicts in a row that writes of the client explain. */
  #ownConflicts = 0;
  /** A key that the function is known to have overwritten in some attempt. */
  #provenKey: string | undefined;

  constructor(connection: Connection, signal: AbortSignal | undefined) {
    const { namespace, sentWrites } = connection;
    this.#call = { connection, signal };
    this.#sent = namespace?.root.sentWrites ?? sentWrites;
    this.#prefix = namespace === undefined ? '' : nameOf(namespace.prefix);
  }

  /** The error for a transaction that gives up, if its function is known to have caused a conflict. */
  get error(): RpcError | undefined {
    return this.#provenKey === undefined ? undefined : errorOf(this.#provenKey);
  }

  /**
   * Runs one attempt, which resolves to undefined after a conflict. Rejects with ABORTED if its function repeats a write
   * beside it, whatever the function has done with the error of that write.
   */
  async attempt<T>(
    footprint: () => Footprint,
    run: (hooks: AttemptHooks | undefined) => Promise<T | undefined>,
  ): Promise<T | undefined> {
    if (this.#sent === undefined) return run(undefined);
    const watch = new Watch(this.#call, this.#sent, this.#prefix, footprint, this.#suspects);
    let result: T | undefined;
    try {
      result = await watch.run(this.#isObserved, () => run(watch));
    } catch (error) {
      if (watch.refusedKey === undefined) throw error;
    }
    if (watch.refusedKey !== undefined) throw errorOf(watch.refusedKey);
    if (result !== undefined && this.#suspects.size === 0) return result;
    const overwritten = watch.overwritten();
    // An attempt with suspects is observed, so these are the function's own writes, which it has not waited for.
    const repeated = [...overwritten.keys()].find((name) => this.#suspects.has(name));
    if (result === undefined) {
      if (repeated !== undefined) throw errorOf(repeated);
      this.#conflicted(overwritten, footprint());
    } else if (repeated !== undefined) warnOnce('HEXKEEP_WRITE_BESIDE', COMMITTED_BESIDE);
    return result;
  }

  #conflicted(overwritten: Overwritten, { writes }: Footprint): void {
    const [key] = overwritten.keys();
    this.#ownConflicts = key === undefined ? 0 : this.#ownConflicts + 1;
    if (this.#isObserved) this.#provenKey ??= key;
    if (key !== undefined && this.#ownConflicts >= OWN_CONFLICTS_MAX) throw errorOf(key);
    // A function that also writes the key through its attempt has not merely missed the attempt. It may cause a few
    // conflicts on purpose, as a test does.
    this.#suspects = new Map([...overwritten].filter(([name]) => !writes.has(name)));
    this.#isObserved ||= ++this.#conflicts >= UNOBSERVED_CONFLICTS_MAX || this.#suspects.size > 0;
  }
}
