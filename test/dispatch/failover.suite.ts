// Switchovers, forced promotions and rejoins on real processes with TLS and a login, under a steady stream of rides.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFailed } from 'vitest';
import { outputOf } from '../kvctl/run.js';
import type { Member } from '../support/harness/member.js';
import { LONG_WAIT, until } from '../support/harness/wait.js';
import { Region, startAll } from './operations/region.js';
import { Rides, ridesIn } from './operations/rides.js';

const SWITCHOVERS = 10;
/** By the number of the switchover, the sites whose leaders are killed while the source is paused. */
const KILLS: Readonly<Record<number, readonly ('serving' | 'other')[]>> = {
  3: ['serving'],
  6: ['other'],
  8: ['serving', 'other'],
};
const PAUSED = /standby: paus/;

const killAll = (members: readonly Member[]): Promise<unknown> => Promise.all(members.map((member) => member.kill()));

async function switchOverWithKills(region: Region, victims: readonly Member[]): Promise<void> {
  const logs = region.serving.members.map((member) => ({ member, from: member.log.length }));
  const first = region.run(region.other, 'standby', 'switchover');
  await until(
    'the pause',
    () => logs.some(({ member, from }) => PAUSED.test(member.log.slice(from))),
    LONG_WAIT.timeout,
    1,
  );
  await killAll(victims);
  const [{ stdout, stderr }] = await Promise.all([first, startAll(victims)]);
  console.log(`with ${victims.map(({ name }) => name)} killed: ${(stdout + stderr).trim()}`);
  await region.switchOver();
}

/** The standby is down for a while first, so that it lacks some rides. */
async function loseServingSite(region: Region, rides: Rides): Promise<void> {
  const { sink } = rides;
  await killAll(region.other.members);
  await rides.untilMore('the loss of the standby');
  sink.toleratesLoss = true;
  await killAll(region.serving.members);
  await startAll(region.other.members);
  const revision = await region.promoteByForce();
  await until('new owners', () => [...sink.tokens.values()].every((token) => token > revision));
  await rides.untilShared();
  await rides.untilMore('the forced promotion');
  sink.toleratesLoss = false;
}

/** Resolves to the rides that only the lost cluster had. */
async function rejoin(region: Region): Promise<string[]> {
  const file = join(region.folder, `lost-${region.other.name}.jsonl`);
  await startAll(region.other.members);
  expect((await region.run(region.serving, 'standby', 'rejoin', file)).stderr).toContain('this cluster serves');
  console.log(outputOf(await region.run(region.other, 'standby', 'rejoin', file)).trim());
  expect(outputOf(await region.run(region.other, 'standby', 'rejoin', file))).toContain('nothing was changed');
  return ridesIn(readFileSync(file, 'utf8'));
}

it('accounts for every ride after ten switchovers, and a forced promotion and a rejoin in each direction', async () => {
  await using region = await Region.create();
  onTestFailed(() => void process.stderr.write(region.logs()));
  await region.found();
  const rides = await Rides.start(region);
  const { sink } = rides;

  const pausesMs: number[] = [];
  let endedSessions = 0;
  for (let n = 1; n <= SWITCHOVERS; n++) {
    const victims = await Promise.all((KILLS[n] ?? []).map((site) => region.leaderOf(region[site])));
    if (victims.length > 0) {
      await rides.during(`switchover ${n}, interrupted`, () => switchOverWithKills(region, victims));
      await rides.untilShared();
      continue;
    }
    const { sessions } = sink;
    await rides.keepingTokens(`switchover ${n}`, async () => pausesMs.push(await region.switchOver()));
    endedSessions += sink.sessions - sessions;
  }
  console.log(`undisturbed switchovers: pauses of ${pausesMs.join(', ')} ms; sessions ended: ${endedSessions}`);
  const planned = [...sink.answered];
  // The standby copies asynchronously, and is killed next.
  await region.untilFollowing(await region.revision());

  const saved: string[] = [];
  for (const { name } of [region.serving, region.other]) {
    await rides.during(`the loss of ${name}`, () => loseServingSite(region, rides), false);
    await rides.keepingTokens(`the return of ${name}`, async () => saved.push(...(await rejoin(region))));
  }

  await rides.stop();
  const stored = new Set(await rides.stored());
  const lost = sink.answered.filter((ride) => !stored.has(ride));
  console.log(`${sink.answered.length} rides were answered, and the forced promotions lost ${lost.length}`);
  expect(lost.length).toBeGreaterThan(0);
  expect(lost.filter((ride) => !saved.includes(ride))).toEqual([]);
  expect(planned.filter((ride) => !stored.has(ride))).toEqual([]);
  const allKeys = async (): Promise<unknown> => JSON.parse(await region.kvctl('get', '--prefix', '', '-w', 'json')).kvs;
  const keys = await allKeys();
  await region.switchOver();
  expect(await allKeys()).toEqual(keys);
});
