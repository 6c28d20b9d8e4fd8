// The leader of the system group gives its cluster an incarnation ID (docs/design/incarnations.md).

import { limits } from '../limits.js';
import { LogVersion } from '../multiraft/log-version.js';
import type { Peer } from '../multiraft/transport/peer.js';
import type { GroupHandle } from '../multiraft/types.js';
import { encodeIncarnation } from '../mvcc/member-table.js';
import { CommandKind } from '../mvcc/types.js';
import { membersOf } from '../raft/conf-change.js';
import type { NodeId } from '../raft/types.js';
import type { Runtime } from '../runtime/ports.js';

export interface IncarnationProposerOptions {
  readonly system: GroupHandle;
  readonly self: NodeId;
  readonly runtime: Pick<Runtime, 'random'>;
  readonly peer: (id: NodeId) => Pick<Peer, 'up' | 'logVersion'> | undefined;
}

export class IncarnationProposer {
  readonly #options: IncarnationProposerOptions;
  #isProposing = false;

  constructor(options: IncarnationProposerOptions) {
    this.#options = options;
  }

  /** Call it whenever the leadership, the applied state or a peer's connection may have changed. */
  propose(): void {
    const { system, runtime } = this.#options;
    if (system.store.memberTable.incarnation !== 0n || this.#isProposing) return;
    const { ready, term } = system.leadership;
    if (!ready || !this.#isUnderstood()) return;
    this.#isProposing = true;
    const payload = encodeIncarnation(runtime.random.uint64() || 1n);
    // A proposal that fails is repeated after the next applied entry or change of leadership.
    const done = (): void => {
      this.#isProposing = false;
    };
    system.propose(CommandKind.changeMember, payload, limits.requestTimeoutMs, term).then(done, done);
  }

  #isUnderstood(): boolean {
    const { system, self, peer } = this.#options;
    const { members, leaving } = system.store.memberTable;
    const isNew = [...members.values()].every(({ name }) => name === '');
    return [...members.keys(), ...membersOf(system.store.confState)].every((id) => {
      const { up = false, logVersion = 0 } = peer(id) ?? {};
      if (id === self || logVersion >= LogVersion.incarnations) return true;
      // A connected member of an earlier release may be needed for a quorum, even while it is being removed.
      return !up && (isNew || leaving.has(id));
    });
  }
}
