// A replica's log and applied state are in two stores without a common commit. A change to both is decided by one
// durable write. If the node crashes before the second write, the next start completes it:
//
// | change | deciding write | second write |
// | --- | --- | --- |
// | install a snapshot | the state switches to its next generation | the log restarts after the snapshot |
// | discard the replica | the log is emptied and names the next generation | the state switches to that empty one |
//
// The log records the state generation that it continues. The store with the newer generation wins, so nothing is
// inferred from indexes, which can be the same for an old and a new state. Term and vote are in the log store; they
// survive both changes and are never rolled back.

import { CorruptionError, DAMAGE_REMEDY } from '../../errors.js';
import { NO_CONF } from '../../raft/conf-change.js';
import { type ConfState, type HardState, NO_NODE } from '../../raft/raft-types.js';
import type { GroupLog, GroupState, LogWrite } from '../../storage/storage-types.js';

const written = (log: GroupLog, write: LogWrite): Promise<void> => new Promise((done) => log.submit(write, true, done));

/** Removes the log and the state. `hardState` is the hard state to keep; undefined leaves it unchanged. */
export async function giveUp(log: GroupLog, state: GroupState, hardState: HardState | undefined): Promise<void> {
  const snapshot = { index: 0, term: 0, id: 0, confState: NO_CONF, generation: state.generation + 1 };
  await written(log, { entries: [], hardState, snapshot });
  await state.replace().finish({ index: 0, term: 0 });
}

/**
 * Completes an interrupted discard. Call it before the state is used: a replica that has lost its entries must not vote
 * using the configuration in its old state (M12 of docs/design/rules.md).
 */
export async function finishDiscard(log: GroupLog, state: GroupState): Promise<void> {
  if (!log.isDiscarded) return;
  const { generation } = log.snapshot();
  // A snapshot was installed after the discard, and takes precedence.
  if (generation !== undefined && state.generation > generation) return;
  if (state.generation === generation && state.appliedIndex === 0) return;
  // Logs of releases that record no state generation do not show whether the state is newer than the discard.
  // Discarding again is safe, because a snapshot can be resent.
  await giveUp(log, state, undefined);
}

/**
 * Throws CorruptionError if the state has lost writes that the log cannot replay. Call it before the state is used: the
 * segments of those writes look like the remains of a crash and would be removed, although a rescue needs them.
 */
export function checkNotBehind(log: GroupLog, { appliedIndex: index }: GroupState): void {
  if (index < log.firstIndex - 1) {
    const what = `the applied state ends at entry ${index}, the log begins at ${log.firstIndex}: entries between them are lost`;
    throw new CorruptionError('member/state', -1, what, DAMAGE_REMEDY);
  }
}

export interface ReconcileOptions {
  readonly log: GroupLog;
  readonly state: GroupState;
  readonly confState: ConfState;
  /** True if the log is written without fsync, so a power failure may have truncated it. */
  readonly mayLoseEnd: boolean;
}

/**
 * Checks that the applied position is within the log, and restarts the log after a newly installed snapshot. Rejects
 * with CorruptionError.
 */
export async function reconcile({ log, state, confState, mayLoseEnd }: ReconcileOptions): Promise<void> {
  const { appliedIndex: index, appliedTerm: term, generation } = state;
  checkNotBehind(log, state);
  const logTerm = log.term(index);
  const known = log.snapshot().generation;
  if (logTerm === term) {
    // Record which generation of the state the log continues (each snapshot starts a new one), so that a truncated log
    // can later be distinguished from one that a snapshot has overtaken.
    if (known === undefined) await log.continueFromGeneration(generation);
    return;
  }
  const isInstalled = known === undefined || generation > known;
  if (!isInstalled && !(mayLoseEnd && index > log.lastIndex)) {
    const what =
      logTerm === undefined
        ? `the log ends at entry ${log.lastIndex}, but entries up to ${index} are applied: its end is lost`
        : `entry ${index} has term ${logTerm} in the log and ${term} in the applied state`;
    throw new CorruptionError('member/log', -1, what, DAMAGE_REMEDY);
  }
  // A newer term came with the snapshot. This replica has not voted or responded in it, or the term would be on disk.
  const hardState = log.hardState.term < term ? { term, vote: NO_NODE, commit: index } : undefined;
  // Any later entries are from deposed leaders, because the core does not install a snapshot of an entry that it
  // already has.
  await written(log, { entries: [], hardState, snapshot: { index, term, confState, id: 0, generation } });
}
