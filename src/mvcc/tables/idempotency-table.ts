// Idempotency records (section G of docs/design/rules.md): a retried write gets the stored response and changes
// nothing. The records are part of the replicated state, so every leader has them.
//
// A caller that numbers its writes reports with each write which earlier ones are settled, that is, will not be
// retried. Their records are dropped immediately, and a late duplicate is rejected, so a caller uses space only for its
// writes in flight. Records of idle callers expire through the log (kv/idempotency-retention.ts).
//
// Each user has a namespace of idempotency keys. Anonymous writes, and writes logged before all members understood
// `WriteId.isolated`, share one more. A write is stored in one namespace, but looked up in all that may hold an earlier
// attempt.

import { type Answer, CallerAnswers, type DecidedAnswer, type WriteId } from '../../../proto/gen/answers.js';
import { errors, invariant, type RpcError } from '../../errors.js';
import { limits } from '../../limits.js';
import type { StateBatch } from '../../storage/storage-types.js';
import { idempotencyRecordKey } from '../format/state-records.js';
import type { CommandKind } from '../state-machine-types.js';
import {
  belongsToOther,
  type Caller,
  fingerprintOf,
  idIn,
  type Namespace,
  newNamespace,
  ownerOf,
  recordForRequest,
  recordNameOf,
  SEPARATOR,
  SHARED,
  settledRecord,
  settlesUnexempt,
  toStoredRecord,
  withoutResponse,
} from './idempotency-records.js';

export { belongsToOther, fingerprintOf };

/** The part of the table that code outside the state machine may use. */
export type IdempotencyTableView = Pick<
  IdempotencyTable,
  | 'find'
  | 'known'
  | 'since'
  | 'withoutUserConflicts'
  | 'hasIdleSince'
  | 'checkCapacityFor'
  | 'callers'
  | 'exemptWith'
  | 'withResponses'
>;

/** Estimated overhead per caller, including that of its first record. */
const CALLER_OVERHEAD_BYTES = 100;
/** Estimated overhead of each further record, excluding its response. */
const RECORD_OVERHEAD_BYTES = 100;
/** A namespace may hold this multiple of the free space, so a single user can fill three quarters of the table. */
const SHARE_OF_FREE = 3;
/** The lower multiple for storing large responses, so that they leave space for the user's next writes. */
const LARGE_SHARE_OF_FREE = 2;
/** The part of the table that one user may fill in the shared namespace. */
const SHARE_OF_TABLE = 0.75;

export interface IdempotencyRecordPage {
  readonly answers: readonly DecidedAnswer[];
  /** Log index up to which the records are included. */
  readonly index: number;
  readonly isWhole: boolean;
  /** Bytes of the records that did not fit. */
  readonly leftBytes: number;
}

/**
 * Returns the routing version of the pending key move if that move cannot affect any key of the request; otherwise 0.
 */
export type Exemption = (kind: CommandKind, request: Uint8Array) => number;

/** A record that a key move has to copy. */
interface Uncopied {
  readonly caller: Caller;
  readonly answer: Answer;
  readonly index: number;
}

const chargedBytes = ({ response, bytesInPartition = 0 }: Answer): number => response.length + bytesInPartition;

const bytesOf = ({ answer }: Uncopied): number => RECORD_OVERHEAD_BYTES + answer.response.length;

export class IdempotencyTable {
  /** Namespaces by owner. Empty namespaces are removed. */
  #namespaces = new Map<string, Namespace>();
  /** Callers with unflushed changes, by record name. An undefined value means that the caller was deleted. */
  readonly #changed = new Map<string, Caller | undefined>();
  /** Totals over all namespaces. */
  #bytes = 0;
  #records = 0;
  #callers = 0;
  /** Bytes per user in the shared namespace. Approximate, so it is used only before proposing, never at apply time. */
  #sharedBytesOf = new Map<string, number>();
  #exemption: Exemption = () => 0;

  get callers(): number {
    return this.#callers;
  }

  *#all(): Iterable<Caller> {
    for (const { callers } of this.#namespaces.values()) yield* callers.values();
  }

  #callerIn(owner: string, name: string): Caller | undefined {
    return this.#namespaces.get(owner)?.callers.get(name);
  }

  /**
   * The callers that may hold an earlier attempt of a write. It may have been made before or after an upgrade, `auth enable` or
   * `auth disable`, so this does not depend on `id.isolated`.
   */
  #candidates({ name, user }: WriteId): Caller[] {
    const found: Caller[] = [];
    for (const owner of user === '' ? this.#namespaces.keys() : [user, SHARED]) {
      const caller = this.#callerIn(owner, name);
      if (caller !== undefined) found.push(caller);
    }
    // Sort, because the order of namespaces differs between replicas that have restarted and those that have not.
    return user === '' && found.length > 1
      ? found.sort((a, b) => (a.namespace.owner < b.namespace.owner ? -1 : 1))
      : found;
  }

  /**
   * Returns the record of an earlier attempt, or undefined if there was none. Throws idempotencyKeyReused, writeSettled
   * and responseNotKept. A record with `bytesInPartition` has no response.
   */
  find(id: WriteId, kind: CommandKind, request: Uint8Array): Answer | undefined {
    let refusal: (() => RpcError) | undefined;
    for (const caller of this.#candidates(id)) {
      const isForeign = belongsToOther(caller, id);
      const isIgnored = isForeign && id.isolated;
      if (id.number > 0 && id.number <= caller.settled) {
        if (!isIgnored) refusal ??= errors.writeSettled;
        continue;
      }
      const stored = caller.answers.get(id.number);
      if (stored === undefined) continue;
      const answer = recordForRequest(stored, kind, request);
      if (answer !== undefined && !isForeign) {
        if (answer.responseDropped && answer.bytesInPartition === undefined) throw errors.responseNotKept();
        return answer;
      }
      // The same request under another user's name may be this user's anonymous attempt: see `keep`.
      if (answer !== undefined || !isIgnored) refusal ??= errors.idempotencyKeyReused;
    }
    if (refusal !== undefined) throw refusal();
    return undefined;
  }

  /**
   * Returns the record with this write's ID, without comparing requests. The ID in the result names the user who owns
   * the record.
   */
  known(id: WriteId): DecidedAnswer | undefined {
    for (const caller of this.#candidates(id)) {
      const answer = caller.answers.get(id.number);
      if (answer !== undefined) return { id: idIn(caller, id.number, id.settled), answer };
    }
    return undefined;
  }

  /** The records that store a response. */
  withResponses(): { readonly id: WriteId; readonly answer: Answer }[] {
    return [...this.#all()].flatMap((caller) =>
      [...caller.answers.values()]
        .filter(({ response }) => response.length > 0)
        .map((answer) => ({ id: idIn(caller, answer.number, caller.settled), answer })),
    );
  }

  exemptWith(exemption: Exemption): void {
    this.#exemption = exemption;
  }

  exemptionOf(kind: CommandKind, request: Uint8Array): number {
    return this.#exemption(kind, request);
  }

  /**
   * I4: returns the records stored after log entry `index` that the key move of this routing version must copy, up to
   * about `bytesMax`. `index` must be 0, or a result from this replica since it last loaded its state.
   */
  since(index: number, version: number, bytesMax: number): IdempotencyRecordPage {
    const uncopied = this.#uncopied(index, version).sort((a, b) => a.index - b.index);
    const answers: DecidedAnswer[] = [];
    let [bytes, leftBytes, end] = [0, 0, index];
    for (const one of uncopied) {
      // Records of one log entry stay together.
      if (bytes >= bytesMax && one.index > end) {
        leftBytes += bytesOf(one);
        continue;
      }
      const { caller, answer } = one;
      answers.push({ id: idIn(caller, answer.number, caller.settled), answer: { ...answer, copied: version } });
      bytes += bytesOf(one);
      end = one.index;
    }
    return { answers, index: end, isWhole: leftBytes === 0, leftBytes };
  }

  #uncopied(after: number, version: number): Uncopied[] {
    const found: Uncopied[] = [];
    for (const caller of this.#all()) {
      if (caller.index <= after) continue;
      let newest = after;
      for (const answer of caller.answers.values()) {
        const { index } = answer;
        if (index <= after || answer.exemptFrom === version) continue;
        // G4: the partition's record is copied instead, which has the response.
        if (answer.bytesInPartition !== undefined) continue;
        found.push({ caller, answer, index });
        newest = Math.max(newest, index);
      }
      // Each copied record also carries `settled`, the highest write number that the caller will not retry. If no
      // record carries the latest value, add a placeholder, or the new partition would apply a late duplicate.
      const index = caller.settledIndex;
      if (caller.settled > 0 && index > newest) found.push({ caller, answer: settledRecord(caller.settled), index });
    }
    return found;
  }

  /**
   * Filters records copied from other partitions, dropping those whose shared idempotency key belongs to another user
   * here. Call it before proposing the records, so that the entry has only the records that are to be stored.
   */
  withoutUserConflicts(copied: readonly DecidedAnswer[]): DecidedAnswer[] {
    const users = new Map<string, string>();
    return copied.filter(({ id }) => {
      if (id === undefined) return false;
      if (ownerOf(id) !== SHARED) return true;
      const user = users.get(id.name) ?? this.#callerIn(SHARED, id.name)?.user ?? '';
      if (belongsToOther({ user }, id)) return false;
      users.set(id.name, user || id.user);
      return true;
    });
  }

  /** Whether any caller has written nothing after log entry `index`. */
  hasIdleSince(index: number): boolean {
    for (const caller of this.#all()) if (caller.index <= index) return true;
    return false;
  }

  /**
   * What one namespace may hold after `added` more bytes: `factor` times the space that is then free. A user therefore never takes
   * the last of the space, and busy users converge to equal shares as their records expire.
   */
  #shareBytes(factor: number, added = 0): number {
    const used = this.#bytes + RECORD_OVERHEAD_BYTES * (this.#records - this.#callers) + added;
    return Math.max(limits.idempotencyPerUserBytesMin, factor * (limits.idempotencyBytesMax - used));
  }

  #heldBytes(owner: string): number {
    const held = this.#namespaces.get(owner);
    return held === undefined ? 0 : held.bytes + RECORD_OVERHEAD_BYTES * (held.answers - held.callers.size);
  }

  /**
   * Called before a write is proposed. Throws tooManyIdempotencyRecords, or idempotencyKeyReused if a shared key belongs to
   * another user.
   */
  checkCapacityFor(id: WriteId): void {
    const caller = this.#callerIn(ownerOf(id), id.name);
    // Otherwise this user could drop the other user's records, by reporting that those writes will not be retried.
    if (caller !== undefined && belongsToOther(caller, id)) throw errors.idempotencyKeyReused();
    const isFull = id.isolated
      ? this.#heldBytes(id.user) > this.#shareBytes(SHARE_OF_FREE)
      : this.#bytes + RECORD_OVERHEAD_BYTES * (this.#records - this.#callers) > limits.idempotencyBytesMax ||
        (this.#sharedBytesOf.get(id.user) ?? 0) > SHARE_OF_TABLE * limits.idempotencyBytesMax;
    if (isFull && this.known(id) === undefined) throw errors.tooManyIdempotencyRecords();
  }

  /** Called when a write is applied, so it must decide the same on every replica. Throws tooManyIdempotencyRecords. */
  admit(id: WriteId): void {
    const isFull = id.isolated
      ? this.#heldBytes(id.user) > this.#shareBytes(SHARE_OF_FREE)
      : this.#bytes > limits.idempotencyBytesMax;
    if (isFull) throw errors.tooManyIdempotencyRecords();
  }

  /** The size of a response is known only after the write has taken effect, when it is too late to refuse it. */
  #fitsResponse(id: WriteId, { response: { length } }: Answer): boolean {
    if (!id.isolated || length <= limits.idempotencySmallResponseBytesMax) return true;
    return this.#heldBytes(id.user) + length <= this.#shareBytes(LARGE_SHARE_OF_FREE, length);
  }

  #count({ namespace, user }: Caller, bytes: number, answers: number): void {
    this.#bytes += bytes;
    this.#records += answers;
    namespace.bytes += bytes;
    namespace.answers += answers;
    if (namespace.owner !== SHARED || user === '') return;
    const own = (this.#sharedBytesOf.get(user) ?? 0) + bytes;
    if (own > 0) this.#sharedBytesOf.set(user, own);
    else this.#sharedBytesOf.delete(user);
  }

  #addCaller(owner: string, name: string, user: string, index: number, first: number): Caller {
    const namespace = this.#namespaces.get(owner) ?? newNamespace(owner);
    this.#namespaces.set(owner, namespace);
    const caller = { name, namespace, user, settled: 0, index, settledIndex: index, answers: new Map(), first };
    namespace.callers.set(name, caller);
    this.#callers++;
    this.#count(caller, CALLER_OVERHEAD_BYTES + name.length, 0);
    return caller;
  }

  /** G1: stores a record. Must be called in the same step that applies its write. */
  keep(id: WriteId, answer: Answer, index: number, exemptFrom = answer.copied): void {
    const { name, number, settled, user } = id;
    const owner = ownerOf(id);
    const caller = this.#callerIn(owner, name) ?? this.#addCaller(owner, name, user, index, number);
    caller.index = index;
    // In the shared namespace, the first user who continues an anonymous caller's writes owns all of its records.
    if (caller.user === '') caller.user = user;
    if (exemptFrom === 0 || settlesUnexempt(caller, settled, exemptFrom)) caller.settledIndex = index;
    this.#settle(caller, settled);
    this.#drop(caller, number);
    const kept = toStoredRecord(this.#fitsResponse(id, answer) ? answer : withoutResponse(answer), index, exemptFrom);
    caller.answers.set(number, kept);
    caller.first = Math.min(caller.first, number);
    this.#count(caller, chargedBytes(kept), 1);
    this.#changed.set(recordNameOf(caller), caller);
  }

  #settle(caller: Caller, settled: number): void {
    if (settled <= caller.settled) return;
    caller.settled = settled;
    const { answers, first } = caller;
    caller.first = settled + 1;
    // Most writes release only the previous write's record. Iterate over the smaller set, so that a caller with
    // thousands of writes in flight does not scan them all each time.
    if (settled - first < answers.size)
      for (let number = first; number <= settled; number++) this.#drop(caller, number);
    else for (const number of answers.keys()) if (number <= settled) this.#drop(caller, number);
  }

  #drop(caller: Caller, number: number): void {
    const answer = caller.answers.get(number);
    if (answer === undefined) return;
    caller.answers.delete(number);
    this.#count(caller, -chargedBytes(answer), -1);
  }

  storeDecided(answers: readonly DecidedAnswer[], index: number): void {
    for (const { id, answer } of answers) {
      invariant(id !== undefined && answer !== undefined, 'a decision contains an incomplete idempotency record');
      this.keep(id, answer, index);
    }
  }

  /** Stores records copied from other partitions, for writes whose keys have moved here or may do so. */
  storeCopied(answers: readonly DecidedAnswer[], index: number): void {
    for (const { id, answer } of answers) {
      if (id === undefined || answer === undefined) continue;
      const caller = this.#callerIn(ownerOf(id), id.name);
      const isOld = id.number > 0 && id.number <= (caller?.settled ?? 0);
      if (!isOld && caller?.answers.has(id.number) !== true) this.keep(id, answer, index);
      // If the caller told any partition that it will not retry a write, the record can be dropped here too.
      else if (caller !== undefined && id.settled > caller.settled) {
        this.#settle(caller, id.settled);
        this.#changed.set(recordNameOf(caller), caller);
      }
    }
  }

  /** G3: drops the records of callers that have written nothing after log entry `index`. */
  forget(index: number): void {
    for (const caller of this.#all()) {
      if (caller.index > index) continue;
      const { name, namespace } = caller;
      namespace.callers.delete(name);
      if (namespace.callers.size === 0) this.#namespaces.delete(namespace.owner);
      this.#callers--;
      this.#count(caller, -(CALLER_OVERHEAD_BYTES + name.length), 0);
      for (const number of caller.answers.keys()) this.#drop(caller, number);
      this.#changed.set(recordNameOf(caller), undefined);
    }
  }

  /**
   * Adds the changed callers to `batch`. Records that were created and dropped since the last flush are never written.
   */
  write(batch: StateBatch): void {
    for (const [name, caller] of this.#changed) {
      if (caller === undefined) batch.del(idempotencyRecordKey(name));
      else
        batch.put(
          idempotencyRecordKey(name),
          CallerAnswers.encode({ ...caller, answers: [...caller.answers.values()] }),
        );
    }
    this.#changed.clear();
  }

  /** Atomically takes over the contents of `loaded`, which must not be used afterwards. */
  become(loaded: IdempotencyTable): void {
    this.#namespaces = loaded.#namespaces;
    this.#changed.clear();
    this.#bytes = loaded.#bytes;
    this.#records = loaded.#records;
    this.#callers = loaded.#callers;
    this.#sharedBytesOf = loaded.#sharedBytesOf;
  }

  loaded(recordName: string, record: Uint8Array): void {
    const { user, settled, index, answers } = CallerAnswers.decode(record);
    const [name = '', owner] = recordName.split(SEPARATOR);
    const caller = this.#addCaller(owner === undefined ? SHARED : user, name, user, index, 0);
    caller.settled = settled;
    for (const answer of answers) {
      caller.answers.set(answer.number, toStoredRecord(answer, index, answer.copied));
      this.#count(caller, chargedBytes(answer), 1);
    }
  }
}
