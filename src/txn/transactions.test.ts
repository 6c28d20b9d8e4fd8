// The races of two-phase commit. Without the rule named in its title, each test would lose or partially apply a
// transaction.

import { afterEach, describe, expect, it, vi } from 'vitest';
import { withLimits } from '../../jepsen-lite/sim/tight-limits.js';
import {
  CompareResult,
  CompareTarget,
  LeaseGrantRequest,
  LeaseRevokeRequest,
  PutRequest,
  TxnResponse,
} from '../../proto/gen/rpc.js';
import { TxnOutcome, TxnPrepare, TxnQuery, TxnState } from '../../proto/gen/txn.js';
import { PLENTY_MS, TxnCluster, track } from '../../test/support/fakes/txn-cluster.js';
import type { FakeTxnGroup } from '../../test/support/fakes/txn-group.js';
import { errors } from '../errors.js';
import { limits } from '../limits.js';
import { PeerMethod } from '../multiraft/group-handle.js';
import { encodeLeaseLives } from '../mvcc/format/command.js';
import { CommandKind, SUB_BY_KEY } from '../mvcc/state-machine-types.js';

let cluster: TxnCluster;
const start = async (): Promise<TxnCluster> => {
  cluster = await TxnCluster.start();
  return cluster;
};
afterEach(() => cluster.transactions.close());

const { txnPrepareStaged, txnDecide, txnCommit, txnAbort, txnForget } = CommandKind;

describe('a cross-partition transaction', () => {
  it('changes all partitions in one revision, and its commit record is then deleted', async () => {
    const { scheduler } = await start();
    const txn = cluster.put(['a', 'b', 'c'], 'x');
    await scheduler.settle();
    expect(txn.value?.revision).toBe(11);
    expect(['a', 'b', 'c'].map((key) => cluster.value(key))).toEqual(['x@11', 'x@11', 'x@11']);
    expect(cluster.kinds('system')).toEqual([txnDecide, txnForget]);
    for (const key of ['a', 'b', 'c']) expect(cluster.kinds(key)).toEqual([txnPrepareStaged, txnCommit]);
    expect([...cluster.system.store.txns.decisions()]).toEqual([]);
  });

  it('leaves no trace when it changes nothing', async () => {
    const { scheduler } = await start();
    const compare = [{ key: Buffer.from('b'), target: CompareTarget.VERSION, result: CompareResult.EQUAL, version: 5 }];
    const txn = cluster.put(['a', 'b'], 'x', { compare });
    await scheduler.settle();
    expect(txn.value?.response.succeeded).toBe(false);
    expect(txn.value?.revision).toBe(10);
    expect(cluster.kinds('system')).toEqual([]);
    expect(cluster.kinds('b')).toEqual([txnPrepareStaged, txnAbort]);
  });

  it('is evaluated again if a replica that it reads is removed meanwhile', async () => {
    const { scheduler, groups } = await start();
    const { store } = groups[1]!;
    // The second partition's replica is discarded while the first one is read.
    vi.spyOn(groups[0]!.store, 'current').mockImplementationOnce(() => {
      vi.spyOn(store, 'generation', 'get').mockReturnValue(1);
      return null;
    });
    const txn = cluster.put(['a', 'b'], 'x');
    await scheduler.advance(1_000);
    expect(cluster.kinds('b')).toEqual([txnPrepareStaged, txnAbort, txnPrepareStaged, txnCommit]);
    expect(cluster.value('b')).toBe(`x@${txn.value?.revision}`);
  });

  it('E4: makes writes to a prepared partition wait until it has finished', async () => {
    const { scheduler, groups } = await start();
    groups[2]!.cutOff = true; // the last prepare does not commit yet
    const txn = cluster.put(['a', 'b', 'c'], 'x');
    await scheduler.settle();
    const writes = [cluster.write('a', 'w'), cluster.write('b', 'w')];
    await scheduler.settle();
    expect(writes.map(({ value }) => value)).toEqual([undefined, undefined]);
    expect(cluster.takes).toBe(0);
    await groups[2]!.heal();
    await scheduler.settle();
    expect(txn.value?.revision).toBe(11);
    expect(['a', 'b'].map((key) => cluster.value(key))).toEqual(['w@12', 'w@13']);
  });

  it('E5: requests no revision before every partition is prepared', async () => {
    const { scheduler, groups } = await start();
    groups[2]!.cutOff = true;
    cluster.put(['a', 'b', 'c'], 'x');
    await scheduler.settle();
    expect(cluster.kinds('b')).toEqual([txnPrepareStaged]);
    expect(cluster.takes).toBe(0);
    await groups[2]!.heal();
    await scheduler.settle();
    expect(cluster.takes).toBe(1);
  });

  it('E6: is aborted if no revision arrives in time, and does not use a late one', async () => {
    const { scheduler } = await start();
    cluster.silent = true;
    const txn = cluster.put(['a', 'b'], 'x');
    await scheduler.advance(limits.sequencerWaitMs);
    expect(txn.error).toBe('etcdserver: request timed out');
    expect(cluster.kinds('b')).toEqual([txnPrepareStaged, txnAbort]);
    cluster.answerAll();
    await scheduler.settle();
    expect(cluster.kinds('system')).toEqual([]);
    const write = cluster.write('a', 'w');
    await scheduler.settle();
    expect(write.value?.revision).toBe(12);
  });

  it('E6: is never aborted once its commit record is in the log, however long the commit takes', async () => {
    const { scheduler, system } = await start();
    system.cutOff = true;
    const txn = cluster.put(['a', 'b'], 'x');
    await scheduler.advance(30_000);
    expect(txn).toEqual({});
    expect(cluster.kinds('b')).toEqual([txnPrepareStaged]);
    await system.heal();
    await scheduler.settle();
    expect(txn.value?.revision).toBe(11);
    expect(cluster.value('b')).toBe('x@11');
  });

  it('E7: stays prepared under the next leader of a participant, and its writes wait', async () => {
    const { scheduler, system, groups } = await start();
    system.cutOff = true;
    const txn = cluster.put(['a', 'b'], 'x');
    await scheduler.settle();
    groups[1]!.depose(false);
    await groups[1]!.lead();
    const write = cluster.write('b', 'w');
    await scheduler.advance(5_000);
    expect(write).toEqual({});
    expect(groups[1]!.openWork?.whenFinished(() => {})).toBe(true);
    await system.heal();
    await scheduler.advance(1_000);
    expect(txn.value?.revision).toBe(11);
    expect(cluster.value('b')).toBe('w@12');
  });

  it('E8: is reported as aborted only by a coordinator that has no record of it and confirms its leadership', async () => {
    const { scheduler, system, groups } = await start();
    system.cutOff = true;
    groups[1]!.lost.add(PeerMethod.txnOutcome);
    const txn = cluster.put(['a', 'b'], 'x');
    await scheduler.settle();
    expect(cluster.kinds('system')).toEqual([txnDecide]); // appended, not committed
    system.depose(true); // the entry is lost with the leader
    await scheduler.advance(5_000);
    expect(cluster.kinds('b')).toEqual([txnPrepareStaged]);
    expect(txn.error).toBe('etcdserver: request timed out');
    await system.lead();
    system.cutOff = true; // still believes that it is the leader
    await scheduler.advance(5_000);
    expect(cluster.kinds('b')).toEqual([txnPrepareStaged]);
    system.cutOff = false;
    await scheduler.advance(5_000);
    expect(cluster.kinds('b')).toEqual([txnPrepareStaged, txnAbort]);
  });

  it('E8, E9: is completed by a new leader that finds the commit record in its log', async () => {
    const { scheduler, system } = await start();
    system.cutOff = true;
    cluster.put(['a', 'b'], 'x');
    await scheduler.settle();
    system.depose(false);
    await scheduler.advance(5_000);
    expect(cluster.kinds('b')).toEqual([txnPrepareStaged]);
    await system.lead();
    await scheduler.advance(1_000);
    expect(['a', 'b'].map((key) => cluster.value(key))).toEqual(['x@11', 'x@11']);
    expect(cluster.kinds('system')).toEqual([txnDecide, txnForget]);
  });

  it('E9: keeps its commit record stored while a participant has not received it', async () => {
    const { scheduler, system, groups } = await start();
    groups[1]!.lost.add(PeerMethod.txnOutcome);
    system.lost.add(PeerMethod.txnQuery);
    const txn = cluster.put(['a', 'b', 'c'], 'x');
    await scheduler.advance(10_000);
    expect(txn.value?.revision).toBe(11);
    expect(cluster.value('c')).toBe('x@11');
    expect(cluster.value('b')).toBe(undefined);
    expect([...system.store.txns.decisions()]).toHaveLength(1);
    system.lost.clear();
    await scheduler.advance(limits.txnOutcomePollMs);
    expect(cluster.value('b')).toBe('x@11');
    groups[1]!.lost.clear();
    await scheduler.advance(1_000);
    expect([...system.store.txns.decisions()]).toEqual([]);
  });

  it('E9: ignores a duplicate prepare, commit or abort after it has ended', async () => {
    const { scheduler, system, groups } = await start();
    cluster.put(['a', 'b'], 'x');
    await scheduler.settle();
    const name = { term: 1, number: 1 };
    const again = track(groups[1]!.callLeader(PeerMethod.txnPrepare, TxnPrepare.encode({ name, waitMs: 1_000 })));
    for (const state of [TxnState.ABORTED, TxnState.COMMITTED]) {
      const told = track(
        groups[1]!.callLeader(PeerMethod.txnOutcome, TxnOutcome.encode({ name, state, revision: 11 })),
      );
      await scheduler.settle();
      expect(told.error).toBe(undefined);
    }
    expect(again.error).toBe('hexkeep: the transaction has already ended');
    expect(cluster.kinds('b')).toEqual([txnPrepareStaged, txnCommit]);
    const query = await system.callLeader(PeerMethod.txnQuery, TxnQuery.encode({ name, group: 2 }));
    expect(TxnOutcome.decode(query).state).toBe(TxnState.ABORTED);
  });

  it('B4.2c: keeps a partition from reporting revisions as complete, from the prepare until the outcome is applied', async () => {
    const { scheduler, groups } = await start();
    groups[2]!.cutOff = true;
    cluster.put(['a', 'b', 'c'], 'x');
    await scheduler.settle();
    const ended: [string, number | undefined][] = [];
    const wait = (key: string): boolean =>
      cluster.groupOf(key).openWork?.whenFinished((index) => ended.push([key, index])) ?? false;
    expect([wait('a'), wait('b'), wait('c')]).toEqual([true, true, true]);
    cluster.silent = true;
    await groups[2]!.heal();
    await scheduler.settle();
    expect(ended).toEqual([]);
    cluster.answerAll();
    await scheduler.settle();
    expect(ended.sort()).toEqual([
      ['a', 2],
      ['b', 2],
      ['c', 2],
    ]);
    expect([wait('a'), wait('b'), wait('c')]).toEqual([false, false, false]);
  });

  it('B4.2c: fails the wait for its outcome when the leader of the partition is deposed', async () => {
    const { scheduler, system, groups } = await start();
    system.cutOff = true;
    cluster.put(['a', 'b'], 'x');
    await scheduler.settle();
    const finished = vi.fn();
    expect(groups[1]!.openWork?.whenFinished(finished)).toBe(true);
    groups[1]!.depose(false);
    await scheduler.settle();
    expect(finished.mock.calls).toEqual([[undefined]]);
  });

  it('may have a response as large as the limit, but no larger', async () => {
    const { scheduler } = await start();
    const put = (txnResponseBytesMax: number) =>
      withLimits({ txnResponseBytesMax }, async () => {
        const txn = cluster.put(['a', 'b'], 'x');
        await scheduler.settle();
        return txn;
      });
    const { length } = TxnResponse.encode((await put(1_000)).value!.response);
    expect((await put(length)).value?.revision).toBe(12);
    expect(String((await put(length - 1)).error)).toContain(errors.txnTooLarge().message);
    expect(cluster.value('a')).toBe('x@12');
  });

  it('F4: delays a lease revocation in a prepared partition, which then deletes the keys that it attached', async () => {
    const { scheduler, groups } = await start();
    await groups[1]!.propose(CommandKind.leaseGrant, LeaseGrantRequest.encode({ ID: 5n, TTL: 60 }));
    groups[2]!.cutOff = true;
    cluster.execute(['a', 'b', 'c'], { success: [{ requestPut: { key: Buffer.from('b'), lease: 5n } }] });
    await scheduler.settle();
    const revoke = track(groups[1]!.propose(CommandKind.leaseRevoke, LeaseRevokeRequest.encode({ ID: 5n })));
    await scheduler.settle();
    expect(revoke).toEqual({});
    await groups[2]!.heal();
    await scheduler.settle();
    expect(cluster.kinds('b')).toEqual([CommandKind.leaseGrant, txnPrepareStaged, txnCommit, CommandKind.leaseRevoke]);
    expect(cluster.value('b')).toBe(undefined);
  });

  it('revokes a lease and all its keys in one revision, and writes that waited find the lease gone', async () => {
    const { scheduler, groups } = await start();
    const [home, second, third] = groups as [FakeTxnGroup, FakeTxnGroup, FakeTxnGroup];
    const { index: grantIndex } = await home.propose(
      CommandKind.leaseGrant,
      LeaseGrantRequest.encode({ ID: 5n, TTL: 60 }),
    );
    const lives = encodeLeaseLives([{ id: 5n, grantIndex }]);
    for (const group of [second, third]) await group.propose(CommandKind.leaseStub, lives);
    const putWithLease = (key: string) =>
      track(cluster.groupOf(key).propose(CommandKind.put, PutRequest.encode({ key: Buffer.from(key), lease: 5n })));
    for (const key of ['c', 'a', 'b']) putWithLease(key);
    await scheduler.settle();
    await home.propose(CommandKind.leaseRevoking, lives);
    const ends: string[] = [];
    for (const group of groups)
      group.store.onEvents(({ revision, events }) => {
        for (const { type, sub, kv } of events)
          ends.push(`${type} ${Buffer.from(kv.key)}@${revision} ${sub >= SUB_BY_KEY}`);
      });
    third.cutOff = true;
    const ended = track(cluster.transactions.endLeases(groups, lives));
    await scheduler.settle();
    const late = putWithLease('b');
    await scheduler.settle();
    expect([ended, late, ends]).toEqual([{}, {}, []]);
    await third.heal();
    await scheduler.settle();
    expect(ends.sort()).toEqual(['delete a@14 true', 'delete b@14 true', 'delete c@14 true']);
    expect(late.value?.error?.message).toBe('etcdserver: requested lease not found');
    expect([home.store.lease(5n), second.store.leaseStubCount, third.store.leaseStubCount]).toEqual([undefined, 0, 0]);
  });

  it('does not lock partitions for a lease revocation while no revision is available', async () => {
    const { scheduler, groups } = await start();
    cluster.current = () => new Promise(() => {});
    const ended = track(cluster.transactions.endLeases(groups, encodeLeaseLives([{ id: 5n, grantIndex: 1 }])));
    await scheduler.advance(limits.sequencerWaitMs);
    expect(ended.error).toBe('etcdserver: request timed out');
    expect(groups.map(({ log }) => log.length)).toEqual([0, 0, 0]);
  });

  it('E3: does not deadlock with others on overlapping partitions, or starve the writes in between', async () => {
    const { scheduler } = await start();
    const sets = [
      ['a', 'b'],
      ['b', 'c'],
      ['a', 'c'],
      ['a', 'b', 'c'],
    ];
    const txns = Array.from({ length: 40 }, (_, i) => cluster.put(sets[i % sets.length] as string[], `t${i}`));
    const writes = ['a', 'b', 'c'].map((key) => cluster.write(key, 'w'));
    await scheduler.advance(1_000);
    expect(txns.filter(({ value }) => value === undefined)).toEqual([]);
    expect(writes.filter(({ value }) => value === undefined)).toEqual([]);
    expect(new Set(txns.map(({ value }) => value?.revision)).size).toBe(40);
  });

  it('is rejected when too many are waiting, and times out at its deadline', async () => {
    const { scheduler, groups } = await start();
    groups[0]!.cutOff = true;
    const most = limits.txnsWaitingMax;
    (limits as { txnsWaitingMax: number }).txnsWaitingMax = 50;
    const txns = Array.from({ length: 52 }, () => cluster.put(['a', 'b'], 'x'));
    await scheduler.settle();
    (limits as { txnsWaitingMax: number }).txnsWaitingMax = most;
    expect(txns.at(-1)?.error).toBe('etcdserver: too many requests');
    expect(txns[1]).toEqual({});
    await scheduler.advance(PLENTY_MS);
    expect(txns[1]?.error).toBe('etcdserver: request timed out');
  });
});
