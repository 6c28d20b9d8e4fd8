// Finishes a rolling upgrade by raising the cluster version, on request or once the members have run for long enough
// (docs/design/membership.md).

import type { MemberRelease, UpgradeStatus } from '../../proto/gen/upgrade.js';
import type { Caller } from '../../proto/gen/users.js';
import { errors } from '../errors.js';
import { NEWEST_CLUSTER_VERSION } from '../features.js';
import type { Peer } from '../multiraft/transport/peer.js';
import { membersOf } from '../raft/conf-change.js';
import { DiskState, NO_NODE, type NodeId } from '../raft/raft-types.js';
import type { Runtime } from '../runtime/ports.js';
import { VERSION } from '../version.js';
import { newIncarnation, proposeVersion, type VersionProposerOptions } from './version-proposer.js';

export interface UpgradeOptions extends Pick<VersionProposerOptions, 'system' | 'lineage'> {
  readonly self: NodeId;
  readonly runtime: Pick<Runtime, 'clock' | 'random' | 'logger'>;
  readonly peer: (
    id: NodeId,
  ) => Pick<Peer, 'up' | 'release' | 'clusterVersion' | 'firstSeenMs' | 'finishAfterMs'> | undefined;
  /** A member's disks, as flags of DiskState. Undefined if it is not connected. */
  readonly diskOf: (id: NodeId) => number | undefined;
  /** Infinity: only an operator finishes the upgrade. */
  readonly finishAfterMs: number;
}

function obstacleOf(
  { name, connected, release, newestClusterVersion }: MemberRelease,
  disk: number = DiskState.sound,
): string | undefined {
  if (!connected) return `member ${name} is not connected: start it with this release, or remove it`;
  // A member processes no peer message until it has stored the new version.
  if (disk & DiskState.full) return `the disk of member ${name} is full: free space on it`;
  if (disk & DiskState.stalled) return `the disk of member ${name} is stalled: repair it, or remove the member`;
  if (newestClusterVersion >= NEWEST_CLUSTER_VERSION) return undefined;
  return `member ${name} runs release ${release}, which supports cluster versions up to ${newestClusterVersion}: upgrade it`;
}

export class Upgrade {
  readonly #options: UpgradeOptions;
  readonly #startedMs: number;
  #isCountingDown = false;

  constructor(options: UpgradeOptions) {
    this.#options = options;
    this.#startedMs = options.runtime.clock.monotonicMs();
  }

  /** A member may learn the version from a peer before it applies it. Its data directory then has the new format. */
  get #clusterVersion(): number {
    const { system, lineage } = this.#options;
    return Math.max(system.store.clusterVersion, lineage().clusterVersion);
  }

  get #isFinished(): boolean {
    return this.#clusterVersion >= NEWEST_CLUSTER_VERSION;
  }

  status(): UpgradeStatus {
    const { system, runtime, peer, diskOf, finishAfterMs: own } = this.#options;
    const members = this.#members();
    // The longest period applies, so that a flag that is missing on one member does not end the time for a rollback.
    const finishAfterMs = Math.max(...members.map(({ memberId }) => peer(memberId)?.finishAfterMs ?? own));
    // Every member must be connected now, because a stopped one may be in the middle of its rollback.
    const obstacle = this.#isFinished
      ? ''
      : members.flatMap((member) => obstacleOf(member, diskOf(member.memberId)) ?? []).join('; ');
    const finishesAutomatically = !this.#isFinished && obstacle === '' && finishAfterMs < Number.MAX_SAFE_INTEGER;
    // The period begins again whenever a member starts, so all members agree on it without comparing wall clocks.
    const sinceMs = Math.max(...members.map(({ memberId }) => peer(memberId)?.firstSeenMs ?? this.#startedMs));
    const leftMs = Math.max(0, Math.ceil(sinceMs + finishAfterMs - runtime.clock.monotonicMs()));
    return {
      clusterVersion: this.#clusterVersion,
      hasLeader: system.leadership.leader !== NO_NODE,
      newestClusterVersion: NEWEST_CLUSTER_VERSION,
      members,
      obstacle,
      finishesAutomatically,
      finishesInMs: finishesAutomatically ? leftMs : 0,
    };
  }

  /** Rejects with RpcError unless every member is connected, has a sound disk and supports the newest version. */
  async finish(cause: 'request' | 'period', caller?: Caller): Promise<void> {
    const { system, runtime, lineage } = this.#options;
    await system.readIndex();
    if (this.#isFinished) return;
    const { obstacle } = this.status();
    if (obstacle !== '') throw errors.upgradeBlocked(obstacle);
    runtime.logger.info({ cause }, 'finishing the upgrade');
    await proposeVersion(system, NEWEST_CLUSTER_VERSION, newIncarnation(lineage(), runtime), { caller });
  }

  /** Whether the period has passed. Logs when it begins. */
  checkDue(): boolean {
    // Without a version, the cluster is about to commit its first one.
    if (this.#isFinished || this.#options.lineage().clusterVersion === 0) return false;
    const { finishesAutomatically, finishesInMs } = this.status();
    if (finishesAutomatically && !this.#isCountingDown) {
      const message = 'all members run this release; the upgrade will finish by itself, which prevents a rollback';
      this.#options.runtime.logger.info({ finishesInMs }, message);
    }
    this.#isCountingDown = finishesAutomatically;
    return finishesAutomatically && finishesInMs === 0;
  }

  #members(): MemberRelease[] {
    const { system, self, peer } = this.#options;
    const { members, leaving } = system.store.memberTable;
    const own = { up: true, release: VERSION, clusterVersion: NEWEST_CLUSTER_VERSION };
    return (
      [...new Set([self, ...members.keys(), ...membersOf(system.store.confState)])]
        .map((memberId) => {
          const { up = false, release = '', clusterVersion = 0 } = (memberId === self ? own : peer(memberId)) ?? {};
          const name = members.get(memberId)?.name || memberId.toString(16);
          return {
            memberId,
            name,
            connected: up,
            release,
            newestClusterVersion: clusterVersion,
            conversion: undefined,
          };
        })
        // A connected member may be needed for a quorum, even while it is being removed.
        .filter(({ memberId, connected }) => connected || !leaving.has(memberId))
        .sort((a, b) => (a.name < b.name ? -1 : 1))
    );
  }
}
