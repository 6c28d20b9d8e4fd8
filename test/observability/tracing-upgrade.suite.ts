// Members of an earlier release that do not trace accept the trace context in peer messages.

import { expect, it } from 'vitest';
import { KVService, MaintenanceService } from '../../proto/gen/rpc.js';
import { Cluster } from '../support/harness/cluster.js';
import { Collector } from '../support/harness/collector.js';
import type { Member } from '../support/harness/member.js';
import { KVD } from '../support/harness/paths.js';
import { hasRelease, kvdOf, RELEASE_0_2 } from '../support/harness/release.js';
import { until } from '../support/harness/wait.js';

it.runIf(hasRelease(RELEASE_0_2))(
  'traces requests in a cluster with released members',
  { timeout: 180_000 },
  async () => {
    using collector = await Collector.start();
    const flags = ['--partitions=2'];
    await using cluster = await Cluster.start({
      kind: 'hexkeep',
      flags,
      kvd: await kvdOf(RELEASE_0_2),
    });
    const [upgraded, released, third] = cluster.members as [Member, Member, Member];
    await upgraded.stop();
    upgraded.kvd = KVD;
    // Only the member that starts next gets them.
    flags.push('--distributed-tracing-sampling-rate=1000000', ...collector.flags);
    await cluster.startAll();

    const moveLeaderTo = async (leader: Member): Promise<void> => {
      const targetID = (await cluster.status(leader)).header?.memberId;
      const current = await cluster.leader();
      if (current !== leader) await cluster.caller(current).unary(MaintenanceService.moveLeader, { targetID });
    };
    // A move takes along only the partitions that the same member leads, so it has to visit every member.
    await moveLeaderTo(third);

    // The upgraded member sends contexts as a follower with its requests, and as the leader with its entries.
    for (const leader of [released, upgraded]) {
      await moveLeaderTo(leader);
      for (let i = 0; i < 8; i++) {
        const key = Buffer.from(`${i}/${leader.name}`);
        await cluster.caller(upgraded).unary(KVService.put, { key, value: key });
        for (const member of cluster.members)
          expect((await cluster.caller(member).unary(KVService.range, { key })).count).toBe(1);
      }
    }
    await until('the spans', () => collector.spans.filter(({ name }) => name.endsWith('KV/Put')).length === 16);
    expect(collector.spans.map(({ name }) => name)).toContain('raft.leader');
    expect(new Set(collector.spans.map(({ attributes }) => attributes['service.instance.id']))).toEqual(
      new Set(['n1']),
    );
  },
);
