// Finds a candidate's position among the keys of its queue.

import { unpooled } from '../../proto/buffers.js';
import type { KeyValue } from '../../proto/gen/kv.js';
import { firstIndex } from '../collections.js';
import type { View } from '../lock-queue/turn.js';

/** Every waiter retains one, so its size must not depend on the length of the queue. `ahead` has only the newest. */
export interface Position extends View {
  readonly aheadCount: number;
  readonly oldest: KeyValue | undefined;
}

/** For a key that a waiter or an observer keeps. The original is a view of a whole response, or of a slab. */
export const copyOf = (kv: KeyValue): KeyValue => ({ ...kv, key: unpooled(kv.key), value: unpooled(kv.value) });

export function positionIn(kvs: readonly KeyValue[], createRevision: number): Position {
  let newest: KeyValue | undefined;
  let oldest: KeyValue | undefined;
  let [aheadCount, hasSuccessor] = [0, false];
  for (const kv of kvs) {
    if (kv.createRevision > createRevision) hasSuccessor = true;
    if (kv.createRevision >= createRevision) continue;
    aheadCount++;
    if (newest === undefined || kv.createRevision > newest.createRevision) newest = kv;
    if (oldest === undefined || kv.createRevision <= oldest.createRevision) oldest = kv;
  }
  return {
    ahead: newest === undefined ? [] : [copyOf(newest)],
    aheadCount,
    oldest: oldest && copyOf(oldest),
    hasSuccessor,
  };
}

/** `kvs` must be in key order. */
export function findKey(kvs: readonly KeyValue[], key: Uint8Array): KeyValue | undefined {
  const found = kvs[firstIndex(0, kvs.length, (at) => Buffer.compare((kvs[at] as KeyValue).key, key) >= 0)];
  return found !== undefined && Buffer.compare(found.key, key) === 0 ? found : undefined;
}
