import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { errors } from '../../src/errors.js';
import { HEXKEEP } from '../clusters/servers.js';
import { DOCS, saved } from '../report/publish.js';
import { withSections } from '../report/sections.js';
import { Callers, type Interval } from './callers.js';
import { scaleOutChart } from './chart.js';
import { pointOf } from './measure.js';
import { parseOptions } from './options.js';
import { merge, type Point, summarize } from './results.js';
import { type Observation, sampleOf } from './sample.js';
import { partSection, scaleOutSections } from './tables.js';

describe('a run', () => {
  const zero = { atMs: 0, cpuMs: 0, loopMs: 0, lateMs: 0, frames: 0, bytes: 0 };
  const used = { atMs: 1_000, cpuMs: 50, loopMs: 50, lateMs: 0, frames: 5, bytes: 500 };
  const cpu = { seconds: 1, serversUs: 1e6, generatorUs: 1e5, otherCores: 0 };
  const observation: Observation = {
    ...{ slowdown: 10, cores: 2, interval: [0, 1_000], cpu },
    // One caller, which finishes 2.5 requests a second.
    requests: [-500, -100, 300, 700, 1_100].map((sentMs): Interval => [sentMs, sentMs + 400]),
    before: [zero, zero, zero],
    after: [{ ...used, cpuMs: 100 }, used, { ...used, bytes: 0 }],
    roles: ['sequencer', 'follower', 'follower'],
  };

  it('counts parts of requests, and converts its figures to a whole core', () => {
    const sequencer = { busy: 1, us: 40_000, frames: 2, bytes: 200 };
    const follower = { busy: 0.5, us: 20_000, frames: 2, bytes: 100 };
    expect(sampleOf(observation)).toEqual({ value: 25, p50Ms: 40, p99Ms: 40, costs: { sequencer, follower } });
  });

  it.each([
    ['a member waited for a real core for 11 % of the run', { after: [used, used, { ...used, lateMs: 110 }] }],
    ['other processes used 0.4 cores', { cpu: { ...cpu, otherCores: 0.4 } }],
    ['the load generator was saturated', { cpu: { ...cpu, generatorUs: 0.95e6 } }],
    [
      'background threads used most of the CPU quotas; raise --warm-up',
      { after: [used, used, { ...used, cpuMs: 250 }] },
    ],
    ['the machine was saturated', { cpu: { ...cpu, serversUs: 1.8e6 } }],
  ])('is refused if %s', (refusal, change) => {
    expect(sampleOf({ ...observation, ...change }).refusal).toBe(refusal);
  });

  it('retries a request that an overloaded member has shed, and counts it once', async () => {
    let sent = 0;
    const callers = new Callers(1, () => (++sent === 1 ? Promise.reject(errors.overloaded(100)) : Promise.resolve()));
    await callers.stop();
    expect([sent, callers.finished.length]).toEqual([2, 1]);
  });

  it('ends when a request fails', async () => {
    let sent = 0;
    const callers = new Callers(4, () => (++sent === 10 ? Promise.reject(new Error('no leader')) : Promise.resolve()));
    await expect(callers.until(() => false)).rejects.toThrow('no leader');
  });
});

describe('results', () => {
  const point = (row: Point['row'], members: number, ...values: number[]): Point => ({
    ...{
      part: 'emulated',
      server: 'hexkeep',
      row,
      members,
      method: '',
      run: { date: '', cores: 2, node: '', build: '' },
    },
    ...summarize(values.map((value) => ({ value }))),
  });

  it('replace earlier ones, unless one of their runs was refused', () => {
    const earlier = [point('put', 3, 1), point('put', 12, 2), point('get', 3, 3)];
    const refused = {
      ...point('put', 12, 0),
      ...summarize([{ value: 1, refusal: 'busy' }, { value: 5 }, { value: 6 }]),
    };
    expect(merge(earlier, [point('put', 3, 4), refused]).map(({ value }) => value)).toEqual([2, 3, 4]);
  });

  it.each([{ node: '24' }, { build: 'next' }])('of %j replace all sizes of their workload', (change) => {
    const earlier = [point('put', 3, 1), point('put', 12, 2), point('get', 3, 3)];
    const later = point('put', 3, 4);
    expect(merge(earlier, [{ ...later, run: { ...later.run, ...change } }]).map(({ value }) => value)).toEqual([3, 4]);
  });

  it('of one version of etcd replace those of another', () => {
    const earlier = [point('put', 3, 1), { ...point('put', 12, 2), server: 'etcd 3.6.1' }];
    expect(merge(earlier, [{ ...point('put', 3, 3), server: 'etcd 3.6.2' }]).map(({ value }) => value)).toEqual([1, 3]);
  });

  it('name the callers that their workload really had, and the build', () => {
    const { method, run } = pointOf(
      { part: 'emulated', server: HEXKEEP, members: 3 },
      'cross',
      [{ value: 1 }],
      parseOptions([]),
    );
    expect(method).toContain(' 64 callers');
    expect(run.build).toMatch(/^\d\S+ \(bundle [\da-f]{8}\)$/);
  });

  it('are compared by their medians', () => {
    const points = [
      point('put-library', 12, 90e3, 29e3, 30e3),
      point('put-library', 3, 10e3),
      point('leased', 12, 27e3),
    ];
    expect(partSection(points, 'emulated').split('\n').slice(4, 6)).toEqual([
      '| put, library | emulated | 10.0 | 30.0 (29.0–90.0) | 3.00× |',
      '| put with a lease, stock | emulated | – | 27.0 | – |',
    ]);
  });

  it('are what the page and the chart show; if not, run `npm run bench -- scale-out --out docs --render`', () => {
    const points = saved<Point[]>(DOCS, 'scale-out');
    const page = readFileSync(join(DOCS, 'benchmarks.md'), 'utf8');
    expect(page).toBe(withSections(page, scaleOutSections(points)));
    expect(readFileSync(join(DOCS, 'images', 'scale-out.svg'), 'utf8')).toBe(scaleOutChart(points));
  });
});

it('accepts the flags that size a run', () => {
  const flags =
    '--members 3,9 --partitions 24 --share 12 --callers 64 --rate 9 --warm-up 5 --settle 4 --runs 6 --no-peer';
  expect(parseOptions(flags.split(' '))).toMatchObject({ members: [3, 9], partitions: 24, runs: 6, peer: false });
});
