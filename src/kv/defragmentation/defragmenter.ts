// Defragments a member (docs/design/storage.md#erasing).
//
// Invariant: after a success, no file of the member has a value that was deleted or overwritten at or before the revision
// that the cluster had compacted at the call, or the name of a key that was deleted before that revision.

import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import type { Group } from '../../multiraft/replica/group.js';
import { rankOf } from '../../mvcc/tables/routing-record.js';
import { NO_TRANSACTION, nameIn, sameName } from '../../mvcc/tables/txn-table.js';
import { coalesced } from '../../runtime/serial.js';
import { sleep } from '../../runtime/sleep.js';
import type { Stores } from '../../storage/stores.js';
import type { NodeServices } from '../node-services.js';
import { Obstacles } from './obstacles.js';
import { recordsToErase, replaceRecords } from './stored-responses.js';

export interface DefragmenterParts
  extends Pick<NodeServices, 'router' | 'revisions' | 'runtime' | 'disks' | 'hasGroup'> {
  readonly system: Group;
  /** The groups of all partitions. */
  readonly groups: readonly Group[];
  readonly stores: Stores;
  /** Removes the old state that a repair has set aside, if there is one. */
  removeDamagedState(): Promise<void>;
}

const READERS = 'a snapshot, a backup, a hash or a long read is using them';
const MOVING_KEYS = 'keys are moving between partitions';

/** Unlike `Promise.all`, it leaves nothing running after a failure. */
async function allOf(work: readonly Promise<unknown>[]): Promise<void> {
  await Promise.allSettled(work);
  await Promise.all(work);
}

/** A founder of a group may have log entries before it has applied any. */
const hasState = ({ store }: Group): boolean => store.appliedIndex > 0 || store.confState.voters.length > 0;

export class Defragmenter {
  readonly #parts: DefragmenterParts;
  readonly #groups: readonly Group[];
  readonly #stopped = new AbortController();
  /** The longest wait that the callers of the next run allow. */
  #waitMs = 0;

  constructor(parts: DefragmenterParts) {
    this.#parts = parts;
    this.#groups = [...new Set([parts.system, ...parts.groups])];
  }

  /** `deadlineMs` is the time that the caller has left. Rejects with `errors.notErased` if something stays in the way. */
  readonly defragment = (deadlineMs: number = Number.POSITIVE_INFINITY): Promise<void> => {
    const waitMs = Math.min(limits.defragmentWaitMsMax, Math.max(limits.defragmentWaitMsMin, deadlineMs / 2));
    this.#waitMs = Math.max(this.#waitMs, waitMs);
    return this.#runNext();
  };

  close(): void {
    this.#stopped.abort();
  }

  // A request that times out leaves its work running, so retries share one run and do not pile up.
  readonly #runNext = coalesced(async (): Promise<void> => {
    const { runtime } = this.#parts;
    const { clock, logger } = runtime;
    const waitMs = this.#waitMs;
    this.#waitMs = 0;
    const startedMs = clock.monotonicMs();
    const duration = (): { durationMs: number } => ({ durationMs: Math.round(clock.monotonicMs() - startedMs) });
    logger.info({}, 'starting defragmentation');
    try {
      // An obstacle that needs no wait, such as a replica that has moved meanwhile, leaves time for another attempt.
      for (;;) {
        const obstacles = new Obstacles(runtime, waitMs, this.#stopped.signal);
        await this.#run(obstacles);
        if (this.#stopped.signal.aborted) throw errors.stopped();
        if (obstacles.cause === undefined) break;
        if (duration().durationMs >= Math.floor(waitMs)) throw errors.notErased(obstacles.cause);
        await sleep(runtime.timers, limits.defragmentRetryMs);
      }
    } catch (error) {
      logger.warn({ err: error, ...duration() }, 'defragmentation failed');
      throw error;
    }
    logger.info(duration(), 'finished defragmentation');
  });

  async #run(obstacles: Obstacles): Promise<void> {
    const { disks, system, stores } = this.#parts;
    // On a full disk the other steps may wait for space, which this one frees.
    const isFull = disks.isFull;
    if (isFull) await this.#freeSpace();
    await obstacles.ask(system.id, () => system.readIndex(obstacles.waitMs));
    // A recovered partition may be ahead of the cluster's compaction.
    if (this.#groups.some(({ store }) => store.compactRevision > 0)) {
      await obstacles.waitOut('its disk is full', () => !disks.isExhausted);
      const checkUnchanged = await this.#catchUp(system.store.compactRevision, obstacles);
      if (obstacles.cause === undefined) return this.#erase(obstacles).then(checkUnchanged);
    }
    if (!isFull) await this.#freeSpace();
    await stores.log.reencrypt();
  }

  /** A partition that is no longer in use may still have segments with an old encryption key, so all groups take part. */
  async #freeSpace(): Promise<void> {
    await allOf(this.#groups.filter(hasState).map(({ store }) => store.defragment()));
    await this.#parts.stores.state.compactAll();
  }

  /**
   * Waits until the applied state of every replica has compacted data only in its history. Returns a function that checks
   * that no data has come from another member since, which may not be defragmented.
   */
  async #catchUp(compacted: number, obstacles: Obstacles): Promise<() => void> {
    const { system, revisions, router } = this.#parts;
    const groups = this.#groups;
    await obstacles.waitOut(MOVING_KEYS, () => !groups.some(({ store }) => store.routing.table.moving));
    const rank = rankOf(system.store.routing.table);
    // The decision of a transaction is stored until all its partitions have applied it.
    const decided = [...system.store.txns.decisions()].map(nameIn).filter((name) => !sameName(name, NO_TRANSACTION));
    await obstacles.waitOut('a transaction has not reached all its partitions', () =>
      decided.every((name) => system.store.txns.decision(name) === undefined),
    );
    // A partition closes the revisions that this member has seen, so no write up to the compaction arrives afterwards.
    if (revisions !== undefined && revisions.known < compacted)
      await obstacles.ask(system.id, () => revisions.current());
    const generations = await Promise.all(groups.map((group) => this.#catchUpWith(group, compacted, obstacles)));
    for (const group of groups.filter(hasState)) {
      const records = obstacles.cause === undefined ? await recordsToErase(group, router) : [];
      if (records.length > 0) await obstacles.ask(group.id, () => replaceRecords(group, records));
    }
    return () => {
      const { table } = system.store.routing;
      if (rankOf(table) !== rank || table.moving) obstacles.add(MOVING_KEYS);
      const changed = groups.find((group, i) => group.stateGeneration !== generations[i] || group.isStagingSnapshot);
      if (changed !== undefined) obstacles.add(`its replica of group ${changed.id} is being replaced or removed`);
    };
  }

  /** Resolves to the generation of the state that has caught up. */
  async #catchUpWith(group: Group, compacted: number, obstacles: Obstacles): Promise<number> {
    const { id, store } = group;
    const { router, system, hasGroup } = this.#parts;
    // Releases before 0.1.0 kept a replica of each unused partition. It has no keys, and never catches up. [compat:data]
    if (group !== system && !hasGroup(id)) return group.stateGeneration;
    await obstacles.waitOut(
      `its replica of group ${id} is being added or removed`,
      () => (group.isHere || !hasState(group)) && !group.isStagingSnapshot,
    );
    if (!hasState(group)) return group.stateGeneration;
    await obstacles.ask(id, () => group.readIndex(obstacles.waitMs));
    // A standby does not compact a partition again once its history is gone.
    const isExempt = group !== system && system.store.standby.isReadOnly && !router.inUse.includes(group);
    await obstacles.waitOut(
      `its replica of group ${id} has not applied the compaction at revision ${compacted}`,
      () => isExempt || !hasState(group) || store.compactRevision >= compacted,
    );
    const { prepared } = store.txns;
    if (prepared !== undefined)
      await obstacles.waitOut(
        `a transaction in group ${id} is unfinished`,
        () => !store.txns.isPrepared(prepared.name),
      );
    return group.stateGeneration;
  }

  async #erase(obstacles: Obstacles): Promise<void> {
    const groups = this.#groups.filter(hasState);
    // `erase` begins with a flush of these entries, which the truncation of the log waits for.
    const applied = new Map(groups.map((group) => [group, group.store.appliedIndex]));
    await allOf([this.#purgeState(groups, obstacles), this.#purgeLog(applied, obstacles)]);
  }

  async #purgeState(groups: readonly Group[], obstacles: Obstacles): Promise<void> {
    const { state } = this.#parts.stores;
    await allOf(groups.map(({ store }) => store.erase()));
    let arePurged: boolean[] | undefined;
    void Promise.all(groups.map(({ store }) => store.segmentsPurged())).then((results) => {
      arePurged = results;
    });
    await obstacles.waitOut(READERS, () => state.removeInactive());
    await state.compactAll();
    await obstacles.waitOut(READERS, () => arePurged !== undefined);
    if (arePurged?.includes(false) === true) obstacles.add('a segment file cannot be removed, as its log explains');
    await obstacles.waitOut(READERS, () => state.purge(), limits.defragmentRetryMs);
    await this.#parts.removeDamagedState();
  }

  /** `applied` has the last entry of each group that may hold compacted data. */
  async #purgeLog(applied: ReadonlyMap<Group, number>, obstacles: Obstacles): Promise<void> {
    const { log } = this.#parts.stores;
    for (const [group, index] of applied) {
      const cause = `a follower of group ${group.id} is still catching up from its log`;
      await obstacles.waitOut(cause, () => !group.isLogNeededUpTo(index));
    }
    if (obstacles.cause !== undefined) return log.reencrypt();
    await allOf([...applied].map(([group, index]) => group.truncateLog(index)));
    await log.rewrite();
  }
}
