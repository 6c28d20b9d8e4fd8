// A participant that refuses to prepare responds at once, so only the coordinator can pace the retries.

import { expect, it, onTestFinished, vi } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { op } from '../../../src/client/index.js';
import { errors } from '../../../src/errors.js';
import { limits } from '../../../src/limits.js';
import { Group } from '../../../src/multiraft/replica/group.js';
import { CommandKind } from '../../../src/mvcc/state-machine-types.js';

const WAIT_MS = 60_000;
const REFUSALS = 10;

it('pauses between the prepare requests to a partition that keeps refusing them', async () => {
  const cluster = new SimCluster(1, 1, { partitions: 2 });
  await cluster.startAll();
  const { world } = cluster;
  const { kv } = cluster.client('c');
  const preparedAtMs: number[] = [];
  const { propose } = Group.prototype;
  const spy = vi.spyOn(Group.prototype, 'propose').mockImplementation(function (this: Group, kind, ...rest) {
    const isRefused =
      kind === CommandKind.txnPrepareStaged && this.id === 1 && preparedAtMs.push(world.nowMs) <= REFUSALS;
    return isRefused ? Promise.reject(errors.tooManyRequests()) : propose.call(this, kind, ...rest);
  });
  onTestFinished(() => spy.mockRestore());

  const txn = kv.txn().do(...Array.from({ length: 20 }, (_, i) => op.put(`${i}/key`, 'value')));
  expect((await world.wait(txn.commit(), WAIT_MS)).succeeded).toBe(true);
  expect(preparedAtMs).toHaveLength(REFUSALS + 1);
  const [first, ...later] = preparedAtMs.slice(1).map((atMs, i) => atMs - (preparedAtMs[i] as number));
  expect(first).toBeLessThan(limits.notifyRetryMs);
  expect(Math.min(...later)).toBeGreaterThanOrEqual(limits.notifyRetryMs);
});
