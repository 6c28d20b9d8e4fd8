// Partitions and a system group without Raft, for testing key moves. Routing changes, transactions and the router are
// real.

import { RoutingEdit, RoutingEdited, type RoutingEditInit } from '../../../proto/gen/routing.js';
import { PutRequest } from '../../../proto/gen/rpc.js';
import { SlotMap } from '../../../proto/slots.js';
import { PeerMethod } from '../../../src/multiraft/group-handle.js';
import { CommandKind } from '../../../src/mvcc/state-machine-types.js';
import { stampOf } from '../../../src/mvcc/tables/routing-stamp.js';
import { followRules } from '../../../src/placement/migration/follow-rules.js';
import type { PagePlan } from '../../../src/placement/migration/key-move.js';
import { RuleChanges } from '../../../src/placement/migration/rule-changes.js';
import { createRouter } from '../../../src/placement/routing/router.js';
import type { Router } from '../../../src/placement/routing/router-types.js';
import { RoutingView } from '../../../src/placement/routing/routing-view.js';
import { Transactions } from '../../../src/txn/coordinator.js';
import { testJobs } from './jobs.js';
import { Scheduler } from './scheduler.js';
import { type Tracked, track } from './txn-cluster.js';
import { FakeTxnGroup } from './txn-group.js';

export const PARTITIONS = 3;

export class MovingCluster {
  readonly scheduler: Scheduler;
  readonly system: FakeTxnGroup;
  readonly groups: readonly FakeTxnGroup[];
  readonly transactions: Transactions;
  readonly changes: RuleChanges;
  readonly router: Router;
  revision = 10;

  static async start(): Promise<MovingCluster> {
    const scheduler = new Scheduler();
    const { runtime } = scheduler.host();
    let cluster!: MovingCluster;
    const open = (id: number): Promise<FakeTxnGroup> =>
      FakeTxnGroup.open({
        id,
        take: (count) => cluster.take(count),
        timers: runtime.timers,
        keyOwnershipOf: (table) => (id === 0 ? undefined : new RoutingView(PARTITIONS, table).belongingTo(id)),
      });
    const all = await Promise.all(Array.from({ length: PARTITIONS + 1 }, (_, id) => open(id)));
    cluster = new MovingCluster(scheduler, all, runtime);
    for (const group of all) await group.lead();
    return cluster;
  }

  private constructor(
    scheduler: Scheduler,
    all: readonly FakeTxnGroup[],
    runtime: ConstructorParameters<typeof RuleChanges>[0]['runtime'],
  ) {
    const [system, ...groups] = all as [FakeTxnGroup, ...FakeTxnGroup[]];
    this.scheduler = scheduler;
    this.system = system;
    this.groups = groups;
    for (const group of groups) followRules(group, PARTITIONS);
    this.router = createRouter(groups, system);
    const revisions = { take: (count: number) => this.take(count), current: async () => this.revision };
    this.transactions = new Transactions({ groups, system, router: this.router, revisions, runtime });
    const mover = {
      movePage: async (plan: PagePlan) => {
        await this.transactions.leasesToMove(plan);
        return this.transactions.movePage(plan);
      },
    };
    this.changes = new RuleChanges({ groups, system, runtime, jobs: testJobs(system, runtime), mover });
  }

  async take(count: number): Promise<number> {
    this.revision += count;
    return this.revision - count + 1;
  }

  /** The plan for moving the next batch of keys between partitions, as the system group's leader would make it now. */
  get plan(): PagePlan {
    return { stamp: stampOf(this.system.store.routing.table, this.system.leadership.term), keysMax: 0 };
  }

  close(): void {
    this.changes.close();
    this.transactions.close();
  }

  edit(request: RoutingEditInit): Tracked<RoutingEdited> {
    const call = this.system.callLeader(PeerMethod.routingChange, RoutingEdit.encode(request));
    return track(call.then((body) => RoutingEdited.decode(body)));
  }

  partition(number: number): FakeTxnGroup {
    return this.groups[number - 1] as FakeTxnGroup;
  }

  /** Puts `count` separately hashed keys into partition 1, and returns them in key order. */
  async fill(count: number): Promise<string[]> {
    const even = new SlotMap(PARTITIONS);
    const keys: string[] = [];
    for (let i = 0; keys.length < count; i++) if (even.partitionOf(Buffer.from(`k${i}`)) === 1) keys.push(`k${i}`);
    for (const key of keys) await this.put(1, key);
    return keys.sort();
  }

  /** Resolves to the error message, or to undefined on success. */
  async put(partition: number, key: string, value = '1', lease = 0n): Promise<string | undefined> {
    const payload = PutRequest.encode({ key: Buffer.from(key), value: Buffer.from(value), lease });
    const { error } = await this.partition(partition).propose(CommandKind.put, payload);
    return error?.message;
  }

  /** The partitions in which a key exists. */
  placesOf(key: string): number[] {
    return this.groups.filter(({ store }) => store.current(key) !== null).map(({ id }) => id);
  }
}
