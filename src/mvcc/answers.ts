// Answers to writes that may be repeated (section G of docs/design/rules.md): a repetition gets the first answer and
// changes nothing. They are part of the replicated state, so that whoever leads knows them.
//
// A caller that numbers its writes says with each which of them it will not repeat: their answers are dropped at once, and
// a late copy of one of them is refused. So a caller costs what it has under way. What nobody claims goes by time, through
// the log (kv/answer-retention.ts).

import { crc32 } from 'node:zlib';
import { type Answer, CallerAnswers, type DecidedAnswer, OnceWrite, type WriteId } from '../../proto/gen/answers.js';
import { DeleteRangeResponse, PutResponse, TxnResponse } from '../../proto/gen/rpc.js';
import { EMPTY } from '../../proto/wire.js';
import { errors, invariant } from '../errors.js';
import { limits } from '../limits.js';
import type { StateBatch } from '../storage/types.js';
import type { Outcome } from './executor.js';
import { answersKey } from './records.js';
import { otherFormOf } from './repeated-deletion.js';
import { type Command, CommandKind } from './types.js';

/** The additional fields are in memory only. They decide what a key move copies, and never what a command does. */
interface Kept extends Answer {
  /** Of the log entry that kept it; after a restart, of its caller's newest one. */
  readonly index: number;
  /** The version of a key move that need not copy it; 0: none. */
  readonly exemptFrom: number;
}

interface Caller {
  /** Empty: users did not count, or members that do not tell have written this. */
  user: string;
  settled: number;
  /** Log entry of its newest write. */
  index: number;
  /** In memory only: the newest log entry whose `settled` a key move has to copy. */
  settledIndex: number;
  readonly answers: Map<number, Kept>;
  /** Of the answers none has a lower number. */
  first: number;
}

/** What others than the state machine see of it. */
export type AnswersOfGroup = Pick<
  AnswerTable,
  'find' | 'known' | 'since' | 'ofSameUsers' | 'hasIdleSince' | 'checkRoomFor' | 'callers' | 'exemptWith'
>;

/** What a caller costs beside its answers, one of which has hardly any bytes. */
const CALLER_BYTES = 100;
/** What each further answer costs beside its bytes. */
const ANSWER_BYTES = 100;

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
  readonly name: string;
  readonly caller: Caller;
  readonly answer: Answer;
  readonly index: number;
}

const bytesOf = ({ answer }: Uncopied): number => ANSWER_BYTES + answer.response.length;

/** Stands for all settled writes of a caller. Nobody is given it: a retry of a settled write is rejected first. */
const settledRecord = (number: number): Answer => ({
  number,
  fingerprint: 0,
  kind: CommandKind.put,
  revision: 0,
  response: EMPTY,
  copied: 0,
});

const keptOf = (answer: Answer, index: number, exemptFrom: number): Kept => {
  const { number, fingerprint, kind, revision, response, copied } = answer;
  return { number, fingerprint, kind, revision, response, copied, index, exemptFrom };
};

/** Where one of the two is empty, they may be one user's. */
export const belongsToOther = ({ user }: Pick<WriteId, 'user'>, id: WriteId): boolean =>
  user !== '' && id.user !== '' && user !== id.user;

export const fingerprintOf = (kind: number, request: Uint8Array): number => crc32(request, kind);

export class AnswerTable {
  #callers = new Map<string, Caller>();
  /** Those whose records are not what they were. */
  readonly #changed = new Set<string>();
  #bytes = 0;
  /** The same of each user, but for what he has written before users counted. */
  #bytesOf = new Map<string, number>();
  /** Of all callers. */
  #answers = 0;
  #exemption: Exemption = () => 0;

  get callers(): number {
    return this.#callers.size;
  }

  /** Throws where the key stands for another request, or another user's, or the caller has said that it will not repeat it. */
  find(id: WriteId, kind: CommandKind, request: Uint8Array): Answer | undefined {
    const caller = this.#callers.get(id.name);
    if (caller === undefined) return undefined;
    if (id.number > 0 && id.number <= caller.settled) throw errors.writeSettled();
    const answer = caller.answers.get(id.number);
    // Members of earlier versions would give the answer. What is not there they carry out, and so must all.
    if (answer !== undefined && belongsToOther(caller, id)) throw errors.idempotencyKeyReused();
    if (answer === undefined || answer.fingerprint === fingerprintOf(kind, request)) return answer;
    const other = otherFormOf(kind, request);
    if (other === undefined || answer.fingerprint !== fingerprintOf(other.kind, other.request)) {
      throw errors.idempotencyKeyReused();
    }
    return other.translate(answer);
  }

  /** Whatever the request was, and whoever asks: it tells whose it is. */
  known(id: WriteId): DecidedAnswer | undefined {
    const caller = this.#callers.get(id.name);
    const answer = caller?.answers.get(id.number);
    return caller === undefined || answer === undefined ? undefined : { id: { ...id, user: caller.user }, answer };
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
      const { name, caller, answer } = one;
      const id = { name, number: answer.number, settled: caller.settled, user: caller.user };
      answers.push({ id, answer: { ...answer, copied: version } });
      bytes += bytesOf(one);
      end = one.index;
    }
    return { answers, index: end, isWhole: leftBytes === 0, leftBytes };
  }

  #uncopied(after: number, version: number, byCaller: boolean): Uncopied[] {
    const found: Uncopied[] = [];
    for (const [name, caller] of this.#callers) {
      if (caller.index <= after) continue;
      let newest = after;
      for (const answer of caller.answers.values()) {
        const index = byCaller ? caller.index : answer.index;
        if (index <= after || answer.exemptFrom === version) continue;
        found.push({ name, caller, answer, index });
        newest = Math.max(newest, index);
      }
      // Every record carries `settled`. Without one, the new partition would apply a late duplicate of a settled write.
      const index = byCaller ? caller.index : caller.settledIndex;
      if (caller.settled > 0 && index > newest)
        found.push({ name, caller, answer: settledRecord(caller.settled), index });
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
      const user = users.get(id.name) ?? this.#callers.get(id.name)?.user ?? '';
      if (belongsToOther({ user }, id)) return false;
      users.set(id.name, user || id.user);
      return true;
    });
  }

  /** Whether a caller has written nothing since that log entry. */
  hasIdleSince(index: number): boolean {
    for (const caller of this.#callers.values()) if (caller.index <= index) return true;
    return false;
  }

  /** Whoever proposes a write asks before: throws where there is no room for its answer, or the name is another user's. */
  checkRoomFor(id: WriteId): void {
    const { name, number } = id;
    const caller = this.#callers.get(name);
    // He could take answers away, too, by saying that nobody will ask for them again.
    if (caller !== undefined && belongsToOther(caller, id)) throw errors.idempotencyKeyReused();
    // Not counted when they are applied, where what is refused must stay what it was: members of earlier versions apply the
    // same entries.
    const bytes = this.#bytes + ANSWER_BYTES * (this.#answers - this.#callers.size);
    // One user does not take the room of all others.
    const own = this.#bytesOf.get(id.user) ?? 0;
    const isFull = bytes > limits.answersBytesMax || own > 0.75 * limits.answersBytesMax;
    if (isFull && caller?.answers.has(number) !== true) throw errors.tooManyAnswers();
  }

  /** Throws where there is no room for another answer: the same on every replica. */
  admit(): void {
    if (this.#bytes > limits.answersBytesMax) throw errors.tooManyAnswers();
  }

  #count({ user }: Pick<Caller, 'user'>, bytes: number): void {
    this.#bytes += bytes;
    if (user === '') return;
    const own = (this.#bytesOf.get(user) ?? 0) + bytes;
    if (own > 0) this.#bytesOf.set(user, own);
    else this.#bytesOf.delete(user);
  }

  /** G1: in the same step as the write that it answers. */
  keep({ name, number, settled, user }: WriteId, answer: Answer, index: number, exemptFrom = answer.copied): void {
    let caller = this.#callers.get(name);
    if (caller === undefined) {
      caller = { user, settled: 0, index, settledIndex: index, answers: new Map(), first: number };
      this.#callers.set(name, caller);
      this.#count(caller, CALLER_BYTES + name.length);
    }
    caller.index = index;
    if (caller.user === '') caller.user = user;
    if (exemptFrom === 0 || settlesUnexempt(caller, settled, exemptFrom)) caller.settledIndex = index;
    this.#settle(caller, settled);
    this.#drop(caller, number);
    caller.answers.set(number, keptOf(answer, index, exemptFrom));
    caller.first = Math.min(caller.first, number);
    this.#answers++;
    this.#count(caller, answer.response.length);
    this.#changed.add(name);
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
    this.#answers--;
    this.#count(caller, -answer.response.length);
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
      const caller = this.#callers.get(id.name);
      const isOld = id.number > 0 && id.number <= (caller?.settled ?? 0);
      if (!isOld && caller?.answers.has(id.number) !== true) this.keep(id, answer, index);
      // What it repeats no more in one partition it repeats in none.
      else if (caller !== undefined && id.settled > caller.settled) {
        this.#settle(caller, id.settled);
        this.#changed.add(id.name);
      }
    }
  }

  /** G3: of callers that have written nothing since that log entry. */
  forget(index: number): void {
    for (const [name, caller] of this.#callers) {
      if (caller.index > index) continue;
      this.#callers.delete(name);
      this.#count(caller, -(CALLER_BYTES + name.length));
      for (const number of caller.answers.keys()) this.#drop(caller, number);
      this.#changed.add(name);
    }
  }

  /** What has come and gone since the last time costs nothing here. */
  write(batch: StateBatch): void {
    for (const name of this.#changed) {
      const caller = this.#callers.get(name);
      if (caller === undefined) batch.del(answersKey(name));
      else batch.put(answersKey(name), CallerAnswers.encode({ ...caller, answers: [...caller.answers.values()] }));
    }
    this.#changed.clear();
  }

  /** At once: the state was replaced by that of another table, which is not used any more. */
  become(loaded: AnswerTable): void {
    this.#callers = loaded.#callers;
    this.#changed.clear();
    this.#bytes = loaded.#bytes;
    this.#bytesOf = loaded.#bytesOf;
    this.#answers = loaded.#answers;
  }

  loaded(name: string, record: Uint8Array): void {
    const { user, settled, index, answers } = CallerAnswers.decode(record);
    this.#callers.set(name, {
      user,
      settled,
      index,
      settledIndex: index,
      answers: new Map(answers.map((answer) => [answer.number, keptOf(answer, index, answer.copied)])),
      first: 0,
    });
    this.#answers += answers.length;
    const bytes = answers.reduce((sum, { response }) => sum + response.length, CALLER_BYTES + name.length);
    this.#count({ user }, bytes);
  }
}

/** Whether `settled` drops a record that the move of this version may not have copied yet. */
function settlesUnexempt({ answers, first }: Caller, settled: number, version: number): boolean {
  const isUnexempt = (number: number): boolean => (answers.get(number)?.exemptFrom ?? version) !== version;
  if (settled - first >= answers.size) return [...answers.keys()].some((n) => n <= settled && isUnexempt(n));
  for (let number = first; number <= settled; number++) if (isUnexempt(number)) return true;
  return false;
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
  table.admit();
  const keep = (outcome: Outcome): Outcome => {
    // What was refused changed nothing: repeated, it is another attempt.
    if (outcome.error !== undefined) return outcome;
    const fingerprint = fingerprintOf(kind, request);
    const response = encodeResponse(outcome.response);
    // One that changes nothing has its place in the order all the same.
    const revision = Math.max(command.revision, store.revision);
    const answer = { number: id.number, fingerprint, kind, revision, response, copied: 0 };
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
