// Decides whether those who connect to the peer port must prove that they are members, and supplies the keys for such
// proofs (docs/design/network.md).

import type { GroupHandle } from '../multiraft/group-handle.js';
import type { Login } from '../multiraft/transport/gate.js';
import type { ProofKey } from '../multiraft/transport/prover.js';
import type { Runtime } from '../runtime/ports.js';
import { AGAIN, retry, retryPauses } from '../runtime/retry.js';

export interface PeerLoginOptions {
  readonly system: Pick<GroupHandle, 'store' | 'readIndex'>;
  readonly runtime: Pick<Runtime, 'clock' | 'timers'>;
  /** Whether the member was started with --auth-root-password-file. */
  readonly isRequired: boolean;
  /** Such a member has no later state to learn of. If it runs on an old copy, its peers must be able to tell it so. */
  readonly isSoleVoter: () => boolean;
  readonly joinTokens: () => readonly string[];
  /** Called whenever `needsProof` has become true. */
  readonly onProofNeeded: () => void;
}

export class PeerLogin implements Login {
  readonly #options: PeerLoginOptions;
  /** The highest revision of a login that was reported, until a read of the user table has followed. Otherwise 0. */
  #reported = 0;
  #neededProof: boolean;
  #isClosed = false;

  constructor(options: PeerLoginOptions) {
    this.#options = options;
    this.#neededProof = this.needsProof;
    options.system.store.users.onChange(() => this.#changed());
  }

  get revision(): number {
    const { enabled, revision } = this.#options.system.store.users;
    return enabled ? revision : 0;
  }

  get needsProof(): boolean {
    return this.revision > 0 || this.#options.isRequired || this.#reported > 0;
  }

  get hasJoinToken(): boolean {
    return this.#options.joinTokens().length > 0;
  }

  /** A restored cluster has no secret until its first login. */
  keys(): readonly ProofKey[] {
    const { system, joinTokens } = this.#options;
    return [system.store.users.secret, ...joinTokens()].filter(({ length }) => length > 0);
  }

  /**
   * Anyone may report a login, because that only causes challenges until this member's state is known to be current. A report
   * from an older state is ignored: its sender has missed the end of the login, and nobody has its key any more.
   */
  reported(revision: number): void {
    const { system, isSoleVoter } = this.#options;
    const { users } = system.store;
    if (users.enabled || revision <= Math.max(users.revision, this.#reported) || isSoleVoter()) return;
    const isFirst = this.#reported === 0;
    this.#reported = revision;
    this.#changed();
    if (isFirst) void this.#catchUp();
  }

  close(): void {
    this.#isClosed = true;
  }

  async #catchUp(): Promise<void> {
    const { system, runtime } = this.#options;
    const read = async (): Promise<typeof AGAIN | undefined> => {
      const reported = this.#reported;
      await system.readIndex();
      if (this.#reported > reported) return AGAIN;
      this.#reported = 0;
      this.#changed();
      return undefined;
    };
    await retry(runtime, { pauseMs: retryPauses.unreachableMs }, read, { until: () => this.#isClosed });
  }

  #changed(): void {
    const isNew = this.needsProof && !this.#neededProof;
    this.#neededProof = this.needsProof;
    if (isNew && !this.#isClosed) this.#options.onProofNeeded();
  }
}
