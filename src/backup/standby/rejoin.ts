// The leader's part of `kvctl standby rejoin` (docs/design/standby.md).

import { type EventInit, EventType } from '../../../proto/gen/kv.js';
import {
  ClusterRole,
  type KeyCursor,
  type LostRevisions,
  type RejoinRequest,
  type RejoinResponseInit,
  SwitchoverStep,
} from '../../../proto/gen/standby.js';
import { Code, errors, messageOf, type RpcError } from '../../errors.js';
import { limits } from '../../limits.js';
import type { MvccStore } from '../../mvcc/state-machine.js';
import { StandbyPhase } from '../../mvcc/tables/standby-table.js';
import { runWithin } from '../../runtime/within.js';
import type { SourceStatus } from '../changes/source.js';
import { checkMayStoreEncrypted } from '../copy-key.js';
import type { StandbyServices } from './copier.js';
import type { CounterpartAccess, Counterparts } from './counterparts.js';
import { hasServedPair, isPrimary, reloadingState, roleOf, supersededState } from './epochs.js';
import type { Failover } from './failover.js';
import type { Follower } from './follower.js';
import { bytesOf, copyOf, hasKeyAt, isSame, ownKeysAt, readKeyPage, tombstoneOf } from './key-pages.js';
import { isDetached, isRestoredStandby } from './pairs.js';
import { DETACHED_COPY } from './promotion.js';
import { checkCanReload, checkSource, refusal } from './rejoin-checks.js';
import { Reload, type ReloadSource } from './reload.js';

interface Leader {
  readonly failover: Failover;
  readonly counterparts: Counterparts;
  readonly follower: Follower;
  readonly isPromoting: boolean;
}

/**
 * Every cluster that needs a reload first becomes superseded, so that it neither serves nor copies.
 *
 * Invariant: it then changes no key until a caller has confirmed that it has saved exactly `#lost`.
 */
export class Rejoin {
  readonly #services: StandbyServices;
  readonly #access: CounterpartAccess;
  readonly #leader: Leader;
  readonly #store: MvccStore;
  /** Belongs to the newest request. */
  #step = new AbortController();

  constructor(services: StandbyServices, access: CounterpartAccess, leader: Leader) {
    this.#services = services;
    this.#access = access;
    this.#leader = leader;
    this.#store = leader.follower.copier.partition.store;
  }

  /** A cluster that is loading has no state that could be saved. */
  get #lost(): LostRevisions | undefined {
    const { superseded, forkRevision: after } = this.#leader.failover.state;
    const { revision: upTo, compactRevision, standby } = this.#store;
    if (!superseded || this.#isLoading) return undefined;
    const role = standby.role.since;
    // A cluster that is below its fork has been rolled back.
    if (after === 0 || after > upTo) return { after: 0, upTo, compactRevision: upTo, role };
    return { after, upTo, compactRevision: compactRevision > after ? compactRevision : 0, role };
  }

  get #isLoading(): boolean {
    return this.#store.standby.phase === StandbyPhase.loading;
  }

  /** The request of an interrupted command may still wait for its source. It must not undo the operator's next command. */
  cancelStep(): void {
    this.#step.abort(refusal('a later rejoin or promotion has replaced this command'));
    this.#step = new AbortController();
  }

  async serve({ list, saved, sourceUrls, force: isForced, savesSnapshot }: RejoinRequest): Promise<RejoinResponseInit> {
    const { failover, counterparts, follower } = this.#leader;
    if (!savesSnapshot) throw refusal("this kvctl would save no snapshot of the cluster's data. Use a current kvctl");
    // A promotion has cancelled the earlier requests, but a command that was running may still send its next one.
    if (this.#leader.isPromoting) throw refusal('a promotion is in progress. Run the command again if that fails');
    this.cancelStep();
    const step = this.#step.signal;
    if (isPrimary(failover.role)) await counterparts.askAgain();
    if (sourceUrls.length > 0) await this.#bind(sourceUrls, isForced, step);
    if (isDetached(failover.state)) throw refusal(DETACHED_COPY);
    if (isPrimary(failover.role))
      throw refusal(
        `this cluster serves in epoch ${failover.state.epoch}, and knows of no later promotion. Check --endpoints. To stop this cluster and replace its data, name the other one with --source`,
      );
    if (failover.state.superseded && failover.state.counterpart?.clusterId === 0n)
      throw refusal('this cluster was restored. Name its source with --source');
    if (list !== undefined) return this.#withinTimeout((source) => this.#listCompacted(source, list));
    const isBehind = sourceUrls.length === 0 && !failover.state.superseded && (await this.#isBehind());
    if (isBehind) {
      await this.#readOwnKeys();
      await this.#change(step, () => {
        if (isPrimary(failover.role)) throw refusal('this cluster has just been promoted');
        return failover.record({ superseded: true, forkRevision: this.#store.revision });
      });
    }
    // A demotion knows its final revision only when it is complete, and a last batch may still be on its way.
    await follower.copier.idle();
    await follower.copier.roles.align();
    if (failover.state.superseded && (saved !== undefined || this.#isLoading)) await this.#begin(saved, isForced, step);
    return { lost: this.#lost, isLoading: this.#isLoading, sourceUrls };
  }

  /** The follower calls it instead of a first load. */
  reload(signal: AbortSignal): Promise<void> {
    return this.#withSource(signal, (source) =>
      new Reload(this.#services, this.#leader.follower.copier, source, signal).run(),
    );
  }

  /** Whether the source has compacted what this standby lacks. Rejects if it has lost data, or is unreachable. */
  #isBehind(): Promise<boolean> {
    const { follower } = this.#leader;
    return this.#withinTimeout(async ({ changes }, signal) => {
      if (this.#isLoading) return follower.obstacle !== '';
      try {
        await follower.checkContinues(changes, signal);
      } catch (error) {
        if ((error as RpcError).code === Code.dataLoss && !follower.copier.hasDiverged) return true;
        throw error;
      }
      follower.retryNow();
      return false;
    });
  }

  /** Makes the cluster at `urls` the source, unless this cluster can continue with it as it is. */
  async #bind(urls: string[], force: boolean, step: AbortSignal): Promise<void> {
    const { failover, counterparts, follower } = this.#leader;
    // A cluster that copies may pass the revision in the source's response before the two are compared.
    const { revision } = failover.role;
    const { status, role } = await this.#timed((signal) => this.#probe(urls, signal));
    const { clusterId, incarnation: incarnationId = 0n } = status;
    const source = roleOf(role ?? ClusterRole.empty());
    const known = [...new Set([...urls, ...source.cluster.urls])];
    const cluster = { ...source.cluster, clusterId, incarnationId, urls: known };
    const other = { ...source, cluster, revision: status.revision };
    const hasKeys = await this.#readOwnKeys();
    checkSource({ own: { ...failover.role, revision }, hasKeys, source: other, hasEpochs: role !== undefined }, force);
    if (status.encryptionKey) checkMayStoreEncrypted(this.#services.config);
    const { standby } = this.#store;
    const isBound = !isPrimary(failover.role) && standby.source === clusterId && standby.incarnation === incarnationId;
    if (!isBound && !force) await this.#checkKeepsLogin(urls, clusterId);
    if (isBound) {
      await this.#change(step, () => failover.record({ counterpart: other.cluster }));
      if (failover.state.superseded) return;
      const isStuck = await this.#isBehind().catch((error) => follower.copier.hasDiverged || Promise.reject(error));
      // Only a load makes the source accept a copy of its standby's volumes, or a detached source an earlier standby.
      const needsLoad = counterparts.isCopy || (isDetached(other.state) && !this.#isLoading);
      if (!isStuck && !needsLoad) return;
    }
    await this.#change(step, () => {
      const own = failover.role;
      const state = {
        ...supersededState(own, other),
        epoch: Math.max(own.state.epoch, other.state.epoch),
        hasServed: hasServedPair(own),
        standbys: isRestoredStandby(own.state) ? own.state.standbys : [],
        forkRevision: 0,
      };
      return follower.copier.roles.demote({ source: other.cluster, failover: state });
    });
  }

  /** A rejoin replaces this cluster's users with those of its new source. */
  async #checkKeepsLogin(urls: string[], clusterId: bigint): Promise<void> {
    if (!this.#services.auth.enabled) return;
    const hasLogin = await this.#timed(async (signal) => {
      const control = await this.#access.counterpartAt?.(urls).control?.(clusterId);
      return Promise.resolve(control?.hasLogin?.(signal)).finally(() => control?.close());
    });
    if (hasLogin === false)
      throw refusal(
        'the cluster at --source has no login, so this one would lose its own. Enable authentication there, or add --force',
      );
  }

  /** Resolves to whether the cluster has a key. Rejects if a partition does not respond, because no snapshot could be saved. */
  async #readOwnKeys(): Promise<boolean> {
    if (this.#isLoading) return false;
    const { router, revisions } = this.#services;
    try {
      return await hasKeyAt(router, (await revisions?.current()) ?? this.#store.revision);
    } catch (error) {
      throw refusal(`this cluster's keys cannot be read, so they could not be saved (${messageOf(error)})`);
    }
  }

  /** etcd and clusters below version 9 have no role. */
  async #probe(urls: string[], signal: AbortSignal): Promise<{ status: SourceStatus; role: ClusterRole | undefined }> {
    const found = this.#access.counterpartAt?.(urls);
    if (found === undefined) throw new Error('this member cannot connect to other clusters');
    const changes = await found.open(signal);
    const status = await changes.status(signal).finally(() => changes.close());
    const control = await found.control?.(status.clusterId);
    const probe = control?.exchange?.({ step: SwitchoverStep.PROBE }, signal);
    return { status, role: (await Promise.resolve(probe).finally(() => control?.close()))?.role };
  }

  #change(step: AbortSignal, change: () => Promise<unknown>): Promise<unknown> {
    return this.#leader.failover.exclusively(async () => {
      step.throwIfAborted();
      return change();
    });
  }

  async #begin(saved: LostRevisions | undefined, isForced: boolean, step: AbortSignal): Promise<void> {
    const { failover, follower } = this.#leader;
    // The source is checked first, because a loading cluster could no longer take its place.
    const probed = await this.#timed((signal) =>
      follower.withControl(signal, async (_, control) => control?.exchange?.({ step: SwitchoverStep.PROBE }, signal)),
    );
    if (probed?.role?.state?.superseded || probed?.role?.isLoading)
      throw refusal('the source has stopped too. Run "kvctl standby promote --force" at the cluster whose data stays');
    if (follower.isSourceEncrypted) checkMayStoreEncrypted(this.#services.config);
    if (probed?.role !== undefined && saved !== undefined && !this.#isLoading && !isForced)
      checkCanReload(saved, roleOf(probed.role));
    await this.#change(step, async () => {
      const lost = this.#lost;
      const isSaved = lost?.upTo === saved?.upTo && lost?.role === saved?.role;
      if (isPrimary(failover.role) || (lost !== undefined && !isSaved))
        throw refusal('this cluster has changed since it was saved. Run the command again');
      if (!failover.state.superseded) return;
      // A cluster without keys takes its source's partitions in a first load.
      const reloads = this.#store.revision > 1;
      await follower.copier.roles.reload(reloadingState(failover.state, reloads));
    });
  }

  /** A compaction removes deletions. They show as keys from before the fork that only the source still has. */
  async #listCompacted({ readKeys }: ReloadSource, cursor: KeyCursor): Promise<RejoinResponseInit> {
    const lost = this.#lost;
    if (!lost?.compactRevision) throw new Error('the cluster has no compacted writes to save any more');
    const { after, compactRevision } = lost;
    const readOwn = ownKeysAt(this.#services.router, compactRevision);
    const { clock } = this.#services.runtime;
    const untilMs = clock.monotonicMs() + limits.requestTimeoutMs;
    const events: EventInit[] = [];
    let next: KeyCursor | undefined = cursor;
    for (let bytes = 0; next !== undefined && bytes < limits.reloadPageBytes && clock.monotonicMs() < untilMs;) {
      const page = await readKeyPage(readOwn, (request) => readKeys({ ...request, keysOnly: after > 0 }), next);
      for (const { key, own, source } of page.pairs) {
        const isLost =
          own === undefined
            ? (source?.modRevision ?? 0) <= after
            : after > 0
              ? own.modRevision > after
              : !isSame(own, source);
        if (!isLost) continue;
        const kv = copyOf(own ?? tombstoneOf(key, compactRevision));
        events.push({ type: own === undefined ? EventType.DELETE : EventType.PUT, kv });
        bytes += bytesOf(kv);
      }
      next = page.next;
    }
    return { lost, events, next };
  }

  #withinTimeout<T>(use: (source: ReloadSource, signal: AbortSignal) => Promise<T>): Promise<T> {
    return this.#timed((signal) => this.#withSource(signal, (source) => use(source, signal)));
  }

  #timed<T>(work: (signal: AbortSignal) => Promise<T>): Promise<T> {
    return runWithin(work, limits.rejoinStepTimeoutMs, this.#services.runtime.timers).catch((error: unknown) => {
      throw refusal(`a request to the source failed (${messageOf(error)})`);
    });
  }

  #withSource<T>(signal: AbortSignal, use: (source: ReloadSource) => Promise<T>): Promise<T> {
    const { follower, counterparts } = this.#leader;
    return follower.withControl(signal, async (changes, control) => {
      const range = control?.range;
      if (range === undefined) throw errors.standbyRejected("this source's keys cannot be read");
      return use({
        changes,
        readKeys: (request) =>
          range(request, signal).catch((error: unknown) => {
            // A source that is a former primary serves no other kind of read. At a given revision, it is exact.
            if (!errors.switchedOver.is(error) || !request.revision) throw error;
            return range({ ...request, serializable: true }, signal);
          }),
        skipRevisions: () => counterparts.exchange(control, { step: SwitchoverStep.SKIP }, signal),
      });
    });
  }
}
