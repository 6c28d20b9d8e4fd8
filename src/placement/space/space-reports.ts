// Each member's quota, volume and replica sizes. Members send them in their heartbeats and on request, so they are known
// without a leader or a quorum.

import { SpaceReport } from '../../../proto/gen/peer.js';
import { EMPTY } from '../../../proto/wire.js';
import { limits } from '../../limits.js';
import { type GroupHandle, PeerMethod } from '../../multiraft/group-handle.js';
import type { Peer } from '../../multiraft/transport/peer.js';
import type { NodeId } from '../../raft/raft-types.js';
import type { Runtime } from '../../runtime/ports.js';
import { within } from '../../runtime/within.js';
import type { Router } from '../routing/router-types.js';

export interface SpaceReportsOptions {
  readonly router: Pick<Router, 'system' | 'groups'>;
  readonly self: NodeId;
  readonly runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly peer?: (id: NodeId) => Pick<Peer, 'up' | 'call' | 'liveness'> | undefined;
  /** The free space of this member's volume; infinite if it is unknown. */
  readonly spareBytes?: () => Promise<number>;
  readonly isStagingSnapshot?: () => boolean;
}

export class SpaceReports {
  /** The system group and all partitions. */
  readonly groups: readonly GroupHandle[];
  readonly #options: SpaceReportsOptions;
  readonly #queries = new Map<NodeId, Promise<boolean>>();
  #last: { readonly report: SpaceReport; readonly atMs: number; readonly storedBytes: number } | undefined;
  #volumeBytes = 0;
  #measuring: Promise<void> | undefined;

  constructor(options: SpaceReportsOptions) {
    const { system, groups } = options.router;
    this.#options = options;
    this.groups = [...new Set([system, ...groups])];
    const isServedByAnyMember = (): boolean => true;
    system.setLeaderHandler(PeerMethod.memberSpace, () => SpaceReport.encode(this.#renew()), isServedByAnyMember);
    this.#measureVolume();
  }

  /** This member's report for its heartbeats. It is the same object until the peers need a new one. */
  get recent(): SpaceReport {
    const last = this.#last;
    if (last === undefined || this.#options.runtime.clock.monotonicMs() - last.atMs >= limits.spaceReportMs)
      return this.#renew();
    const changeMax = limits.spaceReportShare * (last.report.quotaBytes || limits.quotaBytesDefault);
    return Math.abs(this.#storedBytes - last.storedBytes) < changeMax ? last.report : this.#renew();
  }

  /** The last report of a member, which may be down by now. This member's own is current. */
  of(id: NodeId): SpaceReport | undefined {
    return id === this.#options.self ? this.#own() : this.#options.peer?.(id)?.liveness.space;
  }

  isUp(id: NodeId): boolean {
    return id === this.#options.self || this.#options.peer?.(id)?.up === true;
  }

  /** Asks a member for a current report. Resolves to whether one has arrived. */
  refresh(id: NodeId): Promise<boolean> {
    return this.#queries.getOrInsertComputed(id, () =>
      this.#query(id)
        .catch(() => false)
        .finally(() => this.#queries.delete(id)),
    );
  }

  async #query(id: NodeId): Promise<boolean> {
    const { router, runtime, self } = this.#options;
    const peer = this.#options.peer?.(id);
    if (peer?.up !== true) return id === self;
    const response = new Promise<Uint8Array>((resolve, reject) =>
      peer.call(router.system.id, PeerMethod.memberSpace, router.system.leadership.term, EMPTY, (error, body) =>
        error === undefined ? resolve(body) : reject(error),
      ),
    );
    peer.liveness.space = SpaceReport.decode(await within(response, limits.spaceQueryTimeoutMs, runtime.timers));
    return true;
  }

  #renew(): SpaceReport {
    const atMs = this.#options.runtime.clock.monotonicMs();
    this.#last = { report: this.#own(), atMs, storedBytes: this.#storedBytes };
    this.#measureVolume();
    return this.#last.report;
  }

  #own(): SpaceReport {
    const replicas = this.groups
      .filter(({ isHere, store }) => isHere || store.sizeBytes > 0)
      .map(({ id, store }) => ({
        group: id,
        appliedIndex: store.appliedIndex,
        countedBytes: Math.max(0, store.quotaUsedBytes),
        copiesBytes: store.movedBytes,
      }));
    const quotaBytes = Math.max(0, Math.floor(this.#options.router.system.store.quotaBytes));
    return { quotaBytes, volumeBytes: this.#volumeBytes, replicas };
  }

  get #storedBytes(): number {
    return this.groups.reduce((sum, { store }) => sum + store.sizeBytes, 0);
  }

  /** The result goes into later reports, so that a hung disk delays none. */
  #measureVolume(): void {
    this.#measuring ??= this.#options
      .spareBytes?.()
      .catch(() => Number.POSITIVE_INFINITY)
      .then((spareBytes) => {
        const bytes = Math.floor(spareBytes + this.#storedBytes);
        // An arriving snapshot is neither free space nor a replica. A learner would give it up halfway, again and again.
        const bytesMin = this.#options.isStagingSnapshot?.() === true ? this.#volumeBytes : 0;
        this.#volumeBytes = Number.isSafeInteger(bytes) ? Math.max(1, bytesMin, bytes) : 0;
        this.#measuring = undefined;
      });
  }
}
