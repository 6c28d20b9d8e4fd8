// How often failed work is tried, and how long it pauses in between. Sends, timers, jobs, saga steps and outboxes share this policy.

import { atLeast, type Fields, type Kind } from '../../base/arguments.js';
import { delay } from './delays.js';

/** The pauses between attempts. Each lasts from half of its limit to all of it, so that work which failed together spreads out. */
export interface RetryDelayOptions {
  /** The longest pause before the first retry. That limit doubles with each attempt. Default: 1,000. */
  readonly retryDelayMs?: number;
  /** The limit stops doubling here. Default: 64 times `retryDelayMs`, or 256 times for a service. */
  readonly retryDelayMsMax?: number;
}

export interface RetryOptions extends RetryDelayOptions {
  /** How often a step or compensation of a saga, or a send or timer of a service, is tried. Default: 5 for a saga, 12 for a service. */
  readonly attemptsMax?: number;
}

export type RetryDelays = Required<RetryDelayOptions>;
export type RetryPolicy = Required<RetryOptions>;

const RETRY_DELAY_MS_DEFAULT = 1_000;
const GROWTH_MAX_DEFAULT = 64;
/** A higher power of two is infinite, and a delay of 0 times that is no number. */
const DOUBLINGS_MAX = 1_023;

export const attemptLimit: Kind = atLeast(1);
export const retryDelayOptions: Fields<RetryDelayOptions> = { retryDelayMs: delay, retryDelayMsMax: delay };
export const retryOptions: Fields<RetryOptions> = { attemptsMax: attemptLimit, ...retryDelayOptions };

/** Fills in the defaults. Without `retryDelayMsMax`, the pauses grow to `growthMax` times the first. */
export function retryDelaysOf(options: RetryDelayOptions, growthMax = GROWTH_MAX_DEFAULT): RetryDelays {
  const { retryDelayMs = RETRY_DELAY_MS_DEFAULT, retryDelayMsMax = retryDelayMs * growthMax } = options;
  return { retryDelayMs, retryDelayMsMax };
}

/** Fills in the defaults of a recipe that also limits the attempts. */
export const retryPolicyOf = (
  options: RetryOptions,
  defaults: { readonly attemptsMax: number; readonly growthMax?: number },
): RetryPolicy => ({
  attemptsMax: options.attemptsMax ?? defaults.attemptsMax,
  ...retryDelaysOf(options, defaults.growthMax),
});

/** The pause after the failure of an attempt. The first attempt is 1, and `random` is a number from 0 to 1. */
export function delayAfter({ retryDelayMs, retryDelayMsMax }: RetryDelays, attempt: number, random: number): number {
  const doublings = Math.min(Math.max(attempt - 1, 0), DOUBLINGS_MAX);
  return Math.min(retryDelayMsMax, retryDelayMs * 2 ** doublings) * (0.5 + random / 2);
}
