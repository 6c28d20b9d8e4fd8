// Checks that a call ends a bounded number of owners, and that no call is blamed for fewer than two.

import assert from 'node:assert/strict';
import type { EraChange } from './history-types.js';
import { callsOf, ownerKeyOf } from './keys.js';
import { type Call, CRASHES_OWNER, type Records } from './records.js';

/** A call fails once this many owners have ended after they inherited it. */
export const INHERITING_OWNERS_MAX = 2;

/** The revision from which a call has waited in the store. A later call with its ID is another one. */
const storedAt = ({ cell, id }: Pick<Call, 'cell' | 'id'>, history: readonly EraChange[]): number | undefined =>
  history.findLast(({ key, value }) => key === callsOf(cell) + id && value !== undefined)?.revision;

function checkBound({ runs }: Records, era: number, history: readonly EraChange[], call: Call): void {
  const revision = storedAt(call, history);
  if (revision === undefined) return;
  const inherited = [...runs.values()].filter((run) => run.call === call && run.era === era && run.token > revision);
  assert(
    inherited.length <= INHERITING_OWNERS_MAX,
    `call ${call.start} has crashed ${inherited.map(({ worker }) => worker)}, which had all inherited it`,
  );
}

/** `before` is the history up to the error that blames the calls with this ID. */
function checkBlame({ calls }: Records, before: readonly EraChange[], cell: string, id: string): void {
  const first = [...calls.values()].find((call) => call.cell === cell && call.id === id) as Call;
  // A restore may have taken the history back behind the start of the call.
  const isLater = ({ era, revision }: EraChange): boolean => era > first.era || revision > first.startRevision;
  const ends = before.filter(
    (change) => change.key === ownerKeyOf(cell) && change.value === undefined && isLater(change),
  );
  assert(ends.length >= INHERITING_OWNERS_MAX, `${id} is blamed for crashes after ${ends.length} owners have ended`);
}

/** `history` is that after `era` restores. Throws at the first anomaly. */
export function checkCrashes(records: Records, era: number, history: readonly EraChange[]): void {
  // A full store may refuse the counts.
  for (const call of records.calls.values())
    if (call.task.kind === 'crash' && !records.mayBeFull) checkBound(records, era, history, call);
  for (const [at, { meaning, value }] of history.entries())
    if (meaning?.kind === 'result' && value?.includes(CRASHES_OWNER))
      checkBlame(records, history.slice(0, at), meaning.cell, meaning.name);
}
