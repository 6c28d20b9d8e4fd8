// Tests that a closed client does not keep the process alive.
// Needs: etcd

import { spawnSync } from 'node:child_process';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, test } from 'vitest';
import { Cluster } from '../support/harness/cluster.js';
import { requireProgram } from '../support/harness/programs.js';
import { refusing } from '../support/harness/refusing.js';

const library = pathToFileURL(resolve(join(process.env['HEXKEEP_DIST'] ?? 'dist', 'src', 'client', 'index.js')));

/** A program that uses every feature with a timer or socket, closes the client, and prints the remaining resources. */
const script = (endpoints: readonly string[]): string => `
  const { Client } = await import(${JSON.stringify(library.href)});
  const client = new Client({ endpoints: ${JSON.stringify(endpoints)} });
  const session = await client.lease.session(30);
  const other = await client.lease.session(30);
  const lock = await client.lock.acquire('name', session);
  const waiting = client.lock.acquire('name', other).catch((error) => error.message);
  const watch = client.watch.prefix('');
  await watch.ready;
  const hanging = client.watch.key('never')[Symbol.asyncIterator]().next();
  const [call] = [client.kv.get('a').catch((error) => error.message)];
  client.close();
  console.log(await call, '|', await waiting, '|', (await hanging).done, lock.held);
  // A socket takes several ticks to close, and a process that waits for a CPU may have only one in a fixed time.
  for (let tick = 0; tick < 20; tick++) await new Promise((resolve) => setTimeout(resolve, 5));
  await new Promise((resolve) => setImmediate(resolve));
  console.log(JSON.stringify(process.getActiveResourcesInfo().filter((name) => !/^(Pipe|TTY|FS)/.test(name))));
`;

test.each(['hexkeep', 'etcd'] as const)('close leaves no timer and no socket: %s', async (kind) => {
  if (kind === 'etcd') requireProgram('etcd');
  await using cluster = await Cluster.start({ kind, size: 1 });
  const nobody = await refusing();
  const args = ['--input-type=module', '-e', script([...cluster.endpoints, nobody.address])];
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { timeout: 10_000, encoding: 'utf8' });
  nobody.close();
  expect(stderr).toBe('');
  expect(stdout).toBe('the client is closed | the session was abandoned | true false\n[]\n');
  expect(status).toBe(0);
});
