// Connects a node to the member table: which peers it talks to, and what it records about its cluster.

import { addressOf, type NodeConfig } from './config.js';
import { type Identity, recordChange } from './identity.js';
import type { MultiRaft } from './multiraft/host.js';
import { LogVersion } from './multiraft/log-version.js';
import type { Group } from './multiraft/replica/group.js';
import { IncarnationProposer } from './placement/incarnation-proposer.js';
import { MembershipWatcher } from './placement/membership-watcher.js';
import type { Runtime } from './runtime/ports.js';

export interface ClusterMembershipOptions {
  readonly config: NodeConfig;
  readonly runtime: Runtime;
  readonly identity: Identity;
  /** Not started yet. */
  readonly host: MultiRaft;
  readonly system: Group;
  /** The removal of this member has begun. */
  readonly onLeaving: () => void;
  /** This member was removed. */
  readonly onRemoved: () => void;
}

/** The caller starts the result after the host, and closes it when the node stops. */
export function watchMembership(options: ClusterMembershipOptions): MembershipWatcher {
  const { config, runtime, identity, host, system, onLeaving, onRemoved } = options;
  const { clusterId, memberId: self, partitions, grows, members } = identity;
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
    onChanged: () => recordChange(config, runtime, identity).catch((error) => host.fail(error)),
    onRemoved,
  });
  const proposer = new IncarnationProposer({ system, self, runtime, peer: (id) => host.peer(id) });
  const follow = (): void => {
    if (system.store.memberTable.incarnation !== 0n) host.transport.logVersionMin = LogVersion.incarnations;
    proposer.propose();
  };
  follow();
  system.onLeadership(follow);
  host.transport.onPeerChange(follow);
  system.onVisible(() => {
    watcher.follow();
    follow();
  });
  return watcher;
}
