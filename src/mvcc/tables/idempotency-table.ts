// Answers to writes that may be repeated (section G of docs/design/rules.md): a repetition gets the first answer and
// changes nothing. They are part of the replicated state, so that whoever leads knows them.
//
// A caller that numbers its writes says with each which of them it will not repeat: their answers are dropped at once, and
// a late copy of one of them is refused. So a caller costs what it has under way. What nobody claims goes by time, through
// the log (kv/answer-retention.ts).
//
// Each user has a namespace of idempotency keys. Anonymous writes, and writes logged before all members understood
// `WriteId.isolated`, share one more. A write is stored in one namespace, but looked up in all that may hold an earlier attempt.

import { type Answer, CallerAnswers, type DecidedAnswer, OnceWrite, type WriteId } from '../../../proto/gen/answers.js';
import { DeleteRangeResponse, PutResponse, TxnResponse } from '../../../proto/gen/rpc.js';
import { EMPTY } from '../../../proto/wire.js';
import { errors, invariant, type RpcError } from '../../errors.js';
import { limits } from '../../limits.js';
import type { StateBatch } from '../../storage/types.js';
import type { Outcome } from '../apply/executor.js';
import { answersKey } from '../format/state-records.js';
import { type Command, CommandKind } from '../types.js';
import {
  answerTo,
  belongsToOther,
  type Caller,
  fingerprintOf,
  idIn,
  keptOf,
  type Namespace,
  newNamespace,
  ownerOf,
  recordNameOf,
  SEPARATOR,
  SHARED,
  settledRecord,
  settlesUnexempt,
  withoutResponse,
} from './idempotency-records.js';

export { belongsToOther, fingerprintOf };

/** What others than the state machine see of it. */
export type AnswersOfGroup = Pick<
  AnswerTable,
  'find' | 'known' | 'since' | 'ofSameUsers' | 'hasIdleSince' | 'checkRoomFor' | 'callers' | 'exemptWith'
>;

/** What a caller costs beside its answers, one of which has hardly any bytes. */
const CALLER_BYTES = 100;
/** What each further answer costs beside its bytes. */
const ANSWER_BYTES = 100;
/** A user alone may fill three quarters of the table. */
const SHARE_OF_FREE = 3;
/** Lower, so that a user's large responses leave space for that user's next writes. */
const LARGE_SHARE_OF_FREE = 2;
/** The part of the table that one user may fill in the shared namespace. */
const SHARE_OF_TABLE = 0.75;

export interface AnswersSince {
  readonly answers: readonly DecidedAnswer[];
  /** Of the log entry up to which they are there. */
  readonly index: number;
  readonly isWhole: boolean;
  /** Of those that did not fit. */
  readonly leftBytes: number;
}

/** The version of the pending key move if that cannot take any key of the request elsewhere; else 0. */
export type Exemption = (kind: CommandKind, request: Uint8Array) => number;

/** A record that a key move has to copy. */
interface Uncopied {
  readonly caller: Caller;
  readonly answer: Answer;
  readonly index: number;
}

const bytesOf = ({ answer }: Uncopied): number => ANSWER_BYTES + answer.response.length;

export class AnswerTable {
  /** By owner. None is empty. */
  #namespaces = new Map<string, Namespace>();
  /** Callers whose records differ from those on disk, by the name in their key. */
  readonly #changed = new Map<string, Caller | undefined>();
  /** Of all namespaces. */
  #bytes = 0;
  #answers = 0;
  #callers = 0;
  /** Of each user in the shared namespace. Approximate, so it only decides what is proposed. */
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
    // The order of namespaces differs between replicas that have restarted and those that have not.
    return user === '' && found.length > 1
      ? found.sort((a, b) => (a.namespace.owner < b.namespace.owner ? -1 : 1))
      : found;
  }

  /**
   * The stored response of an earlier attempt; undefined: there was none. Throws idempotencyKeyReused, writeSettled and
   * responseNotKept.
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
      const answer = answerTo(stored, kind, request);
      if (answer !== undefined && !isForeign) {
        if (answer.responseDropped) throw errors.responseNotKept();
        return answer;
      }
      // The same request under another user's name may be this user's anonymous attempt: see `keep`.
      if (answer !== undefined || !isIgnored) refusal ??= errors.idempotencyKeyReused;
    }
    if (refusal !== undefined) throw refusal();
    return undefined;
  }

  /** A record of that write, whatever its request was. The ID in the result names the user that it belongs to. */
  known(id: WriteId): DecidedAnswer | undefined {
    for (const caller of this.#candidates(id)) {
      const answer = caller.answers.get(id.number);
      if (answer !== undefined) return { id: idIn(caller, id.number, id.settled), answer };
    }
    return undefined;
  }

  exemptWith(exemption: Exemption): void {
    this.#exemption = exemption;
  }

  exemptionOf(kind: CommandKind, request: Uint8Array): number {
    return this.#exemption(kind, request);
  }

  /**
   * I4: the records kept after log entry `index` that the key move of this version has to copy: all of them, or about
   * `bytesMax`. `index` must be 0, or a result of this replica since it last loaded its state.
   *
   * `byCaller`: for coordinators of earlier releases, which may pass the result of another replica. All records of a caller
   * then count as kept by its newest write.
   */
  since(index: number, version: number, bytesMax: number, byCaller = false): AnswersSince {
    const uncopied = this.#uncopied(index, version, byCaller).sort((a, b) => a.index - b.index);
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

  #uncopied(after: number, version: number, byCaller: boolean): Uncopied[] {
    const found: Uncopied[] = [];
    for (const caller of this.#all()) {
      if (caller.index <= after) continue;
      let newest = after;
      for (const answer of caller.answers.values()) {
        const index = byCaller ? caller.index : answer.index;
        if (index <= after || answer.exemptFrom === version) continue;
        found.push({ caller, answer, index });
        newest = Math.max(newest, index);
      }
      // Every record carries `settled`. Without one, the new partition would apply a late duplicate of a settled write.
      const index = byCaller ? caller.index : caller.settledIndex;
      if (caller.settled > 0 && index > newest) found.push({ caller, answer: settledRecord(caller.settled), index });
    }
    return found;
  }

  /**
   * Of what comes from other partitions: without what another user has written there under a name that is taken here. Whoever
   * logs it asks before, as members of earlier versions keep all that an entry holds.
   */
  ofSameUsers(copied: readonly DecidedAnswer[]): DecidedAnswer[] {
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

  /** Whether a caller has written nothing since that log entry. */
  hasIdleSince(index: number): boolean {
    for (const caller of this.#all()) if (caller.index <= index) return true;
    return false;
  }

  /**
   * What one namespace may hold after `added` more bytes: `factor` times the space that is then free. A user therefore never takes
   * the last of the space, and busy users converge to equal shares as their records expire.
   */
  #shareBytes(factor: number, added = 0): number {
    const used = this.#bytes + ANSWER_BYTES * (this.#answers - this.#callers) + added;
    return Math.max(limits.answersPerUserBytesMin, factor * (limits.answersBytesMax - used));
  }

  #heldBytes(owner: string): number {
    const held = this.#namespaces.get(owner);
    return held === undefined ? 0 : held.bytes + ANSWER_BYTES * (held.answers - held.callers.size);
  }

  /** Called before a write is proposed. Throws tooManyAnswers, or idempotencyKeyReused if a shared key is another user's. */
  checkRoomFor(id: WriteId): void {
    const caller = this.#callerIn(ownerOf(id), id.name);
    // That user could otherwise drop the other's records by settling them.
    if (caller !== undefined && belongsToOther(caller, id)) throw errors.idempotencyKeyReused();
    const isFull = id.isolated
      ? this.#heldBytes(id.user) > this.#shareBytes(SHARE_OF_FREE)
      : this.#bytes + ANSWER_BYTES * (this.#answers - this.#callers) > limits.answersBytesMax ||
        (this.#sharedBytesOf.get(id.user) ?? 0) > SHARE_OF_TABLE * limits.answersBytesMax;
    if (isFull && this.known(id) === undefined) throw errors.tooManyAnswers();
  }

  /** Called when a write is applied, so it must decide the same on every replica. Throws tooManyAnswers. */
  admit(id: WriteId): void {
    const isFull = id.isolated
      ? this.#heldBytes(id.user) > this.#shareBytes(SHARE_OF_FREE)
      : this.#bytes > limits.answersBytesMax;
    if (isFull) throw errors.tooManyAnswers();
  }

  /** The size of a response is known only after the write has taken effect, when it is too late to refuse it. */
  #fitsResponse(id: WriteId, { response: { length } }: Answer): boolean {
    if (!id.isolated || length <= limits.answerSmallBytesMax) return true;
    return this.#heldBytes(id.user) + length <= this.#shareBytes(LARGE_SHARE_OF_FREE, length);
  }

  #count({ namespace, user }: Caller, bytes: number, answers: number): void {
    this.#bytes += bytes;
    this.#answers += answers;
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
    this.#count(caller, CALLER_BYTES + name.length, 0);
    return caller;
  }

  /** G1: in the same step as the write that it answers. */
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
    const kept = keptOf(this.#fitsResponse(id, answer) ? answer : withoutResponse(answer), index, exemptFrom);
    caller.answers.set(number, kept);
    caller.first = Math.min(caller.first, number);
    this.#count(caller, kept.response.length, 1);
    this.#changed.set(recordNameOf(caller), caller);
  }

  #settle(caller: Caller, settled: number): void {
    if (settled <= caller.settled) return;
    caller.settled = settled;
    const { answers, first } = caller;
    caller.first = settled + 1;
    // Most writes settle the one before: who has thousands under way must not pay for all of them each time.
    if (settled - first < answers.size)
      for (let number = first; number <= settled; number++) this.#drop(caller, number);
    else for (const number of answers.keys()) if (number <= settled) this.#drop(caller, number);
  }

  #drop(caller: Caller, number: number): void {
    const answer = caller.answers.get(number);
    if (answer === undefined) return;
    caller.answers.delete(number);
    this.#count(caller, -answer.response.length, -1);
  }

  keepDecided(answers: readonly DecidedAnswer[], index: number): void {
    for (const { id, answer } of answers) {
      invariant(id !== undefined && answer !== undefined, 'a decision holds an answer to nothing');
      this.keep(id, answer, index);
    }
  }

  /** Of writes in other partitions whose keys have come here, or may come. */
  keepCopied(answers: readonly DecidedAnswer[], index: number): void {
    for (const { id, answer } of answers) {
      if (id === undefined || answer === undefined) continue;
      const caller = this.#callerIn(ownerOf(id), id.name);
      const isOld = id.number > 0 && id.number <= (caller?.settled ?? 0);
      if (!isOld && caller?.answers.has(id.number) !== true) this.keep(id, answer, index);
      // What it repeats no more in one partition it repeats in none.
      else if (caller !== undefined && id.settled > caller.settled) {
        this.#settle(caller, id.settled);
        this.#changed.set(recordNameOf(caller), caller);
      }
    }
  }

  /** G3: of callers that have written nothing since that log entry. */
  forget(index: number): void {
    for (const caller of this.#all()) {
      if (caller.index > index) continue;
      const { name, namespace } = caller;
      namespace.callers.delete(name);
      if (namespace.callers.size === 0) this.#namespaces.delete(namespace.owner);
      this.#callers--;
      this.#count(caller, -(CALLER_BYTES + name.length), 0);
      for (const number of caller.answers.keys()) this.#drop(caller, number);
      this.#changed.set(recordNameOf(caller), undefined);
    }
  }

  /** What has come and gone since the last time costs nothing here. */
  write(batch: StateBatch): void {
    for (const [name, caller] of this.#changed) {
      if (caller === undefined) batch.del(answersKey(name));
      else batch.put(answersKey(name), CallerAnswers.encode({ ...caller, answers: [...caller.answers.values()] }));
    }
    this.#changed.clear();
  }

  /** At once: the state was replaced by that of another table, which is not used any more. */
  become(loaded: AnswerTable): void {
    this.#namespaces = loaded.#namespaces;
    this.#changed.clear();
    this.#bytes = loaded.#bytes;
    this.#answers = loaded.#answers;
    this.#callers = loaded.#callers;
    this.#sharedBytesOf = loaded.#sharedBytesOf;
  }

  loaded(recordName: string, record: Uint8Array): void {
    const { user, settled, index, answers } = CallerAnswers.decode(record);
    const [name = '', owner] = recordName.split(SEPARATOR);
    const caller = this.#addCaller(owner === undefined ? SHARED : user, name, user, index, 0);
    caller.settled = settled;
    for (const answer of answers) {
      caller.answers.set(answer.number, keptOf(answer, index, answer.copied));
      this.#count(caller, answer.response.length, 1);
    }
  }
}

const idOf = ({ id }: OnceWrite): WriteId => {
  invariant(id !== undefined, 'a write that may be repeated has no name');
  return id;
};

interface Applying {
  readonly answers: AnswerTable;
  readonly appliedIndex: number;
  readonly revision: number;
}

/** `command` is a OnceWrite. What is in it is executed unless it has taken effect before. */
export function once(store: Applying, command: Command, execute: (inner: Command) => Outcome): Outcome {
  const write = OnceWrite.decode(command.payload);
  const table = store.answers;
  const id = idOf(write);
  const { request } = write;
  const kind = write.kind as CommandKind;
  const known = table.find(id, kind, request);
  if (known !== undefined) return { error: undefined, response: responseOf(known), revision: known.revision };
  table.admit(id);
  const keep = (outcome: Outcome): Outcome => {
    // What was refused changed nothing: repeated, it is another attempt.
    if (outcome.error !== undefined) return outcome;
    const fingerprint = fingerprintOf(kind, request);
    const response = encodeResponse(outcome.response);
    // One that changes nothing has its place in the order all the same.
    const revision = Math.max(command.revision, store.revision);
    const answer = { number: id.number, fingerprint, kind, revision, response, copied: 0, responseDropped: false };
    table.keep(id, answer, store.appliedIndex + 1, table.exemptionOf(kind, request));
    return outcome;
  };
  return keep(execute({ ...command, kind, payload: request }));
}

function encodeResponse(response: Outcome['response']): Uint8Array {
  if (response.kind === 'put') return response.put.prevKv === undefined ? EMPTY : PutResponse.encode(response.put);
  if (response.kind === 'deleteRange') return DeleteRangeResponse.encode(response.deleteRange);
  invariant(response.kind === 'txn', 'only writes of keys can be repeated');
  return TxnResponse.encode(response.txn);
}

function responseOf({ kind, response }: Answer): Outcome['response'] {
  if (kind === CommandKind.put) return { kind: 'put', put: PutResponse.decode(response) };
  if (kind === CommandKind.deleteRange)
    return { kind: 'deleteRange', deleteRange: DeleteRangeResponse.decode(response) };
  return { kind: 'txn', txn: TxnResponse.decode(response) };
}
