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
  /** Counts the reports of a login that no read of the user table has followed yet. */
  #reports = 0;
  #neededProof: boolean;
  #isClosed = false;

  constructor(options: PeerLoginOptions) {
    this.#options = options;
    this.#neededProof = this.needsProof;
    options.system.store.users.onChange(() => this.#changed());
  }

  get isEnabled(): boolean {
    return this.#options.system.store.users.enabled;
  }

  get needsProof(): boolean {
    return this.isEnabled || this.#options.isRequired || this.#reports > 0;
  }

  get hasJoinToken(): boolean {
    return this.#options.joinTokens().length > 0;
  }

  /** A restored cluster has no secret until its first login. */
  keys(): readonly ProofKey[] {
    const { system, joinTokens } = this.#options;
    return [system.store.users.secret, ...joinTokens()].filter(({ length }) => length > 0);
  }

  /** Anyone may report a login, because that only causes challenges until this member's state is known to be current. */
  reported(): void {
    if (this.isEnabled || this.#options.isSoleVoter()) return;
    const isFirst = ++this.#reports === 1;
    this.#changed();
    if (isFirst) void this.#catchUp();
  }

  close(): void {
    this.#isClosed = true;
  }

  async #catchUp(): Promise<void> {
    const { system, runtime } = this.#options;
    const read = async (): Promise<typeof AGAIN | undefined> => {
      const reports = this.#reports;
      await system.readIndex();
      if (this.#reports > reports) return AGAIN;
      this.#reports = 0;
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
