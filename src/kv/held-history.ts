// Makes the compaction that has waited for a backup or a standby, as soon as its history is in the way of anything else.
// A member's own quota is guarded first and more gently, by history-bound.ts.

import type { SpaceReport } from '../../proto/gen/peer.js';
import { limits } from '../limits.js';
import { Fill } from '../placement/space/space-rule.js';
import { compactUnlessDone } from './compaction.js';
import { historyBytesOf } from './history-budget.js';
import type { Holds, NodeServices } from './node-services.js';

type Services = Pick<NodeServices, 'disks' | 'jobs' | 'memberId' | 'revisions' | 'router' | 'runtime' | 'space'>;

/** The data may take this part of a volume. The log and the storage's own overhead need the rest. */
const VOLUME_SHARE = 0.5;

/** What a member lacks for more history, if anything. From `Fill.normal` on, history would cause splits and warnings. */
function shortageIn({ quotaBytes, volumeBytes, replicas }: SpaceReport): string | undefined {
  const countedBytes = replicas.reduce((sum, one) => sum + one.countedBytes, 0);
  const copiesBytes = replicas.reduce((sum, one) => sum + one.copiesBytes, 0);
  if (quotaBytes > 0 && countedBytes > Fill.normal * quotaBytes) return 'the quota of a member';
  if (volumeBytes > 0 && countedBytes + copiesBytes > VOLUME_SHARE * volumeBytes) return 'the disk of a member';
  return undefined;
}

/** What this member or one of `others` lacks for more history, according to their last reports. */
export function shortageAmong({ reports }: Services['space'], others: readonly bigint[]): string | undefined {
  const all = [reports.recent, ...others.flatMap((id) => reports.of(id) ?? [])];
  return all.map(shortageIn).find((shortage) => shortage !== undefined);
}

export class HeldHistory {
  readonly #services: Services;
  readonly #holds: Holds;
  readonly #check: () => void;
  /** What a caller of `release` has lacked since the last check. */
  #reported: string | undefined;

  constructor(services: Services, holds: Holds) {
    this.#services = services;
    this.#holds = holds;
    this.#check = services.jobs.onEveryMember('held-history', limits.historyCheckMs, () => this.#compactIfShort());
  }

  /** Ends the wait, if there is one, because `shortage` is running out. */
  release(shortage: string): void {
    if (!this.#isWaiting) return;
    this.#reported = shortage;
    this.#check();
  }

  get #isWaiting(): boolean {
    const { compactRevision, standby } = this.#services.router.system.store;
    return this.#holds.overdueRevision > Math.max(0, compactRevision) && !standby.isReadOnly;
  }

  async #compactIfShort(): Promise<void> {
    const reported = this.#reported;
    this.#reported = undefined;
    const shortage = this.#isWaiting ? (reported ?? (await this.#shortage())) : undefined;
    if (shortage === undefined) return;
    const revision = this.#holds.overdueRevision;
    if (await compactUnlessDone(this.#services, revision))
      this.#services.runtime.logger.info({ revision, shortage }, 'auto-compaction: compacted, because space is short');
  }

  async #shortage(): Promise<string | undefined> {
    const { disks, router, space } = this.#services;
    const { quotaBytes } = router.system.store;
    if (disks.isFull) return 'the disk of a member';
    const stores = router.groups.filter(({ isHere }) => isHere).map(({ store }) => store);
    if (quotaBytes === 0 && historyBytesOf(stores, 0) > limits.quotaBytesDefault) return 'the bound without a quota';
    return shortageAmong(space, []) ?? shortageAmong(space, await this.#askOthers());
  }

  /** The leader decides for members of 0.6.0, which cannot end the wait. Resolves to those that have sent a report. */
  async #askOthers(): Promise<bigint[]> {
    const { memberId, router, space } = this.#services;
    if (router.system.leadership.leader !== memberId) return [];
    const ids = [...router.system.store.memberTable.members.keys()];
    // The heartbeats of a cluster with one partition carry no reports.
    const hasResponded = await Promise.all(ids.map((id) => space.reports.refresh(id)));
    return ids.filter((_, i) => hasResponded[i]);
  }
}
