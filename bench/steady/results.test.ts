import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { MiB } from '../../src/constants/units.js';
import { removeFolder, temporaryFolder } from '../../test/support/harness/cleanup.js';
import { OTHER_BUILD } from '../measure/result-table.js';
import { DOCS, publishSteady, saved } from '../report/publish.js';
import { withSections } from '../report/sections.js';
import { type Sample, type SteadyResults, steadySections, steadyTable, summarize } from './results.js';

const samples = [900, 900, 900, 900, 100, 100, 110, 110].map(
  (mib, i): Sample => ({
    seconds: 5 * i,
    members: [mib, mib + 20].map((own) => ({ residentBytes: (own + 50) * MiB, anonymousBytes: own * MiB })),
    cpuUs: 500_000 * i,
    otherCpuUs: 2_500_000 * i,
    operations: 1_000 * i,
    failures: 2,
  }),
);
const figures = summarize(samples);
const results: SteadyResults = {
  run: { date: '2026-01-01', cores: 2, node: '24.0.0', build: '1.0.0' },
  minutes: 40,
  hasAllocatorSettings: true,
  outcomes: { hexkeep: figures, [OTHER_BUILD]: figures, etcd: { ...figures, residentMiB: 110 } },
};
const pageIn = (folder: string): string => readFileSync(join(folder, 'benchmarks.md'), 'utf8');

it('describes the second half of a run, but counts all failures', () => {
  expect(figures).toEqual({
    residentMiB: 165,
    anonymousMiB: 115,
    peakMiB: 180,
    growthMiB: 10,
    cpuUs: 500,
    perSecond: 200,
    failures: 2,
    otherCores: 0.5,
  });
});

it('has no ratios without etcd', () => {
  expect(steadyTable({ ...results, outcomes: { hexkeep: figures } })).toContain('| resident MiB of a member | 165 |\n');
});

it('publishes the figures without those of another build', () => {
  const folder = temporaryFolder('steady');
  onTestFinished(() => removeFolder(folder));
  publishSteady(folder, results);
  expect(pageIn(folder)).toMatch(/\| resident MiB of a member \| 165 \| 110 \| 1\.50× \|.*one run of 40 minutes/s);
});

it('the page shows the saved results', () => {
  expect(pageIn(DOCS)).toBe(withSections(pageIn(DOCS), steadySections(saved(DOCS, 'steady'))));
});
