// Checks that what `onCall` gets agrees with the runs of the methods, and with the history of the store.

import assert from 'node:assert/strict';
import { Code, RpcError } from '../../../../src/client/index.js';
import type { Commit, EraChange } from './history-types.js';
import { ownerKeyOf } from './keys.js';
import { type Call, hasSameId, type Records, type Report, type Run } from './records.js';

/** It may have withdrawn its call, or left it to expire. Another call with its ID may still have got it a result. */
const mayHaveGivenUp = ({ outcome, startMs, endMs, limitMs }: Call): boolean =>
  outcome === 'unknown' || Math.round(endMs - startMs) >= limitMs;

/** A timer is reported by its name, and a send without an ID by its stamp. */
const isAbout = (report: Report, call: Call): boolean =>
  hasSameId(call, report) || (call.kind === report.kind && call.cell === report.cell && call.name === report.id);

function checkReport(records: Records, commits: ReadonlyMap<Run, Commit>, report: Report): void {
  const { worker, id, error } = report;
  const calls = [...records.calls.values()].filter((call) => isAbout(report, call));
  // The end of the history before a restore is not observed.
  const since = calls[0]?.start ?? 0;
  if (records.restores.some(({ start, end }) => end > since && start < report.at)) return;
  const what = `${worker} has reported ${id} with ${report.runs} runs and ${error ?? 'no error'}`;
  assert(calls.length > 0, `${what}, but nobody has called it`);

  const runs = [...records.runs.values()].filter((run) => isAbout(report, run.call) && run.number < report.at);
  const ownRuns = runs.filter((run) => run.worker === worker);
  assert(report.runs <= ownRuns.length, `${what}, but has run it ${ownRuns.length} times`);
  const isEffective = (run: Run): boolean => commits.get(run)?.hasThrown === false;
  if (error === undefined) assert(runs.some(isEffective), `${what}, but it had not taken effect`);
  else if (error instanceof RpcError && error.message.startsWith('the caller gave up'))
    assert(calls.some(mayHaveGivenUp), `${what}, but no caller has reached its limit`);

  // The other reports of an ID may be those of its other calls, or of the other attempts of a send.
  if (calls.length > 1 || report.kind !== 'call') return;
  const isInDoubt = error instanceof RpcError && error.code === Code.unavailable;
  if (error !== undefined && !isInDoubt) assert(!ownRuns.some(isEffective), `${what}, but has committed it`);
  if (error instanceof RpcError || error === undefined) return;
  const thrower = records.runs.get((error as { code: number }).code);
  assert(thrower === undefined || commits.has(thrower), `${what}, which it has not committed`);
}

/** An owner that still has its lane has reported each call that it has committed, with all its runs. */
function checkCompleteness(
  records: Records,
  commits: ReadonlyMap<Run, Commit>,
  present: ReadonlyMap<string, EraChange>,
): void {
  for (const { call, worker, token, era } of commits.keys()) {
    if (era !== records.era || present.get(ownerKeyOf(call.cell))?.revision !== token) continue;
    const reports = records.reports.filter((report) => report.worker === worker && isAbout(report, call));
    const reported = reports.reduce((sum, { runs }) => sum + runs, 0);
    const runs = [...records.runs.values()].filter(
      (run) => run.call === call && run.worker === worker && run.token === token && run.era === era,
    );
    // An evicted cell forgets the runs of the sends and timers that it has yet to commit.
    const mayForget = call.kind !== 'call' && records.memoryBytes !== undefined;
    assert(
      reported >= (mayForget ? 1 : runs.length),
      `${worker} has run call ${call.start} ${runs.length} times, and reported ${reported}`,
    );
  }
}

/** `commits` are those of all histories, and `present` has the keys at the end. Throws at the first anomaly. */
export function checkReports(
  records: Records,
  commits: ReadonlyMap<Run, Commit>,
  present: ReadonlyMap<string, EraChange>,
): void {
  for (const report of records.reports) checkReport(records, commits, report);
  checkCompleteness(records, commits, present);
}
