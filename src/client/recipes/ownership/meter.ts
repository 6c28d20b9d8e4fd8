// Measures the loads of one worker's resources, and decides when they are worth reporting.

import { LOAD_MAX, type LoadReport } from './records.js';

/** Counts are averaged over as many samples as it takes to know the worker's load to this fraction. */
export const NOISE_WANTED = 0.015;
/** The largest weight of the past in the average, which then spans about 20 samples. */
const KEPT_MAX = 0.95;
/** After this many samples without a count, the average is 0. Otherwise it would shrink, and be reported, for hours. */
const IDLE_SAMPLES_MAX = 60;
/** A report is written if the total, or one resource's load, has changed by this fraction of the total. */
const CHANGE_MIN = 0.02;
/** A report lists the heaviest resources that fit into about this size. */
const REPORT_BYTES_MAX = 64 * 1_024;
const ENTRY_BYTES = 12;

const rounded = (load: number): number => Math.min(LOAD_MAX, Number(load.toPrecision(3)));
const sum = (numbers: Iterable<number>): number => [...numbers].reduce((total, one) => total + one, 0);

/** The load of one acquisition. */
export class Meter {
  isUsed = false;
  /** The amounts since the last sample, and their squares, which estimate the variance of independent arrivals. */
  counted = 0;
  squares = 0;
  #level = 0;
  #sampledMs: number;
  /** Sums over all samples, in which older ones weigh less. */
  #amount = 0;
  #variance = 0;
  #seconds = 0;
  #idleSamples = 0;

  constructor(nowMs: number) {
    this.#sampledMs = nowMs;
  }

  count(amount: number): void {
    this.isUsed = true;
    this.counted += amount;
    this.squares += amount ** 2;
  }

  set(level: number): void {
    this.isUsed = true;
    this.#level = level;
  }

  /** Returns undefined until the meter has run for `leastMs`. `kept` is the weight of the earlier samples. */
  sample(nowMs: number, leastMs: number, kept: number): { load: number; variance: number } | undefined {
    if (this.#seconds === 0 && nowMs - this.#sampledMs < leastMs) return undefined;
    this.#idleSamples = this.counted > 0 ? 0 : this.#idleSamples + 1;
    const isIdle = this.#idleSamples >= IDLE_SAMPLES_MAX;
    this.#amount = isIdle ? 0 : this.#amount * kept + this.counted;
    this.#variance = isIdle ? 0 : this.#variance * kept ** 2 + this.squares;
    this.#seconds = this.#seconds * kept + Math.max(1, nowMs - this.#sampledMs) / 1_000;
    this.#sampledMs = nowMs;
    this.counted = 0;
    this.squares = 0;
    return { load: this.#level + this.#amount / this.#seconds, variance: this.#variance / this.#seconds ** 2 };
  }
}

export class LoadSampler {
  readonly #everyMs: number;
  /** Once any handler has measured something, a resource without measurements has no load. */
  #isUsed = false;
  #stored: LoadReport | undefined;

  constructor(everyMs: number) {
    this.#everyMs = everyMs;
  }

  /** Returns a report if it differs enough from the stored one. */
  sample(meters: ReadonlyMap<string, Meter>, nowMs: number): LoadReport | undefined {
    const all = [...meters.values()];
    this.#isUsed ||= all.some(({ isUsed }) => isUsed);
    if (!this.#isUsed) return undefined;
    // An exponential average that keeps k of the past has (1 - k) / (1 + k) times the variance of one sample.
    const seen = sum(all.map(({ squares }) => squares));
    const wanted = (NOISE_WANTED * sum(all.map(({ counted }) => counted))) ** 2;
    const kept = seen === 0 ? KEPT_MAX : Math.max(0, Math.min(KEPT_MAX, (seen - wanted) / (seen + wanted)));
    const loads: [string, number][] = [];
    let variance = 0;
    for (const [id, meter] of meters) {
      const sample = meter.sample(nowMs, this.#everyMs / 2, kept);
      if (sample === undefined) continue;
      loads.push([id, rounded(sample.load)]);
      variance += sample.variance;
    }
    loads.sort((a, b) => b[1] - a[1]);
    let bytes = 0;
    const listed = loads.filter(([id]) => {
      bytes += Buffer.byteLength(id) + ENTRY_BYTES;
      return bytes <= REPORT_BYTES_MAX;
    });
    const others = loads.slice(listed.length).map(([, load]) => load);
    const rest = others.length === 0 ? undefined : rounded(sum(others) / others.length);
    const report = { loads: new Map(listed), rest, noise: rounded(Math.sqrt(variance)) };
    return this.#differs(report) ? report : undefined;
  }

  stored(report: LoadReport): void {
    this.#stored = report;
  }

  #differs({ loads, rest = 0 }: LoadReport): boolean {
    const stored = this.#stored;
    if (stored === undefined) return true;
    const total = sum(loads.values());
    const isChanged = (now: number, before: number | undefined): boolean =>
      before === undefined || Math.abs(now - before) > CHANGE_MIN * total;
    if (isChanged(total, sum(stored.loads.values())) || Math.abs(rest - (stored.rest ?? 0)) > CHANGE_MIN * rest)
      return true;
    return [...loads].some(([id, load]) => isChanged(load, stored.loads.get(id) ?? stored.rest));
  }
}
