// Decides when a member may convert data of a release before 0.2.0, after which that release cannot start on it again
// (docs/design/membership.md).
//
// Invariant: the first member converts only after it has seen a quorum of the voters with this release, and no member that
// still runs at the old version. Silence proves nothing, because the old cluster may merely be unreachable.

import type { MemberAnswer } from '../../../proto/gen/peer.js';
import { addressOf, type NodeConfig } from '../../config.js';
import { formatOf, type Identity } from '../../data-directory/member-identity.js';
import { Connection } from '../../multiraft/transport/connection.js';
import { queryMember } from '../../multiraft/transport/member-query.js';
import { hasLeftOldVersion, refuseOldCluster } from '../../multiraft/transport/old-peers.js';
import { getConf } from '../../mvcc/format/state-records.js';
import { MemberTable } from '../../mvcc/tables/member-table.js';
import { firstConf } from '../../raft/conf-change.js';
import { isQuorum } from '../../raft/quorum.js';
import type { ConfState, NodeId } from '../../raft/raft-types.js';
import type { Link, Listener, Runtime } from '../../runtime/ports.js';
import { retryPauses } from '../../runtime/retry.js';
import { sleep } from '../../runtime/sleep.js';
import type { GroupState } from '../../storage/storage-types.js';

interface QuorumOptions {
  readonly config: NodeConfig;
  readonly runtime: Runtime;
  readonly signal?: AbortSignal;
}

/** Tells the other members the format of this directory while `work` runs, and takes no other part in the cluster. */
export async function whileAnsweringPeers(
  { config, runtime }: QuorumOptions,
  identity: () => Identity,
  work: () => Promise<void>,
): Promise<void> {
  const connections = new Set<Connection>();
  const accept = (link: Link): void => {
    const connection = new Connection(link, runtime, connections);
    connection.onFrame = ({ query }) => {
      // The response has no cluster ID, so it means nothing to other kinds of queries, or to releases before 0.4.0.
      const answer = { refused: 'this member is converting its data; retry', dataFormat: formatOf(identity()) };
      if (query?.clusterId === identity().clusterId) connection.send({ answer });
      connection.close('this member is converting its data');
    };
    connection.start();
  };
  const listeners: Listener[] = [];
  try {
    for (const url of config.listenPeerUrls) listeners.push(await runtime.network.listen(addressOf(url), accept));
    await work();
  } finally {
    for (const connection of [...connections]) connection.close('closed by this member');
    await Promise.all(listeners.map((listener) => listener.close()));
  }
}

/** Resolves when the member may convert its data. Rejects with ConfigError, or with the reason of `signal`. */
export async function awaitQuorum(identity: Identity, system: GroupState, options: QuorumOptions): Promise<void> {
  const { runtime, signal } = options;
  const { conf, peers } = membersIn(system, identity);
  for (let isFirst = true; ; isFirst = false) {
    const responses = await queryPeers(peers, identity, runtime);
    signal?.throwIfAborted();
    const answers = [...responses.values()];
    refuseOldCluster(answers);
    const isUpgraded = (id: NodeId): boolean => id === identity.memberId || (responses.get(id)?.dataFormat ?? 0) > 0;
    if (answers.some(hasLeftOldVersion) || isQuorum(conf, isUpgraded)) return;
    if (isFirst) {
      const missing = [...peers].flatMap(([id, addresses]) => (isUpgraded(id) ? [] : addresses));
      runtime.logger.warn({ missing }, 'waiting for a quorum of members with this release before converting the data');
    }
    await sleep(runtime.timers, retryPauses.unreachableMs, signal);
  }
}

/**
 * A change of the voters is on disk before it takes effect (M8), so the log is not needed. Until its first flush, a state
 * has only the members of the identity file.
 */
function membersIn(system: GroupState, identity: Identity): { conf: ConfState; peers: Map<NodeId, string[]> } {
  const table = new MemberTable();
  table.load(system);
  const peers = new Map(identity.members.map(({ memberId, peerUrls }) => [memberId, peerUrls.map(addressOf)]));
  const stored = getConf(system);
  const conf = stored.voters.length > 0 ? stored : firstConf([...peers.keys()]);
  for (const [id, { peerURLs }] of table.members) if (peerURLs.length > 0) peers.set(id, peerURLs.map(addressOf));
  for (const id of [identity.memberId, ...table.removed]) peers.delete(id);
  return { conf, peers };
}

/** The responses of the peers that have data of this cluster, or none yet. */
async function queryPeers(
  peers: ReadonlyMap<NodeId, readonly string[]>,
  { clusterId, memberId, lineage }: Identity,
  runtime: Runtime,
): Promise<Map<NodeId, MemberAnswer>> {
  const responses = new Map<NodeId, MemberAnswer>();
  const own = lineage?.incarnation ?? 0n;
  const query = async (id: NodeId, address: string): Promise<void> => {
    const response = await queryMember(runtime, address, { clusterId, memberId });
    if (response === undefined || (response.clusterId !== clusterId && response.dataFormat === 0)) return;
    const theirs = response.lineage?.incarnationId ?? 0n;
    if (own === 0n || theirs === 0n || own === theirs) responses.set(id, response);
  };
  await Promise.all([...peers].flatMap(([id, addresses]) => addresses.map((address) => query(id, address))));
  return responses;
}
