// How many positional arguments a command takes. The table of commands declares it, and `main` checks it.

import { refuse } from './exit.js';
import { warn } from './text.js';

interface ArgumentCount {
  readonly min: number;
  readonly max: number;
  /** The message for any other number. Commands that etcdctl also has use its wording. */
  readonly problem: string;
}

/**
 * - `any`: the command accepts any number, or parses them itself because their syntax depends on flags or is shared with
 *   the lines of `txn` and `watch`.
 * - `ignored`: the command takes none, but only warns, because etcdctl accepts them.
 */
export type Arguments = ArgumentCount | 'any' | 'ignored';

export const between = (min: number, max: number, problem: string): Arguments => ({ min, max, problem });
export const exactly = (count: number, problem: string): Arguments => between(count, count, problem);
export const atMost = (max: number, problem: string): Arguments => between(0, max, problem);
export const atLeast = (min: number, problem: string): Arguments => between(min, Number.POSITIVE_INFINITY, problem);
export const none = (problem: string): Arguments => exactly(0, problem);

/** Throws ExitError unless `command` accepts as many arguments as are given. */
export function checkArguments(
  command: string,
  given: readonly string[],
  declared: Arguments = none(`${command} command accepts no arguments`),
): void {
  if (declared === 'any') return;
  if (declared === 'ignored') {
    if (given.length > 0) warn('this command takes no arguments; they are ignored, as in etcdctl');
  } else if (given.length < declared.min || given.length > declared.max) refuse(declared.problem);
}
