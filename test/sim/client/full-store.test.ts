// What workers do at a full quota, beyond the random backlogs of backlogs.test.ts.

import { expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { LimitsService } from '../../../proto/gen/hexkeep.js';
import { KVService, SpaceReserve } from '../../../proto/gen/rpc.js';
import { UpgradeService } from '../../../proto/gen/upgrade.js';
import { type Client, op } from '../../../src/client/index.js';
import { errors } from '../../../src/errors.js';
import { features } from '../../../src/features.js';
import { inScene } from './recipe-scene.js';

const QUIET = { onError: (): void => {} };

const limitKeys = (client: Client, keys: number): Promise<unknown> =>
  client.call(LimitsService.set, { limit: { name: 'app', prefix: Buffer.from('app/'), keys } }, 'write');

/** A quota that stays full, whatever is deleted. */
async function fill(client: Client, sleep: (ms: number) => Promise<void>): Promise<void> {
  await client.kv.put('app/ballast', '');
  await limitKeys(client, 1);
  await sleep(1_500);
}

it('a job whose handler needs space waits for it, while the other jobs go on', () =>
  inScene(async ({ client, sleep }) => {
    const queue = client.queue.open<string>('app/queue');
    for (const value of ['writes', 'a', 'b', 'c']) await queue.enqueue(value, { attemptsMax: 2 });
    await fill(client, sleep);
    const [runs, reported]: [string[], unknown[]] = [[], []];
    await using _worker = queue.worker(
      async ({ value }) => {
        runs.push(value);
        if (value !== 'writes') return;
        await client.kv.put('app/result', '').catch((cause) => Promise.reject(new Error('not stored', { cause })));
      },
      { concurrency: 2, retryDelayMs: 10, onError: (error) => reported.push(error) },
    );
    await sleep(30_000);
    expect(runs.toSorted()).toEqual(['a', 'b', 'c', 'writes']);
    expect(reported).toMatchObject([{ message: 'not stored' }]);
    await limitKeys(client, 100);
    await sleep(3_000);
    expect(await client.kv.getText('app/result')).toBe('');
    expect(Object.values(await queue.counts()).filter((count) => count > 0)).toEqual([]);
  }));

it('a message and a step that need space are not repeated until there is some', () =>
  inScene(async ({ client, sleep }) => {
    const runs: string[] = [];
    const write = (name: string) => async (): Promise<void> => {
      runs.push(name);
      await client.kv.put(`app/${name}`, '');
    };
    const outbox = client.outbox.open('app/outbox');
    const saga = client.saga.define('app/saga', [{ name: 'only', run: write('step') }], { retryDelayMs: 10 });
    await outbox.add(1);
    await saga.start('one', undefined);
    await fill(client, sleep);
    await using _consumer = outbox.worker(write('message'), { ...QUIET, retryDelayMs: 10 });
    await using _runner = saga.worker(QUIET);
    await sleep(30_000);
    expect(runs.toSorted()).toEqual(['message', 'step']);
    await limitKeys(client, 100);
    expect(await saga.wait('one')).toMatchObject({ state: 'completed' });
    await sleep(3_000);
    expect(await outbox.count()).toBe(0);
  }));

it('a handler that another prefix refuses uses up its attempts', () =>
  inScene(async ({ client, sleep }) => {
    await fill(client, sleep);
    const queue = client.queue.open('elsewhere');
    await queue.enqueue(1, { attemptsMax: 2 });
    await using _worker = queue.worker(() => client.kv.put('app/result', ''), { ...QUIET, retryDelayMs: 10 });
    await sleep(3_000);
    expect(await queue.counts()).toMatchObject({ dead: 1 });
  }));

it('a worker with more handlers than the reserve has keys lets them finish, and runs each job once', () =>
  inScene(async ({ client, sleep }) => {
    const queue = client.queue.open<number>('app/queue');
    const values = Array.from({ length: 600 }, (_, i) => i);
    await Promise.all(values.map((value) => queue.enqueue(value)));
    await fill(client, sleep);
    // The backlog is exactly as large as the quota.
    await limitKeys(client, 2 * values.length + 1);
    const runs: number[] = [];
    const handler = ({ value }: { readonly value: number }): Promise<void> => {
      runs.push(value);
      return sleep(15_000);
    };
    await using _worker = queue.worker(handler, { ...QUIET, concurrency: values.length });
    await sleep(40_000);
    expect(runs.toSorted((a, b) => a - b)).toEqual(values);
    expect(await queue.counts()).toMatchObject({ ready: 0, active: 0, dead: 0 });
  }));

it('the space quota has no reserve until the upgrade is finished, because older replicas would refuse the write', async () => {
  const cluster = new SimCluster(1, 1, { quotaBytes: 100_000, firstClusterVersion: features.spaceReserve.since - 1 });
  await cluster.startAll();
  using client = cluster.client('main');
  const write = () =>
    client.call(KVService.txn, { success: [op.put('a', '')], reserve: SpaceReserve.FULL_RESERVE }, 'write');
  const run = async (): Promise<void> => {
    await client.kv.put('ballast', Buffer.alloc(95_000));
    await expect(client.kv.put('more', Buffer.alloc(10_000))).rejects.toSatisfy(errors.noSpace.is);
    await expect(write()).rejects.toSatisfy(errors.noSpace.is);
    await expect(client.lease.session(5)).rejects.toSatisfy(errors.noSpace.is);
    await client.call(UpgradeService.finish, {}, 'read');
    expect(await write()).toMatchObject({ succeeded: true });
    await (await client.lease.session(5)).close();
    await expect(client.lease.grant(5)).rejects.toSatisfy(errors.noSpace.is);
  };
  await cluster.world.wait(run(), 30_000);
});
