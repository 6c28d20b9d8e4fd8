import { expect, test } from 'vitest';
import { Event, KeyValue } from '../../../proto/gen/kv.js';
import { groupByRevision } from './make-mirror.js';

test('each revision is one transaction, split only at --max-txn-ops', () => {
  const events = [5, 5, 6, 7, 7, 7].map((modRevision) => ({
    ...Event.empty(),
    kv: { ...KeyValue.empty(), modRevision },
  }));
  const revisions = groupByRevision(events, 2).map((group) => group.map(({ kv }) => kv?.modRevision));
  expect(revisions).toEqual([[5, 5], [6], [7, 7], [7]]);
});
