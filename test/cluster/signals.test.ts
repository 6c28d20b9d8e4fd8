// Signals that log rotation and service managers send must neither end a member nor open Node's debugger.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { Client } from '../../src/client/index.js';
import { removeFolder, temporaryFolder, track } from '../support/harness/cleanup.js';
import { KVD, ROOT } from '../support/harness/paths.js';
import { until } from '../support/harness/wait.js';

it('a member ignores SIGUSR1, SIGUSR2 and SIGHUP, and kvctl the first two', { timeout: 60_000 }, async () => {
  const folder = temporaryFolder('signals');
  const url = `unix://${join(folder, 'client')}`;
  const flags = [`--listen-client-urls=${url}`, `--advertise-client-urls=${url}`, '--listen-peer-urls=unix://peer:0'];
  const args = ['--inspect-port=127.0.0.1:0', KVD, '--data-dir=data', ...flags];
  const child = spawn(process.execPath, args, { cwd: folder, stdio: ['ignore', 'ignore', 'pipe'] });
  track(child);
  const closed = once(child, 'close');
  onTestFinished(async () => {
    child.kill('SIGKILL');
    await closed;
    removeFolder(folder);
  });
  let log = '';
  child.stderr.on('data', (chunk) => {
    log += chunk;
  });
  await until('the member', () => log.includes('ready to serve client requests'), 30_000);
  using client = new Client({ endpoints: [url] });
  for (const signal of ['SIGUSR1', 'SIGUSR2', 'SIGHUP'] as const) {
    child.kill(signal);
    await client.kv.put('signal', signal);
  }
  const kvctl = [join(ROOT, 'dist', 'cli', 'kvctl.js'), `--endpoints=${url}`, 'watch', 'signal', '--rev=1'];
  const watch = spawn(process.execPath, ['--inspect-port=127.0.0.1:0', ...kvctl]);
  track(watch);
  onTestFinished(() => void watch.kill('SIGKILL'));
  let watched = '';
  for (const stream of [watch.stdout, watch.stderr])
    stream.on('data', (chunk) => {
      watched += chunk;
    });
  await until('the watch', () => watched.includes('SIGHUP'), 30_000);
  for (const signal of ['SIGUSR1', 'SIGUSR2'] as const) {
    watch.kill(signal);
    await client.kv.put('signal', `after ${signal}`);
    await until('the event', () => watched.includes(`after ${signal}`));
  }
  watch.kill('SIGKILL');
  child.kill('SIGTERM');
  expect(await closed).toEqual([0, null]);
  expect(log + watched).not.toMatch(/debugger/i);
});
