import { describe, expect, it } from 'vitest';
import { withLimits } from '../../jepsen-lite/sim/tight-limits.js';
import type { RequestOpInit } from '../../proto/gen/rpc.js';
import { TxnDecision, TxnName } from '../../proto/gen/txn.js';
import { TxnCluster } from '../../test/support/fakes/txn-cluster.js';
import { errors } from '../errors.js';
import { limits } from '../limits.js';
import { PeerMethod } from '../multiraft/group-handle.js';
import { packNumbers } from '../multiraft/transport/wire.js';
import { CommandKind } from '../mvcc/state-machine-types.js';

const { txnPrepare, txnPrepareStaged, txnStage, txnCommit, txnAbort } = CommandKind;
const ID = { name: '=once', number: 0, settled: 0, user: '', isolated: true };

const put = (key: string, value: string, prevKv = false): RequestOpInit => ({
  requestPut: { key: Buffer.from(key), value: Buffer.from(value), prevKv },
});
const add = (key: string): RequestOpInit => ({ requestAdd: { key: Buffer.from(key), delta: 1n } });

const start = (): Promise<TxnCluster> => TxnCluster.start(4);
const settle = ({ scheduler }: TxnCluster): Promise<unknown> => scheduler.advance(10);
const systemLogHas = ({ system }: TxnCluster, text: string): boolean =>
  system.log.some(({ data }) => Buffer.from(data).includes(text));

describe('E10: staged changes', () => {
  it('need no further entry if they are among the candidates', async () => {
    const cluster = await start();
    const isMissing = [{ key: Buffer.from('a'), version: 0 }];
    const success = [put('a', 'winner'), put('b', 'winner')];
    cluster.execute(['a', 'b'], { compare: isMissing, success, failure: [put('b', 'unused')] });
    const failure = [{ requestDeleteRange: { key: Buffer.from('a') } }, put('b2', 'loser')];
    cluster.execute(['a', 'b'], { compare: isMissing, success, failure });
    await settle(cluster);
    expect(['a', 'b', 'b2'].map((key) => cluster.value(key))).toEqual([undefined, 'winner@11', 'loser@12']);
    for (const key of ['a', 'b']) expect(cluster.kinds(key)).toEqual([txnPrepareStaged, txnCommit]);
    expect(['winner', 'loser', 'unused'].filter((value) => systemLogHas(cluster, value))).toEqual([]);
  });

  it('are staged again only in the partition that has a computed value', async () => {
    const cluster = await start();
    cluster.execute(['a', 'b'], { success: [put('a', 'plain'), add('b')] });
    await settle(cluster);
    expect([cluster.value('a'), cluster.value('b')]).toEqual(['plain@11', '1@11']);
    expect(cluster.kinds('a')).toEqual([txnPrepareStaged, txnCommit]);
    expect(cluster.kinds('b')).toEqual([txnPrepare, txnStage, txnCommit]);
  });

  it('must be committed before the decision, or the batch runs again', async () => {
    const cluster = await start();
    cluster.groupOf('b').lost.add(PeerMethod.txnStage);
    const done = cluster.execute(['a', 'b'], { success: [add('a'), add('b')] });
    await settle(cluster);
    expect(cluster.kinds('a').slice(0, 3)).toEqual([txnPrepare, txnStage, txnAbort]);
    expect([done, cluster.value('a')]).toEqual([{}, undefined]);
    cluster.groupOf('b').lost.clear();
    await cluster.scheduler.advance(2 * limits.notifyRetryMs);
    const revision = done.value?.revision;
    expect([cluster.value('a'), cluster.value('b')]).toEqual([`1@${revision}`, `1@${revision}`]);
  });

  it("are committed by a partition's next leader", async () => {
    const cluster = await start();
    const group = cluster.groupOf('b');
    group.lost.add(PeerMethod.txnOutcome);
    cluster.put(['a', 'b'], 'kept');
    await settle(cluster);
    group.depose(true);
    await group.lead();
    await cluster.scheduler.advance(limits.txnOutcomePollMs + 10);
    expect([cluster.value('b'), group.store.txns.staged]).toEqual(['kept@11', undefined]);
  });

  it('are not needed to finish a decision from an old log, which contains the changes', async () => {
    const cluster = await start();
    const name = { term: 1, number: 1 };
    const parts = [];
    for (const key of ['a', 'b']) {
      const group = cluster.groupOf(key);
      await group.propose(txnPrepare, TxnName.encode(name));
      parts.push({ group: group.id, changes: [{ key: Buffer.from(key), value: Buffer.from('old') }] });
    }
    await cluster.system.propose(CommandKind.txnDecide, TxnDecision.encode({ name, revision: 11, parts }));
    cluster.system.depose(true);
    await cluster.system.lead();
    await settle(cluster);
    expect([cluster.value('a'), cluster.value('b')]).toEqual(['old@11', 'old@11']);
  });
});

describe('G4: a response with a value', () => {
  const request = { success: [put('a', 'next', true), add('b')] };

  async function committed() {
    const cluster = await start();
    cluster.write('a', 'previous');
    await settle(cluster);
    const first = cluster.execute(['a', 'b'], request, ID);
    await settle(cluster);
    return { cluster, first };
  }

  it('is stored in a participant, where a retry finds it', async () => {
    const { cluster, first } = await committed();
    const retry = cluster.execute(['a', 'b'], request, ID);
    await settle(cluster);
    expect(String(retry.value?.response.responses[0]?.responsePut?.prevKv?.value)).toBe('previous');
    expect([retry, cluster.value('b'), systemLogHas(cluster, 'previous')]).toEqual([first, '1@12', false]);
  });

  it("is copied by a key move instead of the system group's record", async () => {
    const { cluster } = await committed();
    const groups = [cluster.system, cluster.groupOf('a')];
    expect(groups.map(({ store }) => store.idempotency.since(0, 1, 1_000).answers.length)).toEqual([0, 1]);
  });

  it('is read once for concurrent retries', async () => {
    const { cluster, first } = await committed();
    const before = cluster.revision;
    const retries = [1, 2, 3].map(() => cluster.execute(['a', 'b'], request, ID));
    await settle(cluster);
    expect([retries, cluster.revision - before]).toEqual([[first, first, first], 1]);
  });

  it('counts against the capacity of the system group, which admits it', async () => {
    const cluster = await start();
    cluster.write('a', 'v'.repeat(900));
    await settle(cluster);
    cluster.execute(['a', 'b'], request, ID);
    await settle(cluster);
    await withLimits({ idempotencyBytesMax: 1_000, idempotencyPerUserBytesMin: 500 }, async () => {
      const next = cluster.execute(['a', 'b'], request, { ...ID, name: '=next' });
      await settle(cluster);
      expect(next.error).toBe(errors.tooManyIdempotencyRecords().message);
    });
  });

  it('may expire first, and a retry still changes nothing', async () => {
    const { cluster } = await committed();
    await cluster.groupOf('a').propose(CommandKind.expireIdempotencyRecords, packNumbers(100));
    const retry = cluster.execute(['a', 'b'], request, ID);
    await settle(cluster);
    expect([retry.error, cluster.value('b')]).toEqual([errors.responseNotKept().message, '1@12']);
  });
});

describe('E3: batches', () => {
  it('do not wait for one on other partitions, even if they arrive together', async () => {
    const cluster = await start();
    cluster.groupOf('a').cutOff = true;
    const [slow, quick] = [cluster.put(['a', 'b'], 'v'), cluster.put(['c', 'd'], 'v')];
    await settle(cluster);
    expect([slow, quick.value?.revision]).toEqual([{}, 11]);
  });

  it('do not overtake an older transaction that waits for one of their partitions', async () => {
    const cluster = await start();
    cluster.groupOf('a').cutOff = true;
    const first = cluster.put(['a', 'b'], 'v');
    await settle(cluster);
    const all = [first, cluster.put(['b', 'c'], 'v'), cluster.put(['c', 'd'], 'v')];
    await settle(cluster);
    expect(cluster.kinds('c')).toEqual([]);
    await cluster.groupOf('a').heal();
    await settle(cluster);
    expect(all.map(({ value }) => value?.revision)).toEqual([11, 12, 13]);
  });
});
