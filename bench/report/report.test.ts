import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { removeFolder, temporaryFolder } from '../../test/harness/cleanup.js';
import type { Cost } from '../measure/cost.js';
import type { Measurement } from '../measure/result-table.js';
import { operationNames } from '../operations/all-operations.js';
import type { OperationResult } from '../operations/measure-operations.js';
import { chart } from './chart.js';
import { GROUPS } from './measure-rows.js';
import { publish, saved } from './publish.js';
import type { Comparison, RowOutcomes, Scaling } from './results.js';
import { comparisonSections, scalingSections, withSections } from './sections.js';
import { operationsTable, rowsTable, scalingTable } from './tables.js';
import { OPERATION_TARGETS, ROW_TARGETS } from './targets.js';

const measured = (perSecond: number, cpuUs: number, otherCores = 0): Measurement => ({
  perSecond,
  p50Ms: 2,
  p99Ms: 4,
  cpuUs,
  generatorUs: 5,
  otherCores,
});
const cost = (cpuSeconds: number, blockMs?: number): Cost => ({ cpuSeconds, wallSeconds: 1, peakBytes: 2e8, blockMs });
const FAILED = { error: 'not finished after 90 s' };
const row = (name: string, outcomes: RowOutcomes['outcomes']): RowOutcomes => ({ name, title: name, outcomes });
const operation = (name: string, outcomes: OperationResult['outcomes']): OperationResult => ({
  name,
  title: name,
  outcomes,
});
const body = (table: string): string[] => table.split('\n').slice(2);

describe('the tables', () => {
  it('judge each target of a row, and mark a noisy row', () => {
    const put = row('put64', { hexkeep: measured(2_000, 60), etcd: measured(1_000, 100, 0.5) });
    expect(body(rowsTable([put]))).toEqual([
      '| put64 (noisy) | 2,000 / 1,000 | 2.00× | 2.00 / 2.00 | 4.00 / 4.00 | 60.0 / 100 | 5.00 / 5.00 | 2× ops/s: met; half the CPU: **missed** |',
    ]);
  });

  it('never count a failure as a met target, and give its reason', () => {
    const [ours, theirs, , ...reasons] = body(
      operationsTable([
        operation('fill', { hexkeep: FAILED, etcd: cost(1) }),
        operation('list', { hexkeep: cost(1, 0), etcd: FAILED }),
      ]),
    );
    expect(ours).toBe('| fill | failed / 1.00 | – | failed / 1.00 | failed / 200 | – | no more CPU: **missed** |');
    expect(theirs).toBe('| list | 1.00 / failed | – | 1.00 / failed | 200 / failed | < 10 | no more CPU: unknown |');
    expect(reasons).toEqual([
      `- Failed: fill (hexkeep): \`${FAILED.error}\``,
      `- Failed: list (etcd): \`${FAILED.error}\``,
    ]);
  });

  it.each([
    [3, 50, 'CPU: met; no block over 50 ms: met'],
    [3.1, 51, 'CPU: **missed**; no block over 50 ms: **missed**'],
  ])('judge a deletion of %d s with a block of %d ms', (seconds, blockMs, verdict) => {
    expect(operationsTable([operation('delete', { hexkeep: cost(seconds, blockMs), etcd: cost(1) })])).toContain(
      verdict,
    );
  });

  it.each([
    [cost(1), cost(13), /13\.0×.* met/],
    [cost(1), cost(13.2), /13\.2×.*missed/],
    [cost(0), cost(0.04), /2\.00×.* met/],
    [cost(0), cost(1), /50\.0×.*missed/],
    [cost(1), FAILED, /1\.00 \/ failed.*missed/],
  ])('judge the growth from %j to %j', (small, large, expected) => {
    expect(body(scalingTable([operation('list', { small, large })]))[0]).toMatch(expected);
  });

  it('have targets only for what the report measures', () => {
    expect(GROUPS.flat().map(({ name }) => name)).toEqual(expect.arrayContaining(Object.keys(ROW_TARGETS)));
    expect(operationNames).toEqual(expect.arrayContaining(Object.keys(OPERATION_TARGETS)));
  });
});

describe('the chart', () => {
  it('draws bars in proportion, and none for a failure', () => {
    const svg = chart([
      { ...row('put1', { hexkeep: measured(300, 1), etcd: measured(100, 1) }), title: 'a < b' },
      row('put64', { hexkeep: FAILED, etcd: FAILED }),
    ]);
    const widths = [...svg.matchAll(/width="(\d+)" height="14" rx="2" class="(\w+)"/g)].map(([, w, c]) => `${c} ${w}`);
    // The first two are the legend.
    expect(widths.slice(2)).toEqual(['hexkeep 210', 'etcd 70', 'hexkeep 210', 'etcd 210']);
    expect(svg.match(/>failed</g)).toHaveLength(4);
    expect(svg).toContain('>a &lt; b<');
  });
});

describe('the page', () => {
  const run = { date: '2026-01-01', cores: 2, node: '20.0.0' };
  const comparison: Comparison = {
    ...{ run, etcd: '3.4.23', keys: 100_000, valueBytes: 2_000, seconds: 6, warmUp: 4 },
    rows: [row('put64', { hexkeep: measured(2_000, 60), etcd: measured(1_000, 100) })],
    operations: [operation('fill', { hexkeep: cost(1, 20), etcd: cost(2) })],
  };
  const scaling: Scaling = {
    ...{ run, keys: 100_000, members: 1, isEncrypted: false },
    operations: [operation('list', { small: cost(1), large: cost(9) })],
    heap: { keys: 2_000_000, heapMiB: 256, operations: [operation('heap-delete', { hexkeep: cost(5, 30) })] },
  };

  it('gets the sections of both runs, and stays the same when it is rendered again', () => {
    const folder = temporaryFolder('report');
    onTestFinished(() => removeFolder(folder));
    const page = (): string => readFileSync(join(folder, 'benchmarks.md'), 'utf8');
    publish(folder, 'comparison', comparison, comparisonSections(comparison));
    publish(folder, 'scaling', scaling, scalingSections(scaling));
    const first = page();
    for (const text of ['meets 2 of its 3 targets', '600 of 500 kB', '| 9.00× |', '| heap-delete |', '## Method'])
      expect(first).toContain(text);
    const again = saved<Comparison>(folder, 'comparison');
    publish(folder, 'comparison', again, comparisonSections(again));
    expect(page()).toBe(first);
  });

  it('does not get the results with encryption, which have their own page', () => {
    const folder = temporaryFolder('report');
    onTestFinished(() => removeFolder(folder));
    const encrypted = { ...scaling, isEncrypted: true };
    publish(folder, 'encrypted-scaling', encrypted, scalingSections(encrypted));
    expect(readFileSync(join(folder, 'benchmarks', 'encrypted.md'), 'utf8')).toContain('| 9.00× |');
    expect(saved<Scaling>(folder, 'encrypted-scaling')).toEqual(encrypted);
    expect(readdirSync(folder)).toEqual(['benchmarks']);
  });

  it('must have the markers of a section', () => {
    expect(() => withSections('<!-- end rows -->', { rows: '' })).toThrow('must contain <!-- begin rows -->');
  });
});
