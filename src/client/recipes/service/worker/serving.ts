// What the cells of one worker share.

import type { GroupAccess } from '../../ownership/context.js';
import type { BugReporter } from './bugs.js';
import type { Call, FinishedCall } from '../cell/call.js';
import type { CellCommits } from '../stored/lane-batcher.js';
import type { Definition } from '../definition.js';
import type { Expiry } from '../stored/expiry.js';
import type { PlaceChecks } from '../method/misplaced.js';
import { RESULT_SECONDS } from '../stored/results.js';
import type { Copies } from '../reads/copies.js';
import type { CallReporter } from './reporter.js';
import type { Waking } from '../sends/waking.js';

export interface Serving extends GroupAccess, Definition {
  readonly expiry: Expiry;
  readonly commits: CellCommits;
  readonly waking: Waking;
  readonly copies: Copies;
  readonly places: PlaceChecks;
  readonly reporter: CallReporter;
  /** The limit for all runs of one call. */
  readonly timeoutMs: number;
  /** Whether idle cells leave the group. */
  readonly removesIdleCells: boolean;
  readonly report: (error: unknown) => void;
  readonly reportBug: BugReporter;
  readonly warnOfDeadLetter: (call: Call, cell: string) => void;
  /** It does not throw. */
  readonly onCall: ((call: FinishedCall) => void) | undefined;
}

/** A result takes its lease before its method runs, and must last for RESULT_SECONDS after the commit. */
export const resultLease = ({ expiry, timeoutMs }: Serving): Promise<bigint> =>
  expiry.lease(RESULT_SECONDS + timeoutMs / 1_000);
