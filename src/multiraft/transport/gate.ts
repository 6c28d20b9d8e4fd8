// The accepting side of a proof: in a cluster with a login, finds out whether a connection comes from the member that it
// names. See docs/design/network.md.

import { timingSafeEqual } from 'node:crypto';
import type { Proof } from '../../../proto/gen/peer.js';
import type { NodeId } from '../../raft/raft-types.js';
import type { Runtime } from '../../runtime/ports.js';
import type { Connection } from './connection.js';
import { queryMember } from './member-query.js';
import { type Claim, type ProofKey, signatureOf } from './prover.js';

/** What a member knows about its cluster's login. */
export interface Login {
  /** The revision of this member's user table, or 0 if authentication is disabled in it. */
  readonly revision: number;
  /** Whether those who connect must prove that they are members. It is true while the state may lack a login. */
  readonly needsProof: boolean;
  /** Whether a member of another bootstrap of this cluster has a way to prove itself. */
  readonly hasJoinToken: boolean;
  keys(): readonly ProofKey[];
  /** Called with the `revision` that another node reports. */
  reported(revision: number): void;
}

export const NO_LOGIN: Login = {
  revision: 0,
  needsProof: false,
  hasJoinToken: false,
  keys: () => [],
  reported: () => {},
};

/** `unanswered`: the other side does not know challenges, as in release 0.6.0. [compat:peer] */
export type Verdict = 'proven' | 'unproven' | 'unanswered';

export interface GateOptions {
  readonly clusterId: bigint;
  readonly self: NodeId;
  readonly runtime: Pick<Runtime, 'network' | 'random' | 'timers'>;
  readonly keys: () => readonly ProofKey[];
  /** The registered addresses of a member. Empty for an unknown one. */
  readonly addressesOf: (member: NodeId) => readonly string[];
}

export class Gate {
  readonly #options: GateOptions;

  constructor(options: GateOptions) {
    this.#options = options;
  }

  /** Challenges a connection that claims to come from the member `from`. Calls `done` unless it closes first. */
  challenge(connection: Connection, from: NodeId, done: (verdict: Verdict) => void): void {
    const { clusterId, self, runtime } = this.#options;
    const nonce = [runtime.random.uint64(), runtime.random.uint64()].map((half) => half.toString(16)).join('-');
    const claim = { clusterId, from, to: self, nonce };
    connection.onFrame = ({ proof }) => {
      connection.onFrame = () => connection.closeMalformed('it sent a frame before its proof was accepted');
      if (proof === undefined) return done('unanswered');
      if (this.#isSigned(claim, proof)) return done('proven');
      // The limit of accepted connections thus also limits the calls back.
      const closed = new AbortController();
      connection.onClose = () => closed.abort();
      void this.#callBack(claim, closed.signal).then((isConfirmed) => {
        if (connection.isInUse) connection.guard(() => done(isConfirmed ? 'proven' : 'unproven'));
      });
    };
    connection.send({ challenge: { nonce } });
  }

  #isSigned(claim: Claim, { signatures }: Proof): boolean {
    return this.#options.keys().some((key) => {
      const expected = signatureOf(key, claim);
      return signatures.some((given) => given.length === expected.length && timingSafeEqual(given, expected));
    });
  }

  /** Resolves to true as soon as the member confirms at one of its addresses that it has received the challenge. */
  #callBack({ clusterId, from, to, nonce }: Claim, signal: AbortSignal): Promise<boolean> {
    const { runtime, addressesOf } = this.#options;
    const query = { clusterId, memberId: to, challenge: { nonce } };
    return new Promise((resolve) => {
      const ask = async (address: string): Promise<void> => {
        if ((await queryMember(runtime, address, query, { signal }))?.confirms === true) resolve(true);
      };
      void Promise.all(addressesOf(from).map(ask)).then(() => resolve(false));
    });
  }
}
