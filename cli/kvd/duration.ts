// Values of kvd's duration flags.

import { ConfigError } from '../../src/errors.js';
import { parseDuration } from '../go-values.js';

/** Unlike Go, kvd accepts neither a sign nor the Greek letter mu in place of the micro sign. */
const UNSUPPORTED = /^[+-]|\u03bc/;

/** Returns the value of a duration flag in milliseconds. Throws a ConfigError that names `flag`. */
export function durationFlagMs(flag: string, text: string, examples = '10m, 1h30m or 500ms'): number {
  const ms = parseDuration(Buffer.from(text).toString('latin1'));
  if (typeof ms === 'number' && !UNSUPPORTED.test(text)) return ms;
  throw new ConfigError(`--${flag}: "${text}" is not a duration: write for example ${examples}`);
}

/** Like `durationFlagMs`, but `never` is Infinity. */
export const durationOrNeverMs = (flag: string, text: string): number =>
  text.toLowerCase() === 'never' ? Number.POSITIVE_INFINITY : durationFlagMs(flag, text, '10m, 72h or never');
