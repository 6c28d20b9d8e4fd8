import { describe, expect, it } from 'vitest';
import { memberRows, Prefixes } from './member-rates.js';
import { picture } from './picture.js';
import { parseMetrics } from './sample.js';

const METRICS = `# HELP x y
grpc_server_handled_total{grpc_method="Put",grpc_code="OK"} 10
grpc_server_handled_total{grpc_method="Range",grpc_code="OK"} 5
process_cpu_seconds_total 1.5
etcd_server_is_leader 1
hexkeep_group_is_leader{group="1"} 1
hexkeep_group_is_leader{group="2"} 1
odd NaN
`;

describe('metrics', () => {
  it('are summed over their labels', () => {
    const sums = parseMetrics(METRICS);
    expect([...sums]).toEqual([
      ['grpc_server_handled_total', 15],
      ['process_cpu_seconds_total', 1.5],
      ['etcd_server_is_leader', 1],
      ['hexkeep_group_is_leader', 2],
    ]);
  });

  it('of two samples give rates, which are never negative after a restart', () => {
    const now = parseMetrics(METRICS);
    const before = parseMetrics('grpc_server_handled_total 5\nprocess_cpu_seconds_total 1\n');
    const old = parseMetrics('grpc_server_handled_total 900\n');
    const [a, b, c] = memberRows(
      {
        atMs: 0,
        members: [
          { name: 'a', counters: before },
          { name: 'b', counters: old },
        ],
      },
      {
        atMs: 2_000,
        members: [
          { name: 'a', counters: now },
          { name: 'b', counters: now },
          { name: 'c', counters: undefined },
        ],
      },
      [{ leader: 'a' }, { leader: 'b' }, { leader: 'a' }],
    );
    expect(a).toMatchObject({ up: true, requests: 5, cpuPercent: 25, leads: 2 });
    expect(b).toMatchObject({ up: true, requests: 0 });
    expect(c).toMatchObject({ up: false, requests: 0 });
    const sample = { atMs: 0, members: [{ name: 'etcd', counters: now }] };
    expect(memberRows(sample, sample, [])).toMatchObject([{ leads: 1 }]);
  });
});

describe('prefixes', () => {
  it('are ranked by their rate of changes, and reset after each report', () => {
    const prefixes = new Prefixes(0);
    for (const key of ['a/1', 'a/2', '/b/c', 'x', 'a/3']) prefixes.add(key);
    expect(prefixes.take(1_000, 2)).toEqual([
      ['a/', 3],
      ['/b/', 1],
    ]);
    expect(prefixes.take(2_000, 2)).toEqual([]);
  });
});

describe('the screen', () => {
  it('shows the busiest partitions that fit', () => {
    const members = memberRows(
      { atMs: 0, members: [] },
      { atMs: 1, members: [{ name: 'a', counters: undefined }] },
      [],
    );
    const partitions = Array.from({ length: 30 }, (_, i) => ({
      partition: i,
      leader: 'a',
      keys: 1,
      sizeMb: 1,
      entries: i,
    }));
    const lines = picture({ members, partitions, prefixes: [] }, 24).split('\n');
    expect(lines.length).toBeLessThanOrEqual(24);
    expect(lines.join('\n')).toMatch(/\| +29 .*\| +28 /s);
    expect(lines.at(-1)).toMatch(/^\d+ less busy partitions are hidden$/);
  });
});
