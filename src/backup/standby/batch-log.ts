// Commits a batch atomically in all partitions of a standby (rules Y1 to Y4 of docs/design/standby.md). The other
// partitions stage their parts, the first partition's entry decides, and the others are then told to apply theirs.

import type { RoutingTable } from '../../../proto/gen/routing.js';
import { StandbyDelivery, type StandbyDeliveryInit, StandbyStage } from '../../../proto/gen/standby_log.js';
import type { TxnName } from '../../../proto/gen/txn.js';
import { errors } from '../../errors.js';
import type { NodeServices } from '../../kv/node-services.js';
import { limits } from '../../limits.js';
import type { GroupHandle } from '../../multiraft/group-handle.js';
import type { LeaderTerm } from '../../multiraft/leadership/leader-term.js';
import {
  addToChecksum,
  encodePart,
  encodePieces,
  type Part,
  type PartInit,
} from '../../mvcc/format/standby-commands.js';
import { CommandKind } from '../../mvcc/state-machine-types.js';
import { StandbyPhase } from '../../mvcc/tables/standby-table.js';
import { SerialQueue } from '../../runtime/serial.js';
import { UNTIL_LEADERSHIP_ENDS } from '../../txn/participant.js';
import { divide, type RoutedBatch } from './batch-parts.js';

type Services = Pick<NodeServices, 'router' | 'hasGroup'>;

export async function proposeTo(
  group: GroupHandle,
  kind: CommandKind,
  payload: Uint8Array,
  timeoutMs?: number,
): Promise<void> {
  const { error } = await group.propose(kind, payload, timeoutMs);
  if (error !== undefined) throw error;
}

/** What the other partitions must know of the first partition's last batch. */
export const deliveryOf = ({
  standby,
  revision,
  compactRevision,
  routing,
}: GroupHandle['store']): StandbyDeliveryInit => ({
  decided: standby.part.name,
  revision,
  compactRevision: Math.max(0, compactRevision),
  route: routing.table,
});

/** Belongs to one term of the first partition's leader. */
export class BatchLog {
  readonly partition: GroupHandle;
  readonly system: GroupHandle;
  readonly term: LeaderTerm;
  readonly #services: Services;
  readonly #queue = new SerialQueue();
  #names = 0;
  #urgent = 0;
  #interrupt = (): void => {};
  /** The role in which all groups are known to have every decided batch, and no other. */
  #completeSince: number | undefined;

  constructor(services: Services, term: LeaderTerm) {
    this.partition = services.router.groups[0] as GroupHandle;
    this.system = services.router.system;
    this.term = term;
    this.#services = services;
  }

  /** Runs `work` after all earlier work. The other methods must be called from there. */
  exclusively<T>(work: () => Promise<T>): Promise<T> {
    return this.#queue.run(work);
  }

  /** Waits for calls to other groups, unless `urgently` interrupts that. The calls may still take effect. */
  awaitGroups(calls: readonly (Promise<unknown> | undefined)[]): Promise<unknown> {
    return new Promise((resolve, reject) => {
      this.#interrupt = () => reject(errors.standbyRejected('a partition did not respond within the pause'));
      Promise.all(calls).then(resolve, reject);
      if (this.#urgent > 0) this.#interrupt();
    });
  }

  /** While `work` runs, no earlier work keeps it waiting for a partition without a quorum. */
  urgently(work: () => Promise<void>): Promise<void> {
    this.#urgent++;
    this.#interrupt();
    return work().finally(() => this.#urgent--);
  }

  /** The partitions besides the first that have a group. */
  get others(): GroupHandle[] {
    const { router, hasGroup } = this.#services;
    return router.groups.filter((group) => group !== this.partition && hasGroup(group.id));
  }

  /** Y2: delivers the last decided batch, and drops all others. A failure or an earlier leader may have left either. */
  async complete(): Promise<void> {
    const { since } = this.partition.store.standby.role;
    if (since === 0 || this.#completeSince === since || this.system === this.partition) return;
    await this.system.readIndex();
    await this.#deliver(this.#services.router.routes.view.table);
  }

  /** `route` replaces the routing table after the batch's events. */
  async commit(batch: RoutedBatch, route?: RoutingTable): Promise<void> {
    const { router } = this.#services;
    await this.complete();
    if (router.inUse.length === 1 && route === undefined) return this.#decide(batch);
    const parts = await divide(batch, router);
    const own = parts.get(this.partition);
    parts.delete(this.partition);
    const isLoading = this.partition.store.standby.phase === StandbyPhase.loading;
    const checksum = isLoading ? [...parts.values()].flatMap(({ events }) => events).reduce(addToChecksum, 0) : 0;
    const name = this.#nextName();
    this.#completeSince = undefined;
    await Promise.all([...parts].map(([group, part]) => this.#stage(group, { ...part, name })));
    await this.#decide({ ...own, name, checksum, route });
    await this.#deliver(route);
  }

  #nextName(): TxnName {
    return { term: this.term.number, number: ++this.#names };
  }

  async #stage(group: GroupHandle, part: Part): Promise<void> {
    const { name, after } = part;
    const [whole, size] = [encodePart(part), limits.snapshotChunkBytes];
    for (let index = 0; index * size < whole.length; index++) {
      const data = whole.subarray(index * size, (index + 1) * size);
      await proposeTo(group, CommandKind.standbyStage, StandbyStage.encode({ name, after, index, data }));
    }
  }

  /** Y2: it has no timeout, because nothing may replace the staged parts while their outcome is unknown. */
  async #decide(part: PartInit): Promise<void> {
    for (const piece of encodePieces(this.partition.store.standby.step, part, limits.snapshotChunkBytes))
      await this.term.log(CommandKind.standbyChanges, piece, UNTIL_LEADERSHIP_ENDS);
  }

  /** Partitions without a part get it too, so that the revisions of stopped replicas show whether any lacks a batch. */
  async #deliver(route: RoutingTable | undefined): Promise<void> {
    // A deposed leader may not know of the last decision.
    this.term.check();
    const { store } = this.partition;
    const { standby } = store;
    const delivery = StandbyDelivery.encode({ ...deliveryOf(store), fence: this.#nextName(), route });
    await this.awaitGroups([
      ...this.others.map((group) => proposeTo(group, CommandKind.standbyDeliver, delivery)),
      route && proposeTo(this.system, CommandKind.standbyDeliver, StandbyDelivery.encode({ route })),
    ]);
    this.#completeSince = standby.role.since;
  }
}
