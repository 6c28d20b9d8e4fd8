import { afterEach, describe, expect, it } from 'vitest';
import { SimRandom } from '../../jepsen-lite/runtime/random.js';
import type { StateHashRequest, StateHashResponse } from '../../proto/gen/divergence.js';
import { LeaseGrantRequest, PutRequest } from '../../proto/gen/rpc.js';
import { MemoryState } from '../../test/support/fakes/memory-state.js';
import { RandomCommands } from '../../test/support/fakes/random-commands.js';
import { Scheduler } from '../../test/support/fakes/scheduler.js';
import { drawSegmentLimits } from '../../test/support/fakes/segment-limits.js';
import { ALL_SEEDS, seeds } from '../../test/support/seeds.js';
import { limits } from '../limits.js';
import { encodeCommand, stamp, takesRevision } from '../mvcc/format/command.js';
import { currentKey, leaseKey, Tag } from '../mvcc/format/state-records.js';
import { type MvccStore, openMvcc } from '../mvcc/state-machine.js';
import { CommandKind } from '../mvcc/state-machine-types.js';
import { type Entry, EntryType } from '../raft/raft-types.js';
import { Hasher } from './hasher.js';
import { HASH_FORMAT, hashReplica, type Pace } from './state-hash.js';

const PARTS = ['keys', 'history', 'tables'] as const;
const usual = { ...limits };
afterEach(() => void Object.assign(limits, usual));

const atOnce: Pace = (slice) => slice();
const entryOf = (index: number, data: Uint8Array): Entry => ({ term: 1, index, type: EntryType.normal, data });
const requestOf = ({ appliedIndex: index, revision, compactRevision }: MvccStore): StateHashRequest => ({
  format: HASH_FORMAT,
  index,
  revision,
  compactRevision,
  urgent: false,
});

async function smallStore(state = new MemoryState()): Promise<MvccStore> {
  const store = await openMvcc({ self: 1n, state, quotaBytes: 0 });
  const put = (key: string) => [CommandKind.put, PutRequest.encode({ key: Buffer.from(key) })] as const;
  const grant = [CommandKind.leaseGrant, LeaseGrantRequest.encode({ ID: 5n, TTL: 9 })] as const;
  const commands = [put('a'), put('a'), put('b'), put('c'), grant];
  await store.apply(commands.map(([kind, payload], i) => entryOf(i + 1, encodeCommand(kind, 2n, i, payload))));
  return store;
}

describe('the state hash', () => {
  it("is equal on healthy replicas at different indexes that lack a diverged requester's revision", async () => {
    const store = await smallStore();
    const request = { ...requestOf(store), revision: store.revision + 10 };
    const hashAfterPut = async (): Promise<StateHashResponse> => {
      const put = encodeCommand(CommandKind.put, 2n, 0, PutRequest.encode({ key: Buffer.from('d') }));
      await store.apply([entryOf(store.appliedIndex + 1, put)]);
      return hashReplica(store, request, atOnce);
    };
    const first = await hashAfterPut();
    expect(first.keys).not.toHaveLength(0);
    expect(await hashAfterPut()).toEqual({ ...first, index: store.appliedIndex, revision: store.revision });
  });

  it.each([false, true])(
    'is equal or missing on a replica that keeps applying entries (sequenced: %s)',
    async (sequenced) => {
      const counts = { equal: 0, missing: 0 };
      for (const seed of seeds(5)) {
        const random = new SimRandom(seed);
        drawSegmentLimits(seed);
        const options = { quotaBytes: 0, sequenced };
        const first = await openMvcc({ self: 1n, state: new MemoryState(), ...options });
        const commands = new RandomCommands(random, first);
        const log: Entry[] = [];
        const expected: [StateHashRequest, StateHashResponse][] = [];
        Object.assign(limits, { hashSliceRecords: usual.hashSliceRecords });
        for (let index = 1, revision = 1; index <= 200; index++) {
          const { kind, payload, revisions = 1 } = sequenced ? commands.nextOfPartition() : commands.next();
          const data = encodeCommand(kind, 3n, index, payload);
          const isStamped = sequenced && takesRevision(data);
          if (isStamped) revision += revisions + random.below(3);
          log.push(entryOf(index, isStamped ? stamp(data, revision) : data));
          await first.apply(log.slice(-1));
          if (index % 20 === 0) expected.push([requestOf(first), await hashReplica(first, requestOf(first), atOnce)]);
        }

        // The second replica applies many entries at a time, and it applies and compacts between slices.
        Object.assign(limits, { hashSliceRecords: 2 });
        const { timers } = new Scheduler().host().runtime;
        const second = await openMvcc({ self: 2n, state: new MemoryState(), timers, ...options });
        const applyUpTo = (index: number): Promise<void> => second.apply(log.slice(second.appliedIndex, index));
        for (const [request, hashes] of expected) {
          await applyUpTo(request.index);
          const found = await hashReplica(second, request, async (slice) => {
            if (random.float() < 0.3) await applyUpTo(second.appliedIndex + 1 + random.below(3));
            return slice();
          });
          for (const part of PARTS) {
            expect(hashes[part]).toHaveLength(32);
            if (found[part].length > 0) expect(found[part], `seed ${seed}, ${request.index}`).toEqual(hashes[part]);
            counts[found[part].length > 0 ? 'equal' : 'missing']++;
          }
        }
      }
      if (!ALL_SEEDS) return;
      expect(counts.equal).toBeGreaterThan(70);
      expect(counts.missing).toBeGreaterThan(0);
    },
  );

  it.each<[string, Uint8Array]>([
    ['keys', currentKey(Tag.current, Buffer.from('b'))],
    ['tables', leaseKey(5n)],
  ])('of the %s changes when a record is lost', async (part, record) => {
    const state = new MemoryState();
    const store = await smallStore(state);
    const before = await hashReplica(store, requestOf(store), atOnce);
    const batch = state.batch();
    batch.del(record);
    await state.write(batch);
    const after = await hashReplica(store, requestOf(store), atOnce);
    expect(PARTS.filter((name) => Buffer.compare(before[name], after[name]) !== 0)).toEqual([part]);
  });

  it.each([
    ['an old', 0, ['history']],
    ['a current', 1, ['keys', 'history']],
  ])('changes with %s value in a segment', async (_, number, parts) => {
    const state = new MemoryState();
    const store = await openMvcc({ self: 1n, state, quotaBytes: 0 });
    const random = new SimRandom(1);
    for (const index of [1, 2]) {
      // The value does not compress, so its block ends with it.
      const value = Buffer.from(Array.from({ length: 2_000 }, () => random.below(256)));
      const put = PutRequest.encode({ key: Buffer.from('a'), value });
      await store.apply([entryOf(index, encodeCommand(CommandKind.put, 2n, index, put))]);
    }
    const before = await hashReplica(store, requestOf(store), atOnce);
    state.files.blocks.get('1')?.[number]?.fill(0, 1_500);
    const after = await hashReplica(store, requestOf(store), atOnce);
    expect(PARTS.filter((name) => Buffer.compare(before[name], after[name]) !== 0)).toEqual(parts);
  });

  it('is missing on a replica that has not applied the index', async () => {
    const store = await smallStore();
    const hashes = await hashReplica(store, { ...requestOf(store), index: store.appliedIndex + 1 }, atOnce);
    expect(PARTS.map((part) => hashes[part].length)).toEqual([0, 0, 0]);
  });

  it.each([
    [false, 0.1],
    [true, 0.5],
  ])('takes a bounded share of the time after a burst (urgent: %s)', async (urgent, share) => {
    const scheduler = new Scheduler();
    const { runtime } = scheduler.host();
    const store = await smallStore();
    const frozen = async () => {
      await new Promise<void>((resolve) => runtime.timers.after(100, resolve));
      return store.frozen();
    };
    const slow = { appliedIndex: store.appliedIndex, frozen } as MvccStore;
    const hasher = new Hasher(1n, runtime);
    for (let id = 1; id <= 100; id++) void hasher.hash({ id, store: slow }, { ...requestOf(store), urgent });
    const busyDuring = async (ms: number): Promise<number> => {
      const before = hasher.busyMs;
      for (let passed = 0; passed < ms; passed += 100) await scheduler.advance(100);
      return hasher.busyMs - before;
    };
    expect(await busyDuring(500)).toBeGreaterThanOrEqual(400);
    await busyDuring(6_000);
    expect((await busyDuring(10_000)) / 10_000).toBeCloseTo(share, 1);
  });
});
