// Joining a cluster: the node asks the configured members for its member ID, then publishes its name and client URLs.

import type { MemberAnswer } from '../../proto/gen/peer.js';
import { Member } from '../../proto/gen/rpc.js';
import type { NodeConfig } from '../config.js';
import { ConfigError, messageOf } from '../errors.js';
import { OLDEST_CLUSTER_VERSION } from '../features.js';
import { limits } from '../limits.js';
import type { Group } from '../multiraft/replica/group.js';
import { refuseRestartWithoutData } from '../multiraft/transport/admission.js';
import { queryMember, queryStanding } from '../multiraft/transport/member-query.js';
import { refuseOldCluster } from '../multiraft/transport/old-peers.js';
import { CommandKind } from '../mvcc/state-machine-types.js';
import { encodeMemberChange, MemberAction } from '../mvcc/tables/member-table.js';
import type { NodeId } from '../raft/raft-types.js';
import type { Runtime } from '../runtime/ports.js';
import { AGAIN, isRequestFailure, retry, retryPauses } from '../runtime/retry.js';
import { sleep } from '../runtime/sleep.js';

export interface FounderOptions {
  /** `host:port` of the other founders. */
  readonly addresses: readonly string[];
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly dataDir?: string;
  readonly runtime: Runtime;
}

/**
 * For a founding member without data: returns the cluster's partition settings, or undefined if no other member is
 * running. Rejects with ConfigError or RemovedError if this member has already been part of that cluster.
 */
export async function fetchClusterPartitions(
  options: FounderOptions,
): Promise<Pick<MemberAnswer, 'partitions' | 'grows'> | undefined> {
  const { addresses, clusterId, memberId, dataDir = 'its data directory', runtime } = options;
  const responses = await queryStanding(runtime, addresses, { clusterId, memberId });
  refuseRestartWithoutData(responses, { memberId, directoryId: 0n, dataDir });
  const [there] = responses;
  return there && { partitions: there.partitions, grows: there.grows };
}

export interface JoinOptions {
  /** `host:port` of the other members in the configuration. */
  readonly addresses: readonly string[];
  readonly peerUrls: readonly string[];
  /** Expected number of partitions. 0: accept the cluster's. */
  readonly partitions: number;
  /** Expected routing rules. Undefined: accept the cluster's. */
  readonly routingRules?: readonly string[] | undefined;
  readonly runtime: Runtime;
}

/**
 * Resolves to the response of the first member that accepts the join. Retries all members until the timeout, because
 * some may not have applied the `member add` yet. Rejects with a ConfigError that contains the last refusal.
 */
export async function requestJoin(options: JoinOptions): Promise<MemberAnswer> {
  const { addresses, peerUrls, partitions, routingRules, runtime } = options;
  if (addresses.length === 0) {
    throw new ConfigError(
      '--initial-cluster-state existing needs a member to join: name the running members in --initial-cluster, or start with --initial-cluster-state new',
    );
  }
  const rules = { hasRoutingRules: routingRules !== undefined, routingRules };
  const deadline = runtime.clock.monotonicMs() + limits.joinTimeoutMs;
  let refused: string | undefined;
  do {
    for (const address of addresses) {
      const response = await queryMember(runtime, address, { peerUrls: [...peerUrls], partitions, ...rules });
      if (response?.refused === '') {
        refuseOldCluster([response]);
        return response;
      }
      if (response !== undefined) refused = response.refused;
      // A refusal that includes the cluster's settings is final, so do not retry.
      if (response !== undefined && response.partitions > 0) throw new ConfigError(response.refused);
    }
    await sleep(runtime.timers, retryPauses.unreachableMs);
  } while (runtime.clock.monotonicMs() < deadline);
  throw new ConfigError(
    refused ??
      `cannot fetch cluster info from peer urls: none of ${addresses.join(', ')} responded: correct --initial-cluster, or start the members there`,
  );
}

const PUBLISH_PAUSE_MS = 10;

/**
 * Publishes this member's name and client URLs through the log, as etcd does. Resolves once the member has caught up
 * with a leader and its attributes are applied. Retries until then, and rejects when the node stops. It first waits
 * for a supported cluster version, which the members of a new or an old cluster propose at once (version-proposer.ts).
 */
export async function publishSelf(group: Group, self: NodeId, config: NodeConfig, runtime: Runtime): Promise<void> {
  const wanted = {
    ID: self,
    name: config.name,
    peerURLs: [...config.advertisePeerUrls],
    clientURLs: [...config.advertiseClientUrls],
    isLearner: false,
  };
  const { zone = '' } = config;
  const onRetry = (error: unknown): void =>
    runtime.logger.warn({ error: messageOf(error) }, 'not yet joined to the cluster; waiting for a leader');
  await retry(runtime, { pauseMs: PUBLISH_PAUSE_MS, retries: isRequestFailure, onRetry }, async () => {
    await group.readIndex();
    const { members, zones } = group.store.memberTable;
    if (group.store.clusterVersion < OLDEST_CLUSTER_VERSION) return AGAIN;
    const known = members.get(self);
    const commands: [CommandKind, Uint8Array][] = [];
    if (known === undefined || !sameMember(known, wanted))
      commands.push([CommandKind.publishMember, Member.encode(wanted)]);
    if ((zones.get(self) ?? '') !== zone)
      commands.push([CommandKind.changeMember, encodeMemberChange(MemberAction.zone, { ID: self }, { zone })]);
    for (const [kind, payload] of commands) {
      const { error } = await group.propose(kind, payload);
      if (error !== undefined) throw error;
    }
    return undefined;
  });
}

/**
 * Compares only the attributes that a member publishes itself. Peer URLs and learner status belong to the member table.
 */
const sameMember = (a: Member, b: Member): boolean => a.name === b.name && a.clientURLs.join() === b.clientURLs.join();
