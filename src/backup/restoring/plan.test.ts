import { describe, expect, it } from 'vitest';
import { withLimits } from '../../../jepsen-lite/sim/tight-limits.js';
import { EventType, KeyValue } from '../../../proto/gen/kv.js';
import { type SnapshotBlock, SnapshotHead, SnapshotRouting } from '../../../proto/gen/snapshot.js';
import { changeBytes } from '../../mvcc/format/state-records.js';
import { measure } from './measure.js';
import { fullestOf, type PlanOptions, RestorePlanner } from './plan.js';
import { checkDisk } from './space-check.js';

const KEYS = 8_000;
const head = { ...SnapshotHead.empty(), partitions: 24, grows: true };
const initialCluster = [...'abcdef'].map((name) => ({ name, peerUrls: [] }));
const options: PlanOptions = { initialCluster, partitions: 24, grows: true, replicationFactor: 3 };

/** A few large values have most of the bytes. */
const kvs = Array.from({ length: KEYS }, (_, n) => ({
  ...KeyValue.empty(),
  key: Buffer.from(`key${n}`),
  value: Buffer.alloc(n % 200 === 0 ? 20_000 : 20),
}));
const ROUND_BYTES = kvs.reduce((sum, kv) => sum + changeBytes({ type: 'put', kv }), 0);

/** Each revision puts all keys. */
async function* rounds(count: number): AsyncGenerator<SnapshotBlock> {
  for (let modRevision = 1; modRevision <= count; modRevision++) {
    const events = kvs.map((kv) => ({ type: EventType.PUT, kv: { ...kv, modRevision }, sub: 0, came: 0 }));
    yield { head: undefined, leases: [], events };
  }
}

async function planOf(more: Partial<PlanOptions>, from = head) {
  const planner = new RestorePlanner(from, { ...options, ...more });
  return planner.plan(await measure(rounds(1), planner.preferred, -1));
}

describe('measuring a snapshot', () => {
  const { preferred } = new RestorePlanner(head, options);
  const roundsLeft = async (compactRevision: number): Promise<number> =>
    ((await measure(rounds(3), preferred, compactRevision)).byPartition(preferred).get(1) ?? 0) / ROUND_BYTES;

  it('counts only what a compaction leaves', async () => {
    expect([await roundsLeft(-1), await roundsLeft(2), await roundsLeft(3)]).toEqual([3, 2, 1]);
  });

  it('estimates that from a sample if there are many keys', async () => {
    expect(await withLimits({ restoreSampleKeys: 1_000 }, () => roundsLeft(3))).toBeCloseTo(1, 1);
  });

  it('refuses only a disk that is too small for the compressed data', async () => {
    const { diskShare } = await measure(rounds(1), preferred, -1);
    const check = (share: number, skipsSpaceCheck = false) =>
      checkDisk(ROUND_BYTES, diskShare, { freeBytes: async () => share * ROUND_BYTES, skipsSpaceCheck });
    await check(0.5);
    await expect(check(0.01)).rejects.toThrow('needs at least');
    await check(0.01, true);
  });
});

describe('the plan of a restore', () => {
  it('cuts the slots only if that is needed and helps', async () => {
    const quotaBytes = 0.7 * ROUND_BYTES;
    expect((await planOf({})).layout.groups).toEqual([1]);
    expect((await planOf({ quotaBytes, replicationFactor: 6 })).layout.groups).toEqual([1]);
    const plan = await planOf({ quotaBytes });
    expect(plan.layout.groups).toEqual([1, 2]);
    expect(fullestOf(plan)).toBeLessThan(0.55 * ROUND_BYTES);
  });

  it('keeps the moved slots of a fixed number of partitions, unless they do not fit or the number changes', async () => {
    const slots = [{ first: 0, partition: 2 }];
    const fixed = { partitions: 2, grows: false };
    const from = { ...head, ...fixed, routing: { ...SnapshotRouting.empty(), slots } };
    const owners = async (more: Partial<PlanOptions>) =>
      (await planOf({ ...fixed, ...more }, from)).layout.slots.owners;
    expect(await owners({})).toEqual([2]);
    expect(await owners({ quotaBytes: 0.7 * ROUND_BYTES })).toEqual([1, 2]);
    expect(await owners({ partitions: 3 })).toEqual([1, 2, 3]);
  });

  it('gives a single fixed partition to every member', async () => {
    expect((await planOf({ partitions: 1, grows: false })).holders.get(1)).toHaveLength(6);
  });

  it.each([
    [{ memberZones: new Map([['x', 'z']]) }, '--member-zones: "x" is not a member'],
    [{ memberRegions: new Map([['a', 'e u']]) }, 'is not a region name'],
    [{ replicationFactor: 7 }, 'needs at least that many members'],
  ])('rejects %o', (more, message) => {
    expect(() => new RestorePlanner(head, { ...options, ...more })).toThrow(message);
  });
});
