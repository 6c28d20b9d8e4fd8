// Checks that the commits agree with what the callers were told, and with the order of their calls.

import assert from 'node:assert/strict';
import type { Commit } from './history-types.js';
import { type Call, hasSameId, RESULT_MS, type Records, type Run } from './records.js';

/**
 * An error that denies an effect does so for the call itself, and for the earlier ones with its ID: those that had ended or
 * taken effect before it began, unless their result may have expired.
 */
function checkDenial(denied: Call, commits: ReadonlyMap<Run, Commit>): void {
  for (const [{ call }, { revision, hasThrown }] of commits) {
    if (hasThrown || !hasSameId(call, denied)) continue;
    assert(call !== denied, `call ${call.start} has taken effect, although its error denies that`);
    // A send may wait for long after its acknowledgement, and the error of one says nothing about other calls.
    if (denied.kind === 'send') continue;
    const isEarlier = (call.kind === 'call' && call.end < denied.start) || revision <= denied.startRevision;
    assert(
      !isEarlier || denied.endMs >= call.startMs + RESULT_MS,
      `call ${call.start} has taken effect, although its repetition ${denied.start} was told: ${denied.error}`,
    );
  }
}

/** `commits` are those of the history after `era` restores. Throws at the first anomaly. */
export function checkOutcomes(records: Records, era: number, commits: ReadonlyMap<Run, Commit>): void {
  const all = [...records.calls.values()];
  const calls = all.filter((call) => call.era === era && !records.spansRestore(call));
  const revisionOf = ({ run }: Call): number => (run && commits.get(run)?.revision) ?? 0;

  for (const call of calls) {
    const { start, run, outcome } = call;
    if (outcome === 'no effect') checkDenial(call, commits);
    if (run === undefined) continue;
    assert(hasSameId(run.call, call), `call ${start} has got the result of call ${run.call.start}`);
    const commit = commits.get(run);
    // Of the runs for one ID in one commit, only the last leaves its result in the store.
    const mayBeReplaced =
      outcome === 'no effect' && call.isDirect && all.some((other) => other !== call && hasSameId(other, call));
    if (commit === undefined && mayBeReplaced) continue;
    assert(commit !== undefined, `call ${start} has got the result of run ${run.number}, which was not committed`);
    assert(commit.hasThrown === (outcome === 'no effect'), `call ${start} misreports run ${run.number}`);
    // A repeated call may get an old result, but not an old error.
    if (run.call !== call && !commit.hasThrown) continue;
    const overtaken = calls.find((other) => other.end < start && revisionOf(other) >= commit.revision);
    assert(
      overtaken === undefined,
      `call ${start} began after call ${overtaken?.start} had ended, but was not committed after it`,
    );
  }
}
