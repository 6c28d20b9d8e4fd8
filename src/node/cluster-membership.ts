// Connects a node to the member table, which determines the node's peers and what it records about its cluster.

import { addressOf, type NodeConfig } from '../config.js';
import { type Identity, markRefused, writeIdentity } from '../data-directory/member-identity.js';
import type { MultiRaft } from '../multiraft/host.js';
import { LogVersion } from '../multiraft/log-version.js';
import type { Group } from '../multiraft/replica/group.js';
import { Admission, type Replicas } from '../multiraft/transport/admission.js';
import { queryStanding } from '../multiraft/transport/member-query.js';
import { IncarnationProposer } from '../placement/members/incarnation-proposer.js';
import { MembershipWatcher } from '../placement/members/membership-watcher.js';
import type { Runtime } from '../runtime/ports.js';

export interface ClusterMembershipOptions {
  readonly config: NodeConfig;
  readonly runtime: Runtime;
  readonly identity: Identity;
  /** The host must not have been started yet. */
  readonly host: MultiRaft;
  readonly system: Group;
  /** Called when the removal of this member begins. */
  readonly onLeaving: () => void;
  /** Called when this member has been removed. */
  readonly onRemoved: () => void;
}

/** The caller starts the returned watcher after the host, and closes it when the node stops. */
export function watchMembership(options: ClusterMembershipOptions): MembershipWatcher {
  const { config, runtime, identity, host, system, onLeaving, onRemoved } = options;
  const { clusterId, memberId: self, partitions, grows, members } = identity;
  const fail = (error: unknown): void => host.fail(error);
  const record = identityWriter(options);
  const watcher = new MembershipWatcher({
    clusterId,
    self,
    partitions,
    grows,
    system,
    transport: host.transport,
    runtime,
    initial: members.map((m) => ({ id: m.memberId, addresses: m.peerUrls.map(addressOf) })),
    electionMs: config.electionMs,
    onLeaving,
    onChanged: () => {
      if (!identity.changed) record({ changed: true }).catch(fail);
    },
    onRemoved,
  });
  const asker = { clusterId, memberId: self, peerUrls: config.advertisePeerUrls };
  const addresses = (): string[] => watcher.peers().flatMap((peer) => peer.addresses);
  const admission = new Admission({
    self,
    dataDir: config.dataDir,
    recorded: identity.lineage,
    replicas: replicasOf(options),
    runtime,
    ask: () => queryStanding(runtime, addresses(), asker),
    save: (lineage) => record({ lineage }),
    markRefused: () => markRefused(config.dataDir, runtime),
    fail,
  });
  host.transport.admitBy(admission);
  system.onVisible(() => watcher.follow());
  followIncarnation(options, admission);
  return watcher;
}

/** Serializes updates of the identity file, so that no update overwrites another. */
function identityWriter(options: ClusterMembershipOptions): (change: Partial<Identity>) => Promise<void> {
  const { config, runtime } = options;
  let { identity } = options;
  let written = Promise.resolve();
  return (change) => {
    identity = { ...identity, ...change };
    written = written.then(() => writeIdentity(config, runtime, identity));
    return written;
  };
}

function replicasOf({ identity, host, system }: ClusterMembershipOptions): Replicas {
  // The logs of a restored member start after one entry, which represents the snapshot.
  const firstIndex = identity.origin === '' ? 0 : 1;
  const isEmpty = (group: Group): boolean => group.status().lastIndex <= firstIndex;
  return {
    isBlank: () => isEmpty(system) && [...host.groups].every(isEmpty),
    isCandidate: () => [...host.groups].some((group) => group.status().role === 'candidate'),
    isAlone: () => system.store.memberTable.members.size <= 1,
    hasPublished: (id) => (system.store.memberTable.members.get(id)?.name ?? '') !== '',
  };
}

/**
 * Proposes an incarnation ID (a random ID that tells apart two bootstraps with the same cluster ID) if the cluster has
 * none. Once one is committed, records it and rejects peers that run earlier releases.
 */
function followIncarnation({ identity, runtime, host, system }: ClusterMembershipOptions, admission: Admission): void {
  const proposer = new IncarnationProposer({
    system,
    self: identity.memberId,
    runtime,
    lineage: () => admission.lineage,
    peer: (id) => host.peer(id),
  });
  const follow = (): void => {
    const { incarnation } = system.store.memberTable;
    if (incarnation === 0n) return proposer.propose();
    if (identity.lineage?.incarnation !== incarnation && host.transport.logVersionMin < LogVersion.incarnations) {
      const message = 'the cluster has an incarnation ID; members of earlier releases are refused from now on';
      runtime.logger.info({ incarnation: incarnation.toString(16) }, message);
    }
    host.transport.logVersionMin = LogVersion.incarnations;
    admission.applied(incarnation);
  };
  follow();
  system.onVisible(follow);
  system.onLeadership(follow);
  host.transport.onPeerChange(follow);
}
