// An operator's routine procedures on real processes with TLS, a login and default options, under a steady stream of rides.

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { expect, it, onTestFailed, onTestFinished } from 'vitest';
import { track } from '../support/harness/cleanup.js';
import { ROOT } from '../support/harness/paths.js';
import { until } from '../support/harness/wait.js';
import { endpointsOf, Region } from './operations/region.js';
import { Sink } from './operations/sink.js';

const CELLS = Array.from({ length: 30 }, (_, i) => `cell-${i}`);
const DISPATCHERS = 3;
const WAIT_MS = 60_000;
/** Every cell gets several rides after each procedure. */
const RIDES_AFTER = 4 * CELLS.length;

it('loses no ride and repeats no token during a deploy, restarts, new credentials, a switchover and a failback', async () => {
  await using region = await Region.create();
  onTestFailed(() => void process.stderr.write(region.logs()));
  using sink = new Sink();
  await region.found();
  const settings = {
    folder: region.folder,
    endpoints: endpointsOf(region.serving),
    standby: endpointsOf(region.other),
    sink: await sink.listen(),
    cells: CELLS,
  };
  const start = (program: string, name: string): ChildProcess => {
    const file = join(ROOT, 'test', 'dispatch', 'operations', `${program}.mjs`);
    const child = spawn(process.execPath, [file, JSON.stringify({ ...settings, name })], { stdio: 'pipe' });
    track(child);
    onTestFinished(() => void child.kill('SIGKILL'));
    createInterface(child.stderr).on('line', (line) => sink.problems.push(`${name}: ${line}`));
    return child;
  };
  const stop = async (child: ChildProcess): Promise<void> => {
    child.kill();
    expect(await once(child, 'exit', { signal: AbortSignal.timeout(WAIT_MS) })).toEqual([0, null]);
  };
  const untilShared = (names: readonly string[]): Promise<boolean> => {
    const hasShare = (name: string): boolean =>
      [...sink.owners.values()].filter((owner) => owner === name).length === CELLS.length / DISPATCHERS;
    return until(`${names} to share the cells`, () => names.every(hasShare), WAIT_MS);
  };

  const names = Array.from({ length: DISPATCHERS }, (_, i) => `old-${i}`);
  const dispatchers = names.map((name) => start('dispatcher', name));
  await untilShared(names);
  const sender = start('sender', 'sender');

  /** Runs a procedure, waits for more rides, and compacts the history from before them. */
  const during = async (what: string, procedure: () => Promise<unknown>): Promise<void> => {
    sink.waitedMsMax = 0;
    await procedure();
    const { header } = JSON.parse(await region.kvctl('get', 'none', '-w', 'json'));
    const wanted = sink.answered.length + RIDES_AFTER;
    await until(`rides after ${what}`, () => sink.answered.length >= wanted || sink.problems.length > 0, WAIT_MS);
    console.log(`${what}: the slowest ride took ${Math.round(sink.waitedMsMax)} ms`);
    expect(sink.problems, what).toEqual([]);
    await region.kvctl('compaction', String(header.revision));
  };
  const keepingTokens = async (what: string, procedure: () => Promise<unknown>): Promise<void> => {
    const before = new Map(sink.tokens);
    await during(what, procedure);
    expect.soft(sink.tokens, `the tokens after ${what}`).toEqual(before);
  };

  await during('a rolling deploy', async () => {
    for (const [i, old] of [...dispatchers].entries()) {
      names[i] = `new-${i}`;
      dispatchers[i] = start('dispatcher', `new-${i}`);
      await stop(old);
      await untilShared(names);
    }
  });
  await keepingTokens('a rolling restart', () => region.restartMembers());
  await keepingTokens('new credentials', () => region.rotateCredentials());
  await keepingTokens('a switchover', () => region.switchOver());
  await keepingTokens('a failback', async () => {
    await region.rebuildStandby();
    await region.switchOver();
  });

  await stop(sender);
  await Promise.all(dispatchers.map(stop));
  expect(sink.problems).toEqual([]);
  const keys = await region.kvctl('get', '--prefix', '--keys-only', 'vienna/cells/');
  const rides = [...keys.matchAll(/\/rides\/(.*)/g)].map(([, ride]) => ride);
  expect(rides.sort()).toEqual([...sink.answered].sort());
  expect([...sink.assigned].sort()).toEqual(rides);
});
