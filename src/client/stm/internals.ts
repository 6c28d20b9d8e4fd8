// The inside of a `StmAttempt`: its read set, its write set and its commit, and the way in which the library reaches them.

import type { CompareInit } from '../../../proto/gen/rpc.js';
import { check, type Kind } from '../base/arguments.js';
import { nameOf } from '../base/bytes.js';
import { withCallerStack } from '../base/caller-stack.js';
import type { Connection } from '../connection/connection.js';
import { type DirectRead, DirectReads, forgettingReads } from '../connection/direct-reads.js';
import { inScope, type WriteScope } from '../connection/direct-writes.js';
import { resolveGuard } from '../connection/guard.js';
import { rootOf } from '../connection/namespace.js';
import type { CallOptions } from '../connection/options.js';
import type { Kv } from '../kv/kv.js';
import { Committer, committedOrThrow } from './commit.js';
import { expectUnchanged } from './direct-comparisons.js';
import { MisuseDetector } from './misuse.js';
import { ReadSet } from './read-set.js';
import { isKnownAsOneCluster, verifyOneCluster } from './same-cluster.js';
import { type Included, type Write, WriteSet } from './write-set.js';

/** What several attempts that share a commit have read and written so far. */
export interface OuterAttempt {
  readonly reads: ReadSet;
  readonly writes: WriteSet;
}

export class AttemptInternals {
  readonly kv: Kv;
  /** The timeout and the signal of its requests. */
  readonly options: CallOptions;
  readonly guards: readonly CompareInit[];
  readonly reads: ReadSet;
  readonly writes: WriteSet;
  readonly misuse: MisuseDetector;
  #committer: Committer | undefined;
  #connection: Connection | undefined;
  #directReads: DirectReads | undefined;
  /** The keys that the function has written after it had read them only with the client, by their `nameOf`. */
  readonly #writtenAfterDirectRead = new Map<string, Uint8Array>();
  /** The other clients whose cluster the commit verifies. */
  #otherClients: Set<Connection> | undefined;

  /** An attempt that is nested in `outer` shares its read set, and sees its writes. */
  constructor(kv: Kv, options: CallOptions, guards: readonly CompareInit[], outer: OuterAttempt | undefined) {
    this.kv = kv;
    this.options = options;
    this.guards = guards.map(resolveGuard);
    this.reads = outer?.reads ?? new ReadSet(kv);
    this.writes = new WriteSet(outer?.writes);
    this.misuse = new MisuseDetector(this.reads, this.writes);
  }

  /** A nested attempt never needs one. */
  get committer(): Committer {
    this.#committer ??= new Committer(this);
    return this.#committer;
  }

  /** Undefined until its function starts. */
  get connection(): Connection | undefined {
    return this.#connection;
  }

  /** A read of the program. The caller passes the promise that the program gets to `misuse.asRead`. */
  async read(key: Uint8Array, options: CallOptions): Promise<Uint8Array | undefined> {
    const { reads, writes, misuse } = this;
    const name = nameOf(key);
    const written = writes.visible(name);
    const step = misuse.onRead(name);
    step.isInFlight = true;
    try {
      await (written !== undefined || reads.has(name) ? undefined : reads.fetch(key, name, this.options, options));
    } catch (error) {
      misuse.onReadFailed(name, error);
      throw error;
    }
    step.isInFlight = false;
    if (written !== undefined) return written.value && Buffer.from(written.value);
    const value = reads.get(name)?.value;
    // Nested attempts share these bytes with each other and with a cache.
    return writes.outer === undefined ? value : value && Buffer.from(value);
  }

  /** A put or a deletion of the program. */
  write(name: string, write: Write): void {
    this.misuse.onWrite(name);
    if (!this.misuse.hasRead(name)) this.#noteDirectRead(name, write.key);
    this.writes.set(name, write);
  }

  #noteDirectRead(name: string, key: Uint8Array): void {
    if (this.#directReads?.get(key) === undefined) return;
    // The store has not seen the writes of the calls that share this commit.
    if (this.writes.outer?.visible(name) !== undefined) this.misuse.refuseLostUpdate(name);
    this.#writtenAfterDirectRead.set(name, key);
  }

  /** Whether the commit compares the key with a direct read of it. */
  verifiesDirectRead(name: string): boolean {
    return this.#writtenAfterDirectRead.has(name);
  }

  /** A change since such a read is a conflict too, unless the function has also written the key directly. */
  #verifyDirectReads(directReads: DirectReads): void {
    if (this.#writtenAfterDirectRead.size === 0) return;
    const direct = new Map<string, DirectRead>();
    for (const [name, key] of this.#writtenAfterDirectRead) {
      const read = directReads.get(key);
      if (read === undefined) this.#writtenAfterDirectRead.delete(name);
      else direct.set(name, read);
    }
    expectUnchanged(this.reads, direct, this.writes.outer !== undefined);
  }

  /** Throws TypeError if `other` is known to use another cluster. While that is unknown, the commit finds it out first. */
  requireClusterOf(other: Connection): void {
    if (this.#connection === undefined) return;
    const roots = [rootOf(this.#connection), rootOf(other)] as const;
    if (roots[0] === roots[1] || isKnownAsOneCluster(roots) || this.#otherClients?.has(roots[1])) return;
    this.#otherClients ??= new Set();
    this.#otherClients.add(roots[1]);
    this.writes.require(() => verifyOneCluster(roots, this.options));
  }

  /** Runs the attempt's function, without a commit. */
  async act<T>(connection: Connection, action: () => Promise<T> | T): Promise<T> {
    const directReads = new DirectReads(connection);
    this.#connection = connection;
    this.#directReads = directReads;
    try {
      const result = await this.misuse.run(connection.environment, () => directReads.run(action));
      this.#verifyDirectReads(directReads);
      return result;
    } finally {
      directReads.end();
    }
  }

  /** Runs the attempt's function and commits. Resolves to undefined after a conflict. The function and its parts run in `scope`. */
  async run<T>(
    connection: Connection,
    action: () => Promise<T> | T,
    scope?: WriteScope,
  ): Promise<{ readonly result: T } | undefined> {
    this.committer.scopeOfParts = scope;
    const result = await this.act(
      connection,
      scope === undefined ? action : () => inScope(forgettingReads(scope), action),
    );
    try {
      return committedOrThrow(await this.committer.commit()) ? { result } : undefined;
    } catch (error) {
      throw withCallerStack(error);
    }
  }
}

/** Registered globally, because a program may load both the ES module and the CommonJS build. */
export const INTERNALS = Symbol.for('hexkeep.attemptInternals');

/** A `StmAttempt`, as far as this file needs to know it. */
interface Attempt {
  include(part: Included): void;
}

/** The result may belong to another copy of the library, so call its methods, and do not test its class. */
export function internalsOf(attempt: Attempt): AttemptInternals {
  const internals = (attempt as { readonly [INTERNALS]?: AttemptInternals })[INTERNALS];
  if (internals !== undefined) return internals;
  throw new TypeError('the attempt belongs to another release of the library: use one release for both');
}

const stmAttempt: Kind = {
  takes: 'the attempt that atomically passes to its function',
  accepts: (value) => typeof (value as { include?: unknown } | null)?.include === 'function',
};

/**
 * Refuses with TypeError an attempt that commits to another cluster than that of a recipe, at once or before the
 * commit. Any namespace will do, because recipes use absolute keys.
 */
export function checkAttempt(attempt: Attempt, connection: Connection): void {
  check('attempt', attempt, stmAttempt);
  internalsOf(attempt).requireClusterOf(connection);
}
