// Changes of the routing rules, decided by the system group's leader and followed by every partition's (section H of
// docs/design/rules.md).
//
// A change is logged as pending, and every partition takes that into its own log. All of it stands in the logs: the next leader
// goes on from there.
//
// Then the keys that belong elsewhere are moved, page by page, by transactions over the partitions (txn/key-moves.ts). The last one
// puts the change in force. Once a page has moved there is no way back.
//
// While a member has a version that does not know how, a change is made only where no key is in its way, and none is let in
// meanwhile: each partition looks, and only when all have answered that they have none is the change logged as decided, else
// as dropped. The partitions follow.

import {
  RoutingEdit,
  RoutingEdited,
  type RoutingEditedInit,
  RoutingFollow,
  RoutingFollowed,
  type RoutingFollowedInit,
  type RoutingFollowInit,
  type RoutingPast,
  RoutingTable,
  type RoutingTableInit,
  type SlotMove,
} from '../../proto/gen/routing.js';
import type { Caller } from '../../proto/gen/users.js';
import { FIRST_PARTITION } from '../../proto/slots.js';
import { EMPTY } from '../../proto/wire.js';
import { errors, invariant } from '../errors.js';
import { limits } from '../limits.js';
import { type LeaderTerm, WhileLeading } from '../multiraft/leadership/leader-term.js';
import { fromOneReplica, ReplicaView } from '../multiraft/remote/replica-view.js';
import { packNumbers } from '../multiraft/transport/wire.js';
import { type GroupHandle, PeerMethod } from '../multiraft/types.js';
import { callerIn, checkAdministrator, withCaller } from '../mvcc/authorization.js';
import { isFirstTable, Numbering, rankOf } from '../mvcc/routing-record.js';
import { checkStamp, stampForLog, stampOf } from '../mvcc/routing-stamp.js';
import { CommandKind } from '../mvcc/types.js';
import type { Runtime } from '../runtime/ports.js';
import { sleep } from '../runtime/sleep.js';
import { within } from '../runtime/within.js';
import type { GroupCreator } from './group-creator.js';
import { inForce, movedSlots, type PageOutcome, type PagePlan, pastOf } from './key-move.js';
import { keysInTheWay } from './keys-in-the-way.js';
import { MovePace } from './move-pace.js';
import { RoutingView } from './routing-view.js';
import { editedRules, formatRules, sameRules } from './rules.js';

export interface RuleChangesOptions {
  /** Of the partitions. */
  readonly groups: readonly GroupHandle[];
  readonly system: GroupHandle;
  readonly runtime: Pick<Runtime, 'clock' | 'timers' | 'logger'>;
  /** Undefined: keys stay where they are, and are in the way of changes that would move them. */
  readonly mover?: KeyMover | undefined;
  /** Undefined: every partition has a group. */
  readonly creator?: Pick<GroupCreator, 'has' | 'check' | 'create'> | undefined;
}

export interface KeyMover {
  /** Whether all members can take part. */
  isPossible(): boolean;
  /** H8: whether all members understand a table that says who may hold keys. */
  tellsHolders(): boolean;
  /**
   * Moves the next keys of a pending change; the last page puts it in force. Rejects if it has to be retried, and with
   * stalePlan if the table or the term is not the planned one any more.
   */
  movePage(plan: PagePlan): Promise<PageOutcome>;
}

/** What the partitions say together. */
interface Answer {
  readonly keys: number;
  readonly example: Uint8Array;
  /** Of the last change of a key that lay where it does not belong by the next rules, at most. */
  readonly revision: number;
  /** Everywhere history below it is gone. */
  readonly compactRevision: number;
}

/** Those of one leader term, one after another. */
interface Turns {
  readonly term: LeaderTerm;
  last: Promise<unknown>;
  waiting: number;
}

const UNTIL_TERM_ENDS = Number.POSITIVE_INFINITY;

export class RuleChanges {
  readonly #options: RuleChangesOptions;
  readonly #leading: WhileLeading<Turns>;
  /** Partitions that were to log a pending change, and may not know yet what became of it. */
  readonly #involved = new Set<GroupHandle>();

  constructor(options: RuleChangesOptions) {
    this.#options = options;
    const { system } = options;
    system.setLeaderHandler(PeerMethod.routingChange, async (body) => {
      const edit = RoutingEdit.decode(body);
      const change = (term: LeaderTerm) => this.#change(edit, term, callerIn(body));
      return RoutingEdited.encode(await this.#inTurn(this.#leading.get(), change));
    });
    this.#leading = new WhileLeading(system, (term) => this.#begin(term));
  }

  close(): void {
    this.#leading.close();
  }

  #begin(term: LeaderTerm): Turns {
    const turns: Turns = { term, last: Promise.resolve(), waiting: 0 };
    const { table } = this.#options.system.store.routing;
    if (table.numbering === Numbering.passing) this.#inTurn(turns, () => this.#settle(term)).catch(() => {});
    else if (table.moving) this.#inTurn(turns, () => this.#follow(table, term)).catch(() => {});
    else if (table.pending) this.#inTurn(turns, () => this.#decide(table, term)).catch(() => {});
    else if (table.version > 0 && !isFirstTable(table)) this.#spread(table, term);
    return turns;
  }

  #inTurn<T>(turns: Turns, work: (term: LeaderTerm) => Promise<T>): Promise<T> {
    const { term } = turns;
    if (turns.waiting >= limits.routingChangesWaitingMax) return Promise.reject(errors.tooManyRequests());
    turns.waiting++;
    const done = turns.last
      .then(() => term.check())
      .then(() => work(term))
      .finally(() => {
        turns.waiting--;
      });
    turns.last = done.catch(() => {});
    return done;
  }

  async #change(edit: RoutingEdit, term: LeaderTerm, caller: Caller | undefined): Promise<RoutingEditedInit> {
    if (edit.settle) return { table: await this.#settle(term) };
    const { groups, system, mover } = this.#options;
    // U5: the entry that begins the change is checked when it is applied. This spares the preparations.
    if (caller !== undefined) checkAdministrator(system.store.users, caller);
    const { slots } = edit;
    const knowsHow = !edit.first && mover?.isPossible() === true;
    if (slots !== undefined && groups.length === 1) throw errors.onePartition();
    if (slots !== undefined && !knowsHow) throw errors.movesUnknown();
    const table =
      slots === undefined || edit.countsOnly ? system.store.routing.table : await this.#settleFor(slots, term);
    if (table.moving) {
      const { add } = edit;
      // The same once more: it is under way.
      if (add !== undefined && table.next.some((rule) => sameRules([rule], [add]))) return { table };
      throw errors.keysMoving();
    }
    if (table.pending) throw errors.leaderChanged();
    const next = slots === undefined ? editedRules(table, edit) : table.rules;
    if (next === undefined) return { table };
    const nextSlots =
      slots === undefined ? table.slots : movedSlots(new RoutingView(groups.length, table).slots, slots);
    const canMove = knowsHow && table.numbering === Numbering.settled;
    // It would wait for the alarm to end, and hold up deletions, which make room.
    if (canMove && !edit.countsOnly && system.store.alarms.length > 0) throw errors.keysStay();
    const pending = { ...table, version: table.version + 1, pending: true, next, nextSlots, moving: canMove };
    if (edit.countsOnly && edit.plan) return { table: { ...pending, moving: false }, canMove };
    if (slots !== undefined && !edit.countsOnly) await this.#options.creator?.create(slots.to, term);
    // What is in the way of one that can not move it is found before anybody is kept waiting.
    const found = await this.#ask({ table: { ...pending, moving: canMove && !edit.countsOnly }, countsOnly: true });
    const { keys, example } = found;
    if (edit.countsOnly) return { table, keys, example, canMove };
    if (keys > 0) return { table, keys, example };
    const past = stillToBeRead(table, found);
    if (past.length >= limits.routingPastMax) throw errors.tooManyRuleChanges();
    if (!canMove) {
      await this.#write(table, pending, term, caller);
      return this.#decide(pending, term);
    }
    const holdersKnown = table.holdersKnown || mover?.tellsHolders() === true;
    const begun = { ...pending, past, holdersKnown, step: 0, moved: EMPTY, keysMoved: 0, hasMoved: true };
    await this.#write(table, begun, term, caller);
    const what = slots && { from: slots.from, to: slots.to, slots: slots.all ? 'all' : 'half' };
    this.#options.runtime.logger.info(what ?? { rules: formatRules(next) }, 'moving keys between partitions');
    await this.#follow(begun, term);
    return { table: begun };
  }

  /** I5: before the first key goes, every partition knows that keys may be elsewhere. If one does not answer, none goes. */
  async #follow(moving: RoutingTable, term: LeaderTerm): Promise<void> {
    if (moving.step === 0) {
      const isKnown = await this.#ask({ table: moving }).then(
        () => true,
        () => false,
      );
      term.check();
      if (!isKnown) {
        await this.#drop(moving, term);
        throw errors.rulesUnanswered();
      }
    }
    this.#move(moving.version, term).catch(() => {}); // The term is over.
  }

  async #drop(pending: RoutingTable, term: LeaderTerm): Promise<void> {
    invariant(pending.step === 0, 'a move was to be dropped after its first page');
    const table = dropped(pending);
    await this.#write(pending, table, term);
    this.#spread(table, term);
  }

  async #move(version: number, term: LeaderTerm): Promise<void> {
    const { system, mover, runtime } = this.#options;
    const { clock, timers, logger } = runtime;
    const pace = new MovePace();
    for (;;) {
      const { table } = system.store.routing;
      // I5: the next change may have begun during the last pause, and not every partition knows of that yet.
      if (term.isOver || table.version !== version) return;
      if (!table.moving) break;
      if (system.store.alarms.length > 0) {
        if (table.step === 0) return this.#drop(table, term);
        // History of what moves stays where it was until it is compacted: there is no room for both.
        await sleep(timers, limits.moveRetryMs);
        continue;
      }
      const beganMs = clock.monotonicMs();
      let pauseMs: number = limits.moveRetryMs;
      try {
        const outcome = await mover?.movePage({ stamp: stampOf(table, term.number), keysMax: pace.keysMax });
        if (outcome === 'moved') pauseMs = pace.pauseMs(clock.monotonicMs() - beganMs);
        else if (outcome === 'behind') pauseMs = 0;
      } catch (error) {
        if (!term.isOver) logger.warn({ error: String(error) }, 'key migration failed; retrying');
      }
      if (system.store.routing.table.moving) await sleep(timers, pauseMs);
    }
    logger.info({}, 'all keys have moved');
    this.#spread(system.store.routing.table, term);
  }

  /** Keys move only where the sequencer numbers. There is no way back from that, so a move that can not be is refused before. */
  async #settleFor(slots: SlotMove, term: LeaderTerm): Promise<RoutingTable> {
    const { groups, system } = this.#options;
    const { table } = system.store.routing;
    if (table.numbering === Numbering.first) {
      movedSlots(new RoutingView(groups.length, table).slots, slots);
      if (system.store.alarms.length > 0) throw errors.keysStay();
      this.#options.creator?.check(slots.to);
    }
    return this.#settle(term);
  }

  /**
   * I11: the sequencer takes over from the first partition, which has numbered all writes itself. Once that has applied the
   * first step nothing gets a revision any more, until the sequencer begins above all that were given.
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
    const answer = await this.#askUntilAnswered(table, term);
    await this.#log(CommandKind.raiseBound, packNumbers(answer.revision), term);
    const settled = { ...table, pending: false, next: [], nextSlots: [], numbering: Numbering.settled };
    await this.#write(table, settled, term);
    this.#spread(settled, term);
    runtime.logger.warn(
      { revision: answer.revision },
      'revisions now come from the sequencer and may have gaps; this can not be undone',
    );
    return settled;
  }

  /** The first partition alone: the others have nothing that it is about. There is no way back, and writes wait for it. */
  async #askUntilAnswered(table: RoutingTable, term: LeaderTerm): Promise<Answer> {
    for (;;) {
      const answer = await this.#ask({ table }, this.#options.groups.slice(0, 1)).catch(() => undefined);
      term.check();
      if (answer !== undefined) return answer;
      await sleep(this.#options.runtime.timers, limits.routingTellPauseMs);
    }
  }

  /** H2. Nothing is decided for good before the entry of the outcome: a leader that fails leaves the change pending. */
  async #decide(pending: RoutingTable, term: LeaderTerm): Promise<RoutingEditedInit> {
    const answer = await this.#ask({ table: pending }).catch(() => undefined);
    term.check();
    const table = answer?.keys === 0 ? changed(pending, answer, this.#options.groups.length) : dropped(pending);
    await this.#write(pending, table, term);
    this.#spread(table, term);
    if (answer === undefined) throw errors.rulesUnanswered();
    return { table, keys: answer.keys, example: answer.example };
  }

  /**
   * Asks the partitions that own keys, or will, unless others are named (H8). Rejects with rulesUnanswered when one does not
   * answer in time.
   */
  async #ask(
    request: RoutingFollowInit & { readonly table: RoutingTable },
    groups = this.#ownersBy(request.table),
  ): Promise<Answer> {
    const { runtime } = this.#options;
    const body = RoutingFollow.encode(request);
    const timeoutMs = limits.routingAnswersTimeoutMs;
    if (!request.countsOnly) for (const group of groups) this.#involved.add(group);
    const answers = await Promise.all(
      groups.map(async (group) => {
        const call = group.callLeader(PeerMethod.routingFollow, body, timeoutMs);
        const response = RoutingFollowed.decode(await within(call, timeoutMs, runtime.timers));
        // H9: a replica that has not applied the table cannot say what the partition holds under it.
        const { stamp } = response;
        if (!request.countsOnly && stamp !== undefined && rankOf(stamp) < rankOf(request.table))
          throw errors.stalePlan();
        return response;
      }),
    ).catch((error: unknown) => {
      runtime.logger.warn({ error: String(error) }, 'a partition does not tell what a change of the rules would move');
      throw errors.rulesUnanswered();
    });
    return {
      keys: answers.reduce((sum, { keys }) => sum + keys, 0),
      example: answers.find(({ keys }) => keys > 0)?.example ?? Buffer.alloc(0),
      revision: Math.max(...answers.map(({ revision }) => revision)),
      compactRevision: Math.min(...answers.map(({ compactRevision }) => compactRevision)),
    };
  }

  #ownersBy(table: RoutingTable): readonly GroupHandle[] {
    const { groups } = this.#options;
    const { owners } = new RoutingView(groups.length, table);
    return groups.filter((_, i) => owners.includes(i + FIRST_PARTITION));
  }

  /** H9: replaces `before` by `table`. Rejects with stalePlan if `before` is not the current table when the entry is applied. */
  #write(before: RoutingTable, table: RoutingTableInit, term: LeaderTerm, caller?: Caller): Promise<void> {
    const { routing, memberTable } = this.#options.system.store;
    const stamp = stampOf(before, term.number);
    checkStamp(stamp, routing.table, term.number);
    const entry = RoutingTable.encode({ ...table, plannedOn: stampForLog(stamp, memberTable) });
    return this.#log(CommandKind.route, withCaller(entry, caller), term);
  }

  /** Until it is there: nobody else would go on with a change that has begun, and writes wait for it. */
  async #log(kind: CommandKind, payload: Uint8Array, term: LeaderTerm): Promise<void> {
    for (;;) {
      try {
        await term.log(kind, payload, UNTIL_TERM_ENDS);
        return;
      } catch (error) {
        if (term.isOver || !errors.tooManyRequests.is(error)) throw error;
      }
      await sleep(this.#options.runtime.timers, limits.routingTellPauseMs);
      term.check();
    }
  }

  /** Tells the partitions until they know, or something newer is to be told. */
  #spread(table: RoutingTable, term: LeaderTerm): void {
    const { groups, system, runtime } = this.#options;
    const body = RoutingFollow.encode({ table });
    const isNewest = (): boolean => system.store.routing.table.version === table.version;
    const tell = async (group: GroupHandle): Promise<void> => {
      while (!term.isOver && isNewest()) {
        const call = group.callLeader(PeerMethod.routingFollow, body, limits.routingTellTimeoutMs);
        const isTold = await within(call, limits.routingTellTimeoutMs, runtime.timers).then(
          () => true,
          () => false,
        );
        if (isTold) {
          if (isNewest()) this.#involved.delete(group);
          return;
        }
        await sleep(runtime.timers, limits.routingTellPauseMs);
      }
    };
    const holders = new RoutingView(groups.length, table).holdersSince(0);
    // H8: nobody asks the others for anything. Those that know that they are in reserve sleep on, until they are to get keys.
    const sleepsOn = (group: GroupHandle): boolean =>
      !holders.includes(group.id) && !this.#involved.has(group) && group.isHere && group.store.routing.isInReserve;
    for (const group of groups)
      if (this.#options.creator?.has(group.id) !== false && !sleepsOn(group)) void tell(group);
  }
}

const dropped = (pending: RoutingTable): RoutingTable => ({
  ...pending,
  pending: false,
  next: [],
  nextSlots: [],
  moving: false,
});

/** H6: whoever reads history from before the change is to find it. */
function changed(pending: RoutingTable, answer: Answer, partitions: number): RoutingTable {
  const past = stillToBeRead(pending, answer);
  // H6: where one partition has had everything all the time, no history lies elsewhere.
  if (pending.numbering !== Numbering.settled) return inForce(pending, past);
  const { slots, next } = new RoutingView(partitions, pending);
  return inForce(pending, pastOf({ ...pending, past }, slots, next, answer.revision));
}

/** Of changes whose history is compacted one line is left: a member that is far behind may be asked about them. */
function stillToBeRead({ past, holdersKnown }: RoutingTable, { compactRevision }: Answer): RoutingPast[] {
  const isGone = ({ until }: RoutingPast): boolean => until < compactRevision;
  const gone = past.filter(isGone);
  const partitions = [...new Set(gone.flatMap((one) => one.partitions))];
  const rest = past.filter((one) => !isGone(one));
  if (!holdersKnown || partitions.length === 0) return rest;
  return [{ prefix: EMPTY, until: Math.max(...gone.map(({ until }) => until)), slots: [], partitions }, ...rest];
}

/** At a partition's leader. `partitions`: how many there are. */
export function followRules(group: GroupHandle, partitions: number): void {
  const respond = async (body: Uint8Array): Promise<Uint8Array> => {
    const { table, countsOnly, page } = RoutingFollow.decode(body);
    invariant(table !== undefined, 'a partition is to follow no table of routing rules');
    if (!countsOnly) await follow(group, table);
    if (!table.pending) return EMPTY;
    // H2, I11: another leader may have applied the table for this node. That leader responds then.
    const replica = ReplicaView.of(group, { routingRank: countsOnly ? 0 : rankOf(table) });
    if (replica === undefined) throw errors.leaderChanged();
    const found = table.moving ? undefined : await keysInTheWay(group, partitions, table, page);
    const stamp = stampOf(replica.store.routing.table, group.leadership.term);
    return RoutingFollowed.encode({ ...found, ...standingOf(replica), stamp });
  };
  group.setLeaderHandler(PeerMethod.routingFollow, fromOneReplica(group, respond));
}

/** Resolves when the table, or a newer one, is applied: here, unless this replica has gone meanwhile. */
async function follow(group: GroupHandle, table: RoutingTable): Promise<void> {
  if (rankOf(group.store.routing.table) >= rankOf(table)) return;
  const payload = RoutingTable.encode(table);
  const { error } = await group.propose(CommandKind.route, payload, limits.routingTellTimeoutMs);
  if (error !== undefined) throw error;
}

const standingOf = ({ store }: Pick<GroupHandle, 'store'>): RoutingFollowedInit => ({
  revision: store.revision,
  compactRevision: Math.max(0, store.compactRevision),
});
