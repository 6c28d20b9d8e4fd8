// Keys that a change of routing moves, at the coordinator: a page at a time, each by a transaction over the partitions that lose
// or get some (section I of docs/design/rules.md). One revision divides before from after: below it a key is in its old
// partition, from it on in the new one, with its revisions, version and lease as they were.

import type { KeyValue } from '../../proto/gen/kv.js';
import {
  TxnChange,
  TxnFrozen,
  type TxnLeaving,
  TxnMove,
  type TxnMoveInit,
  TxnMoving,
  type TxnName,
  TxnRead,
} from '../../proto/gen/txn.js';
import { SYSTEM_GROUP } from '../../proto/slots.js';
import { errors, invariant } from '../errors.js';
import { limits } from '../limits.js';
import { type GroupHandle, PeerMethod } from '../multiraft/types.js';
import { checkStamp, isSameTable, stampForLog } from '../mvcc/tables/routing-stamp.js';
import {
  type PageOutcome,
  type PagePlan,
  partitionsOfMove,
  pastOf,
  sourcePartitions,
  tableAfterChange,
  tableAfterPage,
} from '../placement/migration/key-move.js';
import { RoutingView } from '../placement/routing/routing-view.js';
import { MoveBacklog, weightOf } from './move-backlog.js';
import type { Decided, Work } from './waiting-txns.js';

/** Leases that a partition will get keys of. */
export interface LeasesAhead {
  readonly group: GroupHandle;
  readonly leases: readonly bigint[];
}

interface KeyMovesParts {
  readonly groups: readonly GroupHandle[];
  readonly system: Pick<GroupHandle, 'store'>;
  groupOf(id: number): GroupHandle;
}

/** What the partitions give away together. */
interface Page {
  readonly keys: readonly Leaving[];
  /** All keys before it are among them, or stay. Undefined: nothing is behind them. */
  readonly end: Uint8Array | undefined;
  /** I3: it ends before a key whose lease is not accepted. */
  readonly endsAtLease?: boolean;
}

/** What a group has reported for the last page. It is valid only while the group is led in that term. */
interface Position {
  readonly term: number;
  /** Its idempotency records up to this log entry are copied. */
  readonly answersIndex: number;
  /** As TxnMoving.addedBytes. Undefined: growth up to the next page is not counted. */
  readonly addedBytes?: number;
}

/** Of one change of routing. */
interface Progress {
  readonly version: number;
  readonly backlog: MoveBacklog;
  /** By group. */
  positions: ReadonlyMap<number, Position>;
}

/** What a page comes to, if its decision is applied. */
interface Planned {
  /** Undefined: there is nothing to decide. */
  readonly decided: Decided | undefined;
  readonly positions: ReadonlyMap<number, Position>;
  readonly outcome: PageOutcome;
}

interface Leaving extends TxnLeaving {
  readonly kv: KeyValue;
  readonly from: number;
}

/** Of the first page of a term, and how much more each one after it may have: what members do for the first time takes them long. */
const BYTES_AT_FIRST = 512;

/** In one term of the coordinator. */
export class KeyMoves {
  readonly #parts: KeyMovesParts;
  readonly #term: number;
  readonly #carryOut: (groups: readonly number[], work: Work) => Promise<void>;
  #progress: Progress | undefined;
  #pages = 0;

  /** `carryOut`: does something alone, when those partitions are prepared. */
  constructor(parts: KeyMovesParts, term: number, carryOut: (groups: readonly number[], work: Work) => Promise<void>) {
    this.#parts = parts;
    this.#term = term;
    this.#carryOut = carryOut;
  }

  /** H9: throws stalePlan unless the table and the term are the planned ones. */
  #viewOf({ stamp }: PagePlan): RoutingView {
    const { table } = this.#parts.system.store.routing;
    checkStamp(stamp, table, this.#term);
    invariant(table.moving, 'a page was planned while no keys move');
    return new RoutingView(this.#parts.groups.length, table);
  }

  #progressOf({ stamp: { version } }: PagePlan): Progress {
    if (this.#progress?.version !== version)
      this.#progress = { version, backlog: new MoveBacklog(), positions: new Map() };
    return this.#progress;
  }

  #keysMaxOf(plan: PagePlan): number {
    return this.#progressOf(plan).backlog.isBehind ? limits.movePageKeys : plan.keysMax;
  }

  /** As KeyMover.movePage. */
  async page(plan: PagePlan): Promise<PageOutcome> {
    const { table, slots, next } = this.#viewOf(plan);
    const progress = this.#progressOf(plan);
    const groups = partitionsOfMove(table, slots, next);
    let planned: Planned | undefined;
    try {
      await this.#carryOut(groups, async (name, revision) => {
        planned = await this.#move(groups, plan, name, revision);
        return planned.decided;
      });
    } catch (error) {
      // What is written during an outage is not for the writers to make up.
      const kept = [...progress.positions].map(([id, { term, answersIndex }]) => [id, { term, answersIndex }] as const);
      progress.positions = new Map(kept);
      throw error;
    }
    invariant(planned !== undefined, 'a page was carried out without being planned');
    progress.positions = planned.positions;
    this.#pages++;
    return planned.outcome;
  }

  async leases(plan: PagePlan): Promise<readonly LeasesAhead[]> {
    const { table, slots, next } = this.#viewOf(plan);
    const found = new Map<number, Set<bigint>>();
    const look = { plannedOn: plan.stamp, keysMax: this.#keysMaxOf(plan) };
    const answers = await Promise.all(sourcePartitions(table, slots, next).map((id) => this.#ask(id, look)));
    for (const { kv, to } of answers.flatMap(({ keys }) => keys)) {
      if (kv !== undefined) found.set(to, (found.get(to) ?? new Set()).add(kv.lease));
    }
    return [...found].map(([to, leases]) => ({ group: this.#parts.groupOf(to), leases: [...leases] }));
  }

  async #ask(id: number, request: TxnMoveInit): Promise<TxnMoving> {
    const call = this.#parts
      .groupOf(id)
      .callLeader(PeerMethod.txnMove, TxnMove.encode(request), limits.txnPrepareTimeoutMs);
    return TxnMoving.decode(await call);
  }

  /** I1: nothing changes in these partitions meanwhile. */
  async #move(groups: readonly number[], plan: PagePlan, name: TxnName, asked: Promise<number>): Promise<Planned> {
    const view = this.#viewOf(plan);
    const { table, slots, next } = view;
    const { backlog, positions: before } = this.#progressOf(plan);
    const { store } = this.#parts.system;
    const [revision, answers] = await Promise.all([asked, this.#collect(groups, view, plan, name)]);
    if (answers.some((answer) => revision <= answer.revision)) throw errors.timeout();
    const after = before.get(SYSTEM_GROUP)?.answersIndex ?? 0;
    const own = store.answers.since(after, table.version, limits.movePageAnswersBytes);
    // I4: no key goes before all that was answered about it. Leaders of earlier releases do not say how much is left.
    const recordsLeftBytes = answers.reduce(
      (sum, { answersLeftBytes, moreAnswers }) => sum + (answersLeftBytes || Number(moreAnswers)),
      own.leftBytes,
    );
    const page: Page =
      recordsLeftBytes === 0 ? await this.#accepted(name, together(groups, answers)) : { keys: [], end: table.moved };
    const positions = new Map(groups.map((id, i) => [id, positionOf(answers[i] as TxnMoving)]));
    positions.set(SYSTEM_GROUP, { term: this.#term, answersIndex: own.index });
    const waitsForLease = page.endsAtLease === true && page.keys.length === 0;
    const addedBytes = addedBetween(before, positions);
    backlog.record({ addedBytes, passedBytes: passedBy(page, answers), recordsLeftBytes, waitsForLease });
    const throttled = backlog.needsThrottle;
    const route =
      page.end === undefined
        ? tableAfterChange(table, pastOf(table, slots, next, revision))
        : { ...tableAfterPage(table, page.end, page.keys.length), throttled };
    const copied = [...own.answers, ...answers.flatMap((answer) => answer.answers)];
    const isStill = page.end !== undefined && Buffer.compare(page.end, table.moved) <= 0 && page.keys.length === 0;
    if (isStill && copied.length === 0 && throttled === table.throttled) {
      return { decided: undefined, positions, outcome: 'stuck' };
    }
    const plannedOn = stampForLog(plan.stamp, store.memberTable);
    const decided = { plannedOn, parts: changesOf(page.keys), revision, route, copied };
    // Writers wait from the start of a throttle, so its first page comes at once.
    if (throttled && !table.throttled) return { decided, positions, outcome: 'behind' };
    return { decided, positions, outcome: isStill && waitsForLease ? 'stuck' : backlog.isBehind ? 'behind' : 'moved' };
  }

  /** The responses of the prepared partitions, in the order of `groups`. */
  async #collect(groups: readonly number[], view: RoutingView, plan: PagePlan, name: TxnName): Promise<TxnMoving[]> {
    const { backlog, positions } = this.#progressOf(plan);
    const { stamp } = plan;
    const keysMax = this.#keysMaxOf(plan);
    const rampBytes = backlog.isBehind ? limits.movePageBytes : BYTES_AT_FIRST * (this.#pages + 1);
    // All together stay below what one page may be.
    const share =
      Math.min(limits.movePageBytes, rampBytes) / sourcePartitions(view.table, view.slots, view.next).length;
    const ask = (id: number, bytesMax: number): Promise<TxnMoving> => {
      const { term: answersTerm = 0, answersIndex: answersAfter = 0 } = positions.get(id) ?? {};
      return this.#ask(id, { name, plannedOn: stamp, answersAfter, answersTerm, bytesMax, keysMax });
    };
    const answers = await Promise.all(groups.map((id) => ask(id, Math.ceil(share))));
    const larger = largerAtEnd(answers);
    // Its turn has come: the page holds this key, and what fits beside it.
    if (larger !== undefined) answers[larger] = await ask(groups[larger] as number, 0);
    // H9. Leaders of earlier releases send no stamp.
    if (answers.some((answer) => !isSameTable(answer.stamp ?? stamp, stamp))) throw errors.stalePlan();
    return answers;
  }

  /** I3: a page ends before a key whose lease its new partition does not accept, now that this can not change. */
  async #accepted(name: TxnName, page: Page): Promise<Page> {
    const wanted = new Map<number, Set<bigint>>();
    for (const { kv, to, isLoose } of page.keys) {
      if (kv.lease !== 0n && !isLoose) wanted.set(to, (wanted.get(to) ?? new Set()).add(kv.lease));
    }
    const accepted = new Map<number, ReadonlySet<bigint>>();
    await Promise.all(
      [...wanted].map(async ([to, leases]) => {
        const body = TxnRead.encode({ name, leases: [...leases] });
        const answer = await this.#parts.groupOf(to).callLeader(PeerMethod.txnRead, body, limits.txnPrepareTimeoutMs);
        accepted.set(to, new Set(TxnFrozen.decode(answer).leases));
      }),
    );
    const refused = page.keys.findIndex(
      ({ kv, to, isLoose }) => kv.lease !== 0n && !isLoose && accepted.get(to)?.has(kv.lease) !== true,
    );
    if (refused < 0) return page;
    return { keys: page.keys.slice(0, refused), end: page.keys[refused]?.kv.key, endsAtLease: true };
  }
}

const NO_CHANGE = TxnChange.empty();

const positionOf = ({ stamp, answersIndex, addedBytes }: TxnMoving): Position => ({
  term: stamp?.term ?? 0,
  answersIndex,
  addedBytes,
});

function addedBetween(before: ReadonlyMap<number, Position>, now: ReadonlyMap<number, Position>): number {
  let bytes = 0;
  for (const [id, { term, addedBytes = 0 }] of now) {
    const earlier = before.get(id);
    if (earlier?.term === term) bytes += addedBytes - (earlier.addedBytes ?? addedBytes);
  }
  return bytes;
}

/** The weight of its keys. A page that has scanned as many staying keys as it may counts as a full one. */
function passedBy({ keys, end }: Page, answers: readonly TxnMoving[]): number {
  const bytes = keys.reduce((sum, { kv }) => sum + weightOf(kv), 0);
  const isScanLimit = end !== undefined && answers.some((one) => one.isScanLimit && Buffer.compare(one.end, end) === 0);
  return isScanLimit ? Math.max(bytes, limits.movePageBytes) : bytes;
}

/** Whose next key comes before those of all others, and is too large for its share of a page. */
function largerAtEnd(answers: readonly TxnMoving[]): number | undefined {
  const [first] = answers
    .flatMap(({ keys, isLast, end }, i) => (isLast && keys.length === 0 ? [] : [{ key: keys[0]?.kv?.key ?? end, i }]))
    .sort((a, b) => Buffer.compare(a.key, b.key));
  return first !== undefined && answers[first.i]?.isLarger === true ? first.i : undefined;
}

/** In the order of keys, as far as all partitions have told theirs. */
function together(groups: readonly number[], answers: readonly TxnMoving[]): Page {
  const ends = answers.flatMap(({ isLast, end }) => (isLast ? [] : [end]));
  const end = ends.sort(Buffer.compare)[0];
  const keys = answers
    .flatMap(({ keys: some }, i) =>
      some.map(({ kv, ...rest }) => ({ kv: given(kv), ...rest, from: groups[i] as number })),
    )
    .filter(({ kv }) => end === undefined || Buffer.compare(kv.key, end) < 0)
    .sort((a, b) => Buffer.compare(a.kv.key, b.kv.key));
  return { keys, end };
}

function given(kv: KeyValue | undefined): KeyValue {
  invariant(kv !== undefined, 'a partition gives a key away without telling it');
  return kv;
}

function changesOf(keys: readonly Leaving[]): Map<number, TxnChange[]> {
  const changes = new Map<number, TxnChange[]>();
  const add = (partition: number, change: Partial<TxnChange>): void => {
    const list = changes.get(partition) ?? [];
    changes.set(partition, list);
    list.push({ ...NO_CHANGE, ...change });
  };
  for (const { kv, from, to, isLoose } of keys) {
    const { key, value, lease, createRevision, modRevision, version } = kv;
    add(from, { key, went: true });
    add(to, { key, value, lease, came: { createRevision, modRevision, version, isLoose } });
  }
  return changes;
}
