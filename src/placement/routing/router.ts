// Maps keys to partitions using the newest routing table that this node knows, and reroutes requests when that table
// was stale.

import { RoutingTable } from '../../../proto/gen/routing.js';
import type { TxnRequest } from '../../../proto/gen/rpc.js';
import { FIRST_PARTITION, homeOfLease } from '../../../proto/slots.js';
import { errors, invariant } from '../../errors.js';
import { limits } from '../../limits.js';
import type { GroupHandle } from '../../multiraft/group-handle.js';
import { SeenRevision } from '../../multiraft/seen-revision.js';
import { spansOf } from '../../mvcc/eval/request-checks.js';
import { leaseRangeOf } from '../../mvcc/tables/lease-ranges.js';
import { isLaterStepOf, Numbering, rankOf } from '../../mvcc/tables/routing-record.js';
import type { Runtime } from '../../runtime/ports.js';
import type { Router, Routes } from './router-types.js';
import { RoutingView } from './routing-view.js';

type RulesKnown = Pick<SeenRevision, 'rulesRank' | 'learn' | 'checkRules'>;

class ViewRoutes implements Routes {
  readonly view: RoutingView;
  readonly ownsSince: ReadonlyMap<number, number>;
  readonly #groups: readonly GroupHandle[];

  /** `before`: the routes that these replace. */
  constructor(groups: readonly GroupHandle[], table: RoutingTable, before?: ViewRoutes) {
    this.view = new RoutingView(groups.length, table);
    this.#groups = groups;
    this.ownsSince = before === undefined ? new Map() : before.#ownsSince(this.view.owners);
  }

  #ownsSince(owners: readonly number[]): ReadonlyMap<number, number> {
    const now = this.view.owners;
    const closedNow = (): number =>
      Math.max(0, ...this.#groupsByNumber(now).map(({ isHere, closed }) => (isHere ? closed.revision : 0)));
    return new Map(owners.map((id) => [id, now.includes(id) ? (this.ownsSince.get(id) ?? 0) : closedNow()]));
  }

  forKey(key: Uint8Array): GroupHandle {
    return this.#groups[this.view.holderOf(key) - 1] as GroupHandle;
  }

  forPut(key: Uint8Array): GroupHandle {
    const owner = this.view.ownerOf(key);
    if (owner === undefined) throw errors.misrouted();
    return this.#groups[owner - 1] as GroupHandle;
  }

  forWrite(key: Uint8Array, rangeEnd: Uint8Array): readonly GroupHandle[] {
    const owner = rangeEnd.length === 0 ? this.view.ownerOf(key) : undefined;
    return owner === undefined ? this.forRange(key, rangeEnd) : [this.#groups[owner - 1] as GroupHandle];
  }

  forRange(key: Uint8Array, rangeEnd: Uint8Array, revision?: number): readonly GroupHandle[] {
    if (this.#groups.length === 1) return this.#groups;
    return this.#groupsByNumber(this.view.partitionsOf(key, rangeEnd, revision));
  }

  holdersSince(revision: number): readonly GroupHandle[] {
    return this.#groupsByNumber(this.view.holdersSince(revision));
  }

  #groupsByNumber(partitions: readonly number[]): readonly GroupHandle[] {
    return partitions.map((partition) => this.#groups[partition - 1] as GroupHandle);
  }
}

/**
 * `groups`: the partitions' groups, by number. `system` defaults to the first: with one partition there is no separate
 * system group.
 */
export function createRouter(
  groups: readonly GroupHandle[],
  system: GroupHandle | undefined = groups[0],
  known: RulesKnown = new SeenRevision(),
): Router {
  invariant(system !== undefined && groups.length > 0, 'a router needs at least one group');
  return new NodeRouter(groups, system, known);
}

/** H5: routes by the newest table that any group of this node has applied. */
class NodeRouter implements Router {
  readonly groups: readonly GroupHandle[];
  readonly system: GroupHandle;
  readonly #known: RulesKnown;
  routes: ViewRoutes;
  /** Derived from `routes` on first use. */
  #inUse: readonly GroupHandle[] | undefined;
  readonly #listeners: (() => void)[] = [];

  constructor(groups: readonly GroupHandle[], system: GroupHandle, known: RulesKnown) {
    this.groups = groups;
    this.system = system;
    this.#known = known;
    this.routes = new ViewRoutes(groups, RoutingTable.empty());
    for (const { store } of new Set([system, ...groups])) {
      store.routing.onChange(() => this.#follow(store.routing.table));
      this.#follow(store.routing.table);
    }
  }

  #follow(table: RoutingTable): void {
    if (rankOf(table) > this.routes.view.rank) {
      this.routes = new ViewRoutes(this.groups, table, this.routes);
      this.#inUse = undefined;
      // Raise the newest revision that this node knows of, so that all later reads use a revision at or after the
      // routing change (H6).
      this.#known.learn(this.routes.view.pastUntil);
    } else if (isLaterStepOf(table, this.routes.view.table)) this.routes.view.moveOn(table);
    for (const listener of this.#listeners) listener();
  }

  /**
   * Whether all data is still in the first partition, which is the case until the sequencer starts to assign revisions
   * (I11).
   */
  get #isSinglePartition(): boolean {
    return this.routes.view.table.numbering !== Numbering.settled;
  }

  get inUse(): readonly GroupHandle[] {
    this.#inUse ??= this.#listInUse();
    return this.#inUse;
  }

  #listInUse(): readonly GroupHandle[] {
    const { view } = this.routes;
    const used = new Set(this.#isSinglePartition ? [FIRST_PARTITION] : [...view.leaseHomes, ...view.holdersSince(0)]);
    return this.groups.filter((_, i) => used.has(i + FIRST_PARTITION));
  }

  get main(): GroupHandle {
    return this.#isSinglePartition ? (this.groups[0] as GroupHandle) : this.system;
  }

  isCurrent(routes: Routes): boolean {
    if (this.#known.rulesRank > this.routes.view.rank) this.#known.checkRules(() => this.system.readIndex());
    return routes === this.routes && this.#known.rulesRank <= routes.view.rank;
  }

  onChange(fn: () => void): void {
    this.#listeners.push(fn);
  }

  forKey(key: Uint8Array): GroupHandle {
    return this.routes.forKey(key);
  }

  forLease(id: bigint): GroupHandle {
    const { table } = this.routes.view;
    const range = leaseRangeOf(table, id);
    const home = range?.active === true ? range.partition : homeOfLease(id, table.leaseHomes || this.groups.length);
    return this.groups[home - FIRST_PARTITION] as GroupHandle;
  }
}

/**
 * The distinct groups that a transaction's compares and both of its branches touch, by ascending ID. `writes`: the
 * transaction may write, so each group will check that it holds the keys. Throws misrouted if a key to be put has no
 * owner until a pending change is decided.
 */
export function groupsOf(routes: Routes, request: TxnRequest, writes: boolean): readonly GroupHandle[] {
  const found = new Set<GroupHandle>();
  for (const { key, rangeEnd, revision, isPut } of spansOf(request)) {
    if (isPut) found.add(routes.forPut(key));
    else if (writes && revision === 0) for (const group of routes.forWrite(key, rangeEnd)) found.add(group);
    else for (const group of routes.forRange(key, rangeEnd, revision)) found.add(group);
  }
  return [...found].sort((a, b) => a.id - b.id);
}

/**
 * Whether the closed revisions (those up to which a partition will apply no more writes) of the local replicas of
 * `groups` show how fresh this node's state is (H8). They do not for a partition that is about to get its first keys,
 * until its local replica has applied that change and closed a revision since.
 *
 * A partition that has lost all its keys closes no more revisions. This function advances it to the lowest closed
 * revision of the partitions that own keys, which is safe because no key can return to it before they know.
 */
export function areClosedRevisionsUsable({ view, ownsSince }: Routes, groups: readonly GroupHandle[]): boolean {
  const owners = groups.filter(({ id }) => view.heldUntil(id) === Number.POSITIVE_INFINITY);
  const isStale = ({ id, isHere, store, closed }: GroupHandle): boolean =>
    isHere && view.owners.includes(id) && (!store.routing.ownsKeys || closed.revision < (ownsSince.get(id) ?? 0));
  if (owners.some(isStale)) return false;
  if (owners.length === groups.length || owners.length === 0) return true;
  const revision = Math.min(...owners.map(({ closed }) => closed.revision));
  for (const { id, closed } of groups) {
    const until = view.heldUntil(id);
    if (until < Number.POSITIVE_INFINITY && closed.revision >= until)
      closed.reached(revision, Number.NEGATIVE_INFINITY);
  }
  return true;
}

/**
 * H8: runs `work` on the groups in use, and runs it again if the routes changed before it finished. Rejects with the
 * errors of `work`, or with rulesPending.
 */
export const withGroupsInUse = <T>(
  { router, rerouting }: { readonly router: Router; readonly rerouting: Pick<Rerouting, 'run'> },
  work: (groups: readonly GroupHandle[]) => Promise<T>,
): Promise<T> =>
  rerouting.run(async () => {
    const { routes } = router;
    const done = await work(router.inUse);
    const [owner = FIRST_PARTITION] = routes.view.owners;
    // Query a partition that owns keys now, to detect a routing change: it learns of one before another partition gets
    // its first key (I5).
    if (router.groups.length > 1) await router.groups[owner - FIRST_PARTITION]?.reader.closedRevision();
    if (!router.isCurrent(routes)) throw errors.misrouted();
    return done;
  });

/**
 * Transparently retries requests that were rejected as misrouted. That happens when this node's routing table is stale,
 * when a partition has not applied the table yet, or when a change is pending.
 */
export class Rerouting {
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  /** Shared by all waiting requests. Resolves at the next step of a routing change, or after a timeout. */
  #pause: Promise<void> | undefined;
  #wake: (() => void) | undefined;
  #waiting = 0;
  /** Number of routing steps seen. If one occurs during an attempt, the retry does not wait. */
  #steps = 0;

  constructor(router: Pick<Router, 'onChange'>, runtime: Pick<Runtime, 'clock' | 'timers'>) {
    this.#runtime = runtime;
    router.onChange(() => {
      this.#steps++;
      this.#wake?.();
    });
  }

  /**
   * Runs `attempt`, which must route afresh each time, until it no longer fails with misrouted. That error guarantees
   * that the request had no effect. `attempt` receives the remaining ms. Rejects with rulesPending on timeout.
   */
  async run<T>(attempt: (leftMs: number) => Promise<T>, timeoutMs: number = limits.requestTimeoutMs): Promise<T> {
    const { clock } = this.#runtime;
    const giveUpMs = clock.monotonicMs() + timeoutMs;
    for (;;) {
      const leftMs = giveUpMs - clock.monotonicMs();
      if (leftMs <= 0) throw errors.rulesPending();
      const steps = this.#steps;
      try {
        return await attempt(leftMs);
      } catch (error) {
        if (!errors.misrouted.is(error)) throw error;
      }
      if (steps === this.#steps) await this.#wait();
    }
  }

  async #wait(): Promise<void> {
    if (this.#waiting >= limits.reroutedWaitingMax) throw errors.tooManyRequests();
    this.#waiting++;
    this.#pause ??= new Promise((resolve) => {
      const timer = this.#runtime.timers.after(limits.reroutePauseMs, () => this.#wake?.());
      this.#wake = () => {
        timer.cancel();
        this.#pause = undefined;
        this.#wake = undefined;
        resolve();
      };
    });
    await this.#pause;
    this.#waiting--;
  }
}
