// How many positional arguments a command takes. The table of commands declares it, and `main` checks it.

import { refuse } from '../exit.js';

interface ArgumentCount {
  readonly min: number;
  readonly max: number;
  /** The message for any other number. Commands that etcdctl also has use its wording. */
  readonly problem: string;
  /** How many the command uses, if etcdctl accepts more and ignores them. */
  readonly used?: number;
}

/**
 * `any`: the command accepts any number, or parses them itself because their syntax depends on flags or is shared with
 * the lines of `txn` and `watch`.
 */
export type Arguments = ArgumentCount | 'any';

export const between = (min: number, max: number, problem: string): ArgumentCount => ({ min, max, problem });
export const exactly = (count: number, problem: string): ArgumentCount => between(count, count, problem);
export const atMost = (max: number, problem: string): ArgumentCount => between(0, max, problem);
export const atLeast = (min: number, problem: string): ArgumentCount => between(min, Number.POSITIVE_INFINITY, problem);
export const none = (problem: string): ArgumentCount => exactly(0, problem);
export const usingOnly = (used: number, count: ArgumentCount = atLeast(0, '')): ArgumentCount => ({ ...count, used });

/**
 * Throws ExitError if there is an argument after the first `used`. An empty one is accepted, because nothing is lost with
 * it. The message quotes none, because they may be the rest of a password.
 */
export function refuseSurplus(given: readonly string[], used: number): void {
  const extra = given.slice(used).filter((word) => word !== '').length;
  if (extra === 0) return;
  const remedy =
    used === 0
      ? 'this command takes only flags, and a switch takes its value after "="'
      : 'put quotes around a key or value that contains spaces';
  refuse(`${extra} extra ${extra === 1 ? 'argument' : 'arguments'} would be ignored: ${remedy}`);
}

/** Throws ExitError unless `command` accepts as many arguments as are given. */
export function checkArguments(
  command: string,
  given: readonly string[],
  declared: Arguments = none(`${command} command accepts no arguments`),
): void {
  if (declared === 'any') return;
  if (given.length < declared.min || given.length > declared.max) refuse(declared.problem);
  refuseSurplus(given, declared.used ?? declared.max);
}
