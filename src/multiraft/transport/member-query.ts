// One request to a node's peer port and its response, on a stream of their own. The two nodes need not be peers.

import { Frame, type MemberAnswer, type MemberQueryInit, type PeerLineageInit } from '../../../proto/gen/peer.js';
import type { NodeId } from '../../raft/raft-types.js';
import type { Runtime } from '../../runtime/ports.js';

const RESPONSE_TIMEOUT_MS = 2_000;

export function decodeOrEmpty(bytes: Uint8Array): Frame {
  try {
    return Frame.decode(bytes);
  } catch {
    return Frame.empty();
  }
}

/** Resolves to the response of the node at `address`; undefined when none comes in time. */
export function queryMember(
  runtime: Pick<Runtime, 'network' | 'timers'>,
  address: string,
  query: MemberQueryInit,
  lineage?: PeerLineageInit,
): Promise<MemberAnswer | undefined> {
  return new Promise((resolve) => {
    const link = runtime.network.dial(address);
    let over = false;
    const end = (response: MemberAnswer | undefined): void => {
      if (over) return;
      over = true;
      timer.cancel();
      link.close();
      resolve(response);
    };
    const timer = runtime.timers.after(RESPONSE_TIMEOUT_MS, () => end(undefined));
    link.onClose(() => end(undefined));
    link.onFrame((bytes) => end(decodeOrEmpty(bytes).answer));
    link.send(Frame.encode({ query: { ...query, knowsGrowing: true }, lineage }));
  });
}

export interface QueryingMember {
  readonly clusterId: bigint;
  readonly memberId: NodeId;
  readonly peerUrls: readonly string[];
}

export interface MemberReport extends MemberAnswer {
  /**
   * True if the responder runs a release before 0.1.0 and the querying member has already published its name there.
   * [compat:peer]
   */
  readonly publishedEarlier: boolean;
}

/** Asks the running members of the asker's cluster what they know about it. They need no quorum to respond. */
export async function queryStanding(
  runtime: Pick<Runtime, 'network' | 'timers'>,
  addresses: readonly string[],
  { clusterId, memberId, peerUrls }: QueryingMember,
): Promise<MemberReport[]> {
  const queryAddress = async (address: string): Promise<MemberReport[]> => {
    const response = await queryMember(runtime, address, { clusterId, memberId });
    if (response?.clusterId !== clusterId) return [];
    if (response.lineage !== undefined) return [{ ...response, publishedEarlier: false }];
    // Releases before 0.1.0 reveal a published member only by refusing its join request. No other refusal of that
    // request has the cluster ID. [compat:peer]
    const join = await queryMember(runtime, address, { clusterId, peerUrls: [...peerUrls] });
    if (join === undefined) return [];
    return [{ ...response, publishedEarlier: join.refused !== '' && join.clusterId === clusterId }];
  };
  return (await Promise.all(addresses.map(queryAddress))).flat();
}
