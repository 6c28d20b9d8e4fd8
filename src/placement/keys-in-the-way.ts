// How many keys a change of the routing rules would move: what a partition finds, and all of them together.

import {
  RoutingFollow,
  RoutingFollowed,
  type RoutingFollowedInit,
  type RoutingTable,
} from '../../proto/gen/routing.js';
import { EMPTY } from '../../proto/wire.js';
import { errors } from '../errors.js';
import { limits } from '../limits.js';
import { type GroupHandle, PeerMethod } from '../multiraft/types.js';
import type { Timers } from '../runtime/ports.js';
import { within } from '../runtime/within.js';
import { rangesToMove } from './key-move.js';
import { RoutingView } from './routing-view.js';

/**
 * At a partition. H2: looked for after the pending change is applied, which lets no more of them in. So what this finds, or does not
 * find, holds whoever leads the partition by now. `page`: only among the next keys.
 */
export async function keysInTheWay(
  { id, store }: Pick<GroupHandle, 'id' | 'store'>,
  partitions: number,
  table: RoutingTable,
  page: boolean,
): Promise<Pick<RoutingFollowedInit, 'keys' | 'example' | 'moreFrom'>> {
  const { next } = new RoutingView(partitions, table);
  // Nobody waits until all of its keys are read where none can be in the way: I11 keeps writes waiting meanwhile.
  if (next.owners.every((owner) => owner === id)) return { keys: 0 };
  let [keys, looked, bytes] = [0, 0, 0];
  let example: Uint8Array | undefined;
  for (const { key: from, end } of rangesToMove(table)) {
    for await (const batch of store.keys(from, end)) {
      for (const { key, value } of batch) {
        bytes += value.length;
        if (next.partitionOf(key) === id) continue;
        keys++;
        example ??= key;
      }
      looked += batch.length;
      const last = batch.at(-1)?.key;
      if (page && last !== undefined && (looked >= limits.routingPageKeys || bytes >= limits.routingPageBytes))
        return { keys, example, moreFrom: Buffer.concat([last, NEXT_KEY]) };
      if (!page && keys >= limits.routingKeysCountedMax) break;
    }
  }
  return { keys, example };
}

/** Behind a key: the first one that can come after it. */
const NEXT_KEY = Buffer.of(0);

export interface KeysCounted {
  readonly keys: number;
  readonly example: Uint8Array;
  /** Nobody waited until all were looked at. */
  readonly isPart: boolean;
}

/**
 * Of all partitions, page by page: so none is busy with it for long after the caller has gone. `leftMs`: how long that one still
 * waits. Rejects with rulesUnanswered.
 */
export async function countKeysInTheWay(
  groups: readonly GroupHandle[],
  table: RoutingTable,
  leftMs: () => number,
  timers: Pick<Timers, 'after'>,
): Promise<KeysCounted> {
  const { owners } = new RoutingView(groups.length, table).slots;
  const holders = groups.filter(({ id }) => owners.includes(id));
  const found = await Promise.all(holders.map((group) => countIn(group, table, leftMs, timers)));
  return {
    keys: found.reduce((sum, { keys }) => sum + keys, 0),
    example: found.find(({ keys }) => keys > 0)?.example ?? EMPTY,
    isPart: found.some(({ isPart }) => isPart),
  };
}

async function countIn(
  group: GroupHandle,
  table: RoutingTable,
  leftMs: () => number,
  timers: Pick<Timers, 'after'>,
): Promise<KeysCounted> {
  let keys = 0;
  let example: Uint8Array = EMPTY;
  for (let moved = table.moved; ; ) {
    const patienceMs = leftMs();
    if (patienceMs <= 0) return { keys, example, isPart: true };
    const body = RoutingFollow.encode({ table: { ...table, moved }, countsOnly: true, page: true });
    const timeoutMs = Math.min(patienceMs, limits.routingAnswersTimeoutMs);
    try {
      const call = group.callLeader(PeerMethod.routingFollow, body, timeoutMs);
      const page = RoutingFollowed.decode(await within(call, timeoutMs, timers));
      if (keys === 0) example = page.example;
      keys += page.keys;
      // An earlier release knows no pages, and stops counting.
      if (page.moreFrom.length === 0) return { keys, example, isPart: page.keys >= limits.routingKeysCountedMax };
      moved = page.moreFrom;
    } catch (error) {
      const hasAnswered = moved !== table.moved;
      const isCallerGone = timeoutMs < limits.routingAnswersTimeoutMs && errors.timeout.is(error);
      if (!hasAnswered || !isCallerGone) throw errors.rulesUnanswered();
      return { keys, example, isPart: true };
    }
  }
}
