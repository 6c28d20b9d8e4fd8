// Makes system calls of real members fail, in one cluster after another, until enough of them have failed.

import type { Site } from '../disk/call-sites.js';
import { diskShim } from '../disk/shim.js';
import { FaultedCluster, type Injection, type Round, type Verdict } from './faulted-cluster.js';
import { FaultPlan } from './plan.js';

/** A lasting fault can fail thousands of calls in one loop, which would end a run that has tested little. */
export const COUNTED_CALLS_MAX = 10;

export interface SyscallOptions {
  /** The run ends once this many calls have failed, as `countedCalls` counts them. */
  readonly failures: number;
  /** No round begins after this time. */
  readonly limitMs?: number | undefined;
  /** The seed of the first cluster. Each further one takes the next. */
  readonly seed: number;
  readonly sites: readonly Site[];
  readonly keep?: string | undefined;
  readonly onRound: (round: Round) => void;
  readonly onVerdict: (verdict: Verdict) => void;
}

export const countedCalls = (injections: readonly Injection[]): number =>
  injections.reduce((sum, { failed }) => sum + Math.min(failed, COUNTED_CALLS_MAX), 0);

/** Rejects if this machine does not support the disk shim, or if the members make none of the calls. */
export async function failSystemCalls(options: SyscallOptions): Promise<void> {
  const shim = await diskShim();
  if (!shim.ok) throw new Error(`system calls cannot be made to fail on this machine: ${shim.why}`);
  const plan = new FaultPlan(options.sites);
  const endMs = performance.now() + (options.limitMs ?? Number.POSITIVE_INFINITY);
  let failures = 0;
  const isOver = (): boolean => failures >= options.failures || performance.now() > endMs;
  for (let { seed } = options; !isOver(); seed++) {
    const cluster = new FaultedCluster({
      library: shim.library,
      seed,
      plan,
      keep: options.keep,
      isOver,
      onRound: (round) => {
        failures += countedCalls(round.injections);
        options.onRound(round);
      },
    });
    options.onVerdict(await cluster.run());
    if (failures === 0) throw new Error('no system call has failed');
  }
}
