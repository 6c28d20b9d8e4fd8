// Gives a standby the partitions, rules and replication factor of its source, and follows their changes.

import { ChangeBatch } from '../../../proto/gen/changes.js';
import type { RingPartition } from '../../../proto/gen/hexkeep.js';
import { FactorSource, Placement } from '../../../proto/gen/placement.js';
import { RoutingEdit, type RoutingEditInit, type RoutingTable } from '../../../proto/gen/routing.js';
import { type SnapshotBlock, type SnapshotHead, SnapshotRouting } from '../../../proto/gen/snapshot.js';
import { StandbyPartitions } from '../../../proto/gen/standby_log.js';
import { FIRST_PARTITION } from '../../../proto/slots.js';
import { errors, messageOf } from '../../errors.js';
import type { NodeServices } from '../../kv/node-services.js';
import { limits } from '../../limits.js';
import { PeerMethod } from '../../multiraft/group-handle.js';
import { CommandKind } from '../../mvcc/state-machine-types.js';
import { setByOperator } from '../../placement/replicas/replication-factor.js';
import { differing, parseRule } from '../../placement/routing/routing-rules.js';
import { RoutingView } from '../../placement/routing/routing-view.js';
import { firstPlacement } from '../../placement/space/first-placement.js';
import { retryPauses } from '../../runtime/retry.js';
import { sleep } from '../../runtime/sleep.js';
import type { ChangeSource } from '../changes/source.js';
import { placementText } from '../first-layout.js';
import { routingOf } from '../head-tables.js';
import { type BatchLog, proposeTo } from './batch-log.js';
import { type Layout, layoutFor, nextTable, tableWith } from './layout-plan.js';
import { longestGap, nextPage } from './moved-pages.js';
import { withOwnLayout } from './own-layout.js';
import type { Roles } from './roles.js';

export type LayoutServices = Pick<NodeServices, 'config' | 'router' | 'runtime' | 'hasGroup' | 'placement' | 'space'>;

/** Belongs to one term of the first partition's leader. */
export class LayoutFollower {
  readonly #services: LayoutServices;
  readonly #log: BatchLog;
  readonly #roles: Roles;
  #source: SnapshotRouting | undefined;
  /** The table under which the next page was found to need a revision. */
  #waiting: RoutingTable | undefined;
  /** The monotonic times before which it neither asks for revisions again, nor repeats a step that has failed. */
  #asksAtMs = 0;
  #retriesAtMs = 0;
  /** Why the layout stays different from the source's. Copying continues meanwhile. */
  problem = '';
  /** Why the first load cannot begin until an operator acts. */
  obstacle = '';

  constructor(services: LayoutServices, log: BatchLog, roles: Roles) {
    this.#services = services;
    this.#log = log;
    this.#roles = roles;
  }

  /** Forgets the source's layout, which has changed with this cluster's while that served. */
  reset(): void {
    this.#source = undefined;
    this.problem = '';
  }

  /** The regions in which this cluster can place keys. */
  get regions(): string[] {
    const all = new Set(this.#log.system.store.memberTable.regions.values());
    return this.#table.leaseHomes > 0 ? [...all].filter(Boolean).sort() : [];
  }

  get #table(): RoutingTable {
    return this.#services.router.routes.view.table;
  }

  /** False with --partitions 1, and below cluster version 9. */
  get #mayDivide(): boolean {
    const { partition, system } = this.#log;
    return partition !== system && partition.store.standby.role.since > 0;
  }

  /** A new cluster may not have stored its --replication-factor yet. */
  get #ownFactor(): number | undefined {
    const { factorSource, replicationFactor } = this.#log.system.store.placement;
    return factorSource === FactorSource.OPERATOR ? replicationFactor : this.#services.config.replicationFactor;
  }

  /** The source's layout, without the placement rules that the standby cannot follow. `unmet` describes those. */
  #layoutOf(source: SnapshotRouting): { layout: Layout; unmet: string } {
    const own = new Set(this.#mayDivide ? this.regions : []);
    const placement = source.placement.filter(({ regions }) => regions.some((region) => own.has(region)));
    const rest = source.placement.filter((rule) => !placement.includes(rule));
    const unmet = `the source's placement rules (${placementText(rest)}) need members in those regions, and --partitions auto`;
    const layout = layoutFor({ ...source, placement }, this.#table, this.#services.router.groups.length);
    return { layout, unmet: rest.length > 0 ? unmet : '' };
  }

  /** The layout of a former primary whose successor could not take its placement rules. Following would remove them. */
  #keptLayout({ rules }: SnapshotRouting): { layout: Layout; unmet: string } | undefined {
    const { hasServed, counterpart } = this.#log.partition.store.standby.failover;
    if (!hasServed) return undefined;
    const partitions = this.#services.router.groups.length;
    const own = routingOf(this.#log.system.store, partitions, this.#table);
    const kept = own.placement.filter(({ regions }) => !regions.some((one) => counterpart?.regions.includes(one)));
    if (kept.length === 0) return undefined;
    return {
      layout: layoutFor({ ...own, rules }, this.#table, partitions),
      unmet: `this cluster keeps its own partitions, because the source cannot hold its placement rules (${placementText(kept)})`,
    };
  }

  /** Reads a snapshot whose head has no sizes. Resolves to the head to adopt in its place. */
  async measure(head: SnapshotHead, blocks: AsyncIterable<SnapshotBlock>): Promise<SnapshotHead> {
    // `layoutFor` keeps the other slots of such a source in one partition.
    if (head.routing !== undefined && head.routing.placement.length > 0) return head;
    const { members } = await this.#services.space.survey();
    const partitions = this.#mayDivide ? this.#services.router.groups.length : 1;
    const replicationFactor = this.#factorFor(head, members.length);
    return withOwnLayout(head, blocks, { members, replicationFactor, partitions });
  }

  #factorFor({ routing }: SnapshotHead, memberCount: number): number {
    if (this.#log.partition === this.#log.system) return memberCount;
    return (this.#ownFactor ?? routing?.replicationFactor) || limits.replicationFactorDefault;
  }

  /** Prepares an empty standby for its first load. Rejects, and changes nothing, if it cannot hold the snapshot. */
  async adopt(head: SnapshotHead, signal: AbortSignal): Promise<void> {
    const { partition, system } = this.#log;
    const source = head.routing ?? SnapshotRouting.empty();
    const { layout, unmet } = this.#layoutOf(source);
    if (unmet !== '' && [...system.store.memberTable.regions.values()].some(Boolean))
      this.#refuse(`${unmet}. To store those keys anywhere, start all members without --region`);
    const table = this.#mayDivide ? tableWith(this.#table, layout) : this.#table;
    const { owners } = new RoutingView(this.#services.router.groups.length, table);
    await this.#checkSpace(head, layout, owners);
    this.obstacle = '';
    await this.#copySettings(source);
    if (owners.every((owner) => owner === FIRST_PARTITION)) return;
    // An interrupted load may have copied leases, whose homes must not change.
    const [lease] = partition.store.leases();
    if (partition.store.routing.numbersItself) {
      const ranges = lease === undefined ? source.leaseRanges.filter((one) => owners.includes(one.partition)) : [];
      await this.#route({ ...table, leaseRanges: ranges.map((range) => ({ ...range, active: true })) }, layout);
    }
    await this.awaitReplicas(signal);
  }

  /** Whether following `source` would give this cluster further partitions, or is still moving keys. */
  isDividing(source: SnapshotRouting): boolean {
    if (!this.#mayDivide) return false;
    const { groups, routes } = this.#services.router;
    const { layout } = this.#keptLayout(source) ?? this.#layoutOf(source);
    const { owners } = new RoutingView(groups.length, tableWith(this.#table, layout));
    return this.#table.moving || owners.some((owner) => !routes.view.owners.includes(owner));
  }

  #refuse(reason: string): never {
    this.obstacle = reason;
    throw errors.standbyRejected(reason);
  }

  async #checkSpace(head: SnapshotHead, layout: Layout, owners: readonly number[]): Promise<void> {
    const { members } = await this.#services.space.survey();
    const replicationFactor = this.#factorFor(head, members.length);
    const sizes = new Map(owners.map((owner) => [owner, 0]));
    for (const { partition, bytes } of head.sizes) {
      const heirs = sizes.has(partition) ? [partition] : owners.filter((owner) => !layout.regions.has(owner));
      for (const heir of heirs) sizes.set(heir, (sizes.get(heir) ?? 0) + bytes / heirs.length);
    }
    const planned = firstPlacement({ members, replicationFactor, regions: layout.regions, sizes });
    if (planned.problem !== undefined) this.#refuse(`the source's data does not fit: ${planned.problem}`);
  }

  /** Every founder starts with the first partition, and new groups may still move. Surplus replicas must not be filled. */
  async awaitReplicas(signal: AbortSignal): Promise<void> {
    const { placement, runtime } = this.#services;
    const { store } = this.#log.system;
    const isPlaced = async ({ number, target }: RingPartition): Promise<boolean> => {
      const holders = (await placement.show(number)).replicas.map(({ memberId }) => memberId);
      const voting = holders.filter((id) => store.memberTable.members.get(id)?.isLearner !== true);
      // Until a new cluster has placed the partition, its target is all members.
      return store.placement.voters.has(number) && String(voting.sort()) === String([...target].sort());
    };
    const untilMs = runtime.clock.monotonicMs() + limits.standbyPlacementWaitMs;
    while (!signal.aborted && runtime.clock.monotonicMs() < untilMs) {
      const used = (await placement.ring()).partitions.filter(({ wanted }) => wanted.length > 0);
      if ((await Promise.all(used.map(isPlaced))).every(Boolean)) return;
      await sleep(runtime.timers, retryPauses.backgroundMs);
    }
  }

  /** A factor or a pin that the standby already has stays, and so do the defaults of a former primary. */
  async #copySettings({ replicationFactor, sequencerRegion }: SnapshotRouting): Promise<void> {
    if (!this.#mayDivide || this.#log.partition.store.standby.failover.hasServed) return;
    const { system } = this.#log;
    const { placement, memberTable } = system.store;
    const takesFactor = replicationFactor > 0 && this.#ownFactor === undefined;
    const hasRegion = sequencerRegion !== '' && [...memberTable.regions.values()].includes(sequencerRegion);
    const change = Placement.encode({
      ...(takesFactor && setByOperator(replicationFactor)),
      ...(hasRegion && placement.sequencerRegion === '' && { sequencerRegion }),
    });
    if (change.length > 0) await proposeTo(system, CommandKind.place, change);
  }

  /**
   * Takes the next steps towards the source's layout, and returns what is left of `batch` to copy. Keys move only with
   * a `source`, which is asked for the revisions that they need.
   */
  async advance(batch: ChangeBatch, source?: ChangeSource, signal?: AbortSignal): Promise<ChangeBatch> {
    const { clock, logger } = this.#services.runtime;
    const { store } = this.#log.partition;
    this.#source = batch.routing ?? this.#source;
    if (this.#source === undefined || batch.after !== store.revision) return batch;
    if (!this.#mayDivide && batch.routing !== undefined) await this.#editRules(batch.routing);
    if (clock.monotonicMs() < this.#retriesAtMs) return batch;
    let { layout, unmet: problem } = this.#keptLayout(this.#source) ?? this.#layoutOf(this.#source);
    try {
      await this.#copySettings(this.#source);
      if (this.#mayDivide) await this.#takeSteps(layout, batch, source && signal);
      if (this.#table.moving && signal !== undefined && clock.monotonicMs() >= this.#asksAtMs) {
        this.#asksAtMs = clock.monotonicMs() + limits.standbyMoveMs;
        await source?.status(signal, limits.standbySpareRevisions);
      }
    } catch (error) {
      this.#log.term.check();
      signal?.throwIfAborted();
      this.#retriesAtMs = clock.monotonicMs() + limits.standbyMoveMs;
      problem = `its partitions cannot follow the source's: ${messageOf(error)}`;
    }
    if (problem !== this.problem && problem !== '') logger.warn({ problem }, "standby: the layout is not the source's");
    this.problem = problem;
    const after = store.revision;
    return after === batch.after ? batch : { ...batch, after, events: batch.events.slice(longestGap(batch).index) };
  }

  /** Without `signal`, it stops at the first page of a move. */
  async #takeSteps(layout: Layout, batch: ChangeBatch, signal: AbortSignal | undefined): Promise<void> {
    const { router, runtime } = this.#services;
    const { store } = this.#log.partition;
    const untilMs = runtime.clock.monotonicMs() + limits.standbyMoveMs;
    await this.#prepare(this.#table, layout);
    do {
      if (this.#table.moving) {
        if (signal?.aborted !== false || !(await this.#log.exclusively(() => this.#movePage(batch)))) return;
      } else {
        const next = nextTable(this.#table, layout, router.groups.length, store.compactRevision);
        if (next === undefined) return;
        if (next.past.length >= limits.routingPastMax) throw errors.tooManyRuleChanges();
        await this.#route(next, layout);
      }
    } while (runtime.clock.monotonicMs() < untilMs);
  }

  /** Resolves to false if the page needs a revision, and `batch` leaves none. */
  async #movePage(batch: ChangeBatch): Promise<boolean> {
    const { store } = this.#log.partition;
    const gap = longestGap(batch);
    if (this.#waiting === this.#table) {
      if (store.revision >= gap.until) return false;
      const { after, leases, events } = batch;
      const before = { ...ChangeBatch.empty(), after, revision: gap.after, leases, events: events.slice(0, gap.index) };
      if (store.revision < gap.after) await this.#log.commit(before);
    }
    await this.#log.complete();
    const page = await nextPage(this.#services.router, store.revision);
    const isInGap = gap.after <= store.revision && store.revision < gap.until;
    if (isInGap || page.batch.events.length === 0) await this.#log.commit(page.batch, page.route);
    else this.#waiting = this.#table;
    return true;
  }

  async #route(table: RoutingTable, layout: Layout): Promise<void> {
    await this.#prepare(table, layout);
    await this.#roles.align();
    await this.#log.exclusively(() => {
      const { revision } = this.#log.partition.store;
      return this.#log.commit({ ...ChangeBatch.empty(), after: revision, revision }, table);
    });
  }

  /** L1: gives the owners under `table` their groups and regions. A rule that is being removed keeps its regions. */
  async #prepare(table: RoutingTable, layout: Layout): Promise<void> {
    const { router, hasGroup } = this.#services;
    const { system } = this.#log;
    const { owners, placedOwners } = new RoutingView(router.groups.length, table);
    const partitions = owners.flatMap((partition) => {
      const anywhere = { partition, regions: [], leaderRegion: '' };
      const now = system.store.placement.regions.get(partition) ?? anywhere;
      const wanted = placedOwners.includes(partition) ? (layout.regions.get(partition) ?? now) : anywhere;
      const isSame = String(now.regions) === String(wanted.regions) && now.leaderRegion === wanted.leaderRegion;
      return isSame && hasGroup(partition) ? [] : [wanted];
    });
    if (partitions.length === 0) return;
    await system.callLeader(PeerMethod.standbyPartitions, StandbyPartitions.encode({ partitions }));
    await system.readIndex();
  }

  /** These are ordinary routing changes. They move no keys, because one partition owns all slots. */
  async #editRules(source: SnapshotRouting): Promise<void> {
    const { partition, system, term } = this.#log;
    await system.readIndex();
    const { rules } = system.store.routing.table;
    const wanted = source.rules.map((text) => parseRule(text));
    for (const rule of differing(rules, wanted)) {
      const edit: RoutingEditInit = rules.includes(rule) ? { remove: rule.prefix } : { add: rule };
      await partition.confirmLeadership();
      term.check();
      await system.callLeader(PeerMethod.routingChange, RoutingEdit.encode(edit));
    }
  }
}
