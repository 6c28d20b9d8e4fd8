// Collects the state hashes of a group's replicas.
//
// Invariant: if most replicas differ from the requester, the healthy ones among them get equal or missing hashes.

import type { StateHashRequest, StateHashResponse } from '../../proto/gen/divergence.js';
import { EMPTY } from '../../proto/wire.js';
import type { NodeId } from '../raft/raft-types.js';
import { isDamaged } from './hasher.js';
import { lacksRevision, NO_HASHES } from './state-hash.js';

/** Keeps a repeated hash different from the requester's, whose keys may be the same at another revision. */
const REPEATED = Buffer.from('repeated');

const differ = (a: Uint8Array, b: Uint8Array): boolean => a.length > 0 && b.length > 0 && Buffer.compare(a, b) !== 0;

/** `request` has the index and revision of the first of `replicas`, the requester. `hashOf` must not reject. */
export async function collectHashes(
  replicas: readonly NodeId[],
  request: StateHashRequest,
  hashOf: (replica: NodeId, request: StateHashRequest) => Promise<StateHashResponse>,
): Promise<ReadonlyMap<NodeId, StateHashResponse>> {
  const found = await Promise.all(replicas.map(async (id) => ({ id, ...(await hashOf(id, request)) })));
  const responses = new Map<NodeId, StateHashResponse>(found.map((response) => [response.id, response]));
  const own = found[0] ?? NO_HASHES;
  const lacks = (response: StateHashResponse): boolean => lacksRevision(response, request);
  const hashed = found.filter((response) => response.keys.length > 0 && !isDamaged(response));
  const others = hashed
    .filter((other) => other !== own)
    .filter((other) => lacks(other) || Buffer.compare(other.keys, own.keys) !== 0 || differ(other.history, own.history))
    .sort((a, b) => b.revision - a.revision);
  const { index, revision, keys } = others[0] ?? NO_HASHES;
  if (!others.some(lacks) || others.every((other) => lacks(other) && !differ(other.keys, keys))) return responses;
  // A repeat that fails would hide a minority.
  if (2 * others.length < hashed.length) return responses;

  // If the requester is ahead, some healthy replicas lack its revision, and others have reached it with later entries.
  // One of them takes its place: the one with the highest revision, because a lower one could precede a divergence.
  const ids = others.map(({ id }) => id);
  const repeated = await collectHashes(ids, { ...request, index, revision, urgent: true }, hashOf);
  for (const other of others) {
    const hash = repeated.get(other.id)?.keys ?? EMPTY;
    responses.set(other.id, {
      ...other,
      keys: hash.length > 0 ? Buffer.concat([hash, REPEATED]) : EMPTY,
      history: EMPTY,
    });
  }
  return responses;
}
