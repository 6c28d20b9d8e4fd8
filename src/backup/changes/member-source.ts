// The change stream of a cluster, read inside one of its members (docs/design/backup.md).

import { ChangeBatch } from '../../../proto/gen/changes.js';
import type { MissingPartition, SnapshotBlock, SnapshotHead } from '../../../proto/gen/snapshot.js';
import { errors } from '../../errors.js';
import type { NodeServices } from '../../kv/node-services.js';
import { limits } from '../../limits.js';
import type { GroupHandle } from '../../multiraft/group-handle.js';
import { StandbyPhase } from '../../mvcc/tables/standby-table.js';
import { usersForSnapshot } from '../../mvcc/tables/user-table.js';
import { isUnavailable, retry } from '../../runtime/retry.js';
import { sleep } from '../../runtime/sleep.js';
import { untilAborted } from '../../runtime/until-aborted.js';
import { newestRevision } from '../../txn/read-snapshots.js';
import { VERSION } from '../../version.js';
import { cut, type Moment } from '../cluster-snapshot.js';
import { headQuotaOf, headTablesOf, routingOf } from '../head-tables.js';
import { partsOf } from '../partition-sources.js';
import { isStepBack } from '../repository/log-times.js';
import { BATCH_SPAN_MS, EventQueue } from './event-queue.js';
import { type LeaseDelta, LeaseFollower } from './lease-follower.js';
import { readLeaseChanges } from './lease-journal.js';
import { missingText } from './missing.js';
import { Reachability } from './reachability.js';
import type { ChangeSource, SourceOptions, SourceStatus } from './source.js';

type Services = Pick<
  NodeServices,
  'clusterId' | 'memberId' | 'router' | 'revisions' | 'runtime' | 'checkedClock' | 'config' | 'watch' | 'holds'
>;

type Tables = Pick<ChangeBatch, 'users' | 'usersAhead' | 'limits' | 'routing' | 'epoch'>;

/** The pause between rounds. It bounds their cost however many writes there are. */
const ROUND_PAUSE_MS = 100;
const IDLE_MS = 1_000;
/** A stream fails if the cluster has been unavailable for this long. */
const UNAVAILABLE_MS_MAX = 2 * limits.requestTimeoutMs;

/** `follow` also throws futureRevision if the cluster has not reached `after`. */
export function memberSource(services: Services, { skipsUnreachable }: SourceOptions = {}): ChangeSource {
  const reachability = skipsUnreachable === true ? new Reachability(services) : undefined;
  const closing = new AbortController();
  return {
    base: (given) => untilAborted([given, closing.signal], (signal) => base(services, reachability, signal)),
    follow: (after, given) =>
      untilAborted([given, closing.signal], (signal) => follow(services, reachability, after, signal)),
    status: (_, skips) => status(services, skips),
    noteCopied: async (position) => services.holds?.note(position),
    close: async () => closing.abort(),
  };
}

type Missing = readonly MissingPartition[];

const groupsWithout = ({ router }: Services, missing: Missing): GroupHandle[] =>
  router.inUse.filter(({ id }) => !missing.some(({ partition }) => partition === id));

/** H8: the system group logs a routing change before any key moves, so it is read after the revision. */
async function newest(services: Services, missing: Missing = []): Promise<Moment> {
  const revision = await newestRevision(groupsWithout(services, missing), services.revisions);
  if (services.router.groups.length > 1) await services.router.system.readIndex();
  return { revision, partitions: groupsWithout(services, missing).map(({ id }) => id) };
}

/** A standby that is still loading has only a part of its history. Call it after a read of the system group. */
function checkLoaded({ router }: Services): void {
  if (router.system.store.standby.phase === StandbyPhase.loading) throw errors.standbyLoading();
}

/**
 * The revision never decreases, because consumers take that for a rollback. It therefore needs the sequencer: without
 * one, `newest` may not cover the unused revisions that a stream has passed before the members restarted.
 */
async function status(services: Services, skips = 0): Promise<SourceStatus> {
  const { clusterId, router, revisions } = services;
  const hasSequencer = revisions?.isSinglePartition === false && !router.system.store.standby.isReadOnly;
  if (skips > 0 && hasSequencer) await revisions.take(Math.min(skips, limits.standbySpareRevisions));
  const revision = Math.max((await newest(services)).revision, (await revisions?.current()) ?? 0);
  checkLoaded(services);
  const { memberTable, abandoned, placement } = router.system.store;
  const losses = { reloadedRevision: abandoned.reloadedRevision, recoveredRevision: placement.recovery?.revision ?? 0 };
  return { clusterId, incarnation: memberTable.incarnation, revision, ...losses };
}

/** Unlike Maintenance.Snapshot, this needs a quorum: a stream must not start from stale data. */
async function* base(
  services: Services,
  reachability: Reachability | undefined,
  signal: AbortSignal,
): AsyncGenerator<SnapshotBlock, void, void> {
  await services.router.system.readIndex();
  checkLoaded(services);
  const missing = (await reachability?.missing(0)) ?? [];
  for await (const block of cut({ readPart: partsOf(services), newest: () => newest(services, missing) })) {
    // Throw rather than return, so that the caller does not take a partial snapshot for a complete one.
    if (signal.aborted) throw errors.contextCanceled();
    yield block.head === undefined
      ? block
      : { ...block, head: await withCluster(services, { ...block.head, missing }) };
  }
}

/**
 * Adds what the partitions do not know. The tables are read after the snapshot's revision was chosen, because a replay
 * skips the batches below that revision, with any table in them.
 */
async function withCluster(services: Services, head: SnapshotHead): Promise<SnapshotHead> {
  const { clusterId, memberId, router, checkedClock } = services;
  await router.system.readIndex();
  return {
    ...head,
    clusterId,
    memberId,
    partitions: router.groups.length,
    grows: router.routes.view.table.leaseHomes > 0,
    serverVersion: VERSION,
    ...headTablesOf(router.system.store, router.groups.length),
    quotaBytes: headQuotaOf(router.system.store),
    timeMs: Math.ceil(checkedClock.wallMs()),
  };
}

/** With `reachability`, leaves out the partitions that do not respond at the start, until one of them does. */
async function* follow(
  services: Services,
  reachability: Reachability | undefined,
  from: number,
  signal: AbortSignal,
): AsyncGenerator<ChangeBatch, void, void> {
  for (let after = from; !signal.aborted;) {
    const missing = (await reachability?.missing(Math.max(1, after))) ?? [];
    if (missing.length === 0) return yield* new Follower(services, after, missing, signal).batches();
    services.runtime.logger.warn(
      { lacks: missing.map(missingText) },
      'backup: continuing without unreachable partitions',
    );
    const period = new AbortController();
    let until = Number.POSITIVE_INFINITY;
    void reachability?.untilOneResponds(missing, period.signal).then(() => {
      // A recovered partition is compacted at a recent revision, so the stream must first pass that.
      until = services.revisions?.known ?? 0;
    });
    try {
      for await (const batch of new Follower(services, after, missing, signal).batches()) {
        after = batch.revision;
        yield batch;
        if (after >= until) break;
      }
    } finally {
      period.abort();
    }
  }
}

/** The state of the cluster that one round sends. */
interface Round {
  readonly tables: Tables;
  readonly revision: number;
  /** The wall clock just after `revision` was read. */
  readonly timeMs: number;
  readonly leases: LeaseDelta;
}

const NO_LEASES: LeaseDelta = { granted: new Map(), ended: new Set(), isComplete: false };

/**
 * Sends the changes in rounds. A round reads the tables, then the newest revision, then the lease changes, and sends the
 * events up to that revision. New leases precede those events. Ended leases wait for the next round, because the
 * deletions of their keys may be above this round's revision.
 */
class Follower {
  readonly #services: Services;
  readonly #signal: AbortSignal;
  readonly #missing: Missing;
  readonly #leases = new LeaseFollower([]);
  /** The partitions that `#leases` follows. */
  readonly #homes = new Set<GroupHandle>();
  /** The revision and time of the last batch. */
  #revision: number;
  #timeMs = 0;
  /** The versions of the tables, and the compaction revision, that have been sent. */
  readonly #sent = { users: -1, limits: -1, rules: '', compactRevision: 0 };
  /** The number of the cluster's role in the last round. */
  #roleNumber: number | undefined;

  constructor(services: Services, after: number, missing: Missing, signal: AbortSignal) {
    this.#services = services;
    this.#missing = missing;
    this.#signal = signal;
    this.#revision = after;
  }

  async *batches(): AsyncGenerator<ChangeBatch, void, void> {
    const { watch, runtime, router, checkedClock: clock } = this.#services;
    const signal = this.#signal;
    const without = this.#missing.map(({ partition }) => partition);
    let queue: EventQueue | undefined;
    const close = (): void => queue?.close();
    signal.addEventListener('abort', close);
    try {
      let previous = NO_LEASES;
      while (!signal.aborted) {
        const round = await this.#retrying(() => this.#readRound());
        if (signal.aborted) return;
        const mayBeBehind = queue === undefined && round.revision < this.#revision;
        if (mayBeBehind && (await status(this.#services)).revision < this.#revision) throw errors.futureRevision();
        queue ??= new EventQueue(
          watch,
          { clock, timers: runtime.timers },
          router.system.store.times,
          this.#revision,
          without,
        );
        yield* this.#send(round, previous, queue);
        previous = round.leases;
        await sleep(runtime.timers, ROUND_PAUSE_MS);
        const isIdle = (): boolean => previous.granted.size + previous.ended.size === 0 && !previous.isComplete;
        if (queue.isEmpty && isIdle()) await queue.wait(IDLE_MS - ROUND_PAUSE_MS);
      }
    } catch (error) {
      if (!signal.aborted) throw error;
    } finally {
      signal.removeEventListener('abort', close);
      close();
    }
  }

  #retrying<T>(attempt: () => Promise<T>): Promise<T> {
    const { runtime } = this.#services;
    const retries = (error: unknown): boolean => isUnavailable(error) && !this.#signal.aborted;
    const deadlineMs = runtime.clock.monotonicMs() + UNAVAILABLE_MS_MAX;
    return retry(runtime, { pauseMs: ROUND_PAUSE_MS, deadlineMs, retries }, attempt);
  }

  async #readRound(): Promise<Round> {
    const { router, checkedClock } = this.#services;
    await router.system.readIndex();
    const { users, limits: named, standby } = router.system.store;
    const routing = routingOf(router.system.store, router.groups.length);
    const versions = { users: users.revision, limits: named.revision, rules: JSON.stringify(routing) };
    const sent = this.#sent;
    const tables = {
      users: versions.users === sent.users ? undefined : usersForSnapshot(users),
      limits: versions.limits === sent.limits ? undefined : { revision: named.revision, limits: [...named.limits] },
      routing: versions.rules === sent.rules ? undefined : routing,
      epoch: standby.failover.epoch,
    };
    const { revision } = await newest(this.#services, this.#missing);
    this.#checkNotReloaded();
    // A backup must not get a table that was read after the revision: its replay may skip this round.
    const usersAhead = users.revision === sent.users ? undefined : usersForSnapshot(users);
    const timeMs = checkedClock.wallMs();
    // A partition is in use before it gets its first lease, so this includes the homes of all keys up to `revision`.
    for (const group of groupsWithout(this.#services, this.#missing)) {
      if (!this.#homes.has(group)) this.#leases.add((request) => readLeaseChanges(group, request));
      this.#homes.add(group);
    }
    const polled = await this.#leases.poll();
    // The leases whose home is missing have not ended.
    const leases = this.#missing.length === 0 ? polled : { ...polled, isComplete: false };
    Object.assign(sent, versions);
    return { tables: { ...tables, usersAhead }, revision, timeMs, leases };
  }

  /** A standby's reload changes keys without events. It takes two changes of the role, and the second one compacts. */
  #checkNotReloaded(): void {
    checkLoaded(this.#services);
    const { standby, compactRevision } = this.#services.router.system.store;
    const { since, number } = standby.role;
    const mayHaveReloaded = this.#roleNumber === undefined ? standby.failover.reloads : since >= this.#roleNumber + 2;
    if (mayHaveReloaded && compactRevision > this.#revision) throw errors.compacted();
    this.#roleNumber = number;
  }

  async *#send(round: Round, previous: LeaseDelta, queue: EventQueue): AsyncGenerator<ChangeBatch, void, void> {
    const { clock } = this.#services.runtime;
    const upTo = Math.max(round.revision, this.#revision);
    // Times do not decrease, unless the clock was set back.
    if (isStepBack(this.#timeMs, round.timeMs)) this.#timeMs = 0;
    let leases = [...round.leases.granted.values()];
    let { usersAhead } = round.tables;
    for (;;) {
      const deadlineMs = clock.monotonicMs() + UNAVAILABLE_MS_MAX;
      let taken = queue.take(upTo);
      for (; taken === undefined; taken = queue.take(upTo)) {
        if (clock.monotonicMs() >= deadlineMs) throw errors.timeout();
        queue.requestProgress();
        await queue.wait(IDLE_MS);
      }
      const { events, revision, timeMs = round.timeMs } = taken;
      const isLast = revision === upTo && (events.length === 0 || round.timeMs - timeMs <= BATCH_SPAN_MS);
      if (isLast) {
        const rest = { ...round.tables, ...closingLeases(previous, round.leases), ...this.#compaction(upTo) };
        yield this.#batch(upTo, Math.max(timeMs, round.timeMs), { events, sourceRevision: upTo, ...rest });
        return;
      }
      // A replay from a snapshot inside this round skips its first batch, so the others repeat the leases of their keys.
      if (leases.length === 0)
        leases = [...new Set(events.map(({ kv }) => kv?.lease ?? 0n))].flatMap(
          (id) => round.leases.granted.get(id) ?? [],
        );
      yield this.#batch(revision, timeMs, { events, leases, usersAhead, sourceRevision: upTo });
      leases = [];
      usersAhead = undefined;
    }
  }

  #compaction(revision: number): Partial<ChangeBatch> {
    const compactRevision = Math.min(revision, this.#services.router.system.store.compactRevision);
    if (compactRevision <= this.#sent.compactRevision) return {};
    this.#sent.compactRevision = compactRevision;
    return { compactRevision };
  }

  #batch(revision: number, timeMs: number, fields: Partial<ChangeBatch>): ChangeBatch {
    const after = this.#revision;
    this.#revision = revision;
    this.#timeMs = Math.max(this.#timeMs, Math.ceil(timeMs));
    return { ...ChangeBatch.empty(), ...fields, after, revision, timeMs: this.#timeMs, missing: [...this.#missing] };
  }
}

/**
 * The leases of a round's last batch. The previous round's grants are repeated: a snapshot above that round's revision
 * may have been taken before them, and its replay skips that round.
 */
export function closingLeases(
  previous: LeaseDelta,
  current: LeaseDelta,
): Pick<ChangeBatch, 'leases' | 'endedLeases' | 'hasAllLeases'> {
  return {
    leases: [...new Map([...previous.granted, ...current.granted]).values()],
    // An ID that has been granted again stays.
    endedLeases: [...previous.ended].filter((id) => !current.granted.has(id)),
    hasAllLeases: previous.isComplete,
  };
}
