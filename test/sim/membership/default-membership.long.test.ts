// With default settings a cluster supports etcd's membership procedures, and has Raft groups only for partitions that
// have received keys.

import { describe, expect, it } from 'vitest';
import { peerUrlOf, SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { PartitionsService } from '../../../proto/gen/hexkeep.js';
import { Placement } from '../../../proto/gen/placement.js';
import { ClusterService, Member } from '../../../proto/gen/rpc.js';
import type { NodeConfig } from '../../../src/config.js';
import { errors } from '../../../src/errors.js';
import type { NodeServices } from '../../../src/kv/node-services.js';
import { limits } from '../../../src/limits.js';
import type { Group } from '../../../src/multiraft/replica/group.js';
import { CommandKind } from '../../../src/mvcc/state-machine-types.js';
import { firstTable, Numbering } from '../../../src/mvcc/tables/routing-record.js';
import { CREATION_TERM } from '../../../src/placement/replicas/partition-groups.js';

const WAIT_MS = 30_000;
const KEYS = Array.from({ length: 40 }, (_, i) => `dir${i}/key`);

class Operator {
  readonly cluster: SimCluster;

  private constructor(cluster: SimCluster) {
    this.cluster = cluster;
  }

  static async start(size: number, config: Partial<NodeConfig> = {}, seed = 1): Promise<Operator> {
    const operator = new Operator(new SimCluster(seed, size, { partitions: 0, grows: true, ...config }));
    await operator.cluster.startAll();
    await operator.wait(Promise.all(KEYS.map((key) => operator.client().kv.put(key, 'kept'))));
    return operator;
  }

  wait<T>(promise: Promise<T>): Promise<T> {
    return this.cluster.world.wait(promise, WAIT_MS);
  }

  until(what: string, holds: () => boolean): Promise<void> {
    return this.cluster.world.until(what, WAIT_MS, holds);
  }

  client() {
    const endpoints = this.cluster.names.filter((name) => this.cluster.serves(name)).map((name) => `${name}:2379`);
    return this.cluster.client('operator', { endpoints, callTimeoutMs: 10_000 });
  }

  services(name: string): NodeServices {
    return (this.cluster.node(name) ?? expect.fail(`${name} is down`)).services;
  }

  group(name: string, partition: number): Group {
    return this.services(name).router.groups[partition - 1] as Group;
  }

  /** The partitions of which the member stores a replica. */
  stored(name: string): number[] {
    return this.services(name).router.groups.flatMap(({ id, store }) =>
      store.confState.voters.length > 0 ? [id] : [],
    );
  }

  async announce(name: string, isLearner = false): Promise<bigint> {
    await this.cluster.world.advance(limits.healthyAfterMs + 500);
    const request = { peerURLs: [peerUrlOf(name)], isLearner };
    const id = (await this.wait(this.client().call(ClusterService.memberAdd, request, 'write'))).member?.ID ?? 0n;
    this.cluster.addNode(name, id);
    return id;
  }

  async add(name: string, isLearner = false): Promise<bigint> {
    const id = await this.announce(name, isLearner);
    await this.restart(name);
    return id;
  }

  async restart(name: string): Promise<void> {
    void this.cluster.start(name);
    await this.until(`${name} serves`, () => this.cluster.serves(name));
  }

  async kill(name: string): Promise<bigint> {
    const { memberId } = this.services(name);
    this.cluster.crash(name);
    await this.cluster.world.advance(3_000);
    return memberId;
  }

  async remove(name: string, ID: bigint): Promise<void> {
    this.cluster.forget(name);
    await this.wait(this.client().call(ClusterService.memberRemove, { ID }, 'write'));
  }

  async split(to: number): Promise<void> {
    await this.wait(this.client().call(PartitionsService.split, { from: 1, to }, 'write'));
  }

  async expectIntact(): Promise<void> {
    const { kv } = this.client();
    await this.wait(Promise.all(KEYS.map((key) => kv.put(`${key}/more`, 'new'))));
    expect(await this.wait(Promise.all(KEYS.map((key) => kv.getText(key))))).toEqual(KEYS.map(() => 'kept'));
    expect(this.cluster.failures).toEqual([]);
    this.cluster.closeClients();
  }
}

describe('a cluster that was grown from one member', () => {
  it('removes its dead first member', async () => {
    const operator = await Operator.start(1);
    for (const name of ['n2', 'n3']) await operator.add(name);
    expect(['n1', 'n2', 'n3'].map((name) => operator.stored(name))).toEqual([[1], [1], [1]]);
    await operator.remove('n1', await operator.kill('n1'));
    await operator.add('n4');
    await operator.kill('n2');
    await operator.expectIntact();
  });

  it.each([false, true])(
    'tolerates two failures as soon as its fifth member is a voter (learners: %s)',
    async (learn) => {
      const operator = await Operator.start(1);
      const tolerated: number[] = [];
      for (const name of ['n2', 'n3', 'n4', 'n5']) {
        const ID = await operator.add(name, learn);
        if (learn) {
          await operator.cluster.world.advance(1_000);
          await operator.wait(operator.services(name).membership.promote(ID));
        }
        // A new member can serve before it is connected to every follower, and counts only connected ones.
        if (name !== 'n5') await operator.cluster.world.advance(500);
        tolerated.push(operator.services(name).failuresTolerated());
      }
      expect(tolerated).toEqual([0, 1, 1, 2]);
      operator.cluster.crash('n1');
      await operator.kill('n2');
      expect(operator.services('n3').failuresTolerated()).toBe(0);
      await operator.expectIntact();
    },
  );

  it('does not promote a learner that has caught up with the system group only', async () => {
    const operator = await Operator.start(1);
    const ID = await operator.announce('n2', true);
    void operator.cluster.start('n2');
    await operator.until('n2 runs', () => operator.cluster.runs('n2'));
    await operator.wait(operator.group('n2', 1).setDormant(true));
    await operator.cluster.world.advance(3_000);
    const { membership } = operator.services('n1');
    await expect(operator.wait(membership.promote(ID))).rejects.toThrow(errors.learnerNotReady().message);
    await operator.wait(operator.group('n2', 1).setDormant(false));
    await operator.cluster.world.advance(3_000);
    await operator.wait(membership.promote(ID));
    expect(operator.group('n1', 1).voters).toContain(ID);
  });
});

describe('the removal of a dead member', () => {
  it.each([4, 5])('does not wait for a member that was added to a cluster of %i and has not started', async (size) => {
    const operator = await Operator.start(size);
    await operator.announce('n9');
    const ID = await operator.kill('n1');
    await operator.remove('n1', ID);
    await operator.restart('n9');
    await operator.until('n9 votes', () => operator.cluster.confOf(1)?.voters.length === size);
    await operator.expectIntact();
  });
});

describe('the replication factor', () => {
  it('keeps the value that an operator set, until it is reset to follow the member count', async () => {
    const operator = await Operator.start(5);
    const { placement } = operator.services('n1');
    const voters = (count: number) =>
      operator.until(`${count} members vote`, () => operator.cluster.confOf(1)?.voters.length === count);
    await operator.wait(placement.balance({ replicationFactor: 3 }));
    await voters(3);
    await operator.cluster.world.advance(5_000);
    expect(operator.cluster.names.map((name) => operator.services(name).failuresTolerated())).toEqual([1, 1, 1, 1, 1]);
    await operator.wait(placement.balance({ followMembers: true }));
    await voters(5);
  });
});

describe('the group of a partition', () => {
  it('is created when the partition first gets keys, and takes part in later removals', async () => {
    const operator = await Operator.start(3);
    expect((await operator.wait(operator.services('n1').placement.show(7))).replicas).toEqual([]);
    await operator.split(7);
    expect(operator.stored('n2')).toEqual([1, 7]);
    const ID = await operator.kill('n3');
    await operator.remove('n3', ID);
    expect(operator.cluster.confOf(7)?.voters).not.toContain(ID);
    await operator.expectIntact();
  });

  it('is the only new one when a member is added while the first split begins', async () => {
    const operator = await Operator.start(3);
    const { world } = operator.cluster;
    const { router, membership, hasGroup } = operator.services('n1');
    await world.advance(limits.healthyAfterMs + 500);
    const split = operator.client().call(PartitionsService.split, { from: 1, to: 2 }, 'write');
    while (router.system.store.routing.table.numbering === Numbering.first) await world.advance(0.5);
    const added = membership.add({ ...Member.empty(), ID: 9n, peerURLs: [peerUrlOf('n9')] });
    await operator.wait(Promise.all([split, added]));
    expect(router.groups.map(({ id }) => id).filter(hasGroup)).toEqual([1, 2]);
    await operator.expectIntact();
  });

  it('is created later, and only once, on a member that was down', async () => {
    const operator = await Operator.start(3);
    await operator.kill('n3');
    await operator.split(2);
    await operator.restart('n3');
    await operator.until('n3 has keys', () => operator.group('n3', 2).store.keyCount > 0);
    for (const name of operator.cluster.names) operator.cluster.crash(name);
    await operator.cluster.startAll();
    await operator.kill('n1');
    await operator.expectIntact();
  });

  it('replaces the idle group of an earlier release, which stays inactive until then', async () => {
    const operator = await Operator.start(4, { replicationFactor: 3 });
    const { names } = operator.cluster;
    // Each old replica could elect itself, and has the same log index as the new group's initial state.
    for (const name of names) {
      await operator.wait(operator.group(name, 2).found(3, [operator.services(name).memberId], firstTable([], true)));
      operator.cluster.crash(name);
    }
    await operator.cluster.startAll();
    await operator.cluster.world.advance(5_000);
    expect(operator.cluster.confOf(2)).toBeUndefined();
    await operator.split(2);
    await operator.until('the replicas are placed', () => operator.cluster.isPlaced);
    const holders = names.filter((name) => operator.stored(name).includes(2));
    expect(holders.map((name) => operator.group(name, 2).status().term > CREATION_TERM)).toEqual([true, true, true]);
    await operator.expectIntact();
  });

  it('is not created with a member whose removal has begun meanwhile', async () => {
    const operator = await Operator.start(3);
    const gone = await operator.kill('n3');
    await operator.remove('n3', gone);
    const { router, memberId, hasGroup } = operator.services('n1');
    const entry = Placement.encode({ created: [{ partition: 2, founders: [memberId, gone] }] });
    const { error } = await operator.wait(router.system.propose(CommandKind.place, entry));
    expect([errors.membersChanged.is(error), hasGroup(2)]).toEqual([true, false]);
  });

  it.each([0, 2, 4, 7, 10, 15, 25, 60, 110])('survives a power failure %i ms after its creation', async (ms) => {
    const operator = await Operator.start(3, {}, ms + 1);
    const { cluster } = operator;
    operator
      .client()
      .call(PartitionsService.split, { from: 1, to: 2 }, 'write')
      .catch(() => {});
    await operator.until('the group is created', () =>
      cluster.names.some((name) => operator.services(name).hasGroup(2)),
    );
    await cluster.world.advance(ms);
    cluster.closeClients();
    for (const name of cluster.names) cluster.crash(name);
    await cluster.startAll();
    await operator.split(2);
    expect(operator.group('n1', 2).store.keyCount).toBeGreaterThan(0);
    await operator.expectIntact();
  });
});
