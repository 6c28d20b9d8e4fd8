// Tests a program run by `kvctl lock`: its exit code, and what happens when the lock is lost or kvctl is interrupted.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Client } from '../../src/client/index.js';
import { removeFolder, temporaryFolder } from '../support/harness/cleanup.js';
import { Cluster } from '../support/harness/cluster.js';
import { until } from '../support/harness/wait.js';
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

/** Runs a shell script under the lock `name`. */
const lock = (name: string, flags: string, script: string, options: RunOptions = {}): Promise<Outcome> =>
  run('kvctl', ['lock', name, ...flags.split(' ').filter(Boolean), '--', 'sh', '-c', `cd ${folder}; ${script}`], {
    ...options,
    // Only the test's own timeout limits the command.
    isLasting: true,
    env: { KVCTL_ENDPOINTS: cluster.endpoints[0] ?? '' },
  });

/** Revokes the lease of the holder of lock `name`, once its script has created a file of that name. */
async function revokeHolder(name: string): Promise<void> {
  await until('the program', () => existsSync(join(folder, name)), 25_000);
  const { kvs } = await client.kv.prefix(`${name}/`);
  await client.lease.revoke(kvs[0]?.lease ?? 0n);
}

test.each([
  ['exit 7', 7, 'exit status 7'],
  ['kill -TERM $$', 143, 'signal: terminated'],
])("exits with the program's exit code: %s", async (script, code, text) => {
  expect(await lock('code', '', script)).toEqual({ code, stdout: '', stderr: `Error: ${text}\n` });
});

test('names a key that blocks the lock without being a candidate', async () => {
  await client.kv.put('orders/state', 'new');
  const { code, stderr } = await lock('orders', '--try', 'true');
  expect(code).toBe(1);
  expect(stderr).toMatch(/^Warning: the key "orders\/state" blocks the lock or election "orders"/);
});

test('the program gets SIGTERM when the lock is lost, and its exit code is kept', async () => {
  const running = lock(
    'told',
    '--ttl=4',
    'trap "echo told; exit 9" TERM; touch told; while test -e told; do sleep 0.1; done',
  );
  await revokeHolder('told');
  const { code, stdout, stderr } = await running;
  expect([code, stdout]).toEqual([9, 'told\n']);
  // The shell may also report that its child was terminated.
  expect(stderr.replace(/^Terminated\n/m, '')).toMatch(
    /^Error: the lock told is lost \(.*\): terminating the command\nError: exit status 9\n$/,
  );
});

test('a program that ignores SIGTERM is killed, with its children', async () => {
  const running = lock(
    'deaf',
    '--ttl=4 --kill-after=200ms',
    'trap "" TERM; (sleep 60; echo late) & touch deaf; sleep 60; echo late',
  );
  await revokeHolder('deaf');
  expect(await running).toMatchObject({ code: 137, stdout: '' });
});

test('one interrupt ends the program and its children, and releases the lock', async () => {
  // The child prints the line itself. One that started only after the interrupt would not get it.
  const outcome = await lock('stop', '', "sh -c 'echo runs; exec sleep 60'; echo late", { until: /runs\n/ });
  expect(outcome).toEqual({ code: 130, stdout: 'runs\n', stderr: 'Error: signal: interrupt\n' });
  expect(await client.lease.list()).toEqual([]);
});
