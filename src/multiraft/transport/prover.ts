// The dialing side of a proof: shows the member that it has dialed that a connection comes from this member. See
// docs/design/network.md.

import { createHmac } from 'node:crypto';
import type { Challenge, FrameInit, MemberAnswerInit, MemberQuery } from '../../../proto/gen/peer.js';
import type { NodeId } from '../../raft/raft-types.js';
import type { Clock } from '../../runtime/ports.js';
import { HANDSHAKE_TIMEOUT_MS } from './connection.js';

/** A secret that only members know. It is never empty. */
export type ProofKey = string | Uint8Array;

/** A signature is valid for one challenge of one member to one other member. */
export interface Claim {
  readonly clusterId: bigint;
  readonly from: NodeId;
  readonly to: NodeId;
  readonly nonce: string;
}

export const signatureOf = (key: ProofKey, { clusterId, from, to, nonce }: Claim): Buffer =>
  createHmac('sha256', key).update(`hexkeep peer proof\n${clusterId}\n${from}\n${to}\n${nonce}`).digest();

export interface ProverOptions {
  readonly clusterId: bigint;
  readonly self: NodeId;
  readonly clock: Clock;
  readonly keys: () => readonly ProofKey[];
}

export class Prover {
  readonly #options: ProverOptions;
  /**
   * The recent challenges by their nonces, oldest first. Invariant: each arrived on a connection that this member had
   * dialed to the member `from`. So a stranger cannot pass on a challenge that it has received itself.
   */
  readonly #received = new Map<string, { readonly from: NodeId; readonly atMs: number }>();

  constructor(options: ProverOptions) {
    this.#options = options;
  }

  /** Returns the response to a challenge. Call it only for a connection that this member has dialed to the member `to`. */
  prove({ nonce }: Challenge, to: NodeId): FrameInit {
    const { clusterId, self, clock, keys } = this.#options;
    const nowMs = clock.monotonicMs();
    for (const [old, { atMs }] of this.#received) {
      if (nowMs - atMs < HANDSHAKE_TIMEOUT_MS) break;
      this.#received.delete(old);
    }
    this.#received.set(nonce, { from: to, atMs: nowMs });
    return { proof: { signatures: keys().map((key) => signatureOf(key, { clusterId, from: self, to, nonce })) } };
  }

  /** Responds to a member that calls back to ask whether its challenge has reached this member. */
  confirm({ clusterId, memberId, challenge }: MemberQuery): MemberAnswerInit {
    const received = challenge && this.#received.get(challenge.nonce);
    return { confirms: clusterId === this.#options.clusterId && received?.from === memberId };
  }
}
