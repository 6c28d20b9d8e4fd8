import { expect, it } from 'vitest';
import { KeyValue } from '../../../proto/gen/kv.js';
import type { Session } from '../lease/session.js';
import type { Watches } from '../watch/watch.js';
import { WatchCompactedError } from '../watch/watcher.js';
import { LateWrites } from './late-writes.js';

const key = Buffer.from('lock/1');
const session = { alive: true, signal: new AbortController().signal } as Session;
const createdAt = (createRevision: number): KeyValue => ({ ...KeyValue.empty(), key, createRevision });

it.each([
  ['is in the compacted history', 15, undefined, false, [15]],
  ['arrives afterwards', undefined, 25, false, [25]],
  ['is kept because the session has rejoined', 15, undefined, true, []],
])('the history is compacted while a key is watched, and a write %s', async (_, before, after, claimed, gone) => {
  const starts: number[] = [];
  const removed: number[] = [];
  async function* watch(_key: Uint8Array, { startRevision }: { startRevision: number }) {
    starts.push(startRevision);
    if (startRevision < 18) throw new WatchCompactedError(17);
    if (after !== undefined) yield { events: [{ kv: createdAt(after) }] };
  }
  const late = new LateWrites({ key: watch } as unknown as Watches, {
    isClaimed: () => claimed,
    read: async () => ({ kv: before === undefined ? undefined : createdAt(before), revision: 20 }),
    remove: async ({ token }) => void removed.push(token),
  });
  late.expect(session, key, 10);
  await new Promise(setImmediate);
  expect({ starts, removed }).toEqual({ starts: [10, 21], removed: gone });
});
