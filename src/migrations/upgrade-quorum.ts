// Decides when a member may raise data whose cluster version is too old for this release. Its former release cannot start on
// that data afterwards, and the member raises every peer that admits it (docs/design/membership.md).
//
// Invariant: the first member raises its data only after one round of queries has found a quorum of the voters with this
// release, and no member that runs another. Silence proves nothing, because the old cluster may merely be unreachable.

import type { MemberAnswer, MemberAnswerInit } from '../../proto/gen/peer.js';
import { addressOf, type NodeConfig } from '../config.js';
import { formatOf, hasOldVersion, type Identity, peerAddressesOf } from '../data-directory/member-identity.js';
import { OLDEST_CLUSTER_VERSION } from '../features.js';
import { Connection } from '../multiraft/transport/connection.js';
import { queryMember } from '../multiraft/transport/member-query.js';
import {
  hasLeftOldVersion,
  type LocatedAnswer,
  refuseOldCluster,
  refusesOldVersions,
} from '../multiraft/transport/old-peers.js';
import { getConf } from '../mvcc/format/state-records.js';
import { MemberTable } from '../mvcc/tables/member-table.js';
import { firstConf } from '../raft/conf-change.js';
import { isQuorum } from '../raft/quorum.js';
import type { NodeId } from '../raft/raft-types.js';
import type { Link, Listener, Runtime } from '../runtime/ports.js';
import { retryPauses } from '../runtime/retry.js';
import { sleep } from '../runtime/sleep.js';
import type { GroupState } from '../storage/storage-types.js';

interface QuorumOptions {
  readonly config: NodeConfig;
  readonly runtime: Runtime;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Rejects with ConfigError if a member that the identity file or the flags name runs at an old version. It needs no store, so
 * it changes no file.
 */
export async function refuseOldMembers(identity: Identity, { config, runtime }: QuorumOptions): Promise<void> {
  await queryPeers(addressesOf(identity, config), identity, runtime);
}

/**
 * Runs `work` once the member may raise its data, or at once if it has been raised. Meanwhile the member responds to queries,
 * and takes no other part in the cluster. Rejects with ConfigError, or with the reason of `signal`.
 */
export async function afterQuorum(
  identity: () => Identity,
  system: GroupState,
  options: QuorumOptions,
  work: () => Promise<void>,
): Promise<void> {
  const voters = hasOldVersion(identity()) ? new Voters(identity(), system, options) : undefined;
  // A member that its supervisor keeps restarting beside old members must not count towards the quorum of another, so it
  // listens only after a round that has found none.
  const isAllowed = (await voters?.allowRaise()) ?? true;
  await whileResponding(identity, options, async () => {
    if (!isAllowed) await voters?.waitForQuorum();
    await work();
  });
}

/**
 * Runs `wait`, in which a member with a damaged state waits for a source. With old data it meanwhile counts towards the quorum of
 * the others, which offer no state before they have one. Rejects like `refuseOldMembers`.
 */
export async function whileCountingForQuorum(
  identity: Identity,
  options: QuorumOptions,
  wait: () => Promise<void>,
): Promise<void> {
  if (!hasOldVersion(identity)) return wait();
  await refuseOldMembers(identity, options);
  await whileResponding(() => identity, options, wait);
}

/** The members that a stopped member knows. */
class Voters {
  readonly #identity: Identity;
  readonly #options: QuorumOptions;
  readonly #isQuorum: (has: (id: NodeId) => boolean) => boolean;
  readonly #peers: Map<NodeId, string[]>;
  /** The state may have applied the version just before a crash, which the identity file has missed. */
  readonly #isCommitted: boolean;
  /** The members with this release in the latest round. */
  #upgraded: ReadonlySet<NodeId | undefined> = new Set();

  /**
   * A change of the voters is on disk before it takes effect (M8), so the log is not needed. Until its first flush, the
   * voters of a founder are the members of its identity file. The list of a member that has joined includes learners, so
   * without a state it knows no voters, and can only follow a member that has been raised.
   */
  constructor(identity: Identity, system: GroupState, options: QuorumOptions) {
    this.#identity = identity;
    this.#options = options;
    const table = new MemberTable();
    table.load(system);
    const peers = new Map(identity.members.map(({ memberId, peerUrls }) => [memberId, peerUrls.map(addressOf)]));
    const stored = getConf(system);
    const conf = stored.voters.length > 0 ? stored : firstConf(identity.joined ? [] : [...peers.keys()]);
    for (const [id, { peerURLs }] of table.members) if (peerURLs.length > 0) peers.set(id, peerURLs.map(addressOf));
    for (const id of [identity.memberId, ...table.removed]) peers.delete(id);
    this.#peers = peers;
    this.#isQuorum = (has) => conf.voters.length > 0 && isQuorum(conf, has);
    this.#isCommitted = table.clusterVersion >= OLDEST_CLUSTER_VERSION;
  }

  /** Makes one round of queries. Rejects with ConfigError if it finds an old member. */
  async allowRaise(): Promise<boolean> {
    if (this.#isCommitted) return true;
    const { config, runtime, signal } = this.#options;
    const addresses = [...addressesOf(this.#identity, config), ...[...this.#peers.values()].flat()];
    const responses = await queryPeers(addresses, this.#identity, runtime);
    signal?.throwIfAborted();
    if (responses.some(hasLeftOldVersion)) return true;
    this.#upgraded = new Set([this.#identity.memberId, ...responses.map(({ lineage }) => lineage?.memberId)]);
    return this.#isQuorum((id) => this.#upgraded.has(id));
  }

  async waitForQuorum(): Promise<void> {
    const { runtime, signal } = this.#options;
    const missing = [...this.#peers].flatMap(([id, addresses]) => (this.#upgraded.has(id) ? [] : addresses));
    runtime.logger.warn({ missing }, 'waiting for a quorum of members with this release before converting the data');
    do await sleep(runtime.timers, retryPauses.unreachableMs, signal);
    while (!(await this.allowRaise()));
  }
}

/** The flags may name members that this member has missed. */
const addressesOf = (identity: Identity, { initialCluster, name }: NodeConfig): string[] => [
  ...peerAddressesOf(identity),
  ...initialCluster.flatMap((member) => (member.name === name ? [] : member.peerUrls.map(addressOf))),
];

/**
 * Resolves to the responses of the nodes that have data of this cluster, or none yet. Either one of them has left the old
 * version, or all have this release. Otherwise it rejects with ConfigError.
 */
async function queryPeers(addresses: readonly string[], identity: Identity, runtime: Runtime): Promise<MemberAnswer[]> {
  const { clusterId, memberId, lineage } = identity;
  const own = lineage?.incarnation ?? 0n;
  const isOfThisCluster = (response: LocatedAnswer | undefined): response is LocatedAnswer => {
    if (response === undefined) return false;
    // A member that has not started its node responds only to queries for its cluster, and without the cluster's ID.
    // Releases 0.4.0 to 0.6.0 report just their format.
    const isWaiting = response.isWaiting || response.dataFormat > 0;
    if (response.clusterId !== clusterId && !isWaiting) return false;
    const theirs = response.lineage?.incarnationId ?? 0n;
    return own === 0n || theirs === 0n || own === theirs;
  };
  const queries = [...new Set(addresses)].map(async (address): Promise<LocatedAnswer | undefined> => {
    const response = await queryMember(runtime, address, { clusterId, memberId });
    return response && { ...response, address };
  });
  const responses = (await Promise.all(queries)).filter(isOfThisCluster);
  refuseOldCluster(responses, (sender) => !refusesOldVersions(sender));
  return responses;
}

/**
 * The response has no cluster ID, so it means nothing to other kinds of queries. It has no format before the raise, because
 * releases 0.4.0 to 0.6.0 would count that towards their own quorum, and convert their data.
 */
function responseOf(identity: Identity): MemberAnswerInit {
  const { memberId, lineage } = identity;
  return {
    refused: 'this member is converting its data; retry',
    isWaiting: true,
    dataFormat: hasOldVersion(identity) ? 0 : formatOf(identity),
    lineage: { memberId, incarnationId: lineage?.incarnation, oldestClusterVersion: OLDEST_CLUSTER_VERSION },
  };
}

async function whileResponding(
  identity: () => Identity,
  { config, runtime }: QuorumOptions,
  work: () => Promise<void>,
): Promise<void> {
  const connections = new Set<Connection>();
  const accept = (link: Link): void => {
    const connection = new Connection(link, runtime, connections);
    connection.onFrame = ({ query }) => {
      if (query?.clusterId === identity().clusterId) connection.send({ answer: responseOf(identity()) });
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
