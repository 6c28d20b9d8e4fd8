// Six faults in clusters of real processes. In each, Prometheus fires the right alert, and the doctor names the cause
// and no other.

import { randomBytes } from 'node:crypto';
import { describe, expect, test } from 'vitest';
import { sleep } from '../support/harness/wait.js';
import { Drill } from './drills-support.js';

const KiB = 1_024;
const MiB = 1_024 * KiB;
/** Longer than the `for` clause of every alert about a cause. */
const HEALTHY_MS = 15_000;

describe('drills', () => {
  test('a healthy cluster', async () => {
    await using drill = await Drill.start();
    const client = drill.client('n1');
    const events = client.watch.prefix('background/')[Symbol.asyncIterator]();
    drill.repeat(0, () => events.next());
    await sleep(HEALTHY_MS);
    expect(await drill.prometheus.everFired()).toEqual([]);
    const { code, stdout } = await drill.kvctl('doctor');
    expect(stdout).toMatch(
      /^The cluster is healthy: \d+ checks passed\.\nMembers checked: 3 of 3\. Member failures tolerated: 1\.\n$/m,
    );
    expect(code).toBe(0);
  });

  test('a slow disk', async () => {
    await using drill = await Drill.start();
    drill.cluster.disk('n2')?.slow(250);
    expect(await drill.membersWithAlert('HexkeepSlowDisk')).toEqual(['n2']);
    const [finding] = await drill.expectCauses('slow-disk n2');
    expect(finding?.summary).toBe('The disk of n2 is slow.');
    expect(await drill.causeAlerts()).toEqual(['HexkeepSlowDisk']);
  });

  test('a slow link', async () => {
    await using drill = await Drill.start();
    await drill.cluster.network.faults.delay('n2', 'n3', 125);
    expect(await drill.membersWithAlert('HexkeepSlowPeerLink', 2)).toEqual(['n2', 'n3']);
    const [finding] = await drill.expectCauses('slow-link n2 n3');
    expect(finding?.summary).toBe('The link between n2 and n3 is slow.');
    expect(await drill.causeAlerts()).toEqual(['HexkeepSlowPeerLink']);
  });

  test('one client with huge ranges', async () => {
    await using drill = await Drill.start();
    const root = drill.client('n1');
    for (let i = 0; i < 32; i++) await root.kv.put(`reports/${i}`, randomBytes(256 * KiB));
    await drill.enableAuth(['batch']);
    const batch = drill.client('n3', 'batch');
    // The links' proxies run in this process, so a reader that kept it busy would slow them.
    drill.repeat(400, () => batch.kv.prefix('reports/'));
    expect(await drill.membersWithAlert('HexkeepLargeResponses')).toEqual(['n3']);
    const [finding] = await drill.expectCauses('large-ranges n3');
    expect(finding?.summary).toMatch(/^User "batch" at 127\.0\.0\.1:\d+ keeps reading huge ranges from n3\.$/);
    expect(finding?.cause).toContain('8 MiB, for the prefix "reports/"');
    expect(await drill.causeAlerts()).toEqual(['HexkeepLargeResponses']);
  });

  test('one prefix fills the store', async () => {
    await using drill = await Drill.start([`--quota-backend-bytes=${16 * MiB}`]);
    const client = drill.client('n1');
    // The innocent prefix has more keys, and the background load has more writes.
    await Promise.all(Array.from({ length: 200 }, (_, i) => client.kv.put(`config/${i}`, randomBytes(KiB))));
    for (let i = 0; i < 104; i++) await client.kv.put(`tenants/acme/${i}`, randomBytes(128 * KiB));
    await drill.membersWithAlert('HexkeepQuotaAlmostFull');
    const [finding] = await drill.expectCauses('quota');
    expect(finding?.summary).toMatch(/^The store uses 8\d% of its quota of 16 MiB/);
    expect(finding?.cause).toMatch(/^The prefix "tenants\/acme\/" takes 9\d% of it: 13 MiB in 104 keys/);
    const alerts = await drill.causeAlerts();
    expect(alerts.filter((name) => name !== 'HexkeepQuotaFillingUp')).toEqual(['HexkeepQuotaAlmostFull']);
  });

  test('a stalled watcher', async () => {
    await using drill = await Drill.start();
    const client = drill.client('n1');
    const events = drill.client('n2').watch.prefix('cells/')[Symbol.asyncIterator]();
    drill.repeat(0, () => events.next());
    const address = await drill.stalledWatch('n2', 'cells/');
    let written = 0;
    drill.repeat(100, () => client.kv.put(`cells/${written++ % 10}`, randomBytes(64 * KiB)));
    expect(await drill.membersWithAlert('HexkeepWatcherStalled')).toEqual(['n2']);
    const [finding] = await drill.expectCauses('slow-watcher n2');
    expect(finding?.summary).toBe(`The client at ${address} does not keep up with its watch of the prefix "cells/".`);
    expect(await drill.causeAlerts()).toEqual(['HexkeepWatcherStalled']);
  });

  test('a dead member', async () => {
    await using drill = await Drill.start();
    await drill.cluster.kill('n3');
    expect(await drill.membersWithAlert('HexkeepMemberDown')).toEqual(['n3']);
    await drill.prometheus.untilFiring('HexkeepQuorumAtRisk');
    const [finding] = await drill.expectCauses('member-down n3', 'failure-tolerance n3');
    expect(finding?.summary).toBe('Member n3 is down.');
    const alerts = await drill.causeAlerts();
    expect(alerts.filter((name) => name !== 'HexkeepPeerUnreachable')).toEqual([
      'HexkeepMemberDown',
      'HexkeepQuorumAtRisk',
    ]);
  });
});
