// Placement rules with real processes, in three regions that are 80 ms apart.

import { randomBytes } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { median } from '../../bench/measure/latencies.js';
import { op } from '../../src/client/index.js';
import { run } from '../kvctl/run.js';
import { sleep } from '../support/harness/wait.js';
import { latenciesOf, RegionalCluster, ROUND_TRIP_MS } from './regional-cluster.js';

const VIENNA = 'cells/vienna/';
/** Random, so that compression leaves them as they are. */
const [PLACED, UNPLACED] = [randomBytes(32), randomBytes(32)];

let regional: RegionalCluster;

const kvctl = (...args: string[]) =>
  run('kvctl', [`--endpoints=${regional.endpointsIn('us')}`, '--command-timeout=30s', ...args]);

/** The members that have `value` in any file of their data directory. */
const holdersOf = (value: Buffer): string[] =>
  regional.cluster.members
    .filter(({ options }) =>
      readdirSync(options.dataDir, { recursive: true, withFileTypes: true }).some(
        (file) => file.isFile() && readFileSync(join(file.parentPath, file.name)).includes(value),
      ),
    )
    .map(({ name }) => name);

beforeAll(async () => {
  regional = await RegionalCluster.start();
});

afterAll(() => regional[Symbol.asyncDispose]());

it('refuses a rule that cannot be met, and moves existing keys for one that can', async () => {
  await regional.client('us').kv.put(`${VIENNA}earlier`, 'x');
  const refused = await kvctl('placement', 'set', VIENNA, '--regions=us');
  expect(refused.stderr).toContain('the rule needs 3 voting members in us, but there is 1');
  expect(refused.code).toBe(1);
  for (let times = 0; times < 2; times++) {
    const { code, stdout } = await kvctl('placement', 'set', VIENNA, '--regions=eu');
    expect(stdout).toMatch(/cells\/vienna\/, eu, , in effect, 2, n[123], n1@eu n2@eu n3@eu/);
    expect(code).toBe(0);
  }
  expect((await kvctl('partition', 'show', '2')).stdout).toMatch(/^(.*, eu\n){3}$/);
  const listed = JSON.parse((await kvctl('placement', 'list', '-w', 'json')).stdout);
  expect(listed.rules).toMatchObject([{ regions: 'eu', state: 'in effect' }]);
  expect(await regional.client('ap').kv.getText(`${VIENNA}earlier`)).toBe('x');
});

it('serves keep-alives and bounded-staleness reads without a round trip to another region', async () => {
  await regional.moveSequencer('us');
  const client = regional.client('eu');
  const { id } = await client.lease.grant(60, { home: VIENNA });
  const renewals = await latenciesOf(100, 10, () => client.lease.keepAliveOnce(id));
  const reads = await latenciesOf(200, 10, () => client.kv.get(`${VIENNA}earlier`, { maxStalenessMs: 1_000 }));
  // A request that waits for another region takes at least a whole round trip.
  expect(median(renewals)).toBeLessThan(ROUND_TRIP_MS / 2);
  expect(median(reads)).toBeLessThan(ROUND_TRIP_MS / 2);
});

it('keeps sessions and reads in a region that is cut off', async () => {
  const client = regional.client('eu');
  await using session = await client.lease.session(3, { home: VIENNA });
  await client.kv.put(`${VIENNA}leased`, PLACED, { lease: session.lease });
  await regional.setCut('eu', true);
  await sleep(6_000);
  expect(session.alive).toBe(true);
  expect(await client.kv.get(`${VIENNA}leased`)).toBeDefined();
  // This region also has the quorum of the system group, so it elects a sequencer and continues to write.
  await client.kv.put(`${VIENNA}during`, PLACED);
  await regional.setCut('eu', false);
  expect(await regional.client('us').kv.get(`${VIENNA}during`, { timeoutMs: 30_000 })).toBeDefined();
});

it('has no placed value on a disk outside the region', async () => {
  for (const region of ['eu', 'us', 'ap']) {
    const { kv, maintenance } = regional.client(region);
    await kv.put('other', UNPLACED, { timeoutMs: 30_000 });
    await kv.put(`${VIENNA}a`, PLACED, { prevKv: true });
    await kv
      .txn()
      .do(op.get(`${VIENNA}a`), op.put('other', ''))
      .commit();
    const across = kv.txn().do(op.put(`${VIENNA}b`, PLACED), op.put('other', ''));
    await expect(across.commit()).rejects.toThrow('would be logged outside its regions');
    expect((await buffer(maintenance.snapshot())).includes(PLACED)).toBe(true);
  }
  for (const member of regional.cluster.members) await member.stop();
  expect(holdersOf(UNPLACED)).toEqual(['n1', 'n2', 'n3', 'n4', 'n5']);
  expect(holdersOf(PLACED)).toEqual(['n1', 'n2', 'n3']);
});
