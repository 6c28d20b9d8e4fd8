// Decides, during a rolling upgrade, which features the cluster may use and which log version its peers must support.

import type { MultiRaft } from '../multiraft/host.js';
import { LogVersion } from '../multiraft/log-version.js';
import { findUnsupportingMember } from '../multiraft/log-version-check.js';
import type { Group } from '../multiraft/replica/group.js';

export class VersionPolicy {
  readonly #host: MultiRaft;
  readonly #system: Group;
  readonly #self: bigint;

  constructor(host: MultiRaft, system: Group, self: bigint) {
    this.#host = host;
    this.#system = system;
    this.#self = self;
  }

  /** Whether a peer has reported at least this log version. */
  supports(peer: bigint, version: number): boolean {
    return (this.#host.peer(peer)?.logVersion ?? 0) >= version;
  }

  /**
   * From now on, raises the transport's minimum log version whenever the cluster starts to use a feature. That refuses
   * older peers, which would stop at the feature's log entries or ignore part of them.
   */
  enforceMinimum(): void {
    const { store } = this.#system;
    const { transport } = this.#host;
    const raiseMinimum = (): void => {
      const { users, routing, limits } = store;
      if (users.revision > 1) transport.logVersionMin = LogVersion.users;
      if (routing.table.hasMoved) transport.logVersionMin = LogVersion.movingKeys;
      if (limits.revision > 0) transport.logVersionMin = LogVersion.limits;
      if (routing.table.holdersKnown) transport.logVersionMin = LogVersion.holders;
    };
    store.users.onChange(raiseMinimum);
    store.routing.onChange(raiseMinimum);
    store.limits.onChange(raiseMinimum);
    raiseMinimum();
  }

  /** Whether all members support key moves. */
  canMoveKeys(): boolean {
    return this.#allSupport(LogVersion.movingKeys);
  }

  /**
   * Whether all members support a routing table that records which partitions hold keys (H8). A committed cluster
   * incarnation ID proves that they do, even a newly added one whose version is still unknown. A table without that
   * record would name groups that do not exist.
   */
  canRecordHolders(): boolean {
    return this.#system.store.memberTable.incarnation !== 0n || this.#allSupport(LogVersion.holders);
  }

  #allSupport(version: number): boolean {
    return findUnsupportingMember(this.#system, this.#self, (id) => this.supports(id, version)) === undefined;
  }
}
