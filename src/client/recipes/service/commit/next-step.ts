// What a cell does after each outcome of a commit. It is a pure function, and docs/design/services.md has it as a table.

import { WRITES_PER_TXN_MAX } from '../../../base/limits.js';

/** A call fails after this many commits of its own. The first refusal may be due to its result's lease. */
export const CONFLICTS_MAX = 20;
export const REFUSALS_MAX = 2;

export type Outcome =
  /** The calls have taken effect. */
  | 'committed'
  /** Something that the calls have read has changed, or one of them was withdrawn. */
  | 'conflict'
  /** The ownership has ended, which the worker is about to learn. */
  | 'guardFailed'
  /** The commit has failed for a reason that is no outage, and that one of the calls may have caused. */
  | 'refused'
  /** A full store or quota has refused a lone direct call, and no earlier commit of its ID can still take effect. */
  | 'directCallRefused'
  /** A send or a timer has met an outage in its reads, or in a commit that uses keys outside the lane. */
  | 'otherKeysFailed'
  /** The failure of a lone send or timer cannot be stored, although the store is neither full nor unavailable. */
  | 'failureNotStored'
  /** The store is unavailable or has not responded, or not even errors can be stored. No call is the cause. */
  | 'storeFailed'
  /** The worker has lost the lane. */
  | 'cancelled';

export type Action =
  /** Give the calls their results, and wait until memory has the commit. */
  | 'answer'
  /** Read the compared keys and the calls' results, and wait until memory has the changes. */
  | 'catchUp'
  /** The same after a short pause. */
  | 'pauseAndCatchUp'
  /** Begin the next commit at once. */
  | 'retry'
  /** Give the call the refusal, without storing it. */
  | 'passOnRefusal'
  /** Report the error, and let the cell's other calls pass the send for a while. */
  | 'setAside'
  /** Report the error, and wait. */
  | 'backOff'
  /** Report the error, and find out whether the cell's own keys are available. If they are, calls may pass the sends and timers. */
  | 'stall'
  /** Leave the waiting calls to the next owner. */
  | 'stop';

/** All that a cell carries from one commit to the next. */
export interface Pace {
  /** The most calls in the next commit. */
  readonly callsMax: number;
  /** Conflicts since the last successful commit. */
  readonly conflicts: number;
}

export const FULL_PACE: Pace = { callsMax: WRITES_PER_TXN_MAX, conflicts: 0 };

export type Charge = 'conflict' | 'refusal';

export interface Step {
  readonly action: Action;
  readonly pace: Pace;
  /** Set if the commit had one call, and counts against it. That call fails at the limit for that kind. */
  readonly charge?: Charge;
}

/** `calls` is the number of calls in the commit. */
export function nextStep(pace: Pace, outcome: Outcome, calls: number): Step {
  // Halving leaves the call that makes its commits fail alone.
  const halved: Pace = { ...pace, callsMax: Math.max(1, Math.ceil(calls / 2)) };
  const isAlone = calls === 1;
  switch (outcome) {
    case 'committed':
      return { action: 'answer', pace: { ...FULL_PACE, callsMax: Math.min(FULL_PACE.callsMax, 2 * pace.callsMax) } };
    case 'conflict':
      if (pace.conflicts === 0) return { action: 'catchUp', pace: { ...pace, conflicts: 1 } };
      return {
        action: 'pauseAndCatchUp',
        pace: { ...halved, conflicts: pace.conflicts + 1 },
        ...(isAlone && { charge: 'conflict' }),
      };
    case 'refused':
      return { action: 'retry', pace: halved, ...(isAlone && { charge: 'refusal' }) };
    case 'directCallRefused':
      return { action: 'passOnRefusal', pace: halved };
    case 'otherKeysFailed':
      // A call would be withdrawn at its deadline, but a send would block the cell for the whole outage.
      return { action: 'stall', pace: { ...pace, callsMax: 1 } };
    case 'failureNotStored':
      return { action: 'setAside', pace };
    case 'guardFailed':
    case 'storeFailed':
      return { action: 'backOff', pace };
    case 'cancelled':
      return { action: 'stop', pace };
  }
}
