// Exports a group's state at a revision and restores it into an empty group. Readers must see no difference.

import { describe, expect, it } from 'vitest';
import { SimRandom } from '../../jepsen-lite/runtime/random.js';
import {
  CompactionRequest,
  DeleteRangeRequest,
  LeaseGrantRequest,
  LeaseRevokeRequest,
  PutRequest,
  RangeRequest,
} from '../../proto/gen/rpc.js';
import type { SnapshotBlock, SnapshotHead } from '../../proto/gen/snapshot.js';
import { MemoryState } from '../../test/support/fakes/memory-state.js';
import { drawSegmentLimits } from '../../test/support/fakes/segment-limits.js';
import { seeds } from '../../test/support/seeds.js';
import { EntryType } from '../raft/raft-types.js';
import { encodeCommand } from './format/command.js';
import { type MvccStore, openMvcc } from './state-machine.js';
import { CommandKind } from './state-machine-types.js';
import { HistoryWriter, stateAt } from './state-transfer.js';

const KEYS = ['a', 'a/1', 'b', 'b\0', 'c', '\xff'];
const ALL = { ...RangeRequest.empty(), key: Buffer.from([0]), rangeEnd: Buffer.from([0]) };
const latin1 = (text: string): Buffer => Buffer.from(text, 'latin1');

const open = (state: MemoryState): Promise<MvccStore> => openMvcc({ self: 1n, state, quotaBytes: 1e9 });

type Command = readonly [kind: CommandKind, payload: Uint8Array];

async function apply(store: MvccStore, [kind, payload]: Command): Promise<void> {
  const index = store.appliedIndex + 1;
  await store.apply([{ term: 2, index, type: EntryType.normal, data: encodeCommand(kind, 9n, index, payload) }]);
}

function randomCommand(random: SimRandom, revision: number): Command {
  const key = latin1(KEYS[random.below(KEYS.length)] as string);
  const lease = BigInt(random.below(4));
  const dice = random.float();
  if (dice < 0.6) return [CommandKind.put, PutRequest.encode({ key, value: latin1(`v${random.below(99)}`), lease })];
  if (dice < 0.75) {
    const rangeEnd = random.float() < 0.5 ? Buffer.alloc(0) : Buffer.from([0]);
    return [CommandKind.deleteRange, DeleteRangeRequest.encode({ key, rangeEnd })];
  }
  if (dice < 0.87) return [CommandKind.leaseGrant, LeaseGrantRequest.encode({ ID: lease, TTL: 60 })];
  if (dice < 0.97) return [CommandKind.leaseRevoke, LeaseRevokeRequest.encode({ ID: lease })];
  return [CommandKind.compact, CompactionRequest.encode({ revision: random.below(revision + 1) })];
}

async function blocksOf(store: MvccStore, revision: number): Promise<SnapshotBlock[]> {
  const blocks: SnapshotBlock[] = [];
  for await (const block of stateAt(await store.frozen(), revision)) blocks.push(block);
  return blocks;
}

async function filled(blocks: readonly SnapshotBlock[]): Promise<MvccStore> {
  const { revision, compactRevision, removedRevision } = (blocks[0] as SnapshotBlock).head as SnapshotHead;
  const state = new MemoryState();
  const writer = new HistoryWriter(state);
  for (const event of blocks.flatMap(({ events }) => events)) await writer.add(event);
  for (const { ID: id, ttl } of blocks.flatMap(({ leases }) => leases)) {
    await writer.addLease({ id, ttlSeconds: ttl, grantIndex: 1, revoking: false, partitions: [] });
  }
  await writer.finish({ revision, compactRevision, removedRevision, revisionBound: revision }, { index: 1, term: 1 });
  return open(state);
}

/** Everything that readers and watchers see up to `revision`, plus the hash. */
async function seen(store: MvccStore, revision: number): Promise<unknown> {
  const from = Math.max(1, store.compactRevision);
  const ranges = [];
  for (let at = from; at <= revision; at++) ranges.push((await store.range({ ...ALL, revision: at })).kvs);
  return {
    ranges,
    history: await store.history(from, revision, 10_000, true),
    hash: (await store.hashKv(revision)).hash,
  };
}

describe('the state at a revision', () => {
  it('is identical in a restored group, also after further commands', async () => {
    for (const seed of seeds(25)) {
      const random = new SimRandom(seed);
      drawSegmentLimits(seed);
      const store = await open(new MemoryState());
      for (let i = 0; i < 120; i++) await apply(store, randomCommand(random, store.revision));
      const least = Math.max(1, store.compactRevision);
      const past = least + random.below(store.revision - least + 1);
      const copy = await filled(await blocksOf(store, past));
      expect(await seen(copy, past), `seed ${seed} at ${past}`).toEqual(await seen(store, past));
      expect(copy.revision).toBe(past);

      const now = await filled(await blocksOf(store, store.revision));
      const figures = ({ revision, keyCount, sizeInUseBytes }: MvccStore) => [revision, keyCount, sizeInUseBytes];
      for (let i = 0; i < 40; i++) {
        const command = randomCommand(random, store.revision);
        await apply(store, command);
        await apply(now, command);
        expect(figures(now), `seed ${seed}`).toEqual(figures(store));
      }
      const leases = (of: MvccStore) =>
        [...of.leases()].map(({ id }) => [id, of.leaseKeys(id).map(String).sort()]).sort();
      expect(leases(now)).toEqual(leases(store));
      expect(await seen(now, now.revision), `seed ${seed}`).toEqual(await seen(store, store.revision));
    }
  });

  it('cannot be exported if it was compacted before the view was taken', async () => {
    const store = await open(new MemoryState());
    for (const key of KEYS) await apply(store, [CommandKind.put, PutRequest.encode({ key: latin1(key) })]);
    const early = stateAt(await store.frozen(), 3);
    expect((await early.next()).value).toMatchObject({ head: { revision: 3, compactRevision: -1 } });
    await apply(store, [CommandKind.compact, CompactionRequest.encode({ revision: 5 })]);
    expect(await early.next()).toMatchObject({ done: false, value: { events: [{}, {}] } });
    await expect(blocksOf(store, 4)).rejects.toThrow('compacted');
    expect((await blocksOf(store, 5))[0]).toMatchObject({ head: { revision: 5, compactRevision: 5 } });
  });
});
