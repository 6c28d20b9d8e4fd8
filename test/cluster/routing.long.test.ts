// Routing rules in real processes: initial rules, changes under load, invalid rules, and restarts.

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { RoutingService } from '../../proto/gen/hexkeep.js';
import { Client } from '../../src/client/index.js';
import { type Outcome, run } from '../kvctl/run.js';
import { Cluster } from '../support/harness/cluster.js';
import { Member } from '../support/harness/member.js';
import { sleep } from '../support/harness/wait.js';

let cluster: Cluster;

beforeAll(async () => {
  cluster = await Cluster.start({ kind: 'hexkeep', flags: ['--partitions=4', '--routing-rules=cells/ +1'] });
}, 60_000);

afterAll(() => cluster.close());

const kvctl = (...args: string[]): Promise<Outcome> =>
  run('kvctl', [`--endpoints=${cluster.endpoints.join(',')}`, ...args]);
const prefix = Buffer.from('zone/');
/** Adds or removes the rule `zone/ +1`. */
function isDone(change: 'add' | 'remove'): Promise<boolean> {
  const caller = cluster.caller(cluster.members[0] as Member);
  const call =
    change === 'add'
      ? caller.unary(RoutingService.add, { rule: { prefix, segments: 1 } }, 10_000)
      : caller.unary(RoutingService.remove, { prefix }, 10_000);
  return call.then(
    () => true,
    () => false,
  );
}
const partitionOf = async (key: string): Promise<number> => {
  const { stdout } = await kvctl('routing', 'check', key, '-w', 'json');
  return (JSON.parse(stdout) as { keys: { partition: number }[] }).keys[0]?.partition ?? 0;
};

describe('routing rules', () => {
  it('apply from the first start, and are listed in every output format', async () => {
    expect((await kvctl('routing', 'list')).stdout).toBe('cells/ +1\n');
    expect((await kvctl('routing', 'list', '-w', 'fields')).stdout).toContain(
      '"Rule" : "cells/ +1"\n"Prefix" : "cells/"\n"Segments" : 1\n',
    );
    expect((await kvctl('routing', 'list', '-w', 'table')).stdout).toContain('| cells/ +1 | cells/ |        1 |');
    const places = [await partitionOf('cells/a/leader'), await partitionOf('cells/b/leader')];
    expect(new Set(places).size).toBeGreaterThan(1);
    expect((await kvctl('routing', 'check', 'cells/a/leader')).stdout).toMatch(
      /^cells\/a\/leader, cells\/a, cells\/ \+1, cells\/a, \d+, \d\n$/,
    );
  });

  it('move the affected keys, and report their number beforehand', async () => {
    const client = new Client({ endpoints: cluster.endpoints });
    for (let i = 0; i < 12; i++) await client.kv.put(`fleet/v${i}/at`, 'here');
    const before = (await client.kv.prefix('fleet/')).kvs;
    expect(await kvctl('routing', 'check', 'fleet/ +1')).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/can be added, and moves \d+ keys, such as "fleet\/v\d+\/at"/),
    });
    expect((await kvctl('routing', 'list')).stdout).toBe('cells/ +1\n');
    expect(await kvctl('routing', 'add', 'fleet/ +1')).toMatchObject({ code: 0, stdout: 'cells/ +1\nfleet/ +1\n' });
    expect((await client.kv.prefix('fleet/')).kvs).toEqual(before);
    client.close();
  });

  it('stay as they are when partitions are split and merged', async () => {
    const client = new Client({ endpoints: cluster.endpoints });
    const before = (await client.kv.prefix('')).kvs;
    const slotsOf = async (): Promise<number[]> => {
      const { stdout } = await kvctl('partition', 'list', '-w', 'json');
      return (JSON.parse(stdout) as { partitions: { slots?: number }[] }).partitions.map(({ slots = 0 }) => slots);
    };
    expect(await slotsOf()).toEqual([0, 4096, 4096, 4096, 4096]);
    // A command whose output format is unsupported changes nothing.
    expect(await kvctl('partition', 'merge', '1', '--into=2', '-w', 'protobuf')).toMatchObject({ code: 4 });
    expect(await slotsOf()).toEqual([0, 4096, 4096, 4096, 4096]);
    expect(await kvctl('partition', 'merge', '1', '--into=2')).toMatchObject({ code: 0, stderr: '' });
    expect(await slotsOf()).toEqual([0, 0, 8192, 4096, 4096]);
    expect(await kvctl('partition', 'split', '2')).toMatchObject({ code: 0, stderr: '' });
    expect(await slotsOf()).toEqual([0, 4096, 4096, 4096, 4096]);
    expect((await client.kv.prefix('')).kvs).toEqual(before);
    expect(await kvctl('partition', 'split', '2', '--to=9')).toMatchObject({ code: 1 });
    client.close();
  });

  it('change without affecting writers, readers or a watch', { timeout: 60_000 }, async () => {
    const client = new Client({ endpoints: cluster.endpoints });
    const seen: string[] = [];
    const watching = client.watch.prefix('zone/');
    await watching.ready;
    const watched = (async () => {
      for await (const { events } of watching) {
        for (const { kv } of events) seen.push(`${Buffer.from(kv?.key ?? [])}@${kv?.modRevision}`);
        if (seen.at(-1)?.startsWith('zone/end') === true) return;
      }
    })();
    const expected: string[] = [];
    let on = true;
    const writer = (async () => {
      for (let i = 0; on; i++) {
        const key = `zone/z${i % 7}/x`;
        const put = await client.kv.put(key, String(i));
        expected.push(`${key}@${put.revision}`);
        expect(Buffer.from((await client.kv.get(key))?.value ?? []).toString()).toBe(String(i));
        const deleted = await client.kv.delete(key);
        expected.push(`${key}@${deleted.revision}`);
        expect(await client.kv.get(key)).toBeUndefined();
      }
    })();
    try {
      for (const change of ['add', 'remove', 'add', 'remove'] as const) {
        // Retry, because a conflicting key may exist at this moment.
        while (!(await isDone(change))) await sleep(5);
      }
      on = false;
      await writer;
      const { revision } = await client.kv.put('zone/end', '');
      await watched;
      expect(seen).toEqual([...expected, `zone/end@${revision}`]);
    } finally {
      on = false;
      client.close();
    }
  });

  it("in a node's flags must match the cluster's current or initial rules", {
    timeout: 60_000,
  }, async () => {
    const { options } = cluster.members[0] as Member;
    await cluster.members[0]?.stop();
    const other = new Member({ ...options, flags: ['--routing-rules=other/ +1'] });
    other.start();
    expect(await other.exited).toBe(1);
    expect(other.log).toContain(
      'the routing rules of the cluster are "cells/ +1", "fleet/ +1", not "other/ +1": start this node without --routing-rules',
    );
    // The member's own flags still name the cluster's initial rules.
    cluster.members[0]?.start();
    await cluster.members[0]?.ready();
  });
});
