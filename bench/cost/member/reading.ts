// How the cost check controls the probe in a member: it sends signals, and the probe writes a file.

import type { Metric } from '../counts.js';

/** Stops a member's clocks. */
export const STOP_CLOCK_SIGNAL = 'SIGUSR2';
/** The first of these signals starts to count, and the next one writes the `Reading`. */
export const READING_SIGNAL = 'SIGWINCH';
/** Only a member that has this environment variable counts its work. */
export const READING_FILE_VARIABLE = 'COST_READING_FILE';
/** A JSON object with values that replace those of `src/limits.ts`. */
export const LIMITS_VARIABLE = 'COST_LIMITS';

export interface FunctionCount {
  readonly url: string;
  readonly name: string;
  /** A place in the function. V8's coverage gives offsets and its stack traces give lines; both start at 0. */
  readonly position: { readonly offset: number } | { readonly line: number };
  readonly count: number;
}

export interface RawCount {
  readonly total: number;
  /** A function can occur more than once. */
  readonly functions: readonly FunctionCount[];
}

/** A member's work between two signals. */
export type Reading = Readonly<Record<Metric, RawCount>>;

const PROBE_FOLDER = new URL('.', import.meta.url).href;

export const isProbe = (url: string): boolean => url.startsWith(PROBE_FOLDER);

/** An allocation is attributed to the innermost function that belongs neither to Node.js nor to the probe. */
export const isServer = (url: string): boolean => url.startsWith('file:') && !isProbe(url);
