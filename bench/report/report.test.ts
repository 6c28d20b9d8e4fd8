import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { removeFolder, temporaryFolder } from '../../test/harness/cleanup.js';
import { ROOT } from '../../test/harness/paths.js';
import { ETCD, HEXKEEP } from '../clusters/servers.js';
import type { Cost } from '../measure/cost.js';
import type { Measurement } from '../measure/result-table.js';
import { operationNames } from '../operations/all-operations.js';
import type { OperationResult } from '../operations/measure-operations.js';
import { rowsNamed } from '../rows/all-rows.js';
import { chart } from './chart.js';
import { GROUPS, type GroupMeter, measureRows } from './measure-rows.js';
import { DOCS, publish, publishComparison, saved } from './publish.js';
import type { Comparison, RowOutcomes, RowResults, Scaling } from './results.js';
import { comparisonSections, readmeSections, scalingSections, withSections } from './sections.js';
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
const run = { date: '2026-01-01', cores: 2, node: '20.0.0' };
const rowResults = (rows: RowOutcomes[], etcd = '3.6.14'): RowResults => ({
  ...{ run, etcd, keys: 100_000, seconds: 6, warmUp: 4, runs: 3 },
  rows,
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
    expect(
      Object.values(GROUPS)
        .flat(2)
        .map(({ name }) => name),
    ).toEqual(expect.arrayContaining(Object.keys(ROW_TARGETS)));
    expect(operationNames).toEqual(expect.arrayContaining(Object.keys(OPERATION_TARGETS)));
  });
});

describe('the chart', () => {
  it('draws bars in proportion, and none for a failure', () => {
    const svg = chart(
      rowResults([
        { ...row('put1', { hexkeep: measured(300, 1), etcd: measured(100, 1) }), title: 'a < b' },
        row('put64', { hexkeep: FAILED, etcd: FAILED }),
      ]),
    );
    const widths = [...svg.matchAll(/width="(\d+)" height="14" rx="2" class="(\w+)"/g)].map(([, w, c]) => `${c} ${w}`);
    // The first two are the legend.
    expect(widths.slice(2)).toEqual(['hexkeep 210', 'etcd 70', 'hexkeep 210', 'etcd 210']);
    expect(svg.match(/>failed</g)).toHaveLength(4);
    expect(svg).toContain('>a &lt; b<');
  });
});

describe('the page', () => {
  const comparison: Comparison = {
    main: rowResults([row('put64', { hexkeep: measured(2_000, 60), etcd: measured(1_000, 100) })]),
    more: rowResults([]),
    operations: {
      ...{ run, etcd: '3.4.23', keys: 100_000, valueBytes: 2_000 },
      operations: [operation('fill', { hexkeep: cost(1, 20), etcd: cost(2) })],
    },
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
    publishComparison(folder, comparison);
    publish(folder, 'scaling', scaling, scalingSections(scaling));
    const first = page();
    for (const text of [
      'meets 1 of the 2 targets',
      'meets 1 of the 1 targets',
      '600 of 500 kB',
      '| 9.00× |',
      '| heap-delete |',
      '## Method',
    ])
      expect(first).toContain(text);
    publishComparison(folder, saved<Comparison>(folder, 'comparison'));
    expect(page()).toBe(first);
  });

  it('keeps the parts that were not measured, each with its own etcd', () => {
    const folder = temporaryFolder('report');
    onTestFinished(() => removeFolder(folder));
    const main = { ...rowResults([], '3.7.1'), etcdBuild: 'built from source' };
    publishComparison(folder, comparison);
    publishComparison(folder, { main });
    expect(saved<Comparison>(folder, 'comparison')).toEqual({ ...comparison, main });
    expect(readFileSync(join(folder, 'benchmarks.md'), 'utf8').match(/beside etcd .*/g)).toEqual([
      'beside etcd 3.7.1 (built from source).',
      'beside etcd 3.6.14.',
      'beside etcd 3.4.23.',
    ]);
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

describe('the runs of a row', () => {
  /** Returns the medians and the order of the runs. `outcomes` are those of the consecutive runs. */
  async function play(name: string, outcomes: RowOutcomes['outcomes'][string][]): Promise<[unknown, string]> {
    const order: string[] = [];
    const meter: GroupMeter = async (rows, server, report) => {
      for (const one of rows) report(one, outcomes[order.length] ?? FAILED);
      order.push(server.name);
    };
    const [result] = await measureRows([rowsNamed(name)], [HEXKEEP, ETCD], 3, meter);
    return [result?.outcomes, order.join(' ')];
  }

  it('alternate, and give the median unless one fails', async () => {
    const outcomes = [measured(900, 2), measured(1, 1), FAILED, measured(100, 9), measured(200, 1), measured(1, 1)];
    expect(await play('put64', outcomes)).toEqual([
      { hexkeep: measured(200, 2), etcd: FAILED },
      'hexkeep etcd etcd hexkeep hexkeep etcd',
    ]);
  });

  it('are not repeated for the failover', async () => {
    expect((await play('gap', []))[1]).toBe('hexkeep etcd');
  });
});

describe('the README', () => {
  const rows = [
    row('get64', { hexkeep: measured(3_000, 20), etcd: measured(1_000, 60) }),
    row('bigput64', { hexkeep: measured(500, 200), etcd: measured(1_000, 100) }),
    row('kubernetes', { hexkeep: FAILED, etcd: measured(1_000, 100) }),
  ];
  const textBeside = (etcd: string): string | undefined =>
    readmeSections({ ...saved<Comparison>(DOCS, 'comparison'), main: rowResults(rows, etcd) })['performance'];

  it('has the method, and the rows that Hexkeep loses or fails', () => {
    const text = textBeside('3.6.14');
    expect(text).toContain('beside etcd 3.6.14.\nEach figure is the median of 3 alternating runs of 6 s after 4 s');
    expect(text?.split('\n').slice(-3)).toEqual([
      '| get64 | 3,000 / 1,000 | 3.00× | 2.00 / 2.00 | 4.00 / 4.00 | 20.0 / 60.0 |',
      '| bigput64 | 500 / 1,000 | 0.50× | 2.00 / 2.00 | 4.00 / 4.00 | 200 / 100 |',
      '| kubernetes | failed / 1,000 | – | failed / 2.00 | failed / 4.00 | failed / 100 |',
    ]);
  });

  it('leaves out the gets of etcd 3.4, and says so', () => {
    expect(textBeside('3.4.23')).not.toContain('get64');
    expect(textBeside('3.4.23')).toMatch(/bigput64.*are left out/s);
  });
});

describe('the saved results; if this fails, run `npm run bench:report -- --out docs --render`', () => {
  const results = saved<Comparison>(DOCS, 'comparison');
  const read = (file: string): string => readFileSync(join(ROOT, file), 'utf8');

  it.each([
    ['README.md', readmeSections(results)],
    ['docs/benchmarks.md', comparisonSections(results)],
  ])('are what %s shows', (file, sections) => {
    expect(read(file)).toBe(withSections(read(file), sections));
  });

  it('are what the chart shows', () => {
    expect(read('docs/images/benchmark.svg')).toBe(chart(results.main));
  });

  it.each(['main', 'more'] as const)('have every row of the part %s', (part) => {
    const names = (rows: readonly { readonly name: string }[]): string[] => rows.map(({ name }) => name).sort();
    expect(names(results[part].rows)).toEqual(names(GROUPS[part].flat()));
  });
});
