// Tests, in whole clusters, that permissions are checked at a request's position in the log, and leases that several
// users share (U5 to U7).

import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { as, withUsers } from '../../../jepsen-lite/sim/users.js';
import { InFlightWorld } from '../../../jepsen-lite/sim/users-in-flight.js';
import { type Client, op } from '../../../src/client/index.js';
import { errors } from '../../../src/errors.js';
import { PeerMethod } from '../../../src/multiraft/group-handle.js';
import { isFenced } from '../../../src/mvcc/format/command-table.js';
import { KeySet } from '../../../src/mvcc/state/key-set.js';
import { CommandKind } from '../../../src/mvcc/state-machine-types.js';

it('no request in flight takes effect without permission', async () => {
  const world = new InFlightWorld(6);
  await world.run();
  expect([...world.problems]).toEqual([]);
  expect(Object.entries(world.seen).filter(([, count]) => count === 0)).toEqual([]);
});

describe.each([
  ['one partition', 1, { partitions: 1 }],
  ['partitions that the serving member has few replicas of', 3, { partitions: 4, replicationFactor: 1 }],
])('with %s', (_, size, config) => {
  const cluster = new SimCluster(5, size, config);
  const wait = <T>(work: Promise<T>): Promise<T> => cluster.world.wait(work, 30_000);
  const groups = () => {
    const { system, groups: all } = cluster.node('n1')!.services.router;
    return [...new Set([system, ...all])];
  };
  /** Bob may use the keys that begin with "b", and root attaches the others. They spread over all partitions. */
  const keysOf = (prefix: string): string[] => Array.from({ length: 8 }, (_, i) => `${prefix}${i}/k`);
  const attach = ({ kv }: Client, prefix: string, lease: bigint) =>
    wait(Promise.all(keysOf(prefix).map((key) => kv.put(key, '', { lease }))));
  let root: Client;
  let bob: Client;

  beforeAll(async () => {
    root = await withUsers(cluster);
    await wait(root.roles.grant('r', 'readwrite', { prefix: 'b' }));
    await cluster.world.until('the replicas are placed', 120_000, () => cluster.isPlaced);
    bob = cluster.client('bob', { ...as('bob'), endpoints: ['n1:2379'], callTimeoutMs: 20_000 });
    await wait(bob.kv.get('b'));
  });

  afterAll(() => {
    cluster.closeClients();
    expect(cluster.failures).toEqual([]);
  });

  /**
   * Holds back n1's commands of this kind before they reach a log. Resolves to a release function once the first is
   * held.
   */
  async function hold(kind: CommandKind, method?: PeerMethod): Promise<() => void> {
    let release = (): void => {};
    const released = new Promise<void>((resolve) => {
      release = resolve;
    });
    let isHeld = false;
    const later = <T>(run: () => Promise<T>): Promise<T> => {
      isHeld = true;
      return released.then(run);
    };
    for (const group of groups()) {
      const [propose, callLeader] = [group.propose.bind(group), group.callLeader];
      vi.spyOn(group, 'propose').mockImplementation((...args) =>
        args[0] === kind ? later(() => propose(...args)) : propose(...args),
      );
      vi.spyOn(group, 'callLeader').mockImplementation((...args) =>
        args[0] === method ? later(() => callLeader(...args)) : callLeader(...args),
      );
    }
    await cluster.world.until('the request is held', 10_000, () => isHeld);
    vi.restoreAllMocks();
    return () => cluster.machine('n1').run(release);
  }

  it.each<[string, CommandKind, () => Promise<unknown>]>([
    ['a put', CommandKind.put, () => bob.kv.put('b-late', '')],
    ['a deletion', CommandKind.deleteRange, () => bob.kv.delete('b-late')],
    [
      'a transaction',
      CommandKind.txn,
      () =>
        bob.kv
          .txn()
          .do(...keysOf('b-txn').map((key) => op.put(key, '')))
          .commit(),
    ],
    ['a grant', CommandKind.leaseGrantOwned, () => bob.lease.grant(5)],
  ])("%s that is overtaken by another user's loss of permissions succeeds", async (_, kind, request) => {
    await wait(root.users.add('other'));
    const response = request();
    const release = await hold(kind, PeerMethod.txnExecute);
    await wait(root.users.delete('other', { timeoutMs: 20_000 }));
    release();
    await expect(wait(response)).resolves.toBeDefined();
  });

  it('writes whose caller has timed out have no effect once the loss of their permission is acknowledged', async () => {
    await wait(root.roles.grant('r', 'readwrite', { prefix: 'late' }));
    const delayed: (() => Promise<unknown>)[] = [];
    const timeOut = (send: () => Promise<unknown>): Promise<never> => {
      delayed.push(send);
      return Promise.reject(errors.timeout());
    };
    for (const group of groups()) {
      const [propose, callLeader] = [group.propose.bind(group), group.callLeader];
      vi.spyOn(group, 'propose').mockImplementation((...args) =>
        isFenced(args[0]) ? timeOut(() => propose(...args)) : propose(...args),
      );
      vi.spyOn(group, 'callLeader').mockImplementation((...args) =>
        args[0] === PeerMethod.txnExecute ? timeOut(() => callLeader(...args)) : callLeader(...args),
      );
    }
    const txn = bob.kv.txn().do(...keysOf('late').map((key) => op.put(key, '')));
    await wait(Promise.allSettled([txn.commit(), ...keysOf('late').map((key) => bob.kv.put(key, ''))]));
    vi.restoreAllMocks();
    expect(delayed).toHaveLength(9);
    await wait(root.roles.revoke('r', { prefix: 'late' }, { timeoutMs: 20_000 }));
    await wait(Promise.allSettled(delayed.map((send) => send())));
    expect((await wait(root.kv.prefix('late'))).kvs).toEqual([]);
  });

  it('a revocation is denied if a key that the user may not write is attached first, and the lease stays usable', async () => {
    const { id } = await wait(bob.lease.grant(600));
    await attach(bob, 'b-early', id);
    const revoked = bob.lease.revoke(id).then(() => 'revoked', String);
    const release = await hold(CommandKind.leaseRevokeChecked);
    await attach(root, 'foreign', id);
    release();
    expect(await wait(revoked)).toContain('permission denied');
    expect((await wait(root.lease.timeToLive(id, { keys: true })))?.keys).toHaveLength(16);
    await expect(wait(bob.lease.timeToLive(id, { keys: true }))).rejects.toThrow('permission denied');
    await wait(root.kv.deletePrefix('foreign'));
    await attach(bob, 'b-later', id);
    await wait(bob.lease.revoke(id));
    expect((await wait(root.kv.prefix('b-later'))).kvs).toEqual([]);
  });

  it("a user may renew, use and revoke another user's lease if its keys permit that, and lists only own leases", async () => {
    const [{ id }, own] = await wait(Promise.all([root.lease.grant(600), bob.lease.grant(600)]));
    await attach(bob, 'b-shared', id);
    expect(await wait(bob.lease.keepAliveOnce(id))).toBe(600);
    const listed = await wait(bob.lease.list());
    expect([listed.includes(own.id), listed.includes(id)]).toEqual([true, false]);
    await wait(bob.lease.revoke(id));
  });

  it("others' keys do not stop an owner's keep-alives, unless the owner has lost a permission", async () => {
    const { id } = await wait(bob.lease.grant(600));
    await attach(root, 'guest', id);
    expect(await wait(bob.lease.keepAliveOnce(id))).toBe(600);
    await wait(root.roles.revoke('r', { prefix: 'dir/' }, { timeoutMs: 20_000 }));
    await expect(wait(bob.lease.keepAliveOnce(id))).rejects.toThrow('permission denied');
  });

  it('checking a large lease again visits none of its keys', async () => {
    const { id } = await wait(bob.lease.grant(600));
    const puts = (from: number) => Array.from({ length: 100 }, (_, i) => op.put(`b/${from + i}`, '', { lease: id }));
    for (const from of [0, 100])
      await wait(
        bob.kv
          .txn()
          .do(...puts(from))
          .commit(),
      );
    const listed = cluster.names.flatMap((name) =>
      cluster.node(name)!.services.router.groups.map(({ store }) => vi.spyOn(store, 'leaseKeys')),
    );
    const indexed = vi.spyOn(KeySet.prototype, 'add');
    await wait(bob.kv.put('b/0', '', { lease: id }));
    expect([indexed, ...listed].filter(({ mock }) => mock.calls.length > 0)).toEqual([]);
    vi.restoreAllMocks();
  });
});
