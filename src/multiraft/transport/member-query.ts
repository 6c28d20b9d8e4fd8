// One request to a node's peer port and its response, on a stream of their own. The two nodes need not be peers.

import {
  type Challenge,
  Frame,
  type FrameInit,
  type MemberAnswer,
  type MemberQuery,
  type MemberQueryInit,
  type PeerLineageInit,
} from '../../../proto/gen/peer.js';
import type { Runtime } from '../../runtime/ports.js';

const RESPONSE_TIMEOUT_MS = 2_000;

export function decodeOrEmpty(bytes: Uint8Array): Frame {
  try {
    return Frame.decode(bytes);
  } catch {
    return Frame.empty();
  }
}

export interface QueryOptions {
  /** A query with a lineage can change or stop its receiver, which may therefore demand a proof. */
  readonly lineage?: PeerLineageInit | undefined;
  readonly prove?: (challenge: Challenge) => FrameInit;
  /** Ends the query without a response. */
  readonly signal?: AbortSignal;
}

/** Resolves to the response of the node at `address`; undefined when none comes in time. */
export function queryMember(
  runtime: Pick<Runtime, 'network' | 'timers'>,
  address: string,
  query: MemberQueryInit,
  { lineage, prove, signal }: QueryOptions = {},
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
    signal?.addEventListener('abort', () => end(undefined));
    let isChallenged = false;
    link.onFrame((bytes) => {
      const { answer, challenge } = decodeOrEmpty(bytes);
      if (challenge === undefined || prove === undefined || isChallenged) return end(answer);
      isChallenged = true;
      link.send(Frame.encode(prove(challenge)));
    });
    link.send(Frame.encode({ query: { ...query, knowsGrowing: true }, lineage }));
  });
}

/** Asks the running members of the asker's cluster what they know about it. They need no quorum to respond. */
export async function queryStanding(
  runtime: Pick<Runtime, 'network' | 'timers'>,
  addresses: readonly string[],
  { clusterId, memberId }: Pick<MemberQuery, 'clusterId' | 'memberId'>,
): Promise<MemberAnswer[]> {
  const responses = await Promise.all(addresses.map((at) => queryMember(runtime, at, { clusterId, memberId })));
  return responses.filter((response): response is MemberAnswer => response?.clusterId === clusterId);
}
