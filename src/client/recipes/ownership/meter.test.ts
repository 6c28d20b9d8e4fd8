import { expect, it } from 'vitest';
import { LoadSampler, Meter } from './meter.js';
import type { LoadReport } from './records.js';

it('reports a load of 0 soon after the last request, and then nothing', () => {
  const [meter, sampler] = [new Meter(0), new LoadSampler(5_000)];
  meter.count(1);
  const reports: LoadReport[] = [];
  for (let i = 1; i <= 1_000; i++) {
    const report = sampler.sample(new Map([['cell', meter]]), i * 5_000);
    if (report === undefined) continue;
    reports.push(report);
    sampler.stored(report);
  }
  expect(reports).toHaveLength(61);
  expect(reports.at(-1)).toEqual({ loads: new Map([['cell', 0]]), rest: undefined, noise: 0 });
});
