// The figures of a steady load, and their section of docs/benchmarks.md.

import { MiB } from '../../src/constants/units.js';
import { formatNumber, OURS, PEER } from '../measure/result-table.js';
import { count, measuredWith } from '../report/conditions.js';
import type { Conditions } from '../report/results.js';
import type { Sections } from '../report/sections.js';
import { table } from '../report/tables.js';

/** The state of a cluster at one moment. Times and counts are running totals. */
export interface Sample {
  readonly seconds: number;
  readonly members: readonly { readonly residentBytes: number; readonly anonymousBytes: number }[];
  readonly cpuUs: number;
  readonly otherCpuUs: number;
  readonly operations: number;
  readonly failures: number;
}

/** All but `failures` describe the second half of a run. Memory is the mean of the members, except for the peak. */
export interface SteadyFigures {
  readonly residentMiB: number;
  readonly anonymousMiB: number;
  readonly peakMiB: number;
  /** The anonymous memory of the run's last quarter, less that of its third. */
  readonly growthMiB: number;
  readonly cpuUs: number;
  readonly perSecond: number;
  readonly failures: number;
  /** The cores that everything but this cluster has used. */
  readonly otherCores: number;
}

export interface SteadyResults extends Pick<Conditions, 'run'>, Partial<Pick<Conditions, 'etcd' | 'etcdBuild'>> {
  readonly minutes: number;
  readonly hasAllocatorSettings: boolean;
  /** By server name. */
  readonly outcomes: Record<string, SteadyFigures>;
}

export function meanMiB(samples: readonly Sample[], kind: keyof Sample['members'][number]): number {
  const sizes = samples.flatMap(({ members }) => members.map((member) => member[kind]));
  return sizes.reduce((sum, bytes) => sum + bytes, 0) / sizes.length / MiB;
}

const laterHalf = <T>(all: readonly T[]): T[] => all.slice(Math.floor(all.length / 2));

/** Needs at least three samples, at equal intervals. */
export function summarize(samples: readonly Sample[]): SteadyFigures {
  const half = laterHalf(samples);
  const lastQuarter = laterHalf(half);
  const thirdQuarter = half.slice(0, -lastQuarter.length);
  const [first, last] = [half[0] as Sample, half.at(-1) as Sample];
  const added = (total: Exclude<keyof Sample, 'members'>): number => last[total] - first[total];
  const sizes = half.flatMap(({ members }) => members.map(({ residentBytes }) => residentBytes));
  return {
    residentMiB: meanMiB(half, 'residentBytes'),
    anonymousMiB: meanMiB(half, 'anonymousBytes'),
    peakMiB: sizes.reduce((most, bytes) => Math.max(most, bytes)) / MiB,
    growthMiB: meanMiB(lastQuarter, 'anonymousBytes') - meanMiB(thirdQuarter, 'anonymousBytes'),
    cpuUs: added('cpuUs') / added('operations'),
    perSecond: added('operations') / added('seconds'),
    failures: last.failures,
    otherCores: added('otherCpuUs') / 1e6 / added('seconds'),
  };
}

const whole = (value: number): string => count(Math.round(value));
const signed = (value: number): string => `${value < 0 ? '−' : '+'}${Math.abs(value).toFixed(1)}`;

const ROWS: readonly (readonly [title: string, keyof SteadyFigures, (value: number) => string, hasRatio?: true])[] = [
  ['resident MiB of a member', 'residentMiB', whole, true],
  ['of those, not backed by a file', 'anonymousMiB', whole, true],
  ['their change from the third quarter to the last', 'growthMiB', signed],
  ['most resident MiB of any member', 'peakMiB', whole, true],
  ['CPU µs of all members per operation', 'cpuUs', formatNumber, true],
  ['operations per second', 'perSecond', whole],
  ['failed operations', 'failures', whole],
];

export function steadyTable(results: SteadyResults): string {
  const { outcomes, minutes, hasAllocatorSettings } = results;
  const [ours, peer] = [outcomes[OURS] as SteadyFigures, outcomes[PEER]];
  const rows = ROWS.map(([title, name, format, hasRatio]) => [
    title,
    ...Object.values(outcomes).map((figures) => format(figures[name])),
    ...(peer === undefined ? [] : [hasRatio ? `${(ours[name] / peer[name]).toFixed(2)}×` : '']),
  ]);
  const names = Object.keys(outcomes).map((name) => (name === OURS ? 'Hexkeep' : name));
  return [
    table(['steady load', ...names.map((name) => `${name}:`), ...(peer === undefined ? [] : ['ratio:'])], rows),
    '',
    measuredWith(results),
    `The second half of one run of ${count(minutes)} minutes, ${hasAllocatorSettings ? 'with' : 'without'} the image's allocator settings.`,
    `Everything but Hexkeep's members used ${ours.otherCores.toFixed(1)} cores meanwhile.`,
  ].join('\n');
}

export const steadySections = (results: SteadyResults): Sections => ({ steady: steadyTable(results) });
