import { expect, it } from 'vitest';
import { RoutingFollow, RoutingFollowed, RoutingTable } from '../../../proto/gen/routing.js';
import { SlotMap } from '../../../proto/slots.js';
import { Scheduler } from '../../../test/support/fakes/scheduler.js';
import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import type { GroupHandle } from '../../multiraft/group-handle.js';
import { parseRule } from '../routing/routing-rules.js';
import { countConflictingKeys, findConflictingKeys } from './conflicting-keys.js';

const { timers } = new Scheduler().host().runtime;
const P = 3;
const RULE = parseRule('fleet/ +1');
const TABLE = RoutingTable.decode(RoutingTable.encode({ version: 1, pending: true, next: [RULE] }));
const KEYS = 5 * limits.movePageScanKeys - 7;
const names = Array.from({ length: KEYS }, (_, i) => Buffer.from(`fleet/v${String(i).padStart(6, '0')}`));
const OWNER = new SlotMap(P).partitionOf(names[0] as Buffer);
const MOVED = names.filter((name) => new SlotMap(P, [RULE]).partitionOf(name) !== OWNER);

/** Yields the keys of the partition that owns them. Calls `onRead` for each batch. */
async function* keysFrom(from: Uint8Array, end: Uint8Array, onRead: (count: number) => void) {
  const found = names.filter((key) => Buffer.compare(key, from) >= 0 && Buffer.compare(key, end) < 0);
  for (let at = 0; at < found.length; at += limits.rangeBatchKeys) {
    const batch = found.slice(at, at + limits.rangeBatchKeys);
    onRead(batch.length);
    yield batch.map((key) => ({ key, value: Buffer.alloc(0) }));
  }
}

/** Calls `onRead` for each page with the number of keys read. If it throws, the page fails with that error. */
function groupsOf(onRead: (read: number) => void): readonly GroupHandle[] {
  return Array.from({ length: P }, (_, i) => {
    const id = i + 1;
    let read = 0;
    const keys = (from: Uint8Array, end: Uint8Array) =>
      keysFrom(from, id === OWNER ? end : from, (count) => {
        read += count;
      });
    const store = { keys } as unknown as GroupHandle['store'];
    const callLeader = async (_: unknown, body: Uint8Array): Promise<Uint8Array> => {
      const { table, page } = RoutingFollow.decode(body);
      read = 0;
      const found = await findConflictingKeys({ id, store }, P, table as RoutingTable, page);
      onRead(read);
      return RoutingFollowed.encode(found);
    };
    return { id, callLeader } as unknown as GroupHandle;
  });
}

it('counts all keys that a rule would move, in pages of bounded size', async () => {
  const pages: number[] = [];
  const groups = groupsOf((read) => pages.push(read));
  expect(await countConflictingKeys(groups, TABLE, () => 1_000, timers)).toEqual({
    keys: MOVED.length,
    example: MOVED[0],
    isPart: false,
  });
  expect(Math.max(...pages)).toBe(limits.movePageScanKeys);
});

it.each([
  ['before', () => {}],
  [
    'while',
    () => {
      throw errors.timeout();
    },
  ],
])('returns a partial count if the caller runs out of time %s a page is scanned', async (_, fail) => {
  let leftMs = 1_000;
  const groups = groupsOf((read) => {
    if (read === 0) return;
    leftMs -= 400;
    if (leftMs <= 0) fail();
  });
  const { keys, isPart } = await countConflictingKeys(groups, TABLE, () => leftMs, timers);
  expect(isPart).toBe(true);
  expect(keys).toBeGreaterThan(0);
  expect(keys).toBeLessThan(MOVED.length);
});

it('rejects if a partition does not respond while the caller still has time', async () => {
  const groups = groupsOf(() => {
    throw errors.timeout();
  });
  await expect(countConflictingKeys(groups, TABLE, () => 60_000, timers)).rejects.toThrow(
    errors.routingCheckTimedOut().message,
  );
});

it('rejects if a partition returns no page at all, even when the caller has a short timeout', async () => {
  let requests = 0;
  const groups = groupsOf((read) => {
    if (read > 0 && ++requests === 1) throw errors.timeout();
  });
  await expect(countConflictingKeys(groups, TABLE, () => 1_000, timers)).rejects.toThrow(
    errors.routingCheckTimedOut().message,
  );
});

it('does not keep retrying a page that times out just before the deadline of the caller', async () => {
  let requests = 0;
  const groups = groupsOf((read) => {
    if (read > 0 && ++requests > 1 && requests < 100) throw errors.timeout();
  });
  const { isPart } = await countConflictingKeys(groups, TABLE, () => 15, timers);
  expect([isPart, requests]).toEqual([true, 2]);
});

it('H2: a partition stops scanning once the count reaches its limit', async () => {
  let read = 0;
  const keys = (from: Uint8Array, end: Uint8Array) =>
    keysFrom(from, end, (count) => {
      read += count;
    });
  const store = { keys } as unknown as GroupHandle['store'];
  const found = await findConflictingKeys({ id: OWNER, store }, P, TABLE, false);
  expect(found.keys).toBeGreaterThanOrEqual(limits.routingKeysCountedMax);
  expect(read).toBeLessThan(KEYS);
});
