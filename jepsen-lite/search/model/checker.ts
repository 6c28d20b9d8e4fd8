// Checks every response against the model.
//
// The history comes from the store's own events, which also reveal what requests with an unknown outcome did. It is not
// trusted: each revision must be exactly what the model makes of one request, or of the end of leases, given the
// revisions before it. By induction the history is the model's. Revisions order the requests, so no search is needed.
//
// A call that may have seen or changed a revision in a gap of the history is not compared with the model.

import { EventType } from '../../../proto/gen/kv.js';
import type { RequestOp, ResponseOp } from '../../../proto/gen/rpc.js';
import { toName } from '../../../src/bytes.js';
import { difference, show } from './difference.js';
import { deletionOf, Evaluation } from './evaluation.js';
import { contains, countWhile, type History, type Revision } from './history.js';
import { OwnWrites } from './own-writes.js';
import { type Call, isKv, type KvMethod, type Method, type Timing } from './target.js';
import type { Timeline } from './timeline.js';
import { isSerializable, operationOf, violations, type Write, writesOf } from './validation.js';

export const LEASE_TTL_SECONDS_MAX = 9_000_000_000;

const RESPONSE_FIELDS = {
  range: 'responseRange',
  put: 'responsePut',
  deleteRange: 'responseDeleteRange',
  txn: 'responseTxn',
} as const;

const responseOf = ({ method, response }: Call<KvMethod>): Partial<ResponseOp> => ({
  [RESPONSE_FIELDS[method]]: response,
});

const hasChanged = (op: Partial<ResponseOp>): boolean =>
  Boolean(
    op.responsePut ?? op.responseAdd ?? op.responseDeleteRange?.deleted ?? op.responseTxn?.responses.some(hasChanged),
  );

const revisionOf = ({ response }: Call): number => response?.header?.revision ?? 0;

type Problem = string | undefined;
const unless = (holds: boolean, problem: string): Problem => (holds ? undefined : problem);

interface UnknownWrite {
  readonly floor: number;
  readonly op: RequestOp;
  readonly writes: readonly Write[];
  explains?: Revision;
}

export class Checker {
  readonly #history: History;
  readonly #timeline: Timeline;
  readonly #calls: readonly Call[];
  readonly #isOnePartition: boolean;
  /** The acknowledged calls that changed keys, in the order of their starts. */
  readonly #writes: readonly Call[];
  readonly #ownWrites: OwnWrites;
  readonly #acknowledged = new Set<number>();
  /** The latest first. */
  readonly #unknown: UnknownWrite[] = [];

  /** The history must include the revision of every response. */
  constructor(history: History, timeline: Timeline, calls: readonly Call[], isOnePartition: boolean) {
    this.#history = history;
    this.#timeline = timeline;
    this.#calls = calls.toSorted((a, b) => a.start - b.start);
    this.#isOnePartition = isOnePartition;
    this.#writes = this.#calls.filter((call) => isKv(call) && hasChanged(responseOf(call)));
    this.#ownWrites = new OwnWrites(history, this.#writes, this.#calls);
  }

  *anomalies(): Generator<string> {
    for (const call of this.#calls) {
      const problem = this.#check(call);
      if (problem === undefined) continue;
      const outcome = call.refusal ?? `revision ${revisionOf(call)}`;
      yield `${call.method} #${call.start} (${outcome}): ${problem}; request ${show(call.request)}`;
    }
    for (const [at, one] of this.#history.revisions.entries()) {
      if (this.#isOnePartition && one.revision !== at + 2) return yield `revision ${at + 2} has no events`;
      if (this.#acknowledged.has(one.revision) || this.#endsLeases(one) || this.#assign(one, new Set())) continue;
      yield `no request explains revision ${one.revision}: ${show(one.changes)}`;
    }
  }

  #check(call: Call): Problem {
    const isUnknown = call.response === undefined && call.refusal === undefined;
    if (!isKv(call)) return isUnknown || this.#meetsGap(call) ? undefined : this.#checkOther(call);
    const op = operationOf(call);
    const invalid = violations(op);
    if (invalid.length > 0)
      return unless(isUnknown || invalid.some((one) => one === call.refusal), `expected ${invalid[0]}`);
    if (call.response !== undefined) return this.#checkResponse(call, op);
    if (!isUnknown)
      return unless(
        this.#mayRefuse(call, op) || this.#meetsGap(call),
        'no state during the request explains the error',
      );
    if (call.hadNoEffect !== true) this.#unknown.unshift({ floor: call.floor, op, writes: writesOf(op) });
    return undefined;
  }

  /** No revision above this existed when the call ended. */
  #ceiling({ end }: Timing): number {
    const next = this.#writes[countWhile(this.#writes, ({ start }) => start < end)];
    return next === undefined ? Number.POSITIVE_INFINITY : revisionOf(next) - 1;
  }

  #meetsGap(call: Call): boolean {
    return this.#history.hasGap(isSerializable(call) ? 1 : call.floor, this.#ceiling(call));
  }

  /** The revisions of the states that a call may have seen. */
  #states(call: Call): number[] {
    const floor = isSerializable(call) ? 1 : call.floor;
    return [floor, ...this.#history.between(floor + 1, this.#ceiling(call)).map(({ revision }) => revision)];
  }

  #checkResponse(call: Call<KvMethod>, op: RequestOp): Problem {
    const [revision, response] = [revisionOf(call), responseOf(call)];
    const base = hasChanged(response) ? revision - 1 : revision;
    const isLinearizable = !isSerializable(call);
    if (isLinearizable && base < call.floor && !this.#onlyHeaderIsOld(call, op))
      return `revision ${call.floor} was returned before it started`;
    if (revision > this.#ceiling(call)) return 'a later write has no higher revision';
    const missed = call.owesOwnWrites === true ? this.#ownWrites.missedBy(call) : undefined;
    if (missed !== undefined)
      return `it lacks ${missed.method} #${missed.start}, which the same member had acknowledged`;
    const model = new Evaluation(this.#history, base, op, this.#isOnePartition);
    if (base < revision && this.#acknowledged.has(revision)) return 'another write has the same revision';
    if (base < revision) this.#acknowledged.add(revision);
    if (this.#history.hasGap(Math.min(base, model.oldestRead), revision)) return undefined;
    if (model.refusals.length > 0) return `expected ${model.refusals[0]}`;
    for (const id of model.leases) if (!this.#timeline.mayExist(id, call)) return `lease ${id} does not exist`;
    // A partition that is unavailable during a compaction applies it later.
    const seesCompactions = isLinearizable && this.#isOnePartition && model.oldestRead < revision;
    if (seesCompactions && this.#timeline.mustBeCompactedAt(model.oldestRead + 1, call)) return 'expected compacted';
    const events = this.#history.between(base + 1, revision)[0]?.changes ?? [];
    return difference({ response, events }, { response: model.response, events: model.changes });
  }

  /** C1: without the sequencer, the header of a read may precede writes to other partitions. Its data may not. */
  #onlyHeaderIsOld(call: Call<KvMethod>, op: RequestOp): boolean {
    if (call.lacksSequencer !== true || writesOf(op).length > 0) return false;
    const { response, oldestRead } = new Evaluation(this.#history, call.floor, op);
    if (this.#history.hasGap(Math.min(revisionOf(call), oldestRead), call.floor)) return true;
    return difference(responseOf(call), response) === undefined;
  }

  #mayRefuse(call: Call<KvMethod>, op: RequestOp): boolean {
    const timeline = this.#timeline;
    const { refusal } = call;
    const explains = (base: number): boolean => {
      const { refusals, leases, oldestRead } = new Evaluation(this.#history, base, op);
      if (refusal === 'compacted') return timeline.mayBeCompactedAt(oldestRead + 1, call);
      if (refusal === 'leaseNotFound') return [...leases].some((id) => !timeline.mustExist(id, call));
      return refusals.some((one) => one === refusal);
    };
    return explains(call.floor) || this.#states(call).findLast(explains) !== undefined;
  }

  #checkOther(call: Call<Exclude<Method, KvMethod>>): Problem {
    if (call.method === 'compact') return this.#checkCompaction(call);
    if (call.method === 'leaseGrant') return this.#checkGrant(call);
    if (call.method === 'leaseRevoke') return this.#checkRevoke(call);
    if (call.response === undefined) return 'unexpected error';
    if (call.method === 'leaseLeases')
      return this.#checkList(
        call,
        call.response.leases.map(({ ID }) => ID),
      );
    const { ID } = call.request;
    if (call.method === 'leaseKeepAlive') return this.#checkGrantedTtl(call, ID, call.response.TTL);
    const { TTL, grantedTTL, keys } = call.response;
    if (TTL > grantedTTL || (TTL === -1) !== (grantedTTL === 0)) return `${TTL} of ${grantedTTL} seconds are left`;
    const hasKeys = call.request.keys && TTL >= 0;
    return (
      this.#checkGrantedTtl(call, ID, grantedTTL) ??
      unless(hasKeys ? this.#mayBeAttached(call, keys) : keys.length === 0, `wrong keys ${show(keys)}`)
    );
  }

  #checkCompaction(call: Call<'compact'>): Problem {
    const { revision } = call.request;
    if (call.refusal === 'compacted')
      return unless(this.#timeline.mayBeCompactedAt(revision, call), 'it is not compacted');
    if (call.refusal !== undefined)
      return unless(call.refusal === 'futureRevision' && revision > call.floor, 'unexpected error');
    return unless(
      revision <= this.#ceiling(call) && !this.#timeline.mustBeCompactedAt(revision, call),
      'expected an error',
    );
  }

  #checkExistence(call: Call, id: bigint, exists: boolean): Problem {
    if (exists) return unless(this.#timeline.mayExist(id, call), `lease ${id} does not exist`);
    return unless(!this.#timeline.mustExist(id, call), `lease ${id} exists`);
  }

  #checkGrant(call: Call<'leaseGrant'>): Problem {
    const { request, response, refusal } = call;
    if (request.TTL > LEASE_TTL_SECONDS_MAX) return unless(refusal === 'leaseTtlTooLarge', 'expected leaseTtlTooLarge');
    if (refusal === 'leaseExists') return this.#checkExistence(call, request.ID, true);
    if (response === undefined) return 'unexpected error';
    const hasId = request.ID === 0n ? response.ID > 0n : response.ID === request.ID;
    if (!hasId || response.TTL < Math.max(1, request.TTL)) return `wrong response ${show(response)}`;
    return this.#checkExistence(call, response.ID, false);
  }

  #checkRevoke(call: Call<'leaseRevoke'>): Problem {
    const { ID } = call.request;
    if (call.refusal !== undefined)
      return call.refusal === 'leaseNotFound' ? this.#checkExistence(call, ID, false) : 'unexpected error';
    // With several partitions, the response's revision may be later than the deletion, and than another grant.
    const isGrantedAgain = !this.#isOnePartition && this.#timeline.grants(ID, call).some(({ end }) => end > call.start);
    const left = isGrantedAgain
      ? []
      : this.#history.keysOfLease(ID, this.#isOnePartition ? revisionOf(call) : Math.max(call.floor, revisionOf(call)));
    return this.#checkExistence(call, ID, true) ?? unless(left.length === 0, `it has left the keys ${show(left)}`);
  }

  #checkGrantedTtl(call: Call, id: bigint, ttl: number): Problem {
    if (ttl === 0) return this.#checkExistence(call, id, false);
    return unless(
      this.#timeline.grants(id, call).some(({ response }) => (response?.TTL ?? ttl) === ttl),
      `no grant in force has TTL ${ttl}`,
    );
  }

  #checkList(call: Call, listed: readonly bigint[]): Problem {
    const known = new Set(this.#timeline.leaseIds);
    const others = listed.filter((id) => !known.has(id));
    if (others.length > this.#timeline.grants(0n, call).length) return `nobody has granted ${others}`;
    const ids = new Set(listed);
    if (ids.size < listed.length) return 'a lease is listed twice';
    return [...known].map((id) => this.#checkExistence(call, id, ids.has(id))).find(Boolean);
  }

  #mayBeAttached(call: Call<'leaseTimeToLive'>, keys: readonly Uint8Array[]): boolean {
    const { ID } = call.request;
    const names = new Set(keys.map((key) => toName(key)));
    if (names.size < keys.length) return false;
    const first = new Set(this.#history.keysOfLease(ID, call.floor).map((key) => toName(key)));
    // The keys in which the response differs from the current state, and from every state so far.
    const wrong = new Set([...names, ...first].filter((name) => names.has(name) !== first.has(name)));
    const alwaysWrong = new Set(wrong);
    for (const { changes } of this.#history.between(call.floor + 1, this.#ceiling(call))) {
      if (wrong.size === 0) break;
      for (const { name, type, kv } of changes) {
        const isAttached = type === EventType.PUT && kv.lease === ID;
        if (isAttached === names.has(name)) wrong.delete(name);
        else wrong.add(name);
      }
      for (const { name } of changes) if (!wrong.has(name)) alwaysWrong.delete(name);
    }
    if (this.#isOnePartition) return wrong.size === 0;
    // Each partition is read at its own time, and none is read once the lease is gone.
    const mustExist = this.#timeline.mustExist(ID, call);
    return ![...alwaysWrong].some((name) => mustExist || names.has(name));
  }

  #endsLeases({ revision, changes }: Revision): boolean {
    if (changes.some((change) => !change.prevKv?.lease || difference(change, deletionOf(change.prevKv, revision))))
      return false;
    const atMs =
      this.#calls[countWhile(this.#calls, ({ floor }) => floor < revision)]?.startMs ?? Number.POSITIVE_INFINITY;
    const ids = [...new Set(changes.map(({ prevKv }) => prevKv?.lease ?? 0n))];
    const names = changes.map(({ name }) => name);
    if (ids.length === 1 && difference(names, names.toSorted())) return false;
    return ids.every(
      (id) =>
        this.#timeline.mayEndAt(id, revision, atMs) &&
        (!this.#isOnePartition || this.#history.keysOfLease(id, revision).length === 0),
    );
  }

  /** Finds a write with an unknown outcome for a revision. Each explains at most one, so this is a bipartite matching. */
  #assign(one: Revision, tried: Set<UnknownWrite>): boolean {
    const { revision, changes } = one;
    const name = changes[0]?.name ?? '';
    for (const write of this.#unknown) {
      if (write.floor >= revision || tried.has(write) || !write.writes.some(({ span }) => contains(span, name)))
        continue;
      const model = new Evaluation(this.#history, revision - 1, write.op);
      if (model.refusals.length > 0 || model.changes.length !== changes.length || difference(changes, model.changes))
        continue;
      tried.add(write);
      if (write.explains !== undefined && !this.#assign(write.explains, tried)) continue;
      write.explains = one;
      return true;
    }
    return false;
  }
}
