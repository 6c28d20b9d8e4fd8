// Connects a node to the member table, which determines the node's peers and what it records about its cluster.

import type { MemberAnswer } from '../../proto/gen/peer.js';
import { addressOf, type NodeConfig } from '../config.js';
import type { IdentityFile } from '../data-directory/identity-file.js';
import {
  formatOf,
  hasOldVersion,
  type Identity,
  markRefused,
  peerAddressesOf,
} from '../data-directory/member-identity.js';
import { ConfigError, invariant } from '../errors.js';
import { OLDEST_CLUSTER_VERSION } from '../features.js';
import { checkAddress } from '../membership/address-check.js';
import { MembershipWatcher } from '../membership/membership-watcher.js';
import { VersionProposer } from '../membership/version-proposer.js';
import type { MultiRaft } from '../multiraft/host.js';
import type { Group } from '../multiraft/replica/group.js';
import { Admission, type Replicas } from '../multiraft/transport/admission.js';
import { queryStanding } from '../multiraft/transport/member-query.js';
import { type Contradiction, ContradictionError, PlaceCheck } from '../multiraft/transport/place-check.js';
import type { Runtime } from '../runtime/ports.js';

export interface ClusterMembershipOptions {
  readonly config: NodeConfig;
  readonly runtime: Runtime;
  /** The identity at the start of the member. */
  readonly identity: Identity;
  readonly identityFile: IdentityFile;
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
  const { config, runtime, identity, identityFile, host, system, onLeaving, onRemoved } = options;
  const { clusterId, memberId: self, partitions, grows, members } = identity;
  invariant(!hasOldVersion(identity), 'a node was started on the data of a cluster version that is too old');
  const fail = (error: unknown): void => host.fail(error);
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
      if (!identity.changed) identityFile.record({ changed: true }).catch(fail);
    },
    onRemoved,
  });
  const admission = admissionOf(options, watcher);
  host.transport.admitBy(admission);
  system.onVisible(() => watcher.follow());
  followVersion(options, admission);
  recordPeers(options, watcher);
  return watcher;
}

/** Keeps the peers' addresses outside the state too, so that a member with a damaged state can find them. */
function recordPeers(
  { identity, identityFile, host, system }: ClusterMembershipOptions,
  watcher: MembershipWatcher,
): void {
  let recorded = [...peerAddressesOf(identity)].sort();
  let version = -1;
  system.onVisible(() => {
    if (system.store.memberTable.version === version || host.transport.admission?.isClosed) return;
    version = system.store.memberTable.version;
    const peerAddresses = watcher.peers().flatMap(({ addresses }) => addresses);
    if (peerAddresses.sort().join() === recorded.join()) return;
    recorded = peerAddresses;
    identityFile.record({ peerAddresses }).catch((error) => host.fail(error));
  });
}

/** Creates the checks by which the member proves its place in the cluster (docs/design/membership.md). */
function admissionOf(options: ClusterMembershipOptions, watcher: MembershipWatcher): Admission {
  const { config, runtime, identity, identityFile, host, system } = options;
  const { clusterId, memberId: self, name: formerName } = identity;
  const { name, dataDir } = config;
  const replicas = replicasOf(options);
  const incarnation = (): bigint => admission.lineage.incarnation;
  const asker = { clusterId, memberId: self };
  const addresses = (): string[] => watcher.peers().flatMap((peer) => peer.addresses);
  const ask = async (): Promise<MemberAnswer[]> => {
    const answers = await queryStanding(runtime, addresses(), asker);
    // A new member asks before it listens, and so guards its port before it has the user table.
    for (const { loginRevision } of answers) host.transport.login.reported(loginRevision);
    return answers;
  };
  const errorOf = (contradiction: Contradiction): Error =>
    new ContradictionError(contradiction, { clusterId, memberId: self, incarnationId: incarnation() });
  let marked: Promise<unknown> | undefined;
  const stop = (contradiction: Contradiction, isLasting: boolean): void => {
    // A closed node no longer holds the lock of its data directory.
    if (admission.isClosed) return;
    // If the mark cannot be written, the next start is checked like this one.
    if (isLasting) marked ??= markRefused(dataDir, runtime, contradiction).catch(() => {});
    host.fail(errorOf(contradiction));
  };
  const mayLoseEnd = config.unsafeNoFsync;
  const place = new PlaceCheck({ self, dataDir, system, groups: [...host.groups], incarnation, mayLoseEnd, stop });
  const checkData = async (): Promise<void> => {
    const { members } = system.store.memberTable;
    const check = { config, runtime, clusterId, incarnation: incarnation(), self, formerName, members, ask };
    const contradiction = await checkAddress({ ...check, hasOwnQuorum: place.hasOwnQuorum });
    if (contradiction !== undefined) throw errorOf(contradiction);
    if (!place.isSoleVoter) return;
    // The flags may name members that an older copy of the data does not know.
    const named = config.initialCluster.flatMap((m) => (m.name === name ? [] : m.peerUrls.map(addressOf)));
    for (const { lineage } of await queryStanding(runtime, named, asker))
      if (lineage !== undefined && admission.fits(lineage)) place.examine(lineage);
  };
  // A founder without data would take part in founding an empty cluster, which clients would take for the recovered one.
  const refuseEmptyRecovery = async (): Promise<void> => {
    if (config.forceNewCluster !== true || identity.joined || identity.origin !== '') return;
    if ((await ask()).some(({ lineage }) => lineage?.blank !== true)) return;
    throw new ConfigError(
      `--force-new-cluster: ${dataDir} has no data to recover: check --data-dir and that its volume is mounted, or give the flag to a member that has data. To bootstrap an empty cluster, remove the flag`,
    );
  };
  const admission: Admission = new Admission({
    self,
    dataDir,
    recorded: identity.lineage,
    hasSupportedFormat: formatOf(identity) >= OLDEST_CLUSTER_VERSION,
    replicas,
    runtime,
    ask,
    save: (lineage) => identityFile.record({ lineage }),
    markRefused: () => markRefused(dataDir, runtime),
    place,
    beforeStart: async () => {
      await (replicas.isBlank() ? refuseEmptyRecovery() : checkData());
      if (formerName !== name && !admission.isClosed) await identityFile.record({ name });
    },
    written: () => Promise.all([marked, identityFile.idle()]),
    fail: (error) => host.fail(error),
  });
  return admission;
}

function replicasOf({ identity, host, system }: ClusterMembershipOptions): Replicas {
  // The logs of a restored member start after one entry, which represents the snapshot.
  const firstIndex = identity.origin === '' ? 0 : 1;
  const isEmpty = (group: Group): boolean => group.status().lastIndex <= firstIndex;
  return {
    isBlank: () => isEmpty(system) && [...host.groups].every(isEmpty),
    isCandidate: () => [...host.groups].some((group) => group.status().role === 'candidate'),
    isAlone: () => system.store.memberTable.members.size <= 1,
    hasProtectedData: () => system.store.users.enabled && [...host.groups].some(({ store }) => store.revision > 1),
    hasPublished: (id) => (system.store.memberTable.members.get(id)?.name ?? '') !== '',
  };
}

/** Records the incarnation ID and the cluster version once they are committed, and refuses peers that are too old. */
function followVersion(options: ClusterMembershipOptions, admission: Admission): void {
  const { config, identity, runtime, host, system } = options;
  const { transport } = host;
  const proposer = new VersionProposer({
    system,
    runtime,
    lineage: () => admission.lineage,
    peers: () => transport.peers.values(),
    firstVersion: config.firstClusterVersion,
  });
  let logged = identity.lineage?.clusterVersion ?? 0;
  const enforce = (): void => {
    const { clusterVersion, incarnation } = admission.lineage;
    transport.requireVersion(clusterVersion);
    if (clusterVersion <= logged) return;
    logged = clusterVersion;
    const fields = { clusterVersion, incarnation: incarnation.toString(16) };
    runtime.logger.info(fields, 'updated the cluster version; members that do not support it are refused from now on');
  };
  const follow = (): void => {
    admission.applied(system.store.memberTable.incarnation, system.store.clusterVersion);
    enforce();
    proposer.propose();
  };
  follow();
  admission.onChange(enforce);
  system.onVisible(follow);
  system.onLeadership(follow);
  transport.onPeerChange(follow);
}
