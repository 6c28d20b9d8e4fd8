// `kvctl service history`.

import type { Client } from '../../../../src/client/index.js';
import type { CellEvent } from '../../../../src/client/recipes/service/status/events.js';
import { readHistory } from '../../../../src/client/recipes/service/status/history.js';
import { historyReaderOf } from '../../../../src/client/recipes/service/status/replay.js';
import { keysOf } from '../../../../src/client/recipes/service/stored/keys.js';
import { Code, RpcError } from '../../../../src/errors.js';
import type { ReportRecord } from '../../output/report.js';
import { listLimit } from '../../syntax/list-limit.js';
import { formatTime, type Point, pointFlag } from '../../syntax/point-in-time.js';
import { fail, onRecipe, print, warnOf } from './command.js';
import { cellOf } from './service.js';
import { openService } from './service-access.js';

/** The default span on etcd, which cannot tell where the last minutes begin. */
const ETCD_REVISIONS = 10_000;
const NO_TIMES = 'the server is etcd, which does not record times';

/** The first revision after `timeMs`. Undefined if the server records no times. */
async function revisionAfter({ time }: Client, timeMs: number): Promise<number | undefined> {
  try {
    // A time before the store's record of times selects the whole history.
    return ((await time.revisionAt(timeMs))?.revision ?? 0) + 1;
  } catch (error) {
    if (error instanceof RpcError && error.code === Code.unimplemented) return undefined;
    throw error;
  }
}

/** A stored due time may be beyond the range of dates. */
const timeText = (ms: number | undefined): string =>
  ms === undefined ? '' : Number.isNaN(new Date(ms).getTime()) ? String(ms) : formatTime(ms);

const recordOf = (event: CellEvent): ReportRecord =>
  Object.entries({
    time: timeText(event.timeMs),
    revision: event.revision,
    event: event.kind,
    name: event.name,
    aliases: event.aliases?.join(', ') ?? '',
    id: event.id,
    value: event.value ?? '',
    error: event.error ?? '',
    failures: event.failures ?? 0,
    due: timeText(event.dueMs),
    former_due: timeText(event.formerDueMs),
  });

/** The table cuts a long cell, so the value comes last. */
export function summaryOf(event: CellEvent): ReportRecord {
  const { timeMs, revision, kind, name, aliases, id, value, error, failures = 0, dueMs } = event;
  const details = [
    aliases === undefined ? '' : `also named ${aliases.join(' and ')}`,
    // The failed tick of a timer that repeats has an error, but counts no attempts.
    failures === 0 ? '' : `attempt ${failures}`,
    dueMs === undefined ? '' : `${error === undefined ? 'due' : 'next'} ${timeText(dueMs)}`,
    error ?? value ?? '',
  ];
  return Object.entries({
    time: timeText(timeMs),
    revision,
    event: kind,
    name,
    id,
    details: details.filter(Boolean).join(', '),
  });
}

export const history = onRecipe(async (target) => {
  const { context, client } = target;
  const cell = cellOf(target);
  const since: Point = pointFlag('--since', context.options<{ since: string }>().since);
  const access = await openService(target);
  const keys = keysOf(access.layout, cell);
  const after = await revisionAfter(client, 'timeMs' in since ? since.timeMs : 0);
  const last = (await client.kv.prefix(keys.calls, { keysOnly: true, limit: 1 })).header?.revision ?? 0;
  const first = 'revision' in since ? since.revision : (after ?? Math.max(1, last - ETCD_REVISIONS + 1));
  if ('revision' in since && first > last + 1)
    fail(`--since=${first} is in the future: the cluster is at revision ${last}`);
  if (after === undefined) {
    if ('revision' in since) warnOf(NO_TIMES);
    else if (context.isGiven('since')) fail(`${NO_TIMES}: give --since a revision`);
    else warnOf(`${NO_TIMES}, so the list begins at revision ${first}; --since takes another revision`);
  }

  const reader = historyReaderOf(access, { isEtcd: after === undefined, timeoutMs: context.global.commandTimeout });
  const found = await context.whileWatching(readHistory(reader, keys, { first, last }, listLimit(context)));
  const { events, omitted, compactedRevision } = found;
  if (omitted > 0) warnOf(`the list leaves out the ${omitted} oldest events; --limit=0 prints all`);
  await print(context, 'No events.', {
    title: 'events',
    records: events.map(recordOf),
    summary: events.map(summaryOf),
  });
  if (compactedRevision === undefined) return;
  const timeMs = await reader.timeOf(compactedRevision);
  const when = timeMs === undefined ? '' : ` (${timeText(timeMs)})`;
  const cut = `the list is incomplete: the history up to revision ${compactedRevision}${when} is compacted`;
  if (context.isGiven('since')) fail(cut);
  warnOf(cut);
});
