// What the two-region demo observed in one region.

import { percentile } from '../report.js';

export interface RegionReport {
  readonly region: string;
  readonly rides: number;
  /** The number of rides assigned in each whole second of the cut. */
  readonly assignedPerSecond: readonly number[];
  /** The latencies of the requests for rides, while the link was connected and while it was cut. */
  readonly writeMs: Readonly<Record<'connected' | 'cut', readonly number[]>>;
  /** From the kill of a dispatcher until all its cells had another owner. */
  readonly takeoverMs: number;
  /** The region's view of the available drivers and of the fare, at the end of the cut and after it. */
  readonly whileCut: Shared;
  readonly afterwards: Shared;
  readonly problems: readonly string[];
}

export interface Shared {
  readonly drivers: number;
  readonly fare: number | undefined;
}

const latencies = (all: readonly number[]): string =>
  `p50 ${percentile(all, 0.5).toFixed(1)} ms, p99 ${percentile(all, 0.99).toFixed(1)} ms`;
const shared = ({ drivers, fare }: Shared): string => `${drivers} available drivers, fare ${fare}`;

export function describe(report: RegionReport): string {
  const { region, rides, assignedPerSecond, writeMs, takeoverMs, whileCut, afterwards, problems } = report;
  const lines = [
    `${rides} rides; at least ${Math.min(...assignedPerSecond)} assigned in every second of the cut`,
    `assignments while connected: ${latencies(writeMs.connected)}`,
    `assignments while cut: ${latencies(writeMs.cut)}`,
    `the killed dispatcher was replaced after ${takeoverMs.toFixed(0)} ms`,
    `at the end of the cut: ${shared(whileCut)}`,
    `afterwards: ${shared(afterwards)}`,
    ...(problems.length === 0 ? ['every ride was assigned exactly once'] : problems.map((one) => `PROBLEM: ${one}`)),
  ];
  return `\nregion ${region}\n${lines.map((line) => `  ${line}`).join('\n')}`;
}
