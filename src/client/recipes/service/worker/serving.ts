// What the lanes and cells of one worker share.

import type { CompareInit } from '../../../../../proto/gen/rpc.js';
import type { GroupAccess } from '../../ownership/context.js';
import type { OwnedResource } from '../../ownership/owned.js';
import type { Call, FinishedCall } from '../cell/call.js';
import type { Doubts } from '../cell/doubts.js';
import type { SharedCommits } from '../commit/shared-commits.js';
import type { Definition } from '../definition.js';
import type { FormerUses } from '../deploy/running.js';
import type { PlaceChecks } from '../method/misplaced.js';
import type { Memory } from '../reads/memory.js';
import type { Expiry } from '../stored/expiry.js';
import type { CellKeys, LaneKeys } from '../stored/keys.js';
import type { LaneReads } from '../stored/lane-batcher.js';
import { RESULT_SECONDS } from '../stored/results.js';
import type { Budget, Resident } from './budget.js';
import type { BugReporter } from './bugs.js';
import type { Gathering } from './gathering.js';
import type { LaneWatch } from './lane-watch.js';
import type { Places } from './places.js';
import type { CallReporter } from './reporter.js';

export interface Serving extends GroupAccess, Definition {
  readonly budget: Budget;
  readonly gathering: Gathering;
  readonly formerUses: FormerUses;
  readonly expiry: Expiry;
  readonly reads: LaneReads;
  readonly commits: SharedCommits;
  readonly places: PlaceChecks;
  readonly reporter: CallReporter;
  /** The limit for all runs of one call. */
  readonly timeoutMs: number;
  /** A state that any cell of the group has had. It may keep changing. */
  readonly recent: (keys: CellKeys) => Memory | Promise<Memory>;
  /** Returns a larger number each time, which orders the sends and timers that methods make. */
  readonly nextOrder: () => number;
  readonly report: (error: unknown) => void;
  readonly reportBug: BugReporter;
  readonly warnOfDeadLetter: (call: Call, cell: string) => void;
  /** It does not throw. */
  readonly onCall: ((call: FinishedCall) => void) | undefined;
}

/** A lane as its cells see it. */
export interface LaneAccess {
  readonly serving: Serving;
  readonly resource: OwnedResource;
  readonly keys: LaneKeys;
  /** The guard of its ownership. */
  readonly guards: readonly [CompareInit];
  /** When the worker has acquired the lane. */
  readonly began: { readonly atMs: number; readonly wallMs: number };
  /** The cells for which a commit without a response may have changed the timers, or may still do so. */
  readonly unsureCells: Set<string>;
  /** They outlast the cells, which may be unloaded meanwhile. */
  readonly doubts: Doubts;
  readonly watch: LaneWatch;
  readonly places: Places;
  /** Drops a cell that has neither memory nor work, unless another object has taken its name since it was last dropped. */
  forget(name: string, cell: Resident): void;
  /** Runs a cell's work in the async context of the lane, not in that of the direct call or the peek that has caused it. */
  readonly inContext: <T>(action: () => T) => T;
}

/** A result takes its lease before its method runs, and must last for RESULT_SECONDS after the commit. */
export const resultLease = ({ expiry, timeoutMs }: Serving): Promise<bigint> =>
  expiry.lease(RESULT_SECONDS + timeoutMs / 1_000);
