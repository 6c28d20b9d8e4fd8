import { expect, it } from 'vitest';
import { ChangeBatch } from '../../../proto/gen/changes.js';
import { EventType, KeyValue } from '../../../proto/gen/kv.js';
import { SnapshotBlock, SnapshotChange, SnapshotHead } from '../../../proto/gen/snapshot.js';
import { realRandom } from '../../runtime/real.js';
import { KeyVersions } from './key-versions.js';
import { MemoryStore } from './memory-store.js';
import { fullKey, historyName, NO_RUN } from './names.js';
import { Repository } from './repository.js';
import { verifyHistory } from './verify.js';

const { signal } = new AbortController();
const HISTORY = historyName(1n, 1n);
const run = { id: '1.a', start: 0, parent: NO_RUN };

/** One write for each word, from revision 2. A word that starts with `-` deletes a key. */
function timeline(words: string): SnapshotChange[] {
  const versions = new Map<string, number>();
  return words.split(' ').map((word, i) => {
    const key = word.replace('-', '');
    const version = key === word ? (versions.get(key) ?? 0) + 1 : 0;
    versions.set(key, version);
    const kv = { ...KeyValue.empty(), key: Buffer.from(key), modRevision: i + 2, version };
    return { ...SnapshotChange.empty(), type: version === 0 ? EventType.DELETE : EventType.PUT, kv };
  });
}

async function problemsOf(log: SnapshotChange[], ...fulls: SnapshotChange[][]): Promise<string[]> {
  const repository = new Repository(new MemoryStore(), { random: realRandom });
  for (const events of [[], ...fulls]) {
    const head = { ...SnapshotHead.empty(), revision: events.length + 1, timeMs: 1 };
    async function* blocks(): AsyncGenerator<SnapshotBlock> {
      yield { ...SnapshotBlock.empty(), head };
      yield { ...SnapshotBlock.empty(), events };
    }
    await repository.writeFull(fullKey(HISTORY, { ...head, runId: run.id, seq: 0 }), blocks(), signal);
  }
  const name = { run, first: 0, last: 0, after: 1, revision: log.length + 1, fromMs: 1, toMs: 1 };
  await repository.writeLogObject(HISTORY, name, [ChangeBatch.encode({ ...name, events: log })], signal);
  return verifyHistory(repository, await repository.catalog(HISTORY, signal), () => {}, signal);
}

const joined = (abandoned: string, live: string): SnapshotChange[] => {
  const first = timeline(abandoned);
  return [...first, ...timeline(live).slice(first.length)];
};

it('accepts one timeline, with snapshots inside and after its log', async () => {
  const fulls = ['a b', 'a b -a', 'a b -a a b c'].map(timeline);
  expect(await problemsOf(timeline('a b -a a b'), ...fulls)).toEqual([]);
});

it.each([
  ['a put', joined('a x', 'a a a'), [], 'the change at revision 4'],
  ['a deletion', joined('a x', 'a b -b'), [], 'the change at revision 4'],
  ['a later snapshot', joined('a x', 'a b c'), [timeline('a b c')], 'snapshot 1-4 differs'],
])('finds a mix of two timelines by %s', async (_, log, fulls, text) => {
  expect(await problemsOf(log, ...fulls)).toEqual([expect.stringContaining(`mixes two timelines: ${text}`)]);
});

it('compares a sample of many keys', () => {
  const stateOf = (prefix: string, keysMax: number): KeyVersions => {
    const keys = new KeyVersions(keysMax);
    const events = timeline(Array.from({ length: 400 }, (_, i) => `${prefix}${i % 200}`).join(' '));
    expect(events.every((event) => keys.apply(event))).toBe(true);
    return keys;
  };
  expect([stateOf('a', 20).equals(stateOf('a', 90)), stateOf('a', 90).equals(stateOf('a', 20))]).toEqual([true, true]);
  expect(stateOf('a', 20).equals(stateOf('b', 90))).toBe(false);
});
