// Software transactional memory: a function reads and writes keys, the commit verifies that nothing it read has changed, and a
// conflict runs the function again.

import type { KeyValue } from '../../proto/gen/kv.js';
import { Compare, type CompareInit, type RequestOpInit } from '../../proto/gen/rpc.js';
import { Code, clientErrors, errors, RpcError } from '../errors.js';
import {
  callback,
  check,
  checkMessage,
  checkOptions,
  type Fields,
  flag,
  id,
  type Kind,
  record,
  trailingOptions,
  wholeNumber,
} from './arguments.js';
import { type Bytes, nameOf, toBytes } from './bytes.js';
import { withCallerStack } from './caller-stack.js';
import type { Connection } from './connection/connection.js';
import { type CallOptions, callOptions } from './connection/options.js';
import { pause, withEither } from './connection/timing.js';
import { resolveGuard } from './guard.js';
import type { Kv } from './kv.js';
import { op, when } from './txn.js';

/** `timeoutMs` applies to each request of an attempt. Use `signal` to limit the whole transaction. */
export interface StmOptions extends CallOptions {
  /** The transaction fails with ABORTED after this many conflicts. Default: 100. */
  readonly attemptsMax?: number;
  /**
   * Comparisons that must hold at the commit, usually `lock.guard()`. If one does not, nothing is written and the transaction
   * fails with FAILED_PRECONDITION.
   */
  readonly guard?: CompareInit | readonly CompareInit[];
}

const comparisons: Kind = {
  takes: 'a comparison such as lock.guard(), or an array of comparisons',
  accepts: (value) => [value].flat().every((one) => record.accepts(one) && !('token' in (one as object))),
};
const stmOptions: Fields<StmOptions> = { ...callOptions, attemptsMax: wholeNumber, guard: comparisons };

const PAUSE_MS_MIN = 2;
const PAUSE_MS_MAX = 200;
const LATE_WRITE = 'a put or delete is not part of the commit, which has begun: await all work inside atomically';

interface Write {
  readonly key: Uint8Array;
  /** Undefined for a deletion. */
  readonly value: Uint8Array | undefined;
  /** The lease to attach, or 0n for none. Undefined keeps the lease that the key has. */
  readonly lease: bigint | undefined;
}

/** The current lease of each of some keys, or 0n if a key has none or does not exist. */
type LeasesByWrite = ReadonlyMap<Write, bigint>;

/** What a recipe adds to a commit, such as the acknowledgement of a job. */
export interface StmPart {
  readonly op: RequestOpInit;
  /** Has the effect of `StmOptions.guard`. */
  readonly guard?: CompareInit | readonly CompareInit[];
  /** Called once the commit has succeeded. */
  readonly onCommit?: () => void;
}

export const stmAttempt: Kind = {
  takes: 'the attempt that atomically passes to its function',
  accepts: (value) => typeof (value as { include?: unknown } | null)?.include === 'function',
};

/**
 * The reads and writes of one attempt. Reads may overlap. All of them see the revision of the first response, plus the
 * writes that the attempt made before the read was called.
 *
 * Await all work inside the action. A `put` or `delete` after the commit has begun is not committed, and emits the
 * process warning HEXKEEP_LATE_WRITE.
 */
export class StmAttempt {
  readonly #kv: Kv;
  readonly #options: CallOptions;
  readonly #guards: CompareInit[];
  /** Invariant: each entry is the state of its key at `#revision`. */
  readonly #reads = new Map<string, KeyValue | undefined>();
  readonly #writes = new Map<string, Write>();
  readonly #included: ((options: CallOptions) => StmPart | Promise<StmPart>)[] = [];
  #parts: readonly StmPart[] = [];
  #hasEnded = false;
  /** What `commit` sends. It may take several requests, and none of them may include a later write. */
  #committed: ReadonlyMap<string, Write> = new Map();
  #warnsOfWrite = false;
  /** 0 until the first response, and constant afterwards. */
  #revision = 0;

  constructor(kv: Kv, options: CallOptions, guards: readonly CompareInit[] = []) {
    this.#kv = kv;
    this.#options = options;
    this.#guards = guards.map(resolveGuard);
  }

  /** The value of a key, or undefined if the key does not exist. */
  get(key: Bytes, options?: CallOptions): Promise<Uint8Array | undefined>;
  get(key: Bytes): Promise<Uint8Array | undefined>;
  async get(key: Bytes, ...rest: unknown[]): Promise<Uint8Array | undefined> {
    const bytes = toBytes(key);
    const options = trailingOptions<CallOptions>(rest, callOptions);
    const name = nameOf(bytes);
    const written = this.#writes.get(name);
    if (written !== undefined) return written.value;
    if (!this.#reads.has(name)) await this.#read(bytes, name, options);
    return this.#reads.get(name)?.value;
  }

  async #read(key: Uint8Array, name: string, own: CallOptions): Promise<void> {
    const { timeoutMs = this.#options.timeoutMs } = own;
    const revision = this.#revision;
    const { kvs, header } = await withEither(this.#options.signal, own.signal, (signal) =>
      this.#kv.range(key, Buffer.concat([key, Buffer.of(0)]), {
        ...(timeoutMs !== undefined && { timeoutMs }),
        ...(signal !== undefined && { signal }),
        revision,
      }),
    );
    const [kv] = kvs;
    const readAt = revision > 0 ? revision : (header?.revision ?? 0);
    if (this.#revision === 0) this.#revision = readAt;
    // An overlapping read may have set another revision. The response shows the key's state from its last change up to
    // `readAt`. It does not show since when a key has been missing.
    const isInSnapshot =
      readAt === this.#revision || (readAt > this.#revision && kv !== undefined && kv.modRevision <= this.#revision);
    if (isInSnapshot) this.#reads.set(name, kv);
    else await this.#read(key, name, own);
  }

  /**
   * Sets a key's value. Unlike `Kv.put`, it keeps the key's lease, and so the remaining time to live. `lease` attaches
   * another lease, and `keepLease: false` makes the key permanent.
   *
   * Keeping the lease requires permission to read the key.
   */
  put(key: Bytes, value: Bytes, options: { readonly lease?: bigint; readonly keepLease?: boolean } = {}): void {
    const bytes = toBytes(key);
    checkOptions(options, { lease: id, keepLease: flag });
    if (options.lease !== undefined && options.keepLease === true)
      throw new TypeError('options.lease and options.keepLease are mutually exclusive');
    const name = nameOf(bytes);
    const lease = options.lease ?? (options.keepLease === false ? 0n : this.#writes.get(name)?.lease);
    this.#write(name, { key: bytes, value: toBytes(value, 'value'), lease });
  }

  delete(key: Bytes): void;
  delete(key: Bytes, ...rest: unknown[]): void {
    const bytes = toBytes(key);
    trailingOptions(rest, {});
    this.#write(nameOf(bytes), { key: bytes, value: undefined, lease: 0n });
  }

  #write(name: string, write: Write): void {
    // Nothing awaits the code that writes so late, so an error would end the process.
    if (this.#warnsOfWrite) process.emitWarning(LATE_WRITE, { code: 'HEXKEEP_LATE_WRITE' });
    this.#warnsOfWrite = false;
    this.#writes.set(name, write);
  }

  /**
   * Adds an operation to the commit. `part` is called just before the commit, with the options for its requests. The
   * attempt's reads do not see what the operation writes. Throws TypeError once the commit has begun.
   */
  include(part: (options: CallOptions) => StmPart | Promise<StmPart>): void {
    check('part', part, callback);
    if (this.#hasEnded) throw new TypeError('the attempt has ended: use it only inside the function of atomically');
    this.#included.push(part);
  }

  /** Resolves to false if a key that was read has changed. Rejects with FAILED_PRECONDITION if a guard does not hold. */
  async commit(): Promise<boolean> {
    this.#hasEnded = true;
    if (this.#included.length > 0) this.#parts = await Promise.all(this.#included.map((part) => part(this.#options)));
    this.#committed = new Map(this.#writes);
    this.#warnsOfWrite = true;
    this.#guards.push(...this.#parts.flatMap(({ guard = [] }) => guard));
    // An attempt without writes cannot conflict, because all its reads saw one revision.
    const isReadOnly = this.#writes.size === 0 && this.#parts.length === 0;
    if (!isReadOnly && (await this.#commitWrites())) {
      for (const { onCommit } of this.#parts) onCommit?.();
      return true;
    }
    await this.#checkGuards();
    return isReadOnly;
  }

  /**
   * Commits the buffered writes. A put can only keep the lease of a key that exists, and the attempt knows nothing
   * about keys that it has not read. The commit assumes that those have no lease and verifies that, so the usual case
   * needs no additional request.
   */
  async #commitWrites(): Promise<boolean> {
    const unread = [...this.#committed].flatMap(([name, write]) =>
      write.lease === undefined && !this.#reads.has(name) ? [write] : [],
    );
    try {
      const first = await this.#send(new Map(unread.map((write) => [write, 0n])), true);
      if (first.succeeded || [...first.leases.values()].every((lease) => lease === 0n)) return first.succeeded;
      return (await this.#send(first.leases, true)).succeeded;
    } catch (error) {
      // The comparisons of leases can exceed the server's limit on operations, and they need permission to read.
      if (unread.length === 0 || !(errors.tooManyOps.is(error) || isDenied(error))) throw error;
      return this.#commitUnverified(unread);
    }
  }

  /** Reads the leases of `unread` in separate requests before the commit. A key that the user may not read loses its lease. */
  async #commitUnverified(unread: readonly Write[]): Promise<boolean> {
    const leaseOf = async (write: Write): Promise<[Write, bigint]> => {
      try {
        return [write, (await this.#kv.get(write.key, { ...this.#options, keysOnly: true }))?.lease ?? 0n];
      } catch (error) {
        if (!isDenied(error)) throw error;
        return [write, 0n];
      }
    };
    try {
      return (await this.#send(new Map(await Promise.all(unread.map(leaseOf))), false)).succeeded;
    } catch (error) {
      // A key whose lease was to be kept has been deleted since it was read.
      if (errors.keyNotFound.is(error)) return false;
      throw error;
    }
  }

  /** With `verify`, the transaction fails unless the keys have the `assumed` leases, and then returns their actual leases. */
  async #send(assumed: LeasesByWrite, verify: boolean): Promise<{ succeeded: boolean; leases: LeasesByWrite }> {
    const verified = verify ? [...assumed] : [];
    const unchanged = [...this.#reads].map(([name, kv]) =>
      when.modRevision(Buffer.from(name, 'latin1'), '=', kv?.modRevision ?? 0),
    );
    const ops = [...this.#committed].map(([name, write]) =>
      operationOf(write, assumed.get(write) ?? this.#reads.get(name)?.lease ?? 0n),
    );
    const { succeeded, responses } = await this.#kv
      .txn()
      .if(...unchanged, ...verified.map(([{ key }, lease]) => when.lease(key, '=', lease)), ...this.#guards)
      .do(...ops, ...this.#parts.map((part) => part.op))
      .else(...verified.map(([{ key }]) => op.get(key, { keysOnly: true })))
      .commit(this.#options);
    const leases = new Map(verified.map(([write], i) => [write, responses[i]?.responseRange?.kvs[0]?.lease ?? 0n]));
    return { succeeded, leases };
  }

  async #checkGuards(): Promise<void> {
    const [first] = this.#guards;
    if (first === undefined) return;
    // etcd evaluates a transaction without operations on a member's local state. The read makes it linearizable.
    const read = { requestRange: { key: first.key, countOnly: true } };
    const txn = this.#kv.txn().if(...this.#guards);
    if ((await txn.do(read).commit(this.#options)).succeeded) return;
    throw clientErrors.guardFailed();
  }
}

function operationOf({ key, value, lease }: Write, currentLease: bigint): RequestOpInit {
  if (value === undefined) return op.delete(key);
  return op.put(key, value, lease === undefined ? { keepLease: currentLease !== 0n } : { lease });
}

const isDenied = (error: unknown): boolean => error instanceof RpcError && error.code === Code.permissionDenied;
/** The revision of the first read has been compacted, or the member that served a later read does not have it. */
const isRevisionMissing = (error: unknown): boolean => errors.compacted.is(error) || errors.futureRevision.is(error);

/** See `Client.atomically`. */
export async function atomically<T>(
  connection: Connection,
  kv: Kv,
  action: (attempt: StmAttempt) => Promise<T> | T,
  stm: StmOptions = {},
): Promise<T> {
  check('action', action, callback);
  checkOptions(stm, stmOptions);
  const { attemptsMax = 100, guard = [], ...options } = stm;
  const guards = [guard].flat();
  for (const one of guards) checkMessage('options.guard', one, Compare);
  const { environment } = connection;
  for (let attempts = 1; ; attempts++) {
    const attempt = new StmAttempt(kv, options, guards);
    try {
      const result = await action(attempt);
      if (await attempt.commit()) return result;
    } catch (error) {
      if (!isRevisionMissing(error)) throw error;
    }
    if (attempts >= attemptsMax) {
      throw clientErrors.tooManyConflicts(attempts);
    }
    const pauseMsMax = Math.min(PAUSE_MS_MAX, PAUSE_MS_MIN * 2 ** Math.min(attempts, 8));
    try {
      await pause(environment, environment.random() * pauseMsMax, options.signal);
    } catch (error) {
      throw withCallerStack(error);
    }
  }
}
