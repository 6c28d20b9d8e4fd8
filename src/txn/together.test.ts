// Transactions that share a two-phase commit.

import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { CompareResult, CompareTarget } from '../../proto/gen/rpc.js';
import { TxnDecision } from '../../proto/gen/txn.js';
import { TxnCluster } from '../../test/support/fakes/txn-cluster.js';
import { limits } from '../limits.js';
import { PeerMethod } from '../multiraft/group-handle.js';
import { ReplicaView } from '../multiraft/remote/replica-view.js';
import { decodeCommand, decodeLeaseLives, encodeLeaseLives } from '../mvcc/format/command.js';
import { CommandKind } from '../mvcc/state-machine-types.js';
import { sleep } from '../runtime/sleep.js';

let cluster: TxnCluster;
const start = async (): Promise<TxnCluster> => {
  cluster = await TxnCluster.start();
  return cluster;
};
afterEach(() => cluster.transactions.close());

describe('a cross-partition transaction', () => {
  it('is batched with concurrent ones, which run in order and each get their own revision', async () => {
    const { scheduler } = await start();
    const append = (value: string) => cluster.put(['a', 'b'], value, { compare: [] });
    const first = append('1');
    await scheduler.settle();
    const versions = (version: number) => [
      { key: Buffer.from('a'), target: CompareTarget.VERSION, result: CompareResult.EQUAL, version },
    ];
    const later = [
      cluster.put(['a', 'b'], '2', { compare: versions(1) }),
      cluster.put(['a', 'c'], '3', { compare: versions(2) }),
      cluster.put(['a', 'b'], 'never', { compare: versions(1) }),
      cluster.put(['b', 'c'], '4'),
    ];
    await scheduler.settle();
    expect(first.value?.revision).toBe(11);
    expect(later.map(({ value }) => [value?.response.succeeded, value?.revision])).toEqual([
      [true, 12],
      [true, 13],
      [false, 13],
      [true, 14],
    ]);
    expect(['a', 'b', 'c'].map((key) => cluster.value(key))).toEqual(['3@13', '4@14', '4@14']);
    expect(cluster.kinds('system').filter((kind) => kind === CommandKind.txnDecide)).toHaveLength(2);
  });

  it('ends its batch once that holds many bytes of replaced values', async () => {
    const { scheduler } = await start();
    const { massDeletionBytes } = limits;
    onTestFinished(() => void Object.assign(limits, { massDeletionBytes }));
    Object.assign(limits, { massDeletionBytes: 300 });
    const txns = Array.from({ length: 5 }, () => cluster.put(['a', 'b'], 'v'.repeat(100)));
    await scheduler.settle();
    expect(txns.every(({ value }) => value?.response.succeeded)).toBe(true);
    expect(cluster.kinds('system').filter((kind) => kind === CommandKind.txnDecide)).toHaveLength(2);
  });

  it('waits for the next batch if the earlier ones have fetched many bytes from other members', async () => {
    const { scheduler } = await start();
    const value = Buffer.alloc(1_000, 'v');
    const keys = ['a1', 'a2', 'a3', 'a4'];
    cluster.put([...keys, 'b'], String(value));
    await scheduler.settle();
    const usual = { ...limits };
    // The coordinator's replicas have not applied the prepare entry, so it reads from the leaders.
    const { of } = ReplicaView;
    const lagging = vi
      .spyOn(ReplicaView, 'of')
      .mockImplementation((group, applied) => (applied ? undefined : of(group)));
    onTestFinished(() => lagging.mockRestore());
    onTestFinished(() => void Object.assign(limits, usual));
    Object.assign(limits, { remoteResponseBytesMax: 1_000, txnResponseBytesMax: 1_500 });
    const txns = keys.map((key) =>
      cluster.put([key, 'b'], key, { compare: [{ key: Buffer.from(key), target: CompareTarget.VALUE, value }] }),
    );
    await scheduler.settle();
    expect(txns.map((txn) => txn.value?.response.succeeded)).toEqual([true, true, true, true]);
    expect(cluster.kinds('system').filter((kind) => kind === CommandKind.txnDecide)).toHaveLength(3);
  });

  it('runs alone if it reads at an explicit revision, because changes in its own batch cannot be read by revision yet', async () => {
    const { scheduler } = await start();
    const past = cluster.execute(['a', 'b'], {
      success: [
        { requestRange: { key: Buffer.from('a'), revision: 11 } },
        { requestPut: { key: Buffer.from('b'), value: Buffer.from('y') } },
      ],
    });
    const txns = [cluster.put(['a', 'b'], 'x'), cluster.put(['a', 'b'], 'y')];
    await scheduler.settle();
    expect(past.error).toBe('etcdserver: mvcc: required revision is a future revision');
    expect(txns.every(({ value }) => value !== undefined)).toBe(true);
  });

  it('batches lease revocations without duplicates, and separately from requests', async () => {
    const { scheduler, groups, transactions, system } = await start();
    const ends = [1n, 2n, 2n].map((id) =>
      transactions.endLeases(groups.slice(0, 2), encodeLeaseLives([{ id, grantIndex: 1 }])),
    );
    const put = cluster.put(['a', 'b'], 'x');
    await scheduler.settle();
    await Promise.all(ends);
    const decisions = system.log
      .map(({ data }) => decodeCommand(data))
      .filter(({ kind }) => kind === CommandKind.txnDecide)
      .map(({ payload }) => decodeLeaseLives(TxnDecision.decode(payload).leases).map(({ id }) => id));
    expect(decisions).toEqual([[], [1n, 2n]]);
    expect(put.value?.response.succeeded).toBe(true);
  });

  it('extends the prepare timeout for slow partitions instead of aborting repeatedly', async () => {
    const { scheduler, groups } = await start();
    const slowMs = limits.txnPrepareTimeoutMsMin - 50;
    const prepared = (): number =>
      groups[1]!.log.filter(({ data }) => decodeCommand(data).kind === CommandKind.txnPrepareStaged).length;
    for (const delayMs of [slowMs, 2 * slowMs]) {
      groups[1]!.cutOff = true;
      const txn = cluster.put(['a', 'b'], 'x');
      await scheduler.advance(delayMs);
      await groups[1]!.heal();
      await scheduler.advance(100);
      expect(txn.value?.response.succeeded).toBe(true);
    }
    expect(prepared()).toBe(2);
  });

  it('needs only one more attempt if a prepare takes over twice the first timeout, as between distant members', async () => {
    const { scheduler, groups } = await start();
    const { timers } = scheduler.host().runtime;
    const slowMs = 3 * limits.txnPrepareTimeoutMsMin;
    const distant = groups[1]!;
    const callLeader = distant.callLeader.bind(distant);
    let attempts = 0;
    vi.spyOn(distant, 'callLeader').mockImplementation(async (method, ...rest) => {
      if (method !== PeerMethod.txnPrepare) return callLeader(method, ...rest);
      attempts++;
      const [response] = await Promise.all([callLeader(method, ...rest), sleep(timers, slowMs)]);
      return response;
    });
    const txn = cluster.put(['a', 'b'], 'x');
    await scheduler.advance(limits.txnPrepareTimeoutMsMin + slowMs + 10);
    expect([attempts, txn.value?.response.succeeded]).toEqual([2, true]);
  });

  it('does not affect the rest of its batch when it is rejected', async () => {
    const { scheduler } = await start();
    const lost = cluster.execute(['a', 'b'], {
      success: [{ requestPut: { key: Buffer.from('a') } }, { requestPut: { key: Buffer.from('b'), lease: 9n } }],
    });
    const fine = cluster.put(['a', 'b'], 'x');
    await scheduler.settle();
    expect([lost.error, fine.value?.revision]).toEqual(['etcdserver: requested lease not found', 11]);
  });

  it('is deferred to the next batch if the commit entry would be too large', async () => {
    const { scheduler } = await start();
    const large = 'v'.repeat(limits.txnChangesBytesMax / 5);
    const txns = Array.from({ length: 5 }, () => cluster.put(['a', 'b'], large));
    const tooLarge = cluster.put(['a', 'b'], 'v'.repeat(limits.txnChangesBytesMax / 2));
    await scheduler.settle();
    expect(txns.map(({ value }) => value?.revision)).toEqual([11, 12, 17, 18, 21]);
    expect(tooLarge.error).toMatch(/split the transaction/);
  });

  it('waits for an unresponsive partition without blocking others, and runs when it recovers', async () => {
    const { scheduler, groups } = await start();
    groups[2]!.cutOff = true;
    const waits = cluster.put(['a', 'c'], 'x');
    const goes = cluster.put(['a', 'b'], 'y');
    await scheduler.advance(limits.txnPrepareTimeoutMsMin + 10);
    expect([waits, goes.value?.revision]).toEqual([{}, 11]);
    const late = [cluster.put(['b', 'c'], 'z'), cluster.put(['a', 'b'], 'y')];
    await scheduler.settle();
    expect([late[0], late[1]?.value?.revision]).toEqual([{}, 12]);
    await groups[2]!.heal();
    await scheduler.advance(limits.leaderCallTimeoutMs + limits.notifyRetryMs);
    expect([waits.value?.revision, late[0]?.value?.revision]).toEqual([13, 14]);
  });
});
