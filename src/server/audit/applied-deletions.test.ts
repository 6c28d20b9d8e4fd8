import { afterEach, expect, it } from 'vitest';
import { KeyValue } from '../../../proto/gen/kv.js';
import { limits } from '../../limits.js';
import { type RevisionEvents, SUB_BY_KEY } from '../../mvcc/state-machine-types.js';
import type { Router } from '../../placement/routing/router-types.js';
import { AppliedDeletions } from './applied-deletions.js';

const usual = { ...limits };
afterEach(() => void Object.assign(limits, usual));

it('lists the keys of a large lease up to the limit, and summarizes its other parts, also if those of two leases alternate', () => {
  Object.assign(limits, { auditDeletedBytesMax: 40 });
  const listeners: ((events: RevisionEvents) => void)[] = [];
  const router = { groups: [{ store: { onEvents: listeners.push.bind(listeners) } }] } as unknown as Router;
  const records: string[] = [];
  new AppliedDeletions(router, ({ deleted }) =>
    records.push(deleted.map(({ key, rangeEnd, count }) => `${key}-${Buffer.from(rangeEnd)}:${count}`).join(' ')),
  );
  const announce = (revision: number, keys: readonly string[]): void => {
    const events = keys.map((key) => {
      const kv = { ...KeyValue.empty(), key: Buffer.from(key) };
      return { type: 'delete' as const, sub: SUB_BY_KEY, kv, prev: { ...kv, lease: 7n } };
    });
    for (const listener of listeners) listener({ revision, events, isPart: true });
  };
  announce(5, ['a', 'b']);
  announce(6, ['f', 'g']);
  announce(5, ['d', 'e', 'c']);
  announce(6, ['h']);
  expect(records).toEqual(['a-:1 b-:1', 'f-:1 g-:1', 'c-e\0:3', 'h-h\0:1']);
});
