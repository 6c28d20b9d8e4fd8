import { expect, it } from 'vitest';
import { SimRandom } from '../../jepsen-lite/runtime/random.js';
import { withLimits } from '../../jepsen-lite/sim/tight-limits.js';
import { TxnRequest, TxnResponse } from '../../proto/gen/rpc.js';
import { seeds } from '../../test/support/seeds.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import { rangeContains } from '../mvcc/format/key-range.js';
import { AcknowledgedWrites } from './acknowledged-writes.js';
import type { NodeServices } from './node-services.js';

const GROUPS = [1, 2, 3].map((id) => ({ id }) as GroupHandle);
const KEYS = ['a', 'b', 'bb', 'c', 'd', 'dddd', 'e'].map((name) => Buffer.from(name));
const NONE = Buffer.alloc(0);

const create = (): AcknowledgedWrites =>
  new AcknowledgedWrites({ revisions: { isSinglePartition: false } } as NodeServices);

it.each(seeds(100))('a read needs every write to its keys, and no other while all are remembered: seed %i', (seed) => {
  const random = new SimRandom(seed);
  const pick = <T>(list: readonly T[]): T => list[random.below(list.length)] as T;
  const someRange = () => {
    const [key, rangeEnd] = [pick(KEYS), pick([NONE, NONE, Buffer.of(0), pick(KEYS)])];
    const keys = KEYS.filter((one) => rangeContains(key, rangeEnd, one));
    return { key, rangeEnd, keys, groups: GROUPS.filter((_, i) => keys.some((one) => KEYS.indexOf(one) % 3 === i)) };
  };
  const check = async (isExact: boolean): Promise<void> => {
    const writes = create();
    const written = new Map<Buffer, number>();
    for (let step = 0; step < 100; step++) {
      const [write, read] = [someRange(), someRange()];
      // Responses are not sent in the order of their revisions.
      const revision = step + 1 + random.below(10);
      writes.add(write.groups, revision, write.key, write.rangeEnd);
      for (const key of write.keys) written.set(key, Math.max(revision, written.get(key) ?? 0));
      const expected = Math.max(0, ...read.keys.map((key) => written.get(key) ?? 0));
      const needed = writes.revisionFor(read.groups, [read], 0);
      if (isExact) expect(needed).toBe(expected);
      else expect(needed).toBeGreaterThanOrEqual(expected);
      if (expected > 0) expect(writes.hasAbove(read.groups, expected - 1)).toBe(true);
    }
  };
  const tight = { acknowledgedWritesMax: 1 + random.below(5), acknowledgedKeyBytesMax: 3 };
  return check(true).then(() => withLimits(tight, () => check(false)));
});

it('a transaction counts with the writes of the branches that it took', () => {
  const put = (key: string) => ({ requestPut: { key: Buffer.from(key) } });
  const nested = { success: [{ requestDeleteRange: { key: Buffer.from('c') } }], failure: [put('d')] };
  const request = TxnRequest.encode({ success: [put('a')], failure: [put('b'), { requestTxn: nested }] });
  const response = TxnResponse.encode({ responses: [{ responsePut: {} }, { responseTxn: { succeeded: true } }] });
  const writes = create();
  writes.addTxn(GROUPS, 7, TxnRequest.decode(request), TxnResponse.decode(response));
  const neededFor = (key: string): number => writes.revisionFor(GROUPS, [{ key: Buffer.from(key), rangeEnd: NONE }], 0);
  expect([...'abcd'].map(neededFor)).toEqual([0, 7, 7, 0]);
});
