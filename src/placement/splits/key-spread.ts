// Checks whether a split would divide a partition's keys. Keys of the same slot always stay together.

import { RangeRequest } from '../../../proto/gen/rpc.js';
import { prefixEnd, type SlotMap } from '../../../proto/slots.js';
import type { ReplicaReader } from '../../multiraft/remote/replica-reader.js';

/** Maximum number of extents (hashed key prefixes) to examine. A partition with more is spread well enough. */
const EXTENTS_MAX = 100;
/** If one slot has more than this fraction of the keys, a split would move almost none or almost all of them. */
const SHARE_MAX = 0.9;

const SLASH = Buffer.from('/');
const FIRST_KEY = Buffer.of(0);
const TO_LAST = Buffer.of(0);

/** Rejects with RpcError if a read fails. */
export async function isDivisible(reader: Pick<ReplicaReader, 'range'>, slots: SlotMap): Promise<boolean> {
  const read = async (key: Uint8Array, rangeEnd: Uint8Array, how: Partial<RangeRequest>) =>
    (await reader.range({ ...RangeRequest.empty(), key, rangeEnd, ...how })).response;
  const all = (await read(FIRST_KEY, TO_LAST, { countOnly: true })).count;
  const keys = new Map<number, number>();
  let from: Uint8Array = FIRST_KEY;
  for (let examined = 0; examined < EXTENTS_MAX; examined++) {
    const [first] = (await read(from, TO_LAST, { limit: 1, keysOnly: true })).kvs;
    if (first === undefined) break;
    const { extent, slot } = slots.locate(first.key);
    const prefix = Buffer.concat([extent, SLASH]);
    const isAlone = first.key.length === extent.length;
    const end = isAlone ? Buffer.concat([first.key, FIRST_KEY]) : (prefixEnd(prefix) ?? TO_LAST);
    // A routing rule with a longer prefix spreads the keys under this prefix over several slots, so they can be
    // divided.
    if (!isAlone && slots.slotOfRange(prefix, end) === undefined) return true;
    const count = isAlone ? 1 : (await read(first.key, end, { countOnly: true })).count;
    keys.set(slot, (keys.get(slot) ?? 0) + count);
    from = end;
  }
  return Math.max(0, ...keys.values()) <= SHARE_MAX * all;
}
