// Collects the state hashes of a group's replicas.
//
// Invariant: the hashes of two healthy replicas are equal or missing, even if the requester has diverged.

import type { StateHashRequest, StateHashResponse } from '../../proto/gen/divergence.js';
import { EMPTY } from '../../proto/wire.js';
import type { NodeId } from '../raft/raft-types.js';
import { LACKS_REVISION, NO_HASHES } from './state-hash.js';

const differ = (a: Uint8Array, b: Uint8Array): boolean => a.length > 0 && b.length > 0 && Buffer.compare(a, b) !== 0;

/** Whether a replica has responded, and is not known to have the requester's state. */
function mayDiffer({ keys, history, lowerRevision }: StateHashResponse, own: StateHashResponse): boolean {
  if (lowerRevision > 0) return true;
  return keys.length > 0 && (Buffer.compare(keys, own.keys) !== 0 || differ(history, own.history));
}

/** The first of `replicas` is the requester. `hashOf` must not reject. */
export async function collectHashes(
  replicas: readonly NodeId[],
  request: StateHashRequest,
  hashOf: (replica: NodeId, request: StateHashRequest) => Promise<StateHashResponse>,
): Promise<ReadonlyMap<NodeId, StateHashResponse>> {
  const first = await Promise.all(replicas.map(async (id) => [id, await hashOf(id, request)] as const));
  const others = first.filter(([, response]) => mayDiffer(response, first[0]?.[1] ?? NO_HASHES));
  const revision = Math.min(...others.map(([, { lowerRevision }]) => lowerRevision || request.revision));
  if (others.length < 2 || revision === request.revision) return new Map(first);

  // If the requester is ahead, some healthy replicas lack its revision, and others have reached it with later entries.
  // Only a revision that they all have shows whether they agree.
  const repeated = others.map(async ([id, { tables }]) => {
    const hash = (await hashOf(id, { ...request, revision, urgent: true })).keys;
    // The suffix keeps the hash different from the requester's, whose keys may be the same at its higher revision.
    const keys = hash.length > 0 ? Buffer.concat([hash, LACKS_REVISION]) : EMPTY;
    return [id, { keys, history: EMPTY, tables, lowerRevision: revision }] as const;
  });
  return new Map([...first, ...(await Promise.all(repeated))]);
}
