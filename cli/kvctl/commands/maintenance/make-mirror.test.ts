import { expect, test } from 'vitest';
import { Event, EventType, KeyValue } from '../../../../proto/gen/kv.js';
import { groupByRevision } from './make-mirror.js';

test('each revision is one transaction, split only at --max-txn-ops', () => {
  const events = [5, 5, 6, 7, 7, 7].map((modRevision, i) => ({
    ...Event.empty(),
    kv: { ...KeyValue.empty(), key: Buffer.of(i), modRevision },
  }));
  const revisions = groupByRevision(events, 2).map((group) => group.map(({ kv }) => kv?.modRevision));
  expect(revisions).toEqual([[5, 5], [6], [7, 7], [7]]);
});

test('a key that one revision puts and deletes is only deleted', () => {
  const kv = { ...KeyValue.empty(), key: Buffer.from('a'), modRevision: 5 };
  const events = [EventType.PUT, EventType.DELETE].map((type) => ({ ...Event.empty(), type, kv }));
  expect(groupByRevision(events, 128)).toEqual([[events[1]]]);
});
