import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { removeFolder, temporaryFolder } from '../../test/support/harness/cleanup.js';
import { ROOT } from '../../test/support/harness/paths.js';
import { mediansOrFailure } from '../clusters/on-each.js';
import { ETCD, HEXKEEP } from '../clusters/servers.js';
import type { Cost } from '../measure/cost.js';
import { medians } from '../measure/medians.js';
import { type Measurement, middle, OTHER_BUILD } from '../measure/result-table.js';
import type { OperationResult } from '../operations/measure-operations.js';
import type { DiskUse } from '../parts/disk-use.js';
import { rowsNamed } from '../rows/all-rows.js';
import { scaleOutSections } from '../scale-out/tables.js';
import { type GroupMeter, measureRows } from './measure-rows.js';
import { overview } from './overview.js';
import { DOCS, publishComparison, saved } from './publish.js';
import type { Comparison, Parts, RowOutcomes, RowResults } from './results.js';
import { comparisonSections, details, readmeSections, withSections } from './sections.js';
import { coresTable, diskTable, ratioTable, rowsTable } from './tables.js';

const measured = (perSecond: number, cpuUs: number, otherCores = 0): Measurement => ({
  perSecond,
  p50Ms: 2,
  p99Ms: 4,
  cpuUs,
  generatorUs: 5,
  otherCores,
});
const cost = (cpuSeconds: number): Cost => ({ cpuSeconds, wallSeconds: 1, peakBytes: 2e8 });
const FAILED = { error: 'not finished after 90 s' };
const row = (name: string, outcomes: RowOutcomes['outcomes']): RowOutcomes => ({ name, title: name, outcomes });
const operation = (name: string, outcomes: OperationResult['outcomes']): OperationResult => ({
  name,
  title: name,
  outcomes,
});
const run = { date: '2026-01-01', cores: 2, node: '20.0.0', build: '1.0.0' };
const rowResults = (rows: RowOutcomes[], etcd = '3.6.14'): RowResults => ({
  ...{ run, etcd, keys: 100_000, seconds: 6, warmUp: 4, runs: 3 },
  rows,
});
const body = (table: string): string[] => table.split('\n').slice(2);

const operations = (...all: OperationResult[]): Parts['hard-cases'] => ({
  run,
  etcd: '3.6.14',
  keys: 100_000,
  runs: 3,
  operations: all,
});

describe('the tables', () => {
  it('mark a noisy measurement, and give the reason for a failure', () => {
    expect(body(rowsTable([row('put64', { hexkeep: measured(2_000, 60, 0.5), etcd: FAILED })]))).toEqual([
      '| put64 | hexkeep | 2,000 (noisy) | 2.00 | 4.00 | 60.0 |',
      '|  | etcd | **failed** | – | – | – |',
      '',
      `- Failed: put64 (etcd): \`${FAILED.error}\``,
    ]);
  });

  it('show the median and the range of each figure, unless a run has failed', () => {
    const runs = [3, 1, 8].map((n) => ({
      liveBytes: n * 1e6,
      filledBytes: (100 - n) * 1e6,
      updatedBytes: 5e6,
      totalBytes: 6e6,
    }));
    const outcomes = { hexkeep: mediansOrFailure(runs), etcd: mediansOrFailure([...runs, FAILED]) };
    expect(body(diskTable(outcomes)).slice(0, 2)).toEqual([
      '| hexkeep | 3 (1–8) | 97 (92–99) | 5 | 6 |',
      '| etcd | **failed** | – | – | – |',
    ]);
  });

  it("bound Hexkeep by its busiest thread, and etcd by its busiest member's CPU time on all cores", () => {
    const figures = { ...measured(1, 1), threadUs: 50, memberUs: 80 };
    expect(body(coresTable([row('put64', { hexkeep: figures, etcd: figures })]))).toEqual([
      '| put64 | 50.0 / 50.0 | 80.0 / 80.0 | 20,000 / 100,000 |',
    ]);
  });
});

describe('the overview', () => {
  const small = rowResults([row('put64', { hexkeep: measured(2_000, 60), etcd: measured(1_000, 100) })]);
  const production = { ...rowResults([row('go-put', {})]), client: '3.6.0', connections: 10 };

  it.each([
    [1_190, 'about the same'],
    [840, 'about the same'],
    [1_210, '1.21× faster'],
    [820, '**1.22× slower**'],
  ])('calls %i requests a second beside 1,000 "%s"', (perSecond, verdict) => {
    const rows = [row('put64', { hexkeep: measured(perSecond, 1), etcd: measured(1_000, 1) })];
    expect(overview({ small: rowResults(rows) })).toContain(`| ${verdict} |`);
  });

  it.each([
    [[1_101, 1_500, 1_600], '1.50× faster'],
    [[1_100, 1_500, 1_600], 'within the noise'],
    [[800, 1_500, 1_600], 'within the noise'],
    [[400, 500, 950], '**2.00× slower**'],
  ])('calls runs with %j requests a second, beside 900 to 1,100, "%s"', (rates, verdict) => {
    const runs = (all: number[]): Measurement => middle(all.map((perSecond) => measured(perSecond, 1)));
    const rows = [row('put64', { hexkeep: runs(rates), etcd: runs([900, 1_000, 1_100]) })];
    expect(overview({ small: rowResults(rows) })).toContain(`| ${verdict} |`);
  });

  it('prints no win for latencies or times whose ranges overlap', () => {
    const latencies = (...all: number[]): Measurement => middle(all.map((p50Ms) => ({ ...measured(500, 1), p50Ms })));
    const elapsed = (...all: number[]): Cost => medians(all.map((wallSeconds) => ({ ...cost(1), wallSeconds })));
    const text = overview({
      small: rowResults([row('watch', { hexkeep: latencies(1, 2, 4), etcd: latencies(3, 4, 5) })]),
      'hard-cases': operations(operation('fill', { hexkeep: elapsed(1, 2, 4), etcd: elapsed(3, 4, 5) })),
    });
    expect(text).toContain('| watch | 2.00 ms (1.00–4.00) | 4.00 ms (3.00–5.00) | within the noise |');
    expect(text).toContain('| fill | 2.00 s (1.00–4.00) | 4.00 s (3.00–5.00) | within the noise |');
  });

  it('compares rates, latencies, times and sizes, each in its own direction', () => {
    const use = (bytes: number): DiskUse => ({ liveBytes: 1, filledBytes: bytes, updatedBytes: 1, totalBytes: 1 });
    const watch = row('watch', { hexkeep: { ...measured(500, 1, 0.5), p50Ms: 3 }, etcd: measured(500, 1) });
    const text = overview({
      small: rowResults([...small.rows, watch]),
      'hard-cases': operations(
        operation('fill', { hexkeep: { ...cost(3), wallSeconds: 4 }, etcd: cost(2) }),
        operation('list', { hexkeep: FAILED, etcd: cost(2) }),
      ),
      disk: { ...operations(), outcomes: { hexkeep: use(1e6), etcd: use(5e6) } },
    });
    for (const line of [
      '| put64 | 2,000/s | 1,000/s | 2.00× faster | 0.60× | 4.00 / 4.00 |',
      '| watch | 3.00 ms (noisy) | 2.00 ms | **1.50× slower** | 1.00× | 4.00 / 4.00 |',
      '| fill | 4.00 s | 1.00 s | **4.00× slower** | 1.50× | – |',
      '| list | **failed** | 1.00 s | – | – | – |',
      '| data after the fill | 1 MB | 5 MB | 5.00× smaller | – | – |',
      '| **Failover**: not measured |',
      `- Failed: list (hexkeep): \`${FAILED.error}\``,
    ])
      expect(text).toContain(line);
  });

  it.each([
    ['Node.js 24.0.0', { run: { ...run, node: '24.0.0' } }],
    ['Hexkeep 2.0.0', { run: { ...run, build: '2.0.0' } }],
    ['etcd 3.7.1', { etcd: '3.7.1' }],
    ['(from source)', { etcdBuild: 'from source' }],
    ['20 s of warm-up', { warmUp: 20 }],
    ['One run', { runs: 1 }],
  ])('attributes "%s" only to the rows of that part', (condition, change) => {
    const text = overview({ small, production: { ...production, ...change } });
    expect(text).toMatch(/\| put64 ¹ \|.*\| go-put ² \|/s);
    expect(text.split('\n').filter((line) => line.includes(condition))).toEqual([expect.stringMatching(/^- ² /)]);
  });

  it('ignores the conditions of parts that it does not show, which the details give', () => {
    const comparison = { small, variants: rowResults([], '3.7.1') };
    expect(overview(comparison)).toBe(overview({ small }));
    expect(details(comparison).match(/## \w+|etcd 3\.\d/g)).toEqual([
      '## small',
      'etcd 3.6',
      '## variants',
      'etcd 3.7',
    ]);
  });
});

describe('the page', () => {
  const comparison: Comparison = {
    small: rowResults([row('put64', { hexkeep: measured(2_000, 60), etcd: measured(1_000, 100) })]),
    'hard-cases': operations(operation('fill', { hexkeep: cost(1), etcd: cost(2) })),
  };

  function emptyFolder(): string {
    const folder = temporaryFolder('report');
    onTestFinished(() => removeFolder(folder));
    return folder;
  }

  it('stays the same when it is rendered again', () => {
    const folder = emptyFolder();
    const page = (): string => readFileSync(join(folder, 'benchmarks.md'), 'utf8');
    publishComparison(folder, comparison);
    const first = page();
    expect(first).toMatch(/\| put64.* \| 2,000\/s .*\| fill.* \| 1\.00 s .*## Method/s);
    publishComparison(folder, saved<Comparison>(folder, 'comparison'));
    expect(page()).toBe(first);
  });

  it('keeps the parts that were not measured', () => {
    const folder = emptyFolder();
    const variants = { ...rowResults([row('bigput64', {})], '3.7.1'), etcdBuild: 'from source' };
    publishComparison(folder, comparison);
    publishComparison(folder, { variants });
    expect(saved<Comparison>(folder, 'comparison')).toEqual({
      ...saved<Comparison>(DOCS, 'comparison'),
      ...comparison,
      variants,
    });
  });

  it('does not get the figures of another build', () => {
    const folder = emptyFolder();
    const outcomes = { hexkeep: measured(2, 1), [`${OTHER_BUILD} (main)`]: measured(1, 1) };
    publishComparison(folder, { variants: rowResults([row('put64', outcomes)]) });
    expect(saved<Comparison>(folder, 'comparison').variants?.rows).toEqual([row('put64', { hexkeep: measured(2, 1) })]);
  });

  it('has the markers of every section', () => {
    const names = [...Object.keys({ ...comparisonSections({}), ...scaleOutSections([]) }), 'steady'];
    const page = readFileSync(join(DOCS, 'benchmarks.md'), 'utf8');
    expect([...page.matchAll(/<!-- begin (\S+) -->/g)].map(([, name]) => name).sort()).toEqual(names.sort());
  });

  it('must have the markers of a section', () => {
    expect(() => withSections('<!-- end rows -->', { rows: '' })).toThrow('must contain <!-- begin rows -->');
  });
});

it('the hard cases compare each build with etcd', () => {
  const outcomes = { hexkeep: cost(3), etcd: cost(2), [OTHER_BUILD]: FAILED };
  expect(
    ratioTable([{ name: 'fill', title: 'fill', outcomes }])
      .split('\n')
      .slice(2, 4),
  ).toEqual([
    '| fill | 3.00 / 2.00 | 1.50× | 1.00 / 1.00 | 1.00× | 200 / 200 |',
    '| the same with the other build | failed / 2.00 | – | failed / 1.00 | – | failed / 200 |',
  ]);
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
    expect(await play('put64', outcomes)).toMatchObject([
      { hexkeep: { ...measured(200, 2), ranges: { perSecond: [100, 900], cpuUs: [1, 9] } }, etcd: FAILED },
      'hexkeep etcd etcd hexkeep hexkeep etcd',
    ]);
  });

  it('are not repeated for the failover', async () => {
    expect((await play('gap', []))[1]).toBe('hexkeep etcd');
  });
});

it('gives the README its headlines, also those that Hexkeep loses or fails', () => {
  const gap = { ...measured(1, 1), perSecond: undefined };
  const small = rowResults([
    row('gap', { hexkeep: gap, etcd: gap }),
    row('bigput64', { hexkeep: measured(1, 1), etcd: measured(1, 1) }),
    row('put64', { hexkeep: middle([500, 400, 700].map((n) => measured(n, 1))), etcd: measured(1_000, 1) }),
    row('get64', { hexkeep: FAILED, etcd: measured(1_000, 1) }),
  ]);
  expect(body(readmeSections({ small })['performance'] ?? '')).toEqual([
    '| puts | 500/s (400–700) | 1,000/s | **2.00× slower** |',
    '| linearizable gets | **failed** | 1,000/s | – |',
    '| time without writes after `kill -9` of the leader | 2.00 ms | 2.00 ms | about the same |',
    '',
    'Measured on 2026-01-01 with Hexkeep 1.0.0, Node.js 20.0.0 and 2 cores, beside etcd 3.6.14.',
  ]);
});

describe('the saved results; if this fails, run `npm run bench -- report --out docs --render`', () => {
  const results = saved<Comparison>(DOCS, 'comparison');
  const read = (file: string): string => readFileSync(join(ROOT, file), 'utf8');

  it.each([
    ['README.md', readmeSections(results)],
    ['docs/benchmarks.md', comparisonSections(results)],
  ])('are what %s shows', (file, sections) => {
    expect(read(file)).toBe(withSections(read(file), sections));
  });
});
