// The leader's part of `kvctl standby rejoin` (docs/design/failover.md).

import { type EventInit, EventType } from '../../../proto/gen/kv.js';
import {
  type KeyCursor,
  type LostRevisions,
  type RejoinRequest,
  type RejoinResponseInit,
  SwitchoverStep,
} from '../../../proto/gen/standby.js';
import { errors, messageOf } from '../../errors.js';
import { limits } from '../../limits.js';
import type { MvccStore } from '../../mvcc/state-machine.js';
import { StandbyPhase } from '../../mvcc/tables/standby-table.js';
import { within } from '../../runtime/within.js';
import type { ChangeSource } from '../changes/source.js';
import type { StandbyServices } from './copier.js';
import type { Counterparts } from './counterparts.js';
import { isPrimary } from './epochs.js';
import type { Failover } from './failover.js';
import type { Follower } from './follower.js';
import { bytesOf, copyOf, ownKeysAt, readKeyPage, tombstoneOf } from './key-pages.js';
import { Reload, type ReloadSource } from './reload.js';

interface Leader {
  readonly failover: Failover;
  readonly counterparts: Counterparts;
  readonly follower: Follower;
}

async function hasCompacted(source: ChangeSource, after: number, signal: AbortSignal): Promise<boolean> {
  try {
    for await (const _ of source.follow(after, signal)) break;
    return false;
  } catch (error) {
    if (errors.compacted.is(error)) return true;
    throw error;
  }
}

/** Invariant: a superseded cluster changes no key until a caller has confirmed that it has saved exactly `#lost`. */
export class Rejoin {
  readonly #services: StandbyServices;
  readonly #leader: Leader;
  readonly #store: MvccStore;

  constructor(services: StandbyServices, leader: Leader) {
    this.#services = services;
    this.#leader = leader;
    this.#store = leader.follower.copier.partition.store;
  }

  get #lost(): LostRevisions | undefined {
    const { superseded, forkRevision } = this.#leader.failover.state;
    const { revision, compactRevision } = this.#store;
    if (!superseded) return undefined;
    return {
      after: forkRevision,
      upTo: revision,
      compactRevision: compactRevision > forkRevision ? compactRevision : 0,
    };
  }

  get #isLoading(): boolean {
    return this.#store.standby.phase === StandbyPhase.loading;
  }

  async serve({ list, saved }: RejoinRequest): Promise<RejoinResponseInit> {
    const { failover, counterparts, follower } = this.#leader;
    if (isPrimary(failover.role)) await counterparts.askAgain();
    if (isPrimary(failover.role))
      throw errors.standbyRejected(
        `not rejoined: this cluster serves in epoch ${failover.state.epoch}, and knows of no later promotion. Give the returned cluster's addresses in --endpoints. If these are its addresses, check that the clusters can reach each other and log in`,
      );
    // A demotion knows its final revision only when it is complete.
    await follower.copier.roles.align();
    if (list !== undefined) return this.#withinTimeout((source) => this.#listCompacted(source, list));
    const isReloading = this.#isLoading && failover.state.reloads;
    if (this.#lost === undefined ? !isReloading : saved !== undefined) {
      // The source is reached first, because a loading cluster could no longer take its place.
      if (await this.#withinTimeout((source, signal) => this.#needsReload(source, signal))) await this.#begin(saved);
    }
    return { lost: this.#lost, isLoading: this.#isLoading };
  }

  /** The follower calls it instead of a first load. */
  reload(signal: AbortSignal): Promise<void> {
    return this.#withSource(signal, (source) =>
      new Reload(this.#services, this.#leader.follower.copier, source, signal).run(),
    );
  }

  async #needsReload({ changes }: ReloadSource, signal: AbortSignal): Promise<boolean> {
    if (this.#lost !== undefined) return true;
    if (this.#isLoading) return this.#leader.follower.obstacle !== '';
    return hasCompacted(changes, this.#store.revision, signal);
  }

  #begin(saved: LostRevisions | undefined): Promise<void> {
    const { failover, follower } = this.#leader;
    return failover.exclusively(async () => {
      const lost = this.#lost;
      if (isPrimary(failover.role) || (lost !== undefined && (lost.after !== saved?.after || lost.upTo !== saved.upTo)))
        throw errors.standbyRejected('not rejoined: this cluster has been promoted since its writes were saved');
      await follower.copier.roles.reload({ ...failover.state, superseded: false, reloads: true });
      follower.retryNow();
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
    for (let bytes = 0; next !== undefined && bytes < limits.reloadPageBytes && clock.monotonicMs() < untilMs; ) {
      const page = await readKeyPage(readOwn, (request) => readKeys({ ...request, keysOnly: true }), next);
      for (const { key, own, source } of page.pairs) {
        const isLost = own === undefined ? (source?.modRevision ?? 0) <= after : own.modRevision > after;
        if (!isLost) continue;
        const kv = copyOf(own ?? tombstoneOf(key, compactRevision));
        events.push({ type: own === undefined ? EventType.DELETE : EventType.PUT, kv });
        bytes += bytesOf(kv);
      }
      next = page.next;
    }
    return { lost, events, next };
  }

  async #withinTimeout<T>(use: (source: ReloadSource, signal: AbortSignal) => Promise<T>): Promise<T> {
    const stop = new AbortController();
    const work = this.#withSource(stop.signal, (source) => use(source, stop.signal));
    try {
      return await within(work, limits.rejoinStepTimeoutMs, this.#services.runtime.timers);
    } catch (error) {
      throw errors.standbyRejected(`not rejoined: the comparison with the source failed (${messageOf(error)})`);
    } finally {
      stop.abort();
    }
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
