import { expect, it, vi } from 'vitest';
import { PutRequest } from '../../../proto/gen/rpc.js';
import { seeded } from '../../../test/support/fakes/scheduler.js';
import { seeds } from '../../../test/support/seeds.js';
import { fromName, toName } from '../../bytes.js';
import { rangeContains } from '../format/key-range.js';
import { ChangedKeys } from './changed-keys.js';
import { WriteTxn } from './write-txn.js';

it('finds the latest changes in any range, whether they came before or after the first range', () => {
  for (const seed of seeds(10)) {
    const random = seeded(seed);
    const bytes = (length: number) => Buffer.from(Array.from({ length }, () => 51 * random.below(6)));
    const [changed, model] = [new ChangedKeys<number>(), new Map<string, number>()];
    for (let step = 0; step < 400; step++) {
      const [key, rangeEnd] = [bytes(1 + random.below(4)), bytes(random.below(3))];
      if (random.below(10) > 0) for (const one of [changed, model]) one.set(toName(key), step);
      else {
        const names = [...model.keys()].filter((name) => rangeContains(key, rangeEnd, fromName(name))).sort();
        expect(changed.within({ key, rangeEnd }), `seed ${seed}`).toEqual(names.map((name) => model.get(name)));
      }
    }
  }
});

it('a range in a transaction is not compared with each earlier change', () => {
  const txn = new WriteTxn({ revision: 1, compactRevision: 0, current: () => null, acceptsLease: () => true });
  for (let n = 1_000; n < 2_000; n++) txn.put({ ...PutRequest.empty(), key: Buffer.from(`${n}`) });
  const compare = vi.spyOn(Buffer, 'compare');
  const counting = txn.count({ key: Buffer.from('150'), rangeEnd: Buffer.from('151') }, 0);
  counting.next();
  const outcome = { count: counting.next().value, comparisons: compare.mock.calls.length };
  compare.mockRestore();
  expect(outcome).toEqual({ count: 10, comparisons: 1 });
});
