import { describe, expect, it } from 'vitest';
import type { StateBatch } from '../../storage/storage-types.js';
import { TimeTable } from './time-table.js';

function stored() {
  const records = new Map<string, Uint8Array>();
  const batch: StateBatch = { put: (key, value) => void records.set(`${key}`, value), del: () => {}, length: 0 };
  const table = new TimeTable();
  const add = (revision: number, latestMs: number): void =>
    table.add(batch, { revision, earliestMs: latestMs - 1_000, latestMs });
  const reloaded = (): TimeTable => {
    const other = new TimeTable();
    other.load({ getSync: (key) => records.get(`${key}`) });
    return other;
  };
  return { table, add, reloaded };
}

describe('the time table', () => {
  it('thins old samples, keeps recent ones and idle periods exact, and never dates a revision too early', () => {
    const { table, add, reloaded } = stored();
    const timeOf = (revision: number): number => revision * 1_000 + (revision > 777 ? 3_600_000 : 0);
    for (let revision = 1; revision <= 20_000; revision++) add(revision, timeOf(revision));
    const { samples } = table;
    expect(samples.length).toBeLessThan(7_000);
    expect(samples.at(-1_000)?.revision).toBe(19_001);
    expect(samples.map(({ revision }) => revision)).toContain(777);
    const exact = samples.map(({ revision }, i) => ({
      revision,
      earliestMs: timeOf((samples[i - 1]?.revision ?? 0) + 1) - 1_000,
      latestMs: timeOf(revision),
    }));
    expect(samples).toEqual(exact);
    expect(reloaded().samples).toEqual(samples);
  });

  it('ignores old revisions, and drops samples from a clock that was ahead', () => {
    const { table, add, reloaded } = stored();
    add(1, 1_000);
    add(1, 2_000);
    for (let revision = 2; revision < 100; revision++) add(revision, 1e9 + revision * 1_000);
    add(100, 9_000);
    expect(table.samples).toEqual([
      { revision: 1, earliestMs: 0, latestMs: 1_000 },
      { revision: 100, earliestMs: 1_000, latestMs: 9_000 },
    ]);
    expect(reloaded().samples).toEqual(table.samples);
  });
});
