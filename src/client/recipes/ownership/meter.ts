// Measures the loads of one worker's resources, and decides when they are worth reporting.

import { LOAD_MAX, type LoadReport } from './records.js';

/** Counts are averaged over as many samples as it takes to know the worker's load to this fraction. */
const NOISE_WANTED = 0.015;
/** The largest weight of the past in the average, which then spans about 20 samples. */
const KEPT_MAX = 0.95;
/** The weight of the past in the short average. */
const KEPT_SHORT = 0.6;
/** The two averages of a resource show a change if they differ by this many standard errors. */
const CHANGE_ERRORS = 2.5;
/** If such changes add up to this fraction of a worker's load, all its averages start again. */
const SHIFT_MIN = 0.1;
/** The most samples for which a resource that has just arrived is left out of the reports. */
const SETTLED_SAMPLES_MAX = 4;
/** After this many samples without a count, the average is 0. Otherwise it would shrink, and be reported, for hours. */
const IDLE_SAMPLES_MAX = 60;
/** A report is written if the total, or one resource's load, has changed by this fraction of the total. */
const CHANGE_MIN = 0.02;
/** A report lists the heaviest resources that fit into about this size. */
const REPORT_BYTES_MAX = 64 * 1_024;
const ENTRY_BYTES = 12;

const rounded = (load: number): number => Math.min(LOAD_MAX, Number(load.toPrecision(3)));
const sum = (numbers: Iterable<number>): number => [...numbers].reduce((total, one) => total + one, 0);

/** Sums over all samples, in which older ones weigh less. */
class Average {
  #amount = 0;
  #seconds = 0;
  /** These two use the squares of the samples' weights, as a variance does. */
  #squares = 0;
  #squaredSeconds = 0;

  get rate(): number {
    return this.#amount / this.#seconds;
  }

  /** The variance of `rate`. */
  get variance(): number {
    return this.#squares / this.#seconds ** 2;
  }

  add(amount: number, squares: number, seconds: number, kept: number): void {
    this.#amount = this.#amount * kept + amount;
    this.#seconds = this.#seconds * kept + seconds;
    this.#squares = this.#squares * kept ** 2 + squares;
    this.#squaredSeconds = this.#squaredSeconds * kept ** 2 + seconds;
  }

  /** The variance that this average would have if the requests were those of `other`. */
  varianceAt(other: Average): number {
    return ((other.#squares / other.#squaredSeconds) * this.#squaredSeconds) / this.#seconds ** 2;
  }

  copy(other: Average): void {
    this.#amount = other.#amount;
    this.#seconds = other.#seconds;
    this.#squares = other.#squares;
    this.#squaredSeconds = other.#squaredSeconds;
  }

  forgetCounts(): void {
    this.#amount = 0;
    this.#squares = 0;
  }
}

/** The load of one acquisition. It reports a long average, and compares that with a short one to notice a change. */
export class Meter {
  isUsed = false;
  /** The amounts since the last sample, and their squares, which estimate the variance of independent arrivals. */
  counted = 0;
  squares = 0;
  samples = 0;
  #level = 0;
  #sampledMs: number;
  readonly #long = new Average();
  readonly #short = new Average();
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

  get load(): number {
    return this.#level + this.#long.rate;
  }

  get variance(): number {
    return this.#long.variance;
  }

  /** How much the load has recently changed, or 0 if chance explains the difference. */
  get change(): number {
    const difference = Math.abs(this.#short.rate - this.#long.rate);
    const variance = Math.max(this.#short.variance, this.#short.varianceAt(this.#long));
    return difference > CHANGE_ERRORS * Math.sqrt(variance) ? difference : 0;
  }

  /** Returns undefined until the meter has run for `leastMs`. `kept` is the weight of the earlier samples. */
  sample(nowMs: number, leastMs: number, kept: number): { load: number; variance: number } | undefined {
    if (this.samples === 0 && nowMs - this.#sampledMs < leastMs) return undefined;
    const seconds = Math.max(1, nowMs - this.#sampledMs) / 1_000;
    this.#long.add(this.counted, this.squares, seconds, kept);
    this.#short.add(this.counted, this.squares, seconds, Math.min(kept, KEPT_SHORT));
    this.#idleSamples = this.counted > 0 ? 0 : this.#idleSamples + 1;
    if (this.#idleSamples >= IDLE_SAMPLES_MAX) for (const average of [this.#long, this.#short]) average.forgetCounts();
    this.#sampledMs = nowMs;
    this.counted = 0;
    this.squares = 0;
    this.samples++;
    return { load: this.load, variance: this.variance };
  }

  /** Drops all but the recent past. */
  restart(): void {
    this.#long.copy(this.#short);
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
    const sampled = [...meters].filter(([, meter]) => meter.sample(nowMs, this.#everyMs / 2, kept) !== undefined);
    const total = sum(sampled.map(([, { load }]) => load));
    // A large change rarely affects only the resources that are busy enough to show it.
    const hasShifted = sum(sampled.map(([, { change }]) => change)) > SHIFT_MIN * total;
    const loads: [string, number][] = [];
    let variance = 0;
    const settled = Math.min(SETTLED_SAMPLES_MAX, 1 / (1 - kept));
    const hasSettled = sampled.some(([, { samples }]) => samples >= settled);
    for (const [id, meter] of sampled) {
      if (hasShifted || meter.change > 0) meter.restart();
      // The coordinator still has the previous owner's average, which is better than a few counts.
      if (hasSettled && meter.samples < settled && seen > 0) continue;
      loads.push([id, rounded(meter.load)]);
      variance += meter.variance;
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
