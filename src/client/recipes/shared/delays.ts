// The delays that a program may choose for its jobs and retries.

import { type Kind, milliseconds } from '../../base/arguments.js';

/** About 30 years, which keeps due times within the digits of a key. */
const DELAY_MS_MAX = 1e12;

export const delay: Kind = {
  takes: `a number of milliseconds from 0 to ${DELAY_MS_MAX}`,
  accepts: (value) => milliseconds.accepts(value) && (value as number) >= 0 && (value as number) <= DELAY_MS_MAX,
};
