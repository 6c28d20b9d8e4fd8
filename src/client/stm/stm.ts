// Software transactional memory: an attempt reads and writes keys, and its commit verifies that nothing it read has changed.

import type { KeyValue } from '../../../proto/gen/kv.js';
import { type CompareInit, MaintenanceService, type RequestOpInit, SpaceReserve } from '../../../proto/gen/rpc.js';
import { getOrAdd } from '../../collections.js';
import { Code, clientErrors, errors, RpcError } from '../../errors.js';
import {
  callback,
  check,
  checkOption,
  checkOptions,
  flag,
  id,
  type Kind,
  protective,
  record,
  trailingOptions,
} from '../base/arguments.js';
import { type Bytes, nameOf, toBytes } from '../base/bytes.js';
import { callSafely } from '../base/callbacks.js';
import { withCallerStack } from '../base/caller-stack.js';
import { unlessAborted, withEither } from '../base/cancellation.js';
import { hadNoEffect } from '../base/timing.js';
import { warnOnce } from '../base/warnings.js';
import type { Connection } from '../connection/connection.js';
import { resolveGuard } from '../connection/guard.js';
import { type CallOptions, callOptions } from '../connection/options.js';
import type { Kv } from '../kv/kv.js';
import { op, Txn, when } from '../kv/txn.js';
import { dependOnOrder } from './part-order.js';
import type { AttemptHooks, Footprint } from './writes-beside.js';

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

const LATE_WRITE = 'a put or delete is not part of the commit, which has begun: await all work inside atomically';
const LOST_UPDATE = 'two tasks of one attempt seem to have read a key and then written it, which loses the first write';
const NOT_AWAITED =
  'the function of atomically returned before its reads and writes had finished, so its writes are not committed: is an await missing?';
const ENDED = 'the attempt has ended: use it only inside the function of atomically';

/** @internal */
export type Included = (options: CallOptions) => StmPart | Promise<StmPart>;
type Read = Pick<KeyValue, 'value' | 'modRevision' | 'lease'>;

/** What one commit sends. It may take several requests, and none of them may include a later write. */
interface Batch {
  readonly writes: ReadonlyMap<string, Write>;
  readonly parts: readonly StmPart[];
  readonly guards: readonly CompareInit[];
}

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

const putOptions = { lease: protective(id), keepLease: flag };

const stmAttempt: Kind = {
  takes: 'the attempt that atomically passes to its function',
  accepts: (value) => typeof (value as { include?: unknown } | null)?.include === 'function',
};

/**
 * Throws TypeError if `attempt` commits to another cluster than that of a recipe, where no worker would look for its job or
 * message. Any namespace will do, because recipes use absolute keys.
 */
export function checkAttempt(attempt: StmAttempt, connection: Connection): void {
  check('attempt', attempt, stmAttempt);
  const own = attempt.connection;
  if (own === undefined || (own.namespace?.root ?? own) === (connection.namespace?.root ?? connection)) return;
  const [cluster, other] = [own.binding?.clusterId, connection.binding?.clusterId];
  if (cluster === undefined || other === undefined)
    warnOnce('HEXKEEP_OTHER_CLIENT', 'the attempt belongs to another client: both must use the same cluster');
  else if (cluster !== other) {
    // An idle client may not have noticed yet that its cluster was replaced. Any response tells it.
    for (const one of [own, connection]) one.unary(MaintenanceService.status, {}, 'read').catch(() => {});
    throw new TypeError('the attempt belongs to another cluster: call atomically with the client of the recipe');
  }
}

/**
 * The reads and writes of one attempt. Reads may overlap. All of them see the revision of the first response, plus the
 * writes that the attempt made before the read was called.
 *
 * Await all work inside the action. If it returns during a read, and a write follows that read, nothing is committed and
 * `atomically` rejects with TypeError. An even later write is not committed, and emits the process warning
 * HEXKEEP_LATE_WRITE.
 */
export class StmAttempt {
  /** How far the commit may exceed a quota. @internal */
  reserve: SpaceReserve = SpaceReserve.NO_RESERVE;
  readonly #kv: Kv;
  readonly #options: CallOptions;
  readonly #guards: readonly CompareInit[];
  /** Invariant: each entry is the state of its key at `#revision`, or after this attempt's own commit of the key. */
  readonly #reads = new Map<string, Read | undefined>();
  /** The reads in flight, and their keys. */
  readonly #reading = new Map<Promise<unknown>, string>();
  /** The errors of the keys that could not be read. */
  readonly #failedReads = new Map<string, unknown>();
  /** For each key that was read, the calls of `get` since its last write, and the number that that write followed. */
  readonly #uses = new Map<string, { reads: number; readsBeforeWrite: number }>();
  /** A read has needed no request, so `#reading` does not show whether its caller has finished. */
  #hasReadLocally = false;
  readonly #writes = new Map<string, Write>();
  /** Invariant: the size of the keys and values in `#writes`. */
  #writtenBytes = 0;
  /** Invariant: the keys in `#writes` that keep their lease and are not in `#reads`. Each needs a comparison. */
  readonly #unknownLeases = new Set<string>();
  /** Invariant: these writes, and `#included`, have not taken effect, unless `#unknownOutcome` is set. */
  readonly #uncommitted = new Map<string, Write>();
  readonly #included: Included[] = [];
  readonly #required: (() => Promise<unknown>)[] = [];
  /** Further comparisons whose failure is a conflict. */
  readonly #expected = new Map<string, CompareInit>();
  /** The attempt that commits for this one, and so records its reads. It is this one unless it is nested. */
  #outer: StmAttempt = this;
  #nested = 0;
  #changes = 0;
  /** `standalone` is an attempt that a program has constructed itself. */
  #phase: 'standalone' | 'running' | 'ended' = 'standalone';
  #connection: Connection | undefined;
  #hooks: AttemptHooks | undefined;
  #lastCommit: Promise<boolean> | undefined;
  #isCallingParts = false;
  #hasCommitted = false;
  #commitRevision = 0;
  #unknownOutcome: RpcError | undefined;
  #warnsOfWrite = false;
  /** 0 until the first response, and constant afterwards. */
  #revision = 0;

  /** @deprecated Not part of the public API. */
  constructor(kv: Kv, options: CallOptions, guards: readonly CompareInit[] = []) {
    this.#kv = kv;
    this.#options = options;
    this.#guards = guards.map(resolveGuard);
  }

  /** @internal */
  get connection(): Connection | undefined {
    return this.#connection;
  }

  /** The timeout and the signal of its reads. @internal */
  get callOptions(): CallOptions {
    return this.#options;
  }

  /** @internal */
  get mayHaveWritten(): boolean {
    return this.#hasCommitted || this.#unknownOutcome !== undefined;
  }

  /** The revision of the last commit, or else that of the reads. @internal */
  get revision(): number {
    return this.#commitRevision || this.#revision;
  }

  /** @internal */
  get footprint(): Footprint {
    return { revision: this.#revision, reads: this.#reads, writes: this.#writes };
  }

  /** Makes the commit wait for `validate`, and fail with its error. @internal */
  require(validate: () => Promise<unknown>): void {
    this.#required.push(validate);
  }

  /** Replaces the value of a key's latest put. It is not another write, so it causes no warning. @internal */
  amend(name: string, value: Uint8Array): void {
    const earlier = this.#writes.get(name) as Write;
    const write = { ...earlier, value };
    this.#writtenBytes += bytesOf(write) - bytesOf(earlier);
    this.#writes.set(name, write);
    this.#uncommitted.set(name, write);
  }

  /** Counts `work` as a read in flight, so that a missing `await` of it is detected. @internal */
  asRead<T>(work: Promise<T>): Promise<T> {
    this.#reading.set(work, '');
    return work.finally(() => this.#reading.delete(work));
  }

  /**
   * Reads a key without a request: it takes `cached` for the stored state, which the commit verifies if `isCompared`.
   * Such a read is not part of the attempt's snapshot, so it is confirmed only by a commit that writes. @internal
   */
  assume(name: string, cached: Read | undefined, isCompared = true): Uint8Array | undefined {
    const outer = this.#outer;
    const written = this.#writes.get(name) ?? outer.#writes.get(name);
    if (written !== undefined) return written.value;
    if (outer.#reads.has(name)) return outer.#reads.get(name)?.value;
    if (isCompared) outer.#reads.set(name, cached);
    return cached?.value;
  }

  /** Adds a comparison of a range to the commit, once for each `name`. @internal */
  expect(name: string, comparison: () => CompareInit): void {
    getOrAdd(this.#outer.#expected, name, comparison);
  }

  /** The `nameOf` each key that has been put or deleted. @internal */
  get written(): ReadonlySet<string> {
    return new Set([...this.#outer.#writes.keys(), ...this.#writes.keys()]);
  }

  /** Whether a nested attempt puts a key that an earlier one has deleted. In one commit, it would not be a new key. @internal */
  get recreatesKey(): boolean {
    const earlier = this.#outer.#writes;
    return [...this.#writes].some(([name, { value }]) => value && earlier.has(name) && !earlier.get(name)?.value);
  }

  /** Whether this attempt has deleted a key. @internal */
  get deletesKey(): boolean {
    return [...this.#writes.values()].some(({ value }) => value === undefined);
  }

  /** What the commit would count against the server's limits, without the contents of parts. @internal */
  get size(): { readonly operations: number; readonly bytes: number } {
    const comparisons = this.#reads.size + this.#unknownLeases.size + this.#expected.size + this.#guards.length;
    return { operations: Math.max(comparisons, this.#writes.size + this.#included.length), bytes: this.#writtenBytes };
  }

  /**
   * Runs `action` on an attempt that sees the writes of this one. Its writes join them unless it fails or `signal` aborts. Its
   * reads are compared either way. Its parts are prepared through `prepare`. Calls must not overlap. @internal
   */
  async nest<T>(
    signal: AbortSignal,
    prepare: (part: Included) => Promise<StmPart>,
    action: (attempt: StmAttempt) => Promise<T>,
  ): Promise<T> {
    signal.throwIfAborted();
    const inner = new StmAttempt(this.#kv, { signal });
    inner.#outer = this;
    this.#nested++;
    const act = async (): Promise<T> => {
      const result = await inner.#act(this.#connection as Connection, action);
      inner.#warnsOfWrite = true;
      for (const validate of inner.#required) await validate();
      inner.#refuseUnreadWrites();
      return result;
    };
    const result = await unlessAborted(act(), signal);
    for (const [name, write] of inner.#writes)
      this.#write(name, { ...write, lease: write.lease ?? this.#writes.get(name)?.lease });
    for (const part of inner.#included) this.#included.push(() => prepare(part));
    return result;
  }

  async #act<T>(connection: Connection, action: (attempt: StmAttempt) => Promise<T> | T): Promise<T> {
    this.#connection = connection;
    this.#phase = 'running';
    try {
      const result = await action(this);
      if (this.#reading.size > 0 || this.#hasReadLocally) await this.#refuseLateWrites(connection);
      return result;
    } finally {
      this.#phase = 'ended';
    }
  }

  /** Runs `action` and commits. Resolves to undefined after a conflict. No commit is in flight afterwards. @internal */
  async run<T>(
    connection: Connection,
    action: (attempt: StmAttempt) => Promise<T> | T,
    hooks?: AttemptHooks,
  ): Promise<{ readonly result: T } | undefined> {
    this.#hooks = hooks;
    let result: T;
    try {
      result = await this.#act(connection, action);
    } catch (error) {
      await this.#lastCommit?.catch(() => {});
      throw error;
    }
    // The action's own commit decides, even if the action has ignored its outcome.
    if (this.#lastCommit !== undefined && !(await this.#lastCommit)) return undefined;
    this.#lastCommit = this.#commit();
    try {
      return (await this.#lastCommit) ? { result } : undefined;
    } catch (error) {
      throw withCallerStack(error);
    }
  }

  /** A read in flight may belong to a function that was not awaited. To commit without its writes would not be atomic. */
  async #refuseLateWrites({ environment }: Connection): Promise<void> {
    const changes = this.#changes;
    // The value that was written cannot be based on that read, as in `put(key, String(Number(get(key)) + 1))`.
    const isPremature = [...this.#reading.values()].some((name) => this.#uncommitted.has(name));
    do {
      await Promise.allSettled(this.#reading.keys());
      await new Promise<void>((resolve) => environment.defer(resolve));
      if (isPremature || this.#changes !== changes) throw new TypeError(NOT_AWAITED);
    } while (this.#reading.size > 0);
  }

  /** The value of a key, or undefined if the key does not exist. */
  get(key: Bytes, options?: CallOptions): Promise<Uint8Array | undefined>;
  get(key: Bytes): Promise<Uint8Array | undefined>;
  async get(key: Bytes, ...rest: unknown[]): Promise<Uint8Array | undefined> {
    const bytes = toBytes(key);
    const options = trailingOptions<CallOptions>(rest, callOptions);
    const name = nameOf(bytes);
    const outer = this.#outer;
    const written = this.#writes.get(name) ?? outer.#writes.get(name);
    this.#hasReadLocally ||= written !== undefined || outer.#reads.has(name);
    getOrAdd(this.#uses, name, () => ({ reads: 0, readsBeforeWrite: 0 })).reads++;
    if (written !== undefined) return written.value && Buffer.from(written.value);
    if (!outer.#reads.has(name)) {
      const reading = this.#read(bytes, name, options);
      this.#reading.set(reading, name);
      try {
        await reading;
      } catch (error) {
        // A user may be allowed to write a key that it cannot read.
        if (!isDenied(error)) this.#failedReads.set(name, error);
        throw error;
      } finally {
        this.#reading.delete(reading);
      }
    }
    const value = outer.#reads.get(name)?.value;
    // Nested attempts share these bytes with each other and with a cache.
    return outer === this ? value : value && Buffer.from(value);
  }

  async #read(key: Uint8Array, name: string, own: CallOptions): Promise<void> {
    const { timeoutMs = this.#options.timeoutMs } = own;
    const outer = this.#outer;
    const revision = outer.#revision;
    const { kvs, header } = await withEither(this.#options.signal, own.signal, (signal) =>
      this.#kv.range(key, Buffer.concat([key, Buffer.of(0)]), {
        ...(timeoutMs !== undefined && { timeoutMs }),
        ...(signal !== undefined && { signal }),
        revision,
      }),
    );
    const [kv] = kvs;
    const readAt = revision > 0 ? revision : (header?.revision ?? 0);
    if (outer.#revision === 0) {
      outer.#revision = readAt;
      outer.#hooks?.onSnapshot();
    }
    // An overlapping read may have set another revision. The response shows the key's state from its last change up to
    // `readAt`. It does not show since when a key has been missing.
    const isInSnapshot =
      readAt === outer.#revision || (readAt > outer.#revision && kv !== undefined && kv.modRevision <= outer.#revision);
    if (!isInSnapshot) await this.#read(key, name, own);
    else if (!outer.#reads.has(name)) {
      outer.#reads.set(name, kv);
      outer.#unknownLeases.delete(name);
    }
  }

  /**
   * Sets a key's value. Unlike `Kv.put`, it keeps the key's lease, and so the remaining time to live. `lease` attaches
   * another lease, and `keepLease: false` makes the key permanent.
   *
   * Keeping the lease requires permission to read the key.
   */
  put(key: Bytes, value: Bytes, options: { readonly lease?: bigint; readonly keepLease?: boolean } = {}): void {
    const bytes = toBytes(key);
    checkOptions(options, putOptions);
    if (options.lease !== undefined && options.keepLease === true)
      throw new TypeError('options.lease and options.keepLease are mutually exclusive');
    const name = nameOf(bytes);
    const lease = options.lease ?? (options.keepLease === false ? 0n : this.#writes.get(name)?.lease);
    // The caller may reuse its buffers before the commit.
    this.#write(name, { key: Buffer.from(bytes), value: Buffer.from(toBytes(value, 'value')), lease });
  }

  delete(key: Bytes): void;
  delete(key: Bytes, ...rest: unknown[]): void {
    const bytes = toBytes(key);
    trailingOptions(rest, {});
    this.#write(nameOf(bytes), { key: Buffer.from(bytes), value: undefined, lease: 0n });
  }

  #write(name: string, write: Write): void {
    // Nothing awaits the code that writes so late, so an error would end the process.
    if (this.#warnsOfWrite) warnOnce('HEXKEEP_LATE_WRITE', LATE_WRITE);
    this.#warnsOfWrite = false;
    const uses = this.#uses.get(name);
    if (uses !== undefined) {
      if (uses.reads === 0 && uses.readsBeforeWrite > 1) warnOnce('HEXKEEP_LOST_UPDATE', LOST_UPDATE);
      [uses.reads, uses.readsBeforeWrite] = [0, uses.reads];
    }
    this.#writtenBytes += bytesOf(write) - bytesOf(this.#writes.get(name));
    if (write.lease === undefined && !this.#reads.has(name)) this.#unknownLeases.add(name);
    else this.#unknownLeases.delete(name);
    this.#writes.set(name, write);
    this.#uncommitted.set(name, write);
    this.#changes++;
  }

  /**
   * Adds an operation to the commit. `part` is called just before the commit, with the options for its requests. The
   * attempt's reads do not see what the operation writes. Throws TypeError once the commit has begun.
   */
  include(part: (options: CallOptions) => StmPart | Promise<StmPart>): void {
    check('part', part, callback);
    if (this.#phase === 'ended' || (this.#phase === 'standalone' && this.#lastCommit !== undefined))
      throw new TypeError(ENDED);
    this.#included.push(part);
    this.#changes++;
  }

  /**
   * Commits the writes so far, each of which takes effect once. Resolves to false if a key that was read has changed.
   * Rejects with FAILED_PRECONDITION if a guard does not hold.
   *
   * @deprecated `atomically` commits when its function returns. Writes after this call are not atomic with earlier ones.
   */
  async commit(): Promise<boolean> {
    if (this.#outer !== this) throw new TypeError('a method must not call commit(): it commits when it returns');
    // The commit that has called the part is not in `#lastCommit` yet, so both would send the same writes.
    if (this.#isCallingParts) throw new TypeError('a part must not call commit(): it is a part of one');
    if (this.#phase === 'ended') return this.#lastCommit ?? Promise.reject(new TypeError(ENDED));
    const commit = (): Promise<boolean> => this.#commit();
    this.#lastCommit = this.#lastCommit?.then(commit, commit) ?? commit();
    return this.#lastCommit;
  }

  async #prepare(include: Included): Promise<StmPart> {
    const part = await include(this.#options);
    check('the part', part, record);
    checkOption('the onCommit of the part', part.onCommit, callback);
    return part;
  }

  /** An action that has caught the error may have taken the key for missing, and no comparison would protect it. */
  #refuseUnreadWrites(): void {
    for (const [name, error] of this.#failedReads)
      if (this.#uncommitted.has(name) && !this.#outer.#reads.has(name)) throw error;
  }

  /** Whether the nested attempts need separate commits. A guard that fails would also fail the other attempts. */
  #dependsOnOrder(parts: readonly StmPart[]): boolean {
    if (parts.some(({ guard }) => guard !== undefined)) return true;
    const ranges = [...this.#expected.values()].map(({ key = Buffer.of(), rangeEnd = Buffer.of() }) => ({
      from: nameOf(key),
      to: nameOf(rangeEnd),
    }));
    const operations = parts.map((part) => part.op);
    return dependOnOrder(this.#connection as Connection, operations, {
      hasRead: (name) => this.#reads.has(name) || ranges.some(({ from, to }) => from <= name && name < to),
      hasWritten: (name) => this.#writes.has(name),
    });
  }

  async #commit(): Promise<boolean> {
    if (this.#unknownOutcome !== undefined) throw this.#unknownOutcome;
    this.#isCallingParts = true;
    const prepared = this.#included.map((part) => this.#prepare(part));
    this.#isCallingParts = false;
    const parts = prepared.length === 0 ? [] : await Promise.all(prepared);
    for (const validate of this.#required) await validate();
    const writes = new Map(this.#uncommitted);
    this.#refuseUnreadWrites();
    if (this.#nested > 1 && this.#dependsOnOrder(parts)) return false;
    const guards = [...this.#guards, ...parts.flatMap(({ guard = [] }) => guard)];
    this.#warnsOfWrite = this.#phase !== 'running';
    // An attempt without writes cannot conflict, because all its reads saw one revision.
    const isReadOnly = writes.size === 0 && parts.length === 0;
    if (isReadOnly ? this.#hasCommitted : await this.#commitWrites({ writes, parts, guards })) return true;
    await this.#checkGuards(guards);
    return isReadOnly;
  }

  /**
   * Commits the buffered writes. A put can only keep the lease of a key that exists, and the attempt knows nothing
   * about keys that it has not read. The commit assumes that those have no lease and verifies that, so the usual case
   * needs no additional request.
   */
  async #commitWrites(batch: Batch): Promise<boolean> {
    const unread = [...batch.writes].flatMap(([name, write]) =>
      write.lease === undefined && !this.#reads.has(name) ? [write] : [],
    );
    try {
      const first = await this.#send(batch, new Map(unread.map((write) => [write, 0n])), true);
      if (first.succeeded || [...first.leases.values()].every((lease) => lease === 0n)) return first.succeeded;
      return (await this.#send(batch, first.leases, true)).succeeded;
    } catch (error) {
      // The comparisons of leases can exceed the server's limit on operations, and they need permission to read.
      if (unread.length === 0 || !(errors.tooManyOps.is(error) || isDenied(error))) throw error;
      return this.#commitUnverified(batch, unread);
    }
  }

  /** Reads the leases of `unread` in separate requests before the commit. A key that the user may not read loses its lease. */
  async #commitUnverified(batch: Batch, unread: readonly Write[]): Promise<boolean> {
    const leaseOf = async (write: Write): Promise<[Write, bigint]> => {
      try {
        return [write, (await this.#kv.get(write.key, { ...this.#options, keysOnly: true }))?.lease ?? 0n];
      } catch (error) {
        if (!isDenied(error)) throw error;
        return [write, 0n];
      }
    };
    try {
      return (await this.#send(batch, new Map(await Promise.all(unread.map(leaseOf))), false)).succeeded;
    } catch (error) {
      // A key whose lease was to be kept has been deleted since it was read.
      if (errors.keyNotFound.is(error)) return false;
      throw error;
    }
  }

  /** With `verify`, the transaction fails unless the keys have the `assumed` leases, and then returns their actual leases. */
  async #send(
    batch: Batch,
    assumed: LeasesByWrite,
    verify: boolean,
  ): Promise<{ succeeded: boolean; leases: LeasesByWrite }> {
    const verified = verify ? [...assumed] : [];
    const comparisons = [
      ...[...this.#reads].map(([name, kv]) => when.modRevision(Buffer.from(name, 'latin1'), '=', kv?.modRevision ?? 0)),
      ...verified.map(([{ key }, lease]) => when.lease(key, '=', lease)),
      ...this.#expected.values(),
      ...batch.guards,
    ];
    const ops = [...batch.writes].map(([name, write]) =>
      operationOf(write, assumed.get(write) ?? this.#reads.get(name)?.lease ?? 0n),
    );
    const txn = Txn.withReserve(this.#kv.txn(), this.reserve)
      .do(...ops, ...batch.parts.map((part) => part.op))
      .else(...verified.map(([{ key }]) => ({ requestRange: { key, keysOnly: true } })));
    if (comparisons.length > 0) txn.if(...comparisons);
    const send = () => txn.commit(this.#options);
    const { succeeded, responses, header } = await (this.#hooks?.commit(send) ?? send()).catch((error: RpcError) => {
      if (!hadNoEffect(error)) this.#unknownOutcome = error;
      throw error;
    });
    if (succeeded) this.#committed(batch, header?.revision ?? 0);
    const leases = new Map(verified.map(([write], i) => [write, responses[i]?.responseRange?.kvs[0]?.lease ?? 0n]));
    return { succeeded, leases };
  }

  /** Ensures that another commit neither repeats the batch nor conflicts with it. */
  #committed({ writes, parts }: Batch, modRevision: number): void {
    this.#hasCommitted = true;
    this.#commitRevision = modRevision;
    this.#included.splice(0, parts.length);
    for (const [name, write] of writes) {
      if (this.#uncommitted.get(name) === write) this.#uncommitted.delete(name);
      const { value, lease = this.#reads.get(name)?.lease ?? 0n } = write;
      if (this.#reads.has(name)) this.#reads.set(name, value && { value, lease, modRevision });
    }
    for (const { onCommit } of parts) if (onCommit !== undefined) callSafely('onCommit', onCommit);
  }

  async #checkGuards(guards: readonly CompareInit[]): Promise<void> {
    const [first] = guards;
    if (first === undefined) return;
    // etcd evaluates a transaction without operations on a member's local state. The read makes it linearizable.
    const read = { requestRange: { key: first.key, countOnly: true } };
    const txn = this.#kv.txn().if(...guards);
    if ((await txn.do(read).commit(this.#options)).succeeded) return;
    throw clientErrors.guardFailed();
  }
}

function operationOf({ key, value, lease }: Write, currentLease: bigint): RequestOpInit {
  if (value === undefined) return op.delete(key);
  return op.put(key, value, lease ? { lease } : { keepLease: lease === undefined && currentLease !== 0n });
}

const bytesOf = (write: Write | undefined): number => (write?.key.length ?? 0) + (write?.value?.length ?? 0);

const isDenied = (error: unknown): boolean => error instanceof RpcError && error.code === Code.permissionDenied;
