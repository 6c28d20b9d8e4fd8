// Replicas apply one log at their own pace while they are compared. Some have applied one entry wrongly.

import { expect, it } from 'vitest';
import { SimRandom } from '../../jepsen-lite/runtime/random.js';
import { DeleteRangeRequest, PutRequest } from '../../proto/gen/rpc.js';
import { EMPTY } from '../../proto/wire.js';
import { MemoryState } from '../../test/support/fakes/memory-state.js';
import { seeds } from '../../test/support/seeds.js';
import { encodeCommand } from '../mvcc/format/command.js';
import { type MvccStore, openMvcc } from '../mvcc/state-machine.js';
import { CommandKind } from '../mvcc/state-machine-types.js';
import { EntryType } from '../raft/raft-types.js';
import { collectHashes } from './collect.js';
import { HASH_FORMAT, hashReplica, NO_HASHES } from './state-hash.js';
import { judge, type Verdict } from './verdict.js';

const put = (key: string): Uint8Array =>
  encodeCommand(CommandKind.put, 9n, 0, PutRequest.encode({ key: Buffer.from(key) }));
const remove = (key: string): Uint8Array =>
  encodeCommand(CommandKind.deleteRange, 9n, 0, DeleteRangeRequest.encode({ key: Buffer.from(key) }));

/** The first entries as each kind of replica has applied them. */
const BEGINNINGS: Readonly<Record<string, readonly Uint8Array[]>> = {
  healthy: [put('a'), put('b'), EMPTY, EMPTY],
  down: [],
  damaged: [put('a'), put('b'), EMPTY, EMPTY],
  respondsOnce: [put('a'), put('b'), EMPTY, EMPTY],
  lastLost: [put('a'), EMPTY, EMPTY, EMPTY],
  lastWrong: [put('a'), put('x'), EMPTY, EMPTY],
  wrong: [put('x'), put('b'), EMPTY, EMPTY],
  behind: [EMPTY, put('b'), EMPTY, EMPTY],
  ahead: [put('a'), put('b'), put('x'), EMPTY],
  aheadWithOtherKey: [put('a'), put('b'), put('y'), EMPTY],
  aheadWithSameKeys: [put('a'), put('b'), put('x'), remove('x')],
};

const apply = (store: MvccStore, data: Uint8Array): Promise<void> =>
  store.apply([{ term: 1, index: store.appliedIndex + 1, type: EntryType.normal, data }]);

/** The replicas have the IDs from 1, and the first is the requester. */
async function compare(seed: number, voters: number, kinds: readonly string[]): Promise<Verdict> {
  const random = new SimRandom(seed);
  const ids = kinds.map((_, i) => BigInt(i + 1));
  const stores = await Promise.all(ids.map((self) => openMvcc({ self, state: new MemoryState(), quotaBytes: 0 })));
  for (const [i, store] of stores.entries())
    for (const data of BEGINNINGS[kinds[i] ?? ''] ?? []) await apply(store, data);

  const commands = [EMPTY, put('c'), remove('c')];
  const later = Array.from({ length: random.below(12) }, () => commands[random.below(commands.length)] ?? EMPTY);
  const { appliedIndex: index, revision, compactRevision } = stores[0] as MvccStore;
  const request = { format: HASH_FORMAT, index, revision, compactRevision, urgent: false };
  const responses = await collectHashes(ids, request, async (id, at) => {
    const kind = kinds[Number(id) - 1];
    if (kind === 'down' || (kind === 'respondsOnce' && at !== request)) return NO_HASHES;
    const store = stores[Number(id) - 1] as MvccStore;
    if (kind === 'damaged' && at.revision >= revision) return { ...NO_HASHES, keys: Buffer.from(`damaged ${id}`) };
    while (store.appliedIndex < at.index) await apply(store, later[store.appliedIndex - index] ?? EMPTY);
    const speed = 1 + 4 * random.below(4);
    return hashReplica(store, at, async (slice) => {
      for (const data of later.slice(store.appliedIndex - index).slice(0, random.below(speed)))
        await apply(store, data);
      return slice();
    });
  });
  return judge(ids.slice(0, voters), responses);
}

const minority = (...members: bigint[]): Verdict => ({ kind: 'minority', members });

it.each<[number, string, Verdict]>([
  [3, 'healthy healthy healthy', { kind: 'match' }],
  [3, 'ahead healthy healthy', minority(1n)],
  [3, 'ahead healthy healthy healthy', minority(1n)],
  [5, 'ahead healthy healthy healthy healthy', minority(1n)],
  [5, 'ahead healthy down healthy healthy', minority(1n)],
  [5, 'ahead ahead healthy healthy healthy', minority(1n, 2n)],
  [5, 'wrong healthy behind healthy healthy', minority(1n, 3n)],
  [5, 'ahead aheadWithOtherKey healthy healthy healthy', minority(1n, 2n)],
  [5, 'ahead healthy healthy healthy respondsOnce', minority(1n)],
  [3, 'aheadWithSameKeys healthy healthy', minority(1n)],
  [3, 'behind healthy healthy', minority(1n)],
  [3, 'healthy behind healthy', minority(2n)],
  [5, 'healthy behind wrong healthy healthy', minority(2n, 3n)],
  [2, 'ahead healthy', { kind: 'noMajority', isFinal: true }],
  [3, 'ahead healthy down', { kind: 'noMajority', isFinal: false }],
  [3, 'healthy behind wrong', { kind: 'noMajority', isFinal: true }],
  [3, 'healthy lastLost lastWrong', { kind: 'noMajority', isFinal: true }],
  [3, 'healthy lastLost damaged', { kind: 'noMajority', isFinal: true }],
])('the verdict of %i voters does not depend on the pace of the replicas: %s', async (voters, kinds, verdict) => {
  for (const seed of seeds(20)) expect(await compare(seed, voters, kinds.split(' ')), `seed ${seed}`).toEqual(verdict);
});
