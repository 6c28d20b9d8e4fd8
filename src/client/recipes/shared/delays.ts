// The delays of jobs, messages and steps: those that a program chooses, and those between attempts.

import { type Kind, milliseconds } from '../../base/arguments.js';
import { backoffMs } from '../../base/timing.js';
import type { Space } from './space.js';

/** About 30 years, which keeps due times within the digits of a key. */
const DELAY_MS_MAX = 1e12;
export const RETRY_DELAY_MS_DEFAULT = 1_000;
const RETRY_DELAY_FACTOR_MAX = 64;

export const delay: Kind = {
  takes: `a number of milliseconds from 0 to ${DELAY_MS_MAX}`,
  accepts: (value) => milliseconds.accepts(value) && (value as number) >= 0 && (value as number) <= DELAY_MS_MAX,
};

export const retryDelayOf = ({ environment }: Space, attempt: number, firstMs: number): number =>
  backoffMs(environment, attempt - 1, firstMs, firstMs * RETRY_DELAY_FACTOR_MAX);
