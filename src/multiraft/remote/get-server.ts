// Serves batches of single-key reads, at any replica, for nodes that hold none. The client side is kv/forwarded-gets.ts.

import { GetResults, Gets } from '../../../proto/gen/remote.js';
import { RangeRequest, RangeResponse } from '../../../proto/gen/rpc.js';
import { limits } from '../../limits.js';
import type { MvccStore } from '../../mvcc/state-machine.js';
import { rankOf } from '../../mvcc/tables/routing-record.js';
import type { AdmissionQueue } from '../../rpc/admission-queue.js';
import { type GroupHandle, PeerMethod } from '../group-handle.js';
import type { ReadSharing } from './read-sharing.js';
import { fromOneReplica } from './replica-view.js';

export interface GetServerOptions {
  readonly group: GroupHandle;
  readonly sharing: ReadSharing;
  readonly admission: AdmissionQueue;
  /** Runs a ReadIndex round that closes at least revision `known`. */
  readonly closedRevision: (known: number) => Promise<number>;
}

export function serveGets({ group, sharing, admission, closedRevision }: GetServerOptions): void {
  const serve = fromOneReplica(group, async (body) => {
    const { known, requests } = Gets.decode(body);
    // C1. Serializable reads need the round too, or successive ones at different replicas could go back in time.
    const closed = await closedRevision(known);
    const { store } = group;
    return admission.forwardedGets(group, () =>
      GetResults.encode({
        revision: Math.max(closed, store.revision),
        rulesRank: rankOf(store.routing.table),
        memberIds: sharing.followers(),
        responses: responsesTo(requests, store),
      }),
    );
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
