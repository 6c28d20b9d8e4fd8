// A program under `kvctl lock`: its exit code, what becomes of it when the lock is lost, and when it is interrupted.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Client } from '../../src/client/index.js';
import { removeFolder, temporaryFolder } from '../harness/cleanup.js';
import { Cluster } from '../harness/cluster.js';
import { until } from '../harness/wait.js';
import { type Outcome, type RunOptions, requireKvctl, run } from './run.js';

const folder = temporaryFolder('kvctl-lock');
let cluster: Cluster;
let client: Client;

beforeAll(async () => {
  requireKvctl();
  cluster = await Cluster.start({ kind: 'hexkeep', size: 1 });
  client = new Client({ endpoints: cluster.endpoints });
}, 40_000);

afterAll(async () => {
  client?.close();
  await cluster?.close();
  removeFolder(folder);
});

/** Runs a shell's program under the lock `name`. */
const lock = (name: string, flags: string, script: string, options: RunOptions = {}): Promise<Outcome> =>
  run('kvctl', ['lock', name, ...flags.split(' ').filter(Boolean), '--', 'sh', '-c', `cd ${folder}; ${script}`], {
    ...options,
    // The test's own time-out bounds it.
    isLasting: true,
    env: { KVCTL_ENDPOINTS: cluster.endpoints[0] ?? '' },
  });

/** Ends the lease of whoever holds `name`, once its program has made a file of that name. */
async function takeAway(name: string): Promise<void> {
  await until('the program', () => existsSync(join(folder, name)), 25_000);
  const { kvs } = await client.kv.prefix(`${name}/`);
  await client.lease.revoke(kvs[0]?.lease ?? 0n);
}

test.each([
  ['exit 7', 7, 'exit status 7'],
  ['kill -TERM $$', 143, 'signal: terminated'],
])('ends as its program does: %s', async (script, code, text) => {
  expect(await lock('code', '', script)).toEqual({ code, stdout: '', stderr: `Error: ${text}\n` });
});

test('names a key that blocks the lock without being a candidate', async () => {
  await client.kv.put('orders/state', 'new');
  const { code, stderr } = await lock('orders', '--try', 'true');
  expect(code).toBe(1);
  expect(stderr).toMatch(/^Warning: the key "orders\/state" blocks the lock or election "orders"/);
});

test('a program whose lock is lost is told, and what it does then is its own', async () => {
  const running = lock(
    'told',
    '--ttl=4',
    'trap "echo told; exit 9" TERM; touch told; while test -e told; do sleep 0.1; done',
  );
  await takeAway('told');
  const { code, stdout, stderr } = await running;
  expect([code, stdout]).toEqual([9, 'told\n']);
  // A shell may say that the program it was waiting for has ended, too.
  expect(stderr.replace(/^Terminated\n/m, '')).toMatch(
    /^Error: the lock told is lost \(.*\): its command is told to end\nError: exit status 9\n$/,
  );
});

test('one that does not listen is killed, with what it has started', async () => {
  const running = lock(
    'deaf',
    '--ttl=4 --kill-after=200ms',
    'trap "" TERM; (sleep 60; echo late) & touch deaf; sleep 60; echo late',
  );
  await takeAway('deaf');
  expect(await running).toMatchObject({ code: 137, stdout: '' });
});

test('one interrupt ends it, with what it has started, and the lock is free', async () => {
  const outcome = await lock('stop', '', 'echo runs; sleep 60; echo late', { until: /runs/ });
  expect(outcome).toEqual({ code: 130, stdout: 'runs\n', stderr: 'Error: signal: interrupt\n' });
  expect(await client.lease.list()).toEqual([]);
});
