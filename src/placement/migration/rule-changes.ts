// Routing changes. The system group's leader decides them, and each partition's leader follows (section H of
// docs/design/rules.md).
//
// A change is logged as pending, first in the system group and then in every partition. All state is in the logs, so a
// new leader can resume the change.
//
// The affected keys then move page by page, in cross-partition transactions (txn/key-moves.ts). The last page puts the
// change into effect. After the first page, the change cannot be dropped.
//
// While some member runs a release without key moves, a change is possible only if it moves no keys. Each partition
// rejects new keys that would have to move, and scans for existing ones. The change is committed if all partitions
// report none, and dropped otherwise.

import {
  RoutingEdit,
  RoutingEdited,
  type RoutingEditedInit,
  RoutingFollow,
  RoutingFollowed,
  type RoutingFollowInit,
  RoutingTable,
  type RoutingTableInit,
  type SlotMove,
} from '../../../proto/gen/routing.js';
import { StandbyPartitions } from '../../../proto/gen/standby_log.js';
import type { Caller } from '../../../proto/gen/users.js';
import { FIRST_PARTITION } from '../../../proto/slots.js';
import { EMPTY } from '../../../proto/wire.js';
import { errors, invariant } from '../../errors.js';
import { limits } from '../../limits.js';
import { type GroupHandle, PeerMethod } from '../../multiraft/group-handle.js';
import type { Jobs } from '../../multiraft/jobs.js';
import { type LeaderTerm, WhileLeading } from '../../multiraft/leadership/leader-term.js';
import { packNumbers } from '../../multiraft/transport/wire.js';
import { callerIn, checkAdministrator, withCaller } from '../../mvcc/apply/authorization.js';
import { CommandKind } from '../../mvcc/state-machine-types.js';
import { isRecovering } from '../../mvcc/tables/recovery-step.js';
import { isFirstTable, Numbering, rankOf } from '../../mvcc/tables/routing-record.js';
import { checkStamp, stampOf } from '../../mvcc/tables/routing-stamp.js';
import type { LogFields, Runtime } from '../../runtime/ports.js';
import { retry, retryPauses } from '../../runtime/retry.js';
import { sleep } from '../../runtime/sleep.js';
import { within } from '../../runtime/within.js';
import { checkSlotMove, PlacementChanges } from '../regions/placement-changes.js';
import type { GroupCreator } from '../replicas/group-creator.js';
import { editedRules, formatRules, sameRules } from '../routing/routing-rules.js';
import { RoutingView } from '../routing/routing-view.js';
import { checkMoveFits } from '../space/move-space.js';
import {
  movedSlots,
  type PageOutcome,
  type PagePlan,
  partitionsOfMove,
  pastOf,
  retainedPast,
  tableAfterChange,
  tableAfterDrop,
} from './key-move.js';
import { startLeaseSpreading } from './lease-spreading.js';
import { alarmBlocksMoves, checkKeysCanMove, diskBlocksMove, type MoveConditions } from './move-obstacles.js';
import { MovePace } from './move-pace.js';

export interface RuleChangesOptions extends MoveConditions {
  /** The partitions' groups. */
  readonly groups: readonly GroupHandle[];
  readonly runtime: Pick<Runtime, 'clock' | 'timers' | 'logger'>;
  readonly jobs: Jobs;
  /** Undefined: keys never move, and a change that would move any is rejected. */
  readonly mover?: KeyMover | undefined;
  /** Undefined: every partition has a group. */
  readonly creator?: Pick<GroupCreator, 'has' | 'check' | 'create' | 'restrict'> | undefined;
}

export interface KeyMover {
  /**
   * Moves the next page (batch) of keys; the last page puts the routing change into effect. Rejects if the page has to
   * be retried, and with stalePlan if the routing table or the term has changed since the plan.
   */
  movePage(plan: PagePlan): Promise<PageOutcome>;
}

/** The combined responses of the partitions. */
interface PartitionsReport {
  readonly keys: number;
  readonly example: Uint8Array;
  /** Upper bound on the revision of the last write to a key that the next rules place in another partition. */
  readonly revision: number;
  /** History below this revision is compacted in all partitions. */
  readonly compactRevision: number;
  readonly leasePrefixes: readonly number[];
}

/** Serializes the routing changes of one leader term. */
interface ChangeQueue {
  readonly term: LeaderTerm;
  readonly placements: PlacementChanges;
  last: Promise<unknown>;
  waiting: number;
}

const UNTIL_TERM_ENDS = Number.POSITIVE_INFINITY;

export class RuleChanges {
  readonly #options: RuleChangesOptions;
  readonly #leading: WhileLeading<ChangeQueue>;
  /** Partitions that were sent a pending routing change and may not know yet whether it was committed or dropped. */
  readonly #involved = new Set<GroupHandle>();

  constructor(options: RuleChangesOptions) {
    this.#options = options;
    const { groups, system, jobs } = options;
    system.setLeaderHandler(PeerMethod.routingChange, async (body) => {
      const edit = RoutingEdit.decode(body);
      const queue = this.#leading.get();
      return RoutingEdited.encode(await this.#enqueue(queue, () => this.#change(edit, queue, callerIn(body))));
    });
    this.#leading = new WhileLeading(system, (term) => this.#begin(term)).restartWithRole(system.store.standby);
    system.setLeaderHandler(PeerMethod.standbyPartitions, async (body) => {
      const queue = this.#leading.get();
      await this.#enqueue(queue, () => queue.placements.prepare(StandbyPartitions.decode(body).partitions));
      return EMPTY;
    });
    const spreadLeases = startLeaseSpreading(system, jobs, {
      exclusively: (work) => this.#enqueue(this.#leading.get(), work),
      publish: (before, table, term) => this.#write(before, table, term).then(() => this.#broadcast(table, term)),
      usedPrefixes: async (table) =>
        (await this.#query({ table, checksLeases: true }, groups.slice(0, 1))).leasePrefixes,
    });
    system.store.routing.onChange(() => {
      spreadLeases();
      this.#leading.now?.placements.wake();
    });
  }

  close(): void {
    this.#leading.close();
  }

  #begin(term: LeaderTerm): ChangeQueue {
    const { system } = this.#options;
    const placements = new PlacementChanges(this.#options, term, {
      exclusively: (work) => this.#enqueue(queue, work),
      settle: () => this.#settle(term),
      start: (before, pending, caller, what) => this.#start(before, pending, term, caller, what),
    });
    const queue: ChangeQueue = { term, placements, last: Promise.resolve(), waiting: 0 };
    const { table } = system.store.routing;
    const { standby } = system.store;
    // Y4: the first partition's leader continues the change.
    if (standby.isReadOnly && standby.role.since > 0 && this.#options.groups.length > 1) return queue;
    if (table.numbering === Numbering.passing) this.#enqueue(queue, () => this.#settle(term)).catch(() => {});
    else if (table.moving) this.#enqueue(queue, () => this.#follow(table, term)).catch(() => {});
    else if (table.pending) this.#enqueue(queue, () => this.#decide(table, term)).catch(() => {});
    else if (table.version > 0 && !isFirstTable(table)) this.#broadcast(table, term);
    placements.wake();
    return queue;
  }

  #enqueue<T>(queue: ChangeQueue, work: (term: LeaderTerm) => Promise<T>): Promise<T> {
    const { term } = queue;
    if (queue.waiting >= limits.routingChangesWaitingMax) return Promise.reject(errors.tooManyRequests());
    queue.waiting++;
    const done = queue.last
      .then(() => term.check())
      .then(() => work(term))
      .finally(() => {
        queue.waiting--;
      });
    queue.last = done.catch(() => {});
    return done;
  }

  async #change(edit: RoutingEdit, queue: ChangeQueue, caller: Caller | undefined): Promise<RoutingEditedInit> {
    const { term, placements } = queue;
    if (edit.settle) return { table: await this.#settle(term) };
    const { groups, system, mover } = this.#options;
    // U5: the entry that begins the change is authorized when it is applied. This early check only avoids wasted
    // preparation.
    if (caller !== undefined) checkAdministrator(system.store.users, caller);
    if (isRecovering(system.store.placement.recovery)) throw errors.recoveryInProgress();
    if (edit.place !== undefined) return placements.set(edit.place, caller);
    if (edit.unplace !== undefined) return placements.remove(edit.unplace.prefix, caller);
    const { slots } = edit;
    if (slots !== undefined) checkSlotMove(slots, system.store.placement);
    const supportsMoves = !edit.first && mover !== undefined;
    if (slots !== undefined && groups.length === 1) throw errors.onePartition();
    const table =
      slots === undefined || edit.countsOnly ? system.store.routing.table : await this.#settleFor(slots, term);
    if (table.moving) {
      const { add } = edit;
      // A retry of the change that is already in progress.
      if (add !== undefined && table.next.some((rule) => sameRules([rule], [add]))) return { table };
      throw errors.keysMoving();
    }
    if (table.pending) throw errors.leaderChanged();
    const next = slots === undefined ? editedRules(table, edit) : table.rules;
    if (next === undefined) return { table };
    const nextSlots =
      slots === undefined ? table.slots : movedSlots(new RoutingView(groups.length, table).slots, slots);
    const canMove = supportsMoves && table.numbering === Numbering.settled;
    const version = table.version + 1;
    const pending = { ...table, version, pending: true, next, nextSlots, nextPlaced: table.placed, moving: canMove };
    if (canMove && !edit.countsOnly) checkKeysCanMove(this.#options, this.#partitionsOf(pending));
    if (edit.countsOnly && edit.plan) return { table: { ...pending, moving: false }, canMove };
    if (slots !== undefined && !edit.countsOnly) await this.#options.creator?.create(slots.to, term);
    if (edit.countsOnly) {
      const { keys, example } = await this.#query({ table: { ...pending, moving: false }, countsOnly: true });
      return { table, keys, example, canMove };
    }
    if (canMove && !edit.isMeasured) await checkMoveFits(this.#options, pending);
    const what = slots && {
      from: slots.from,
      to: slots.to,
      slots: slots.all ? 'all' : slots.endSlot ? 'some' : 'half',
    };
    return this.#start(table, pending, term, caller, what ?? { rules: formatRules(next) });
  }

  /** Begins the change from `table` to `pending`. `what` describes it in the log. */
  async #start(
    table: RoutingTable,
    pending: RoutingTable,
    term: LeaderTerm,
    caller: Caller | undefined,
    what: LogFields,
  ): Promise<RoutingEditedInit> {
    // If keys cannot move, find the conflicting ones now, before the pending change blocks any writes.
    const { keys, example, compactRevision } = await this.#query({ table: pending, countsOnly: true });
    if (keys > 0) return { table, keys, example };
    const past = retainedPast(table, compactRevision);
    if (past.length >= limits.routingPastMax) throw errors.tooManyRuleChanges();
    if (!pending.moving) {
      await this.#write(table, pending, term, caller);
      return this.#decide(pending, term);
    }
    const begun = { ...pending, past, holdersKnown: true, step: 0, moved: EMPTY, keysMoved: 0, hasMoved: true };
    await this.#write(table, begun, term, caller).catch((error: unknown) => {
      // The entry will never be applied, so even a split can be requested again at the next leader.
      throw errors.leaderChanged.is(error) ? errors.notLeader() : error;
    });
    this.#options.runtime.logger.info(what, 'moving keys between partitions');
    await this.#follow(begun, term);
    return { table: begun };
  }

  /**
   * Sends the pending change to the partitions, then starts moving keys. Every partition that owns or will own keys
   * must log the change before the first key moves (I5). If one does not respond, the change is dropped.
   */
  async #follow(moving: RoutingTable, term: LeaderTerm): Promise<void> {
    if (moving.step === 0) {
      const isKnown = await this.#query({ table: moving }).then(
        () => true,
        () => false,
      );
      // The next leader continues the change, and its requester learns the outcome from the routing table.
      if (term.isOver) return;
      if (!isKnown) {
        await this.#drop(moving, term);
        throw errors.routingCheckTimedOut();
      }
    }
    this.#move(moving.version, term).catch(() => {}); // Rejects when the term ends.
  }

  async #drop(pending: RoutingTable, term: LeaderTerm): Promise<void> {
    invariant(pending.step === 0, 'cannot drop a key move after its first page');
    const table = tableAfterDrop(pending);
    await this.#write(pending, table, term);
    this.#broadcast(table, term);
  }

  async #move(version: number, term: LeaderTerm): Promise<void> {
    const { system, mover, runtime } = this.#options;
    const { clock, timers, logger } = runtime;
    const pace = new MovePace();
    const partitions = this.#partitionsOf(system.store.routing.table);
    for (;;) {
      const { table } = system.store.routing;
      if (term.isOver) return;
      // I5: stop if another change began during the last pause, since not every partition knows of it yet.
      if (table.version !== version || !table.moving) break;
      const hasAlarm = alarmBlocksMoves(system);
      if (hasAlarm && table.step === 0) return this.#drop(table, term);
      if (hasAlarm || diskBlocksMove(this.#options, partitions)) {
        await sleep(timers, retryPauses.backgroundMs);
        continue;
      }
      const beganMs = clock.monotonicMs();
      let pauseMs: number = retryPauses.backgroundMs;
      try {
        const outcome = await mover?.movePage({ stamp: stampOf(table, term.number), ...pace.next });
        if (outcome === 'moved') pauseMs = pace.pauseMs(clock.monotonicMs() - beganMs);
        else if (outcome === 'behind') pauseMs = 0;
      } catch (error) {
        if (!term.isOver) logger.warn({ error: String(error) }, 'key migration failed; retrying');
      }
      if (system.store.routing.table.moving) await sleep(timers, pauseMs);
    }
    logger.info({}, 'all keys have moved');
    const { table } = system.store.routing;
    if (table.version === version) this.#broadcast(table, term);
  }

  /**
   * Switches to revisions that the sequencer (the system group's leader) assigns, which key moves require. That switch
   * is irreversible, so the move is validated first.
   */
  async #settleFor(slots: SlotMove, term: LeaderTerm): Promise<RoutingTable> {
    const { groups, system } = this.#options;
    const { table } = system.store.routing;
    if (table.numbering === Numbering.first) {
      movedSlots(new RoutingView(groups.length, table).slots, slots);
      checkKeysCanMove(this.#options, [slots.from, slots.to]);
      this.#options.creator?.check(slots.to);
    }
    return this.#settle(term);
  }

  /**
   * I11: transfers revision assignment from the first partition to the sequencer. Once the first partition has applied
   * the `passing` table, no revision is assigned until the sequencer starts above all earlier ones.
   */
  async #settle(term: LeaderTerm): Promise<RoutingTable> {
    const { system, runtime } = this.#options;
    let { table } = system.store.routing;
    if (table.numbering === Numbering.settled) return table;
    if (table.numbering === Numbering.first) {
      const first = table;
      table = {
        ...table,
        version: table.version + 1,
        pending: true,
        next: table.rules,
        nextSlots: table.slots,
        numbering: Numbering.passing,
      };
      await this.#write(first, table, term);
    }
    const report = await this.#queryUntilSuccess(table, term);
    await this.#log(CommandKind.raiseBound, packNumbers(report.revision), term);
    const settled = { ...table, pending: false, next: [], nextSlots: [], numbering: Numbering.settled };
    await this.#write(table, settled, term);
    this.#broadcast(settled, term);
    runtime.logger.warn(
      { revision: report.revision },
      'revisions now come from the sequencer and may have gaps; this cannot be undone',
    );
    return settled;
  }

  /**
   * Retries the first partition, the only one with data, until it responds. The switch cannot be undone, and writes
   * wait for it.
   */
  #queryUntilSuccess(table: RoutingTable, term: LeaderTerm): Promise<PartitionsReport> {
    const query = () => this.#query({ table }, this.#options.groups.slice(0, 1)).finally(() => term.check());
    return retry(this.#options.runtime, { pauseMs: limits.notifyRetryMs, retries: () => !term.isOver }, query);
  }

  /**
   * H2: commits or drops a change that moves no keys. Until the outcome is logged, a leader failure leaves the change
   * pending.
   */
  async #decide(pending: RoutingTable, term: LeaderTerm): Promise<RoutingEditedInit> {
    const report = await this.#query({ table: pending }).catch(() => undefined);
    term.check();
    const table = report?.keys === 0 ? changed(pending, report, this.#options.groups.length) : tableAfterDrop(pending);
    await this.#write(pending, table, term);
    this.#broadcast(table, term);
    if (report === undefined) throw errors.routingCheckTimedOut();
    return { table, keys: report.keys, example: report.example };
  }

  /**
   * Sends the table to `groups`, by default the partitions that own keys or will (H8). Rejects with routingCheckTimedOut if
   * one does not respond in time.
   */
  async #query(
    request: RoutingFollowInit & { readonly table: RoutingTable },
    groups = this.#ownersBy(request.table),
  ): Promise<PartitionsReport> {
    const { runtime } = this.#options;
    const body = RoutingFollow.encode(request);
    const timeoutMs = limits.allPartitionsTimeoutMs;
    if (!request.countsOnly) for (const group of groups) this.#involved.add(group);
    const responses = await Promise.all(
      groups.map(async (group) => {
        const call = group.callLeader(PeerMethod.routingFollow, body, timeoutMs);
        const response = RoutingFollowed.decode(await within(call, timeoutMs, runtime.timers));
        // Reject a response from a replica with an older routing table: it cannot report which keys the partition has
        // under the new table (H9).
        const { stamp } = response;
        if (!request.countsOnly && stamp !== undefined && rankOf(stamp) < rankOf(request.table))
          throw errors.stalePlan();
        return response;
      }),
    ).catch((error: unknown) => {
      runtime.logger.warn({ error: String(error) }, 'a partition did not respond to a routing change');
      throw errors.routingCheckTimedOut();
    });
    return {
      keys: responses.reduce((sum, { keys }) => sum + keys, 0),
      example: responses.find(({ keys }) => keys > 0)?.example ?? Buffer.alloc(0),
      revision: Math.max(...responses.map(({ revision }) => revision)),
      compactRevision: Math.min(...responses.map(({ compactRevision }) => compactRevision)),
      leasePrefixes: responses.flatMap(({ leasePrefixes }) => leasePrefixes),
    };
  }

  #partitionsOf(pending: RoutingTable): readonly number[] {
    const { slots, next } = new RoutingView(this.#options.groups.length, pending);
    return partitionsOfMove(pending, slots, next);
  }

  #ownersBy(table: RoutingTable): readonly GroupHandle[] {
    const { groups } = this.#options;
    const { owners } = new RoutingView(groups.length, table);
    return groups.filter((_, i) => owners.includes(i + FIRST_PARTITION));
  }

  /**
   * Logs `table` as the successor of the routing table `before`. Rejects with stalePlan if `before` is not the current
   * table when the entry is applied (H9).
   */
  #write(before: RoutingTable, table: RoutingTableInit, term: LeaderTerm, caller?: Caller): Promise<void> {
    const { store } = this.#options.system;
    const stamp = stampOf(before, term.number);
    checkStamp(stamp, store.routing.table, term.number);
    const entry = RoutingTable.encode({ ...table, plannedOn: stamp });
    return this.#log(CommandKind.route, withCaller(entry, caller), term);
  }

  /** Logs the entry, retrying under backpressure: no other node would continue the change, and writes wait for it. */
  async #log(kind: CommandKind, payload: Uint8Array, term: LeaderTerm): Promise<void> {
    const retries = (error: unknown): boolean => !term.isOver && errors.tooManyRequests.is(error);
    const log = () => term.log(kind, payload, UNTIL_TERM_ENDS);
    const policy = { pauseMs: limits.notifyRetryMs, retries };
    if (!(await retry(this.#options.runtime, policy, log, { until: () => term.isOver }))) term.check();
  }

  /** Sends the table to the partitions, retrying until each has applied it or a newer table exists. */
  #broadcast(table: RoutingTable, term: LeaderTerm): void {
    const { groups, system, runtime } = this.#options;
    const body = RoutingFollow.encode({ table });
    const isNewest = (): boolean => system.store.routing.table.version === table.version;
    const notify = async (group: GroupHandle): Promise<void> => {
      const call = group.callLeader(PeerMethod.routingFollow, body, limits.leaderCallTimeoutMs);
      await within(call, limits.leaderCallTimeoutMs, runtime.timers);
      if (isNewest()) this.#involved.delete(group);
    };
    const until = (): boolean => term.isOver || !isNewest();
    const holders = new RoutingView(groups.length, table).holdersSince(0);
    // Skip a partition that has no keys or old revisions and already knows that it is unused, so that its idle Raft
    // group is not woken (H8).
    const staysQuiescent = (group: GroupHandle): boolean =>
      !holders.includes(group.id) && !this.#involved.has(group) && group.isHere && group.store.routing.isInReserve;
    for (const group of groups)
      if (this.#options.creator?.has(group.id) !== false && !staysQuiescent(group))
        void retry(runtime, { pauseMs: limits.notifyRetryMs }, () => notify(group), { until });
  }
}

/**
 * Returns the routing table with the pending change in effect. It records which partitions store revisions from before
 * the change (H6).
 */
function changed(pending: RoutingTable, report: PartitionsReport, partitions: number): RoutingTable {
  const past = retainedPast(pending, report.compactRevision);
  // Before the switch to the sequencer, the first partition has owned all keys, so no old revisions are stored
  // elsewhere (H6).
  if (pending.numbering !== Numbering.settled) return tableAfterChange(pending, past);
  const { slots, next } = new RoutingView(partitions, pending);
  return tableAfterChange(pending, pastOf({ ...pending, past }, slots, next, report.revision));
}
