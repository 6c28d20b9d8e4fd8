// Checks that queries, peeks and followers have seen only what the history of the store has.

import assert from 'node:assert/strict';
import type { Commit, EraChange, Histories } from './history-types.js';
import { coinsOf } from './keys.js';
import { COINS, type Follower, type Records, type Run, type Seen, UNUSED_CELL } from './records.js';

/** Whether the keys of `seen` had those values together, at revision `first` or later. */
function hasHad(history: readonly EraChange[], seen: Seen, first: number): boolean {
  const differing = new Set([...seen].flatMap(([key, value]) => (value === undefined ? [] : key)));
  let revision = 0;
  for (const change of history) {
    if (!seen.has(change.key)) continue;
    // The state so far has lasted until just before this change.
    if (change.revision > revision && change.revision > first && differing.size === 0) return true;
    revision = change.revision;
    if (seen.get(change.key)?.toString() === change.value) differing.delete(change.key);
    else differing.add(change.key);
  }
  return differing.size === 0;
}

/** `history` and `commits` are those after `era` restores. Throws at the first anomaly. */
export function checkQueries(
  records: Records,
  era: number,
  history: readonly EraChange[],
  commits: ReadonlyMap<Run, Commit>,
): void {
  const written = history.find(({ key }) => key.includes(UNUSED_CELL));
  assert(written === undefined, `a query has written ${written?.key}`);
  const calls = [...records.calls.values()];
  for (const query of records.queries) {
    if (query.era !== era || records.spansRestore(query)) continue;
    const { start, cell, seen, startRevision } = query;
    const acknowledged = calls.map(
      ({ run, end }) => (run !== undefined && end < start && commits.get(run)?.revision) || 0,
    );
    const first = Math.max(startRevision, ...acknowledged);
    if (hasHad(history, seen, first)) continue;
    const fault = hasHad(history, seen, 0) ? `is from before revision ${first}` : 'the store has never had';
    assert.fail(`query ${start} has seen a state of ${cell} that ${fault}`);
  }
}

interface Peek {
  readonly run: Run;
  readonly seen: Seen;
  /** The runs of its commit have higher numbers. */
  readonly after: number;
  /** The value of a key at this step of the commit. */
  currentValue(key: string): string | undefined;
}

/** A peek shows a state that its cell has had, overlaid with what its commit has read and written so far. */
export function checkPeek(records: Records, histories: Histories, { run, seen, after, currentValue }: Peek): void {
  const steps = [...records.runs.values()]
    .filter(({ number, call }) => call.cell === run.call.cell && number > after && number <= run.number)
    .flatMap((one) => one.steps);
  const isUsed = (key: string): boolean =>
    steps.some((step) => (step.kind === 'scan' ? key.startsWith(step.prefix) : 'key' in step && step.key === key));
  const copied = new Map([...seen].filter(([key, value]) => value?.toString() !== currentValue(key) || !isUsed(key)));
  // A copy may still be from before a restore.
  if (histories.slice(0, run.era + 1).some((history) => hasHad(history, copied, 0))) return;
  assert.fail(`run ${run.number} has peeked at a state that the store has never had`);
}

/** Each coin is in exactly one cell. */
export function checkCoins({ cells }: Records, revision: number, exists: (key: string) => boolean): void {
  for (const coin of COINS) {
    const holders = cells.filter((cell) => exists(coinsOf(cell) + coin));
    assert(holders.length === 1, `at revision ${revision}, the ${coin} coin is in the cells [${holders}]`);
  }
}

/** The values that a key has had from revision `first` on. */
function versionsOf(history: readonly EraChange[], key: string, first: number): (string | undefined)[] {
  const changes = history.filter((change) => change.key === key);
  const initial = changes.findLast(({ revision }) => revision <= first);
  return [initial?.value, ...changes.filter(({ revision }) => revision > first).map(({ value }) => value)];
}

function checkFollower(
  records: Records,
  histories: Histories,
  { key, start, startRevision, era, values }: Follower,
): void {
  const versions = histories.slice(era).flatMap((history, i) => versionsOf(history, key, i === 0 ? startRevision : 0));
  const yielded = values.map((value) => value?.toString());
  const what = `follower ${start} of ${key} has yielded [${yielded}] of [${versions}]`;
  let next = 0;
  for (const [i, value] of yielded.entries()) {
    const at = versions.indexOf(value, next);
    const isRestored = era < records.era;
    // The end of the history before a restore is not observed.
    if (isRestored && !histories.some((history) => versionsOf(history, key, 0).includes(value))) continue;
    assert(at >= 0, what);
    // A missing value has no identity, so it may be any of several versions.
    const isPlaced = yielded.slice(0, i).some((earlier) => earlier !== undefined);
    assert(at === next || !isPlaced || isRestored || records.hasCompacted, `${what}, which omits a change`);
    next = at + 1;
  }
}

/** Each follower has yielded committed values in their order. Only a compaction or a restore lets it omit some. */
export function checkFollowers(records: Records, histories: Histories): void {
  for (const follower of records.followers) checkFollower(records, histories, follower);
}
