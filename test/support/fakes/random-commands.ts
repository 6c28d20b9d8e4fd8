// Random commands that clients and other partitions could send to a state machine. Unusual ones are included, but not
// those that a server rejects before proposing them.

import type { SimRandom } from '../../../jepsen-lite/runtime/random.js';
import { OnceWrite } from '../../../proto/gen/answers.js';
import {
  CompactionRequest,
  type CompareInit,
  type CompareResult,
  type CompareTarget,
  DeleteRangeRequest,
  LeaseGrantRequest,
  LeaseRevokeRequest,
  PutRequest,
  type RangeRequestInit,
  type RequestOpInit,
  TxnRequest,
  type TxnRequestInit,
} from '../../../proto/gen/rpc.js';
import { TxnDecision, TxnName, TxnOutcome, TxnStaged, TxnState } from '../../../proto/gen/txn.js';
import { RpcError } from '../../../src/errors.js';
import { checkDelete, checkPut, checkTxn } from '../../../src/mvcc/eval/request-checks.js';
import { encodeLeaseLives, encodeRegistration } from '../../../src/mvcc/format/command.js';
import type { MvccStore } from '../../../src/mvcc/state-machine.js';
import { CommandKind, type LeaseLife } from '../../../src/mvcc/state-machine-types.js';

export interface RandomCommand {
  readonly kind: CommandKind;
  readonly payload: Uint8Array;
  /** Number of revisions that must be assigned to the command before it is proposed. */
  readonly revisions?: number;
}

const latin1 = (text: string): Buffer => Buffer.from(text, 'latin1');
export const KEYS = ['a', 'a/', 'a/1', 'a/1/x', 'b', '\0', '\xff', '\xff\xff', 'a\0'].map(latin1);
const NO_KEY = Buffer.alloc(0);
/** IDs of leases that this group stores (`HOME_LEASES`), and of leases that other partitions store (`FAR_LEASES`). */
export const [HOME_LEASES, FAR_LEASES] = [
  [5n, 6n],
  [7n, 8n],
];
const LEASES = [...HOME_LEASES, ...FAR_LEASES];
const TXN_OPS_MAX = 128;

export class RandomCommands {
  readonly #random: SimRandom;
  /** The state machine, consulted for what has been applied so far. */
  readonly #store: MvccStore;
  /** Counter for idempotency keys and cross-partition transaction names. */
  #number = 0;
  #term = 1;

  constructor(random: SimRandom, store: MvccStore) {
    this.#random = random;
    this.#store = store;
  }

  /** The next command for a group that assigns its own revisions. */
  next(): RandomCommand {
    const dice = this.#random.float();
    if (dice < 0.1) return this.#maybeOnce(CommandKind.put, PutRequest.encode(this.#put()));
    if (dice < 0.15) return this.#delete();
    if (dice < 0.25) return this.#lease();
    if (dice < 0.3) return this.#compaction();
    return this.#maybeOnce(CommandKind.txn, TxnRequest.encode(this.#txn(0)));
  }

  /** The next command for a group that is one of several partitions. */
  nextOfPartition(): RandomCommand {
    const { prepared } = this.#store.txns;
    if (prepared !== undefined && this.#chance(0.5)) return this.#outcome(prepared.name);
    const dice = this.#random.float();
    if (dice < 0.05) {
      const staged = { name: prepared?.name ?? this.#nextName(), contents: latin1(`staged ${dice}`) };
      const kind = dice < 0.035 ? CommandKind.txnPrepareStaged : CommandKind.txnStage;
      return { kind, payload: TxnStaged.encode({ ...staged, isFinal: kind === CommandKind.txnStage }) };
    }
    if (dice < 0.1) return { kind: CommandKind.txnPrepare, payload: TxnName.encode(this.#nextName()) };
    if (dice < 0.15) {
      const parts = [{ group: 1, changes: [] }];
      return { kind: CommandKind.txnDecide, payload: TxnDecision.encode({ name: this.#nextName(), parts }) };
    }
    if (dice < 0.35) return this.#leaseStep();
    if (dice < 0.4) return this.#expireIdempotencyRecords();
    return this.next();
  }

  #chance(probability: number): boolean {
    return this.#random.float() < probability;
  }

  #pick<T>(list: readonly T[]): T {
    return list[this.#random.below(list.length)] as T;
  }

  /** Sometimes adds an idempotency key. A request that a server would reject is replaced by a plain write. */
  #maybeOnce(kind: CommandKind, request: Uint8Array): RandomCommand {
    let [admitted, payload] = [kind, request];
    try {
      if (kind === CommandKind.put) checkPut(PutRequest.decode(request));
      else checkTxn(TxnRequest.decode(request), TXN_OPS_MAX);
    } catch (error) {
      if (!(error instanceof RpcError)) throw error;
      [admitted, payload] = [CommandKind.put, PutRequest.encode({ key: this.#pick(KEYS) })];
    }
    if (this.#chance(0.7)) return { kind: admitted, payload };
    // Sometimes reuse the previous number, to simulate a retry.
    const number = this.#chance(0.8) ? ++this.#number : Math.max(1, this.#number);
    const id = { name: this.#pick(['.m', '.n']), number, settled: Math.max(0, this.#number - 4) };
    return { kind: CommandKind.once, payload: OnceWrite.encode({ id, kind: admitted, request: payload }) };
  }

  #put() {
    return {
      key: this.#pick(KEYS),
      value: latin1(this.#chance(0.5) ? '' : `v${this.#random.below(99)}`),
      lease: this.#pick([0n, 0n, ...LEASES, -1n]),
      prevKv: this.#chance(0.3),
      ignoreValue: this.#chance(0.1),
      ignoreLease: this.#chance(0.1),
    };
  }

  #span() {
    return { key: this.#pick(KEYS), rangeEnd: this.#pick([...KEYS, NO_KEY, NO_KEY, NO_KEY]) };
  }

  #delete(): RandomCommand {
    const request = { ...this.#span(), prevKv: this.#chance(0.3) };
    checkDelete(DeleteRangeRequest.decode(DeleteRangeRequest.encode(request)));
    return { kind: CommandKind.deleteRange, payload: DeleteRangeRequest.encode(request) };
  }

  #range(): RangeRequestInit {
    const odd = (): number => this.#pick([0, 0, 0, 1, 2, 5, 10, -1, 2 ** 31, 2 ** 40]);
    return {
      ...this.#span(),
      // A past revision, the current one, or sometimes a future one.
      revision: this.#chance(0.3) ? Math.max(-1, this.#store.revision - this.#random.below(6) + 1) : 0,
      limit: odd(),
      sortOrder: this.#pick([0, 1, 2]),
      sortTarget: this.#pick([0, 1, 2, 3, 4]),
      keysOnly: this.#chance(0.2),
      countOnly: this.#chance(0.2),
      minModRevision: odd(),
      maxModRevision: odd(),
    };
  }

  #txn(depth: number): TxnRequestInit {
    const some = <T>(max: number, make: () => T): T[] => Array.from({ length: this.#random.below(max) }, make);
    const compare = (): CompareInit => ({
      key: this.#pick(KEYS),
      rangeEnd: this.#pick([NO_KEY, NO_KEY, ...KEYS]),
      // Includes invalid enum values.
      target: this.#pick([0, 1, 2, 3, 4, 9]) as CompareTarget,
      result: this.#pick([0, 1, 2, 3, 7]) as CompareResult,
      ...this.#pick<CompareInit>([{}, { version: 1 }, { modRevision: 3 }, { value: latin1('v') }, { lease: 5n }]),
    });
    const op = (): RequestOpInit => {
      const dice = this.#random.float();
      if (dice < 0.35) return { requestRange: this.#range() };
      if (dice < 0.65) return { requestPut: this.#put() };
      if (dice < 0.8 || depth > 2) return { requestDeleteRange: this.#span() };
      return { requestTxn: this.#txn(depth + 1) };
    };
    return { compare: some(3, compare), success: some(4, op), failure: some(4, op) };
  }

  #compaction(): RandomCommand {
    const revision = this.#store.revision - this.#random.below(5);
    return { kind: CommandKind.compact, payload: CompactionRequest.encode({ revision }) };
  }

  #expireIdempotencyRecords(): RandomCommand {
    const payload = Buffer.alloc(8);
    payload.writeDoubleLE(Math.max(0, this.#store.appliedIndex - this.#random.below(30)));
    return { kind: CommandKind.expireIdempotencyRecords, payload };
  }

  // ---- leases ----

  #lease(): RandomCommand {
    const ID = this.#pick(HOME_LEASES);
    return this.#chance(0.6)
      ? { kind: CommandKind.leaseGrant, payload: LeaseGrantRequest.encode({ ID, TTL: 9 }) }
      : { kind: CommandKind.leaseRevoke, payload: LeaseRevokeRequest.encode({ ID }) };
  }

  /**
   * Picks one grant of a lease ID, identified by its log index: usually the current grant, otherwise one that has ended
   * or never existed.
   */
  #life(ids: readonly bigint[]): LeaseLife {
    const id = this.#pick(ids);
    const known = this.#store.lease(id)?.grantIndex ?? this.#store.leaseStub(id);
    const other = 1 + this.#random.below(this.#store.appliedIndex + 1);
    return { id, grantIndex: known !== undefined && this.#chance(0.8) ? known : other };
  }

  #leaseStep(): RandomCommand {
    const { leaseRegister, leaseRevoking, leaseForget, leaseDrop, leaseExpireLives, leaseStub, leaseCut } = CommandKind;
    const dice = this.#random.float();
    if (dice < 0.2) return { kind: leaseRegister, payload: encodeRegistration(2, [this.#life(HOME_LEASES)]) };
    if (dice < 0.5) {
      const kind = this.#pick([leaseRevoking, leaseForget, leaseDrop, leaseExpireLives]);
      return { kind, payload: encodeLeaseLives([this.#life(HOME_LEASES), this.#life(HOME_LEASES)]) };
    }
    return { kind: dice < 0.8 ? leaseStub : leaseCut, payload: encodeLeaseLives([this.#life(FAR_LEASES)]) };
  }

  // ---- cross-partition transactions ----

  #nextName() {
    if (this.#chance(0.2)) this.#term++;
    return { term: this.#term, number: ++this.#number };
  }

  #outcome(name: TxnName): RandomCommand {
    if (this.#chance(0.3)) return { kind: CommandKind.txnAbort, payload: TxnName.encode(name) };
    const state = TxnState.COMMITTED;
    if (this.#chance(0.3)) {
      const lives = [this.#life(LEASES), this.#life(LEASES)];
      const hasLeaseRevisions = this.#chance(0.5);
      const payload = TxnOutcome.encode({ name, state, leases: encodeLeaseLives(lives), hasLeaseRevisions });
      return { kind: CommandKind.txnCommit, payload, revisions: hasLeaseRevisions ? lives.length : 1 };
    }
    const revisions = 1 + this.#random.below(3);
    const accepted = LEASES.filter((id) => this.#store.acceptsLease(id));
    const changes = Array.from({ length: revisions }, (_, i) => {
      const deleted = this.#chance(0.3);
      const lease = deleted ? 0n : this.#pick([0n, ...accepted]);
      const value = latin1(deleted ? '' : `t${i}`);
      return { key: this.#pick(KEYS), value, lease, deleted, sub: i, earlier: revisions - 1 - i };
    });
    return { kind: CommandKind.txnCommit, payload: TxnOutcome.encode({ name, state, changes }), revisions };
  }
}
