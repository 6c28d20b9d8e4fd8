// The pages of a key move in a standby. A page is a batch at a revision that the source has not used (rule Y4 of
// docs/design/standby.md).

import { ChangeBatch } from '../../../proto/gen/changes.js';
import { EventType, KeyValue } from '../../../proto/gen/kv.js';
import type { RoutingTable } from '../../../proto/gen/routing.js';
import { TxnMove, TxnMoving } from '../../../proto/gen/txn.js';
import { type GroupHandle, PeerMethod } from '../../multiraft/group-handle.js';
import { revisionOfEvent } from '../../mvcc/format/standby-commands.js';
import { stampOf } from '../../mvcc/tables/routing-stamp.js';
import { pastOf, sourcePartitions, tableAfterChange, tableAfterPage } from '../../placement/migration/key-move.js';
import type { Router } from '../../placement/routing/router-types.js';
import { mergePage } from '../../txn/key-moves.js';
import type { RoutedBatch } from './batch-parts.js';

/** The next page of a standby at the revision `after`. A page without keys needs no revision. */
export async function nextPage(router: Router, after: number): Promise<{ batch: RoutedBatch; route: RoutingTable }> {
  const { table, slots, next } = router.routes.view;
  const sources = sourcePartitions(table, slots, next);
  const request = TxnMove.encode({ plannedOn: stampOf(table, 0) });
  const read = async (id: number): Promise<TxnMoving> =>
    TxnMoving.decode(await (router.groups[id - 1] as GroupHandle).callLeader(PeerMethod.standbyLeaving, request));
  const { keys, end } = mergePage(sources, await Promise.all(sources.map(read)));
  const revision = keys.length > 0 ? after + 1 : after;
  const moved = { came: revision, sub: 0 };
  const events = keys.flatMap(({ kv, from, to }) => [
    {
      ...moved,
      partition: from,
      type: EventType.DELETE,
      kv: { ...KeyValue.empty(), key: kv.key, modRevision: revision },
    },
    { ...moved, partition: to, type: EventType.PUT, kv },
  ]);
  const route =
    end === undefined
      ? tableAfterChange(table, pastOf(table, slots, next, revision))
      : { ...tableAfterPage(table, end, keys.length), throttled: false };
  return { batch: { ...ChangeBatch.empty(), after, revision, events }, route };
}

/** The longest run of revisions in (`after`, `until`] without events, and the number of events before it. */
export function longestGap({ after, revision, events }: ChangeBatch): { after: number; until: number; index: number } {
  let longest = { after, until: after, index: 0 };
  let last = after;
  for (const [index, next] of [...events.map(revisionOfEvent), revision + 1].entries()) {
    if (next - 1 - last > longest.until - longest.after) longest = { after: last, until: next - 1, index };
    last = next;
  }
  return longest;
}
