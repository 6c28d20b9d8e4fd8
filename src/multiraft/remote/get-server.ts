// Serves batches of single-key reads, at any replica, for nodes that hold none. The client side is kv/forwarded-gets.ts.

import { RangeRequest, RangeResponse } from '../../../proto/gen/rpc.js';
import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import type { MvccStore } from '../../mvcc/state-machine.js';
import { rankOf } from '../../mvcc/tables/routing-record.js';
import type { NodeId } from '../../raft/raft-types.js';
import { type GroupHandle, PeerMethod } from '../group-handle.js';
import { packMany, packNode, packNumbers, unpackMany, unpackNode, unpackNumbers } from '../transport/wire.js';
import type { ReadSharing } from './read-sharing.js';
import { fromOneReplica } from './replica-view.js';

export interface GetResults {
  /** The responses reflect every write at or below this revision. */
  readonly revision: number;
  /** The replica's routing table, as returned by `rankOf`. */
  readonly rulesRank: number;
  /** The followers with which a busy leader wants to share the gets. */
  readonly followers: readonly NodeId[];
  /** Encoded RangeResponses without headers. They may cover only the first requests. */
  readonly responses: readonly Uint8Array[];
}

/** `known` is the highest revision that the requester has seen. `requests` are encoded RangeRequests. */
export const packGets = (known: number, requests: readonly Uint8Array[]): Uint8Array =>
  packMany([packNumbers(known), ...requests]);

export function unpackGetResults(body: Uint8Array): GetResults {
  const [numbers, followers, ...responses] = unpackMany(body);
  if (numbers === undefined || followers === undefined) throw errors.truncatedPeerBody();
  const [revision = 0, rulesRank = 0] = unpackNumbers(numbers, 2);
  return { revision, rulesRank, followers: unpackMany(followers).map(unpackNode), responses };
}

export interface GetServerOptions {
  readonly group: GroupHandle;
  readonly sharing: ReadSharing;
  /** Runs a ReadIndex round that closes at least revision `known`. */
  readonly closedRevision: (known: number) => Promise<number>;
}

export function serveGets({ group, sharing, closedRevision }: GetServerOptions): void {
  const serve = fromOneReplica(group, async (body) => {
    const [head, ...requests] = unpackMany(body);
    if (head === undefined) throw errors.truncatedPeerBody();
    const [known = 0] = unpackNumbers(head, 1);
    // C1. Serializable reads need the round too, or successive ones at different replicas could go back in time.
    const closed = await closedRevision(known);
    const { store } = group;
    const numbers = packNumbers(Math.max(closed, store.revision), rankOf(store.routing.table));
    return packMany([numbers, packMany(sharing.followers().map(packNode)), ...responsesTo(requests, store)]);
  });

  // Only the leader serves the first method, so that requesters learn from refusals who leads.
  group.setLeaderHandler(PeerMethod.getMany, serve);
  group.setLeaderHandler(PeerMethod.getManyAtFollower, serve, sharing.mayServe);
}

function responsesTo(requests: readonly Uint8Array[], store: MvccStore): Uint8Array[] {
  const responses: Uint8Array[] = [];
  let bytes = 0;
  for (const request of requests) {
    const found = bytes < limits.readBatchBytes ? store.rangeFast(RangeRequest.decode(request)) : undefined;
    if (found === undefined) break;
    const response = RangeResponse.encode(found);
    responses.push(response);
    bytes += response.length;
  }
  return responses;
}
