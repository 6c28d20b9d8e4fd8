// Routing steps and transactions that were planned before the routing table or the leader changed must not be applied
// as planned, or keys could end up in a partition that no read consults (rule H9).

import { expect, it } from 'vitest';
import { KEYS, leavesInSplit, SplittingCluster } from '../../../jepsen-lite/sim/splitting.js';
import { withLimits } from '../../../jepsen-lite/sim/tight-limits.js';
import { KVService } from '../../../proto/gen/rpc.js';
import { SYSTEM_GROUP } from '../../../proto/slots.js';
import { op, when } from '../../../src/client/index.js';

it('a split loses no key when the member that began it aborts it in a later term', () =>
  withLimits({ partitionsGrownMax: 3 }, async () => {
    const splitting = await SplittingCluster.start(5);
    const { cluster } = splitting;
    await splitting.split(1, 3);
    await splitting.place(3, ['n3', 'n4', 'n5']);
    await splitting.place(1, ['n1', 'n2', 'n4']);
    await splitting.lead(3, 'n5');
    await splitting.lead(1, 'n4');
    await splitting.lead(SYSTEM_GROUP, 'n1');

    // The first batch of moving keys waits for partition 1 to elect a leader. Partition 3 is unreachable, so the system
    // group's leader aborts the split in its next term.
    const isolate = (): void => {
      for (const a of ['n4', 'n5']) for (const b of ['n1', 'n2', 'n3']) cluster.network.cut(a, b);
    };
    await splitting.wait(splitting.begin({ slots: { from: 1, to: 2 } }).then(isolate));
    for (const name of ['n2', 'n1']) await splitting.lead(SYSTEM_GROUP, name);
    await cluster.world.advance(5_000);
    expect(splitting.table.pending).toBe(false);
    cluster.network.healAll();
    await cluster.world.advance(5_000);

    const { kv } = cluster.client('reader');
    const values = await splitting.wait(Promise.all(KEYS.map((key) => kv.getText(key))));
    cluster.closeClients();
    expect(KEYS.filter((_, i) => values[i] !== 'acknowledged')).toEqual([]);
    expect(cluster.failures).toEqual([]);
  }));

it("the transaction of etcd's mutex succeeds while its keys move", () =>
  withLimits({ partitionsGrownMax: 2 }, async () => {
    const splitting = await SplittingCluster.start(3);
    const { cluster } = splitting;
    const name = KEYS.findLast(leavesInSplit) as string;
    const failures: string[] = [];
    let [isOn, locks] = [true, 0];
    const locking = ['a', 'b', 'c', 'd'].map(async (machine) => {
      const { kv, lease } = cluster.client(machine, { callTimeoutMs: 10_000 });
      for (; isOn; locks++) {
        const { id } = await lease.grant(60);
        const key = `${name}/${id.toString(16)}`;
        const enter = kv.txn().if(when.missing(key));
        await enter
          .do(op.put(key, '', { lease: id }), op.range(`${name}/`, `${name}0`))
          .commit()
          .catch((error: Error) => failures.push(error.message));
        await kv.delete(key);
      }
    });
    await splitting.split(1, 2);
    isOn = false;
    await splitting.wait(Promise.all(locking));
    cluster.closeClients();
    expect(failures).toEqual([]);
    expect(locks).toBeGreaterThan(10);
  }));

it('a writing transaction reads at a revision that another partition acknowledged, and at no later one', () =>
  withLimits({ partitionsGrownMax: 2 }, async () => {
    const splitting = await SplittingCluster.start(3);
    await splitting.split(1, 2);
    const client = splitting.cluster.client('client');
    const key = KEYS.find((one) => !leavesInSplit(one)) as string;
    const readAndPut = (revision: number): Promise<string> => {
      const success = [{ requestRange: { key: Buffer.from(key), revision } }, op.put(key, 'next')];
      const call = client.call(KVService.txn, { success }, 'write');
      return splitting.wait(call.then(({ responses }) => `${responses[0]?.responseRange?.kvs[0]?.value}`, String));
    };
    const { revision } = await splitting.wait(client.kv.put(KEYS.find(leavesInSplit) as string, 'elsewhere'));
    expect(await readAndPut(revision)).toBe('acknowledged');
    expect(await readAndPut(revision + 1_000)).toContain('future revision');
    expect(await splitting.wait(client.kv.get(key))).toMatchObject({ version: 2 });
    splitting.cluster.closeClients();
  }));
