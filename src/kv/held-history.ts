// Makes the compaction that has waited for a backup or a standby, as soon as its history is in the way of anything else.
// A member's own quota is guarded first and more gently, by history-bound.ts.

import type { SpaceReport } from '../../proto/gen/peer.js';
import { limits } from '../limits.js';
import { Fill } from '../placement/space/space-rule.js';
import { compactUnlessDone } from './compaction.js';
import { historyBytesOf } from './history-budget.js';
import type { Holds, NodeServices } from './node-services.js';

type Services = Pick<NodeServices, 'disks' | 'jobs' | 'revisions' | 'router' | 'runtime' | 'space'>;

/** The data may take this part of a volume. The log and the storage's own overhead need the rest. */
const VOLUME_SHARE = 0.5;

/** What a member lacks for more history, if anything. From `Fill.normal` on, history would cause splits and warnings. */
export function shortageIn({ quotaBytes, volumeBytes, replicas }: SpaceReport): string | undefined {
  const countedBytes = replicas.reduce((sum, one) => sum + one.countedBytes, 0);
  const copiesBytes = replicas.reduce((sum, one) => sum + one.copiesBytes, 0);
  if (quotaBytes > 0 && countedBytes > Fill.normal * quotaBytes) return 'the quota of a member';
  if (volumeBytes > 0 && countedBytes + copiesBytes > VOLUME_SHARE * volumeBytes) return 'the disk of a member';
  return undefined;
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
    const shortage = this.#isWaiting ? (this.#reported ?? this.#shortage()) : undefined;
    this.#reported = undefined;
    if (shortage === undefined) return;
    const revision = this.#holds.overdueRevision;
    if (await compactUnlessDone(this.#services, revision))
      this.#services.runtime.logger.info({ revision, shortage }, 'auto-compaction: compacted, because space is short');
  }

  #shortage(): string | undefined {
    const { disks, router, space } = this.#services;
    const { memberTable, quotaBytes } = router.system.store;
    if (disks.isFull) return 'the disk of a member';
    const stores = router.groups.filter(({ isHere }) => isHere).map(({ store }) => store);
    if (quotaBytes === 0 && historyBytesOf(stores, 0) > limits.quotaBytesDefault) return 'the bound without a quota';
    // The reports also cover the members of 0.6.0, which cannot end the wait themselves.
    const running = [...memberTable.members.keys()].filter((id) => space.reports.isUp(id));
    const reports = [space.reports.recent, ...running.flatMap((id) => space.reports.of(id) ?? [])];
    return reports.map(shortageIn).find((shortage) => shortage !== undefined);
  }
}
