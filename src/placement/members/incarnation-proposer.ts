// Proposes the cluster's incarnation ID, a random ID that tells apart two bootstraps with the same cluster ID, through
// the system group's log (docs/design/incarnations.md).

import { limits } from '../../limits.js';
import type { GroupHandle } from '../../multiraft/group-handle.js';
import { LogVersion } from '../../multiraft/log-version.js';
import type { Lineage } from '../../multiraft/transport/lineage.js';
import type { Peer } from '../../multiraft/transport/peer.js';
import { CommandKind } from '../../mvcc/state-machine-types.js';
import { encodeIncarnation } from '../../mvcc/tables/member-table.js';
import { membersOf } from '../../raft/conf-change.js';
import { NO_NODE, type NodeId } from '../../raft/raft-types.js';
import type { Runtime } from '../../runtime/ports.js';

export interface IncarnationProposerOptions {
  readonly system: GroupHandle;
  readonly self: NodeId;
  readonly runtime: Pick<Runtime, 'random'>;
  readonly lineage: () => Pick<Lineage, 'incarnation' | 'formerIncarnation' | 'legacy'>;
  readonly peer: (id: NodeId) => Pick<Peer, 'up' | 'logVersion'> | undefined;
}

export class IncarnationProposer {
  readonly #options: IncarnationProposerOptions;
  #isProposing = false;

  constructor(options: IncarnationProposerOptions) {
    this.#options = options;
  }

  /** Call whenever the leadership, the applied state or a peer's connection may have changed. */
  propose(): void {
    const { system, lineage } = this.#options;
    if (this.#isApplied || this.#isProposing) return;
    const { ready, leader } = system.leadership;
    const { incarnation, legacy } = lineage();
    if (incarnation !== 0n) {
      if (leader !== NO_NODE) this.#run(this.#proposeAgain(incarnation));
    } else if (ready && (!legacy || this.#isSupportedByAll())) this.#run(this.#proposeNew());
  }

  get #isApplied(): boolean {
    return this.#options.system.store.memberTable.incarnation !== 0n;
  }

  /** A failed proposal is retried at the next call of `propose`. */
  #run(proposal: Promise<unknown>): void {
    this.#isProposing = true;
    const done = (): void => {
      this.#isProposing = false;
    };
    proposal.then(done, done);
  }

  #proposeNew(): Promise<unknown> {
    const { system, runtime, lineage } = this.#options;
    // After a downgrade and a new upgrade, propose the cluster's previous incarnation ID again: some member may not
    // have applied that entry yet.
    const payload = encodeIncarnation(lineage().formerIncarnation || runtime.random.uint64() || 1n);
    return system.propose(CommandKind.changeMember, payload, limits.requestTimeoutMs, system.leadership.term);
  }

  /**
   * Proposes the known incarnation again if the up-to-date local state lacks it, which happens only when this member
   * alone was downgraded. The other members ignore the entry.
   */
  async #proposeAgain(incarnation: bigint): Promise<void> {
    const { system } = this.#options;
    await system.readIndex();
    if (!this.#isApplied) await system.propose(CommandKind.changeMember, encodeIncarnation(incarnation));
  }

  #isSupportedByAll(): boolean {
    const { system, self, peer } = this.#options;
    const { members, leaving } = system.store.memberTable;
    return [...members.keys(), ...membersOf(system.store.confState)].every((id) => {
      const { up = false, logVersion = 0 } = peer(id) ?? {};
      if (id === self || logVersion >= LogVersion.incarnations) return true;
      // A connected member on an older release may be needed for a quorum, even while it is being removed.
      return !up && leaving.has(id);
    });
  }
}
