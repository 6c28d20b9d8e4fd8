import { expect, it, vi } from 'vitest';
import type { StateHashResponse } from '../../proto/gen/divergence.js';
import { PutRequest } from '../../proto/gen/rpc.js';
import { MemoryState } from '../../test/support/fakes/memory-state.js';
import { Scheduler } from '../../test/support/fakes/scheduler.js';
import { CorruptionError, DAMAGE_REMEDY } from '../errors.js';
import { encodeCommand } from '../mvcc/format/command.js';
import { openMvcc } from '../mvcc/state-machine.js';
import { CommandKind } from '../mvcc/state-machine-types.js';
import { EntryType, type NodeId } from '../raft/raft-types.js';
import { Hasher } from './hasher.js';
import { HASH_FORMAT } from './state-hash.js';
import { judge, type Verdict } from './verdict.js';

const KEY = Buffer.from('key');
const VOTERS = [1n, 2n, 3n];

async function hashesOf(self: NodeId, isDamaged: boolean): Promise<StateHashResponse> {
  const store = await openMvcc({ self, state: new MemoryState(), quotaBytes: 0 });
  const data = encodeCommand(CommandKind.put, 9n, 1, PutRequest.encode({ key: KEY, value: Buffer.from('value') }));
  await store.apply([{ term: 1, index: 1, type: EntryType.normal, data }]);
  if (isDamaged) {
    const damage = new CorruptionError('member/state', -1, 'the change 2.0 is missing', DAMAGE_REMEDY);
    vi.spyOn(store, 'frozen').mockRejectedValue(damage);
  }
  const { appliedIndex: index, revision, compactRevision } = store;
  const request = { format: HASH_FORMAT, index, revision, compactRevision, urgent: false };
  return new Hasher(self, new Scheduler().host().runtime).hash({ id: 1, store }, request);
}

it.each<[string, NodeId[], Verdict]>([
  ['is in the minority', [3n], { kind: 'minority', members: [3n] }],
  ['forms no quorum with another damaged one', [2n, 3n], { kind: 'noMajority', isFinal: true }],
])('a replica whose state is too damaged to hash %s', async (_, damaged, verdict) => {
  const responses = new Map<NodeId, StateHashResponse>();
  for (const id of VOTERS) responses.set(id, await hashesOf(id, damaged.includes(id)));
  expect(judge(VOTERS, responses)).toEqual(verdict);
});
