// The coordinator's side of moving keys between partitions (section I of docs/design/rules.md). Keys move in batches
// called pages, and each page is a transaction over the source and destination partitions. Below the page's revision a
// key is in its old partition; from that revision on it is in the new one, with its revisions, version and lease
// unchanged.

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
import { type GroupHandle, PeerMethod } from '../multiraft/group-handle.js';
import { checkStamp, isSameTable } from '../mvcc/tables/routing-stamp.js';
import {
  type PageCost,
  type PageOutcome,
  type PagePlan,
  partitionsOfMove,
  pastOf,
  sourcePartitions,
  tableAfterChange,
  tableAfterPage,
} from '../placement/migration/key-move.js';
import { RoutingView } from '../placement/routing/routing-view.js';
import type { Runtime } from '../runtime/ports.js';
import { within } from '../runtime/within.js';
import type { Decided, Work } from './batch-types.js';
import { MoveBacklog, weightOf } from './move-backlog.js';
import { withoutPlacedValues } from './placed-values.js';

/** A destination partition, and the leases of the keys that it will receive. */
export interface DestinationLeases {
  readonly group: GroupHandle;
  readonly leases: readonly bigint[];
}

interface KeyMovesParts {
  readonly groups: readonly GroupHandle[];
  readonly system: Pick<GroupHandle, 'store'>;
  readonly runtime: Pick<Runtime, 'clock' | 'timers'>;
  groupOf(id: number): GroupHandle;
}

/** The coordinator's two-phase commit. */
interface Batches {
  /** Runs `work` in a batch of its own, once `groups` are prepared. */
  carryOut(groups: readonly number[], work: Work): Promise<void>;
  whenDelivered(name: TxnName): Promise<void>;
}

/** One batch of keys that move in a single transaction, from all source partitions. */
interface Page {
  readonly keys: readonly Leaving[];
  /** The next cursor: every key before it has moved, is in `keys`, or stays. Undefined on the last page. */
  readonly end: Uint8Array | undefined;
  /** I3: the page stops before a key whose lease the destination does not accept. */
  readonly endsAtLease?: boolean;
}

/** What a group reported for the previous batch of moved keys. Valid only while the group's leader term is `term`. */
interface Position {
  readonly term: number;
  /** The group's idempotency records have been copied up to this log index. */
  readonly answersIndex: number;
  /**
   * Running total of the bytes that writers have added to the keys still to move (TxnMoving.addedBytes). If undefined,
   * growth until the next report is not counted.
   */
  readonly addedBytes?: number;
}

/** The progress of one routing change. */
interface Progress {
  readonly version: number;
  readonly backlog: MoveBacklog;
  /** By group ID. */
  positions: ReadonlyMap<number, Position>;
}

/** The result of moving one batch (page) of keys, valid once its commit entry is applied. */
interface Planned {
  /** Undefined if the page makes no progress, so there is nothing to log. */
  readonly decided: Decided | undefined;
  readonly positions: ReadonlyMap<number, Position>;
  readonly outcome: PageOutcome;
  readonly keys: readonly Leaving[];
}

interface Leaving extends TxnLeaving {
  readonly kv: KeyValue;
  readonly from: number;
}

/** Runs key moves during one term of the coordinator. */
export class KeyMoves {
  readonly #parts: KeyMovesParts;
  readonly #term: number;
  readonly #batches: Batches;
  #progress: Progress | undefined;
  /** The revision of the previous page. */
  #revision = 0;

  constructor(parts: KeyMovesParts, term: number, batches: Batches) {
    this.#parts = parts;
    this.#term = term;
    this.#batches = batches;
  }

  /** H9: returns the current routing. Throws stalePlan if the table or the term differs from the plan's. */
  #viewOf({ stamp }: PagePlan): RoutingView {
    const { table } = this.#parts.system.store.routing;
    checkStamp(stamp, table, this.#term);
    invariant(table.moving, 'a page was planned, but no key move is in progress');
    return new RoutingView(this.#parts.groups.length, table);
  }

  #progressOf({ stamp: { version } }: PagePlan): Progress {
    if (this.#progress?.version !== version)
      this.#progress = { version, backlog: new MoveBacklog(), positions: new Map() };
    return this.#progress;
  }

  /** Moves the next batch of keys between partitions, in one transaction. See KeyMover.movePage. */
  async page(plan: PagePlan): Promise<PageOutcome> {
    const { table, slots, next } = this.#viewOf(plan);
    const progress = this.#progressOf(plan);
    const groups = partitionsOfMove(table, slots, next);
    let planned: (Planned & { readonly name: TxnName }) | undefined;
    const { clock, timers } = this.#parts.runtime;
    const beganMs = clock.monotonicMs();
    let prepareMs = 0;
    try {
      await this.#batches.carryOut(groups, async (name, revision) => {
        prepareMs = clock.monotonicMs() - beganMs;
        planned = { ...(await this.#move(groups, plan, name, revision)), name };
        return planned.decided;
      });
    } catch (error) {
      // Drop `addedBytes`, so that writes made during an outage do not count towards throttling the writers.
      const kept = [...progress.positions].map(([id, { term, answersIndex }]) => [id, { term, answersIndex }] as const);
      progress.positions = new Map(kept);
      throw error;
    }
    invariant(planned !== undefined, 'a page was executed without a plan');
    progress.positions = planned.positions;
    const { decided, keys, outcome, name } = planned;
    if (plan.onApplied === undefined || decided?.route?.moving !== true) return outcome;
    // Writes wait until the leaders have applied the page. If one never does, the next page reports the cause.
    await within(this.#batches.whenDelivered(name), limits.txnPrepareTimeoutMsMin, timers).catch(() => {});
    plan.onApplied({
      ...usedOfLimits(keys, sourcePartitions(table, slots, next)),
      prepareMs,
      lockedMs: clock.monotonicMs() - beganMs,
      isAlone: decided.revision === this.#revision + 1,
      isBehind: progress.backlog.isBehind,
    });
    this.#revision = decided.revision;
    return outcome;
  }

  async leases(plan: PagePlan): Promise<readonly DestinationLeases[]> {
    const { table, slots, next } = this.#viewOf(plan);
    const found = new Map<number, Set<bigint>>();
    const sources = sourcePartitions(table, slots, next);
    const look = { plannedOn: plan.stamp, ...shareOf(plan, sources.length) };
    const answers = await Promise.all(sources.map((id) => this.#request(id, look)));
    for (const { kv, to } of answers.flatMap(({ keys }) => keys)) {
      if (kv !== undefined) found.set(to, (found.get(to) ?? new Set()).add(kv.lease));
    }
    return [...found].map(([to, leases]) => ({ group: this.#parts.groupOf(to), leases: [...leases] }));
  }

  async #request(id: number, request: TxnMoveInit): Promise<TxnMoving> {
    const call = this.#parts
      .groupOf(id)
      .callLeader(PeerMethod.txnMove, TxnMove.encode(request), limits.txnPrepareTimeoutMs);
    return TxnMoving.decode(await call);
  }

  /** Builds the transaction that moves the next page of keys. Its partitions are locked meanwhile (rule I1). */
  async #move(
    groups: readonly number[],
    plan: PagePlan,
    name: TxnName,
    pendingRevision: Promise<number>,
  ): Promise<Planned> {
    const view = this.#viewOf(plan);
    const { table, slots, next } = view;
    const { backlog, positions: before } = this.#progressOf(plan);
    const { store } = this.#parts.system;
    const [revision, answers] = await Promise.all([pendingRevision, this.#collect(groups, view, plan, name)]);
    if (answers.some((response) => revision <= response.revision)) throw errors.timeout();
    const after = before.get(SYSTEM_GROUP)?.answersIndex ?? 0;
    const own = store.idempotency.since(after, table.version, limits.idempotencyPageBytes);
    // I4: no key moves until all idempotency records are copied.
    const recordsLeftBytes = answers.reduce((sum, { answersLeftBytes }) => sum + answersLeftBytes, own.leftBytes);
    const page: Page =
      recordsLeftBytes === 0 ? await this.#accepted(name, mergePage(groups, answers)) : { keys: [], end: table.moved };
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
    const copied = [...own.answers, ...answers.flatMap((response) => response.answers)].map((record) =>
      withoutPlacedValues(record, view),
    );
    const noProgress = page.end !== undefined && Buffer.compare(page.end, table.moved) <= 0 && page.keys.length === 0;
    const { keys } = page;
    if (noProgress && copied.length === 0 && throttled === table.throttled) {
      return { decided: undefined, positions, keys, outcome: 'stuck' };
    }
    const decided = { plannedOn: plan.stamp, parts: changesOf(page.keys), revision, route, copied };
    // Throttling starts with this step and blocks writers, so report 'behind' to have the next batch of keys moved
    // immediately.
    if (throttled && !table.throttled) {
      // Rare branch: a key migration starts to throttle writers
      return { decided, positions, keys, outcome: 'behind' };
    }
    return {
      decided,
      positions,
      keys,
      outcome: noProgress && waitsForLease ? 'stuck' : backlog.isBehind ? 'behind' : 'moved',
    };
  }

  /** The responses of the prepared partitions, in the order of `groups`. */
  async #collect(groups: readonly number[], view: RoutingView, plan: PagePlan, name: TxnName): Promise<TxnMoving[]> {
    const { positions } = this.#progressOf(plan);
    const { stamp } = plan;
    const share = shareOf(plan, sourcePartitions(view.table, view.slots, view.next).length);
    const ask = (id: number, size: PageSize): Promise<TxnMoving> => {
      const { term: answersTerm = 0, answersIndex: answersAfter = 0 } = positions.get(id) ?? {};
      return this.#request(id, { name, plannedOn: stamp, answersAfter, answersTerm, ...size });
    };
    const answers = await Promise.all(groups.map((id) => ask(id, share)));
    const larger = largerAtEnd(answers);
    // The next key to move exceeds its partition's share, so request that key alone.
    if (larger !== undefined) answers[larger] = await ask(groups[larger] as number, { keysMax: 1, bytesMax: 0 });
    // All partitions must have chosen their keys by the routing table that this step was planned on (H9).
    if (answers.some((response) => response.stamp === undefined || !isSameTable(response.stamp, stamp)))
      throw errors.stalePlan();
    return answers;
  }

  /**
   * I3: truncates the page before the first key whose lease its destination does not accept. The destinations are
   * prepared, so this cannot change.
   */
  async #accepted(name: TxnName, page: Page): Promise<Page> {
    const wanted = new Map<number, Set<bigint>>();
    for (const { kv, to, isLoose } of page.keys) {
      if (kv.lease !== 0n && !isLoose) wanted.set(to, (wanted.get(to) ?? new Set()).add(kv.lease));
    }
    const accepted = new Map<number, ReadonlySet<bigint>>();
    await Promise.all(
      [...wanted].map(async ([to, leases]) => {
        const body = TxnRead.encode({ name, leases: [...leases] });
        const response = await this.#parts.groupOf(to).callLeader(PeerMethod.txnRead, body, limits.txnPrepareTimeoutMs);
        accepted.set(to, new Set(TxnFrozen.decode(response).leases));
      }),
    );
    const refused = page.keys.findIndex(
      ({ kv, to, isLoose }) => kv.lease !== 0n && !isLoose && accepted.get(to)?.has(kv.lease) !== true,
    );
    if (refused < 0) return page;
    return { keys: page.keys.slice(0, refused), end: page.keys[refused]?.kv.key, endsAtLease: true };
  }
}

type PageSize = Pick<TxnMove, 'keysMax' | 'bytesMax'>;

/** The source partitions share the page's limits equally. */
const shareOf = ({ keysMax, bytesMax = limits.movePageBytes }: PagePlan, sources: number): PageSize => ({
  keysMax: Math.ceil(keysMax / sources),
  bytesMax: Math.ceil(bytesMax / sources),
});

/** A page is full once one source has used its share, so it counts as if all had sent as much as that one. */
function usedOfLimits(keys: readonly Leaving[], sources: readonly number[]): Pick<PageCost, 'keys' | 'bytes'> {
  const parts = sources.map((id) => keys.filter(({ from }) => from === id));
  const sizes = parts.map((part) => part.reduce((sum, { kv }) => sum + kv.key.length + kv.value.length, 0));
  const counts = parts.map(({ length }) => length);
  return { keys: sources.length * Math.max(0, ...counts), bytes: sources.length * Math.max(0, ...sizes) };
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

/**
 * The progress that a batch of moved keys represents, in bytes including per-key overhead. A batch that ended at the
 * scan limit, because most keys stay, counts as a full one.
 */
function passedBy({ keys, end }: Page, answers: readonly TxnMoving[]): number {
  const bytes = keys.reduce((sum, { kv }) => sum + weightOf(kv), 0);
  const isScanLimit = end !== undefined && answers.some((one) => one.isScanLimit && Buffer.compare(one.end, end) === 0);
  return isScanLimit ? Math.max(bytes, limits.movePageBytes) : bytes;
}

/**
 * The index of the response whose next key is first in key order, if that key exceeds the partition's share of the
 * page.
 */
function largerAtEnd(answers: readonly TxnMoving[]): number | undefined {
  const [first] = answers
    .flatMap(({ keys, isLast, end }, i) => (isLast && keys.length === 0 ? [] : [{ key: keys[0]?.kv?.key ?? end, i }]))
    .sort((a, b) => Buffer.compare(a.key, b.key));
  return first !== undefined && answers[first.i]?.isLarger === true ? first.i : undefined;
}

/** Merges the partitions' keys in key order, up to the point that all of them have scanned. */
export function mergePage(groups: readonly number[], answers: readonly TxnMoving[]): Page {
  const ends = answers.flatMap(({ isLast, end }) => (isLast ? [] : [end]));
  const end = ends.sort(Buffer.compare)[0];
  const keys = answers
    .flatMap(({ keys: some }, i) =>
      some.map(({ kv, ...rest }) => ({ kv: requireKeyValue(kv), ...rest, from: groups[i] as number })),
    )
    .filter(({ kv }) => end === undefined || Buffer.compare(kv.key, end) < 0)
    .sort((a, b) => Buffer.compare(a.kv.key, b.kv.key));
  return { keys, end };
}

function requireKeyValue(kv: KeyValue | undefined): KeyValue {
  invariant(kv !== undefined, 'a source partition reported a moving key without its key-value');
  return kv;
}

function changesOf(keys: readonly Leaving[]): Map<number, TxnChange[]> {
  const changes = new Map<number, TxnChange[]>();
  const add = (partition: number, change: Partial<TxnChange>): void => {
    const list = changes.getOrInsertComputed(partition, () => []);
    list.push({ ...NO_CHANGE, ...change });
  };
  for (const { kv, from, to, isLoose } of keys) {
    const { key, value, lease, createRevision, modRevision, version } = kv;
    add(from, { key, went: true });
    add(to, { key, value, lease, came: { createRevision, modRevision, version, isLoose } });
  }
  return changes;
}
