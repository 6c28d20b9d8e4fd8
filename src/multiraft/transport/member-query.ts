// One request to a node's peer port and its response, on a stream of their own. The two nodes need not be peers.

import { Frame, type MemberAnswer, type MemberQueryInit, type PeerLineageInit } from '../../../proto/gen/peer.js';
import type { NodeId } from '../../raft/types.js';
import type { Runtime } from '../../runtime/ports.js';

const ANSWER_TIMEOUT_MS = 2_000;

/** Resolves to the response of the node at `address`; undefined when none comes in time. */
export function askMember(
  runtime: Pick<Runtime, 'network' | 'timers'>,
  address: string,
  query: MemberQueryInit,
  lineage?: PeerLineageInit,
): Promise<MemberAnswer | undefined> {
  return new Promise((resolve) => {
    const link = runtime.network.dial(address);
    let over = false;
    const end = (answer: MemberAnswer | undefined): void => {
      if (over) return;
      over = true;
      timer.cancel();
      link.close();
      resolve(answer);
    };
    const timer = runtime.timers.after(ANSWER_TIMEOUT_MS, () => end(undefined));
    link.onClose(() => end(undefined));
    link.onFrame((bytes) => {
      try {
        end(Frame.decode(bytes).answer);
      } catch {
        end(undefined);
      }
    });
    link.send(Frame.encode({ query: { ...query, knowsGrowing: true }, lineage }));
  });
}

export interface Asker {
  readonly clusterId: bigint;
  readonly memberId: NodeId;
  readonly peerUrls: readonly string[];
}

export interface Standing extends MemberAnswer {
  /** True if the responder runs an earlier release and the querying member has already published its name there. */
  readonly publishedEarlier: boolean;
}

/** Asks the running members of the asker's cluster what they know about it. They need no quorum to respond. */
export async function queryStanding(
  runtime: Pick<Runtime, 'network' | 'timers'>,
  addresses: readonly string[],
  { clusterId, memberId, peerUrls }: Asker,
): Promise<Standing[]> {
  const ask = async (address: string): Promise<Standing[]> => {
    const answer = await askMember(runtime, address, { clusterId, memberId });
    if (answer?.clusterId !== clusterId) return [];
    if (answer.lineage !== undefined) return [{ ...answer, publishedEarlier: false }];
    // Earlier releases reveal a published member only by refusing its join request. No other refusal of that request
    // has the cluster ID.
    const join = await askMember(runtime, address, { clusterId, peerUrls: [...peerUrls] });
    if (join === undefined) return [];
    return [{ ...answer, publishedEarlier: join.refused !== '' && join.clusterId === clusterId }];
  };
  return (await Promise.all(addresses.map(ask))).flat();
}
