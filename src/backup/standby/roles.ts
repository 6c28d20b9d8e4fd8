// Changes whether a cluster serves or follows (rules Y5 and Y6 of docs/design/standby.md). One entry of the first partition
// decides a change, and the other groups then log the same entry.

import type { AbandonedRange } from '../../../proto/gen/snapshot.js';
import type { FailoverStateInit } from '../../../proto/gen/standby.js';
import { StandbyRole, type StandbyRoleInit } from '../../../proto/gen/standby_log.js';
import type { ClusterIdentity } from '../../../proto/identity.js';
import { FIRST_PARTITION } from '../../../proto/slots.js';
import { EMPTY } from '../../../proto/wire.js';
import { errors } from '../../errors.js';
import type { NodeServices } from '../../kv/node-services.js';
import { limits } from '../../limits.js';
import type { GroupHandle } from '../../multiraft/group-handle.js';
import { encodeSource, encodeStep, encodeSuccession, type Succession } from '../../mvcc/format/standby-commands.js';
import { CommandKind } from '../../mvcc/state-machine-types.js';
import { StandbyPhase, type StandbyView } from '../../mvcc/tables/standby-table.js';
import { retryPauses } from '../../runtime/retry.js';
import { UNTIL_LEADERSHIP_ENDS } from '../../txn/participant.js';
import { type BatchLog, deliveryOf, proposeTo } from './batch-log.js';

export interface Promotion {
  /** The next write gets a revision above this one. */
  readonly revision: number;
  readonly compactRevision: number;
  /** The revisions at which clients may have seen changes that this cluster lacks. */
  readonly abandoned?: AbandonedRange | undefined;
  readonly succession?: Succession | undefined;
  readonly failover?: FailoverStateInit | undefined;
}

export interface Demotion {
  /** The cluster to follow, with the incarnation of its change stream. */
  readonly source: ClusterIdentity;
  readonly failover?: FailoverStateInit | undefined;
}

const bytesOf = (succession: Succession | undefined): Uint8Array =>
  succession === undefined ? EMPTY : encodeSuccession(succession);

/** Only the first partition and the system group take a role's revision. Another partition may have writes in flight. */
const forPartition = (role: StandbyRole): Uint8Array => StandbyRole.encode({ ...role, revision: 0, bound: 0 });

/**
 * Demotes a cluster that has never served. Any member may propose it, and its leader then drains the other groups. The
 * entry is ignored unless `last` is the number of the partition's role.
 */
export function proposeFirstDemotion(partition: GroupHandle, last: number, failover: FailoverStateInit): Promise<void> {
  const role = { number: last + 1, since: last + 1, phase: StandbyPhase.following, failover, isDraining: true };
  return proposeTo(partition, CommandKind.standbyRole, StandbyRole.encode(role));
}

/** After a rejection, a change may still have been decided. `align` then completes it. */
export class Roles {
  readonly #log: BatchLog;
  readonly #standby: StandbyView;
  /** For each other partition, `since` of the last role that it has confirmed. */
  readonly #confirmed = new Map<GroupHandle, number>();

  constructor(log: BatchLog) {
    this.#log = log;
    this.#standby = log.partition.store.standby;
  }

  /** Ends a load. `removedRevision` is that of the source's snapshot, or 0 if the standby has history of its own. */
  finishLoad(removedRevision: number, compactRevision: number): Promise<void> {
    return this.#log.exclusively(async () => {
      if (this.#standby.phase !== StandbyPhase.loading) return this.#align();
      await this.#complete();
      await this.#enter(StandbyPhase.following, { removedRevision, compactRevision });
      await this.#align();
    });
  }

  /** Makes the cluster writable. It also takes back a demotion. An unavailable partition does not prevent it. */
  promote({ revision, compactRevision, abandoned, succession, failover }: Promotion): Promise<void> {
    return this.#log.exclusively(async () => {
      const { phase, isReadOnly } = this.#standby;
      if (phase === StandbyPhase.loading) throw errors.standbyRejected('the first load is not complete');
      if (!isReadOnly) return this.#align();
      const { store } = this.#log.partition;
      // Y5: a prepared transaction could no longer commit below a higher revision.
      if (!this.#hasRoles || (this.#standby.role.isDraining && revision > store.revision)) await this.#align();
      const at = Math.max(revision, store.revision);
      // A demotion that is still draining has had no batch, but a page of its own may be on its way to a partition.
      const delivery = this.#standby.role.isDraining
        ? this.#standby.role.delivery
        : { ...deliveryOf(store), revision: 0 };
      const change = { revision: at, compactRevision, abandoned, succession: bytesOf(succession), failover, delivery };
      await this.#enter(StandbyPhase.promoted, change);
      await this.#align();
    });
  }

  /**
   * Makes the cluster a standby that keeps its data, and resolves to its final revision. A cluster that already is a
   * standby keeps its phase, and takes the new source.
   */
  demote({ source, failover }: Demotion): Promise<number> {
    return this.#log.exclusively(async () => {
      const { isReadOnly, phase, role, succession } = this.#standby;
      await this.#enter(isReadOnly ? phase : StandbyPhase.following, {
        ...role,
        sourceClusterId: source.clusterId,
        sourceIncarnationId: source.incarnationId,
        succession: bytesOf(succession),
        failover,
        isDraining: role.isDraining || !isReadOnly,
      });
      await this.#align();
      return this.#log.partition.store.revision;
    });
  }

  /** Returns a standby to the phase `loading`. It keeps its keys and leases, and drops its idempotency records. */
  reload(failover?: FailoverStateInit): Promise<void> {
    return this.#log.exclusively(async () => {
      if (!this.#standby.isReadOnly) throw errors.standbyRejected('this cluster is not a standby');
      await this.#complete();
      await this.#enter(StandbyPhase.loading, { failover });
      await this.#align();
    });
  }

  /** Makes a first partition that assigns its own revisions continue above `revision`. The cluster keeps serving. */
  skipTo(revision: number): Promise<void> {
    return this.#log.exclusively(async () => {
      await this.#enter(this.#standby.phase, { revision, succession: bytesOf(this.#standby.succession) });
      await this.#align();
    });
  }

  /** Changes only the state of failovers, in the first partition and the system group. */
  record(failover: FailoverStateInit): Promise<void> {
    return this.#log.exclusively(async () => {
      await this.#decide({ ...this.#standby.role, failover });
      await this.#tellSystem();
    });
  }

  /** Runs `work`, which takes back a demotion, and makes that demotion fail instead of waiting for a partition. */
  givingUp(work: () => Promise<void>): Promise<void> {
    return this.#log.urgently(work);
  }

  /** Completes the last change, and a standby's last batch. A crash may have interrupted either. */
  align(): Promise<void> {
    return this.#log.exclusively(() => this.#complete());
  }

  async #complete(): Promise<void> {
    await this.#align();
    if (this.#standby.isReadOnly) await this.#log.complete();
  }

  /** Whether a role has set the phase. Otherwise `standbyBegin` has, or a step from before cluster version 9. */
  get #hasRoles(): boolean {
    return this.#standby.role.since > 0;
  }

  #enter(phase: StandbyPhase, fields: StandbyRoleInit): Promise<void> {
    const { number, failover } = this.#standby.role;
    return this.#decide({ ...fields, phase, since: number + 1, failover: fields.failover ?? failover });
  }

  async #decide(role: StandbyRoleInit): Promise<void> {
    const entry = StandbyRole.encode({ ...role, number: this.#standby.role.number + 1 });
    await this.#log.term.log(CommandKind.standbyRole, entry, UNTIL_LEADERSHIP_ENDS);
  }

  async #align(): Promise<void> {
    const { system } = this.#log;
    const standby = this.#standby;
    await system.readIndex();
    if (!this.#hasRoles) {
      await this.#alignSteps();
      if (standby.isReadOnly) await this.#enter(standby.phase, {});
    }
    if (standby.role.isDraining) await this.#drain();
    if (standby.isReadOnly) await this.#log.awaitGroups(this.#tellPartitions());
    // Y6: a partition that misses a promotion learns of it from the system group, so it need not keep the others waiting.
    else if (system.store.standby.role.since < standby.role.since)
      await Promise.allSettled(this.#tellPartitions(limits.standbyRoleWaitMs));
    await this.#tellSystem();
  }

  /** Y5: stops the sequencer and the partitions, and continues above every revision that may have been assigned. */
  async #drain(): Promise<void> {
    const { partition, system } = this.#log;
    await this.#tellSystem();
    await this.#log.awaitGroups(this.#tellPartitions());
    // B4: this waits for the transactions that were prepared before.
    await this.#log.awaitGroups([partition, ...this.#log.others].map(({ reader }) => reader.closedRevision()));
    const revision = Math.max(partition.store.revision, system.store.revisionBound);
    // A partition may have missed the last compaction.
    const compactRevision = Math.max(0, system.store.compactRevision);
    await this.#enter(StandbyPhase.following, { ...this.#standby.role, revision, compactRevision, isDraining: false });
  }

  async #tellSystem(): Promise<void> {
    const { system } = this.#log;
    const { role } = this.#standby;
    if (system.store.standby.role.number < role.number)
      await proposeTo(
        system,
        CommandKind.standbyRole,
        StandbyRole.encode({ ...role, revision: 0, bound: role.revision }),
      );
  }

  #tellPartitions(timeoutMs?: number): Promise<void>[] {
    const { role } = this.#standby;
    return this.#log.others.map(async (group) => {
      if ((this.#confirmed.get(group) ?? 0) === role.since) return;
      await proposeTo(group, CommandKind.standbyRole, forPartition(role), timeoutMs);
      this.#confirmed.set(group, role.since);
    });
  }

  /**
   * Brings the system group to the phase of a first partition that has no role yet. Stored data can be in any phase, because a
   * stop may have come between the two groups' entries. [compat:data]
   */
  async #alignSteps(): Promise<void> {
    const { system, partition } = this.#log;
    while (system.store.standby.phase < this.#standby.phase && system.store.standby.role.since === 0) {
      const { phase, step } = system.store.standby;
      const payload = encodeStep(step, 0, partition.store.compactRevision);
      if (phase === StandbyPhase.none) await proposeTo(system, CommandKind.standbyBegin, encodeSource(0n));
      else if (phase === StandbyPhase.loading) await proposeTo(system, CommandKind.standbyLoaded, payload);
      else
        await proposeTo(
          system,
          CommandKind.standbyPromote,
          Buffer.concat([payload, bytesOf(this.#standby.succession)]),
        );
    }
  }
}

/**
 * Y6: makes the leader of each partition log a promotion that the partition has missed. The first partition is behind
 * the system group only after a recovery has lost its entries.
 */
export function followPromotions({ router, jobs }: Pick<NodeServices, 'router' | 'jobs'>): void {
  const { standby } = router.system.store;
  const { groups } = router;
  const wake = jobs.onDemand({
    name: 'partition-promotion',
    groups,
    intervalMs: retryPauses.backgroundMs,
    runsOnStandby: true,
    due: ({ id, store: { standby: own } }) =>
      own.role.number < standby.role.number &&
      (id === FIRST_PARTITION || (own.isReadOnly && !standby.isReadOnly)) &&
      standby.role,
    run: (term, role) => term.log(CommandKind.standbyRole, forPartition(role)),
  });
  for (const { store } of [router.system, ...groups]) store.standby.onChange(wake);
}
