// Requests from one member to the others over the peer transport. They need neither a leader nor a quorum.

import { Absence, type AbsentMember } from '../../../proto/gen/diagnostics.js';
import { errors, statusOfError } from '../../errors.js';
import type { NodeServices } from '../../kv/node-services.js';
import type { LeaderHandler, PeerMethod } from '../../multiraft/group-handle.js';
import { within } from '../../runtime/within.js';

export type MemberCallServices = Pick<NodeServices, 'memberId' | 'router' | 'runtime' | 'peer'>;

export interface MemberResponse {
  readonly memberId: bigint;
  readonly name: string;
  readonly body: Uint8Array;
}

/** Every member is in exactly one of the two lists. Both are sorted by name. */
export interface MemberResponses {
  readonly responses: MemberResponse[];
  readonly absent: AbsentMember[];
}

/** A hung member delays a request to all members by this long. A disconnected one does not delay it. */
export const MEMBER_TIMEOUT_MS = 2_000;

/** The member's name, or its ID in hexadecimal if it has not published one. */
export const memberName = ({ router }: Pick<NodeServices, 'router'>, id: bigint): string =>
  router.system.store.memberTable.members.get(id)?.name || id.toString(16);

function absenceOf(error: unknown, wasConnected: boolean): Absence {
  // The transport closes the connection to a silent member before the request times out. The reports of the others
  // are older than that and show it as connected, which for a DISCONNECTED member would mean that it is running.
  if (errors.connectionLost.is(error)) return wasConnected ? Absence.NO_RESPONSE : Absence.DISCONNECTED;
  if (errors.timeout.is(error)) return Absence.NO_RESPONSE;
  return Absence.FAILED;
}

/** One peer method that every member serves. Create it once per node, before the first request can arrive. */
export class MemberCall {
  readonly #services: MemberCallServices;
  readonly #method: PeerMethod;
  readonly #handler: LeaderHandler;

  constructor(services: MemberCallServices, method: PeerMethod, handler: LeaderHandler) {
    this.#services = services;
    this.#method = method;
    this.#handler = handler;
    const isServedByAnyMember = (): boolean => true;
    services.router.system.setLeaderHandler(method, handler, isServedByAnyMember);
  }

  /** Runs the handler on one member, which may be this one. Rejects with connectionLost, timeout or its error. */
  one(member: bigint, body: Uint8Array, timeoutMs = MEMBER_TIMEOUT_MS): Promise<Uint8Array> {
    const { memberId, router, runtime } = this.#services;
    const response = new Promise<Uint8Array>((resolve, reject) => {
      if (member === memberId) return resolve(this.#handler(body));
      const peer = this.#services.peer(member);
      if (peer === undefined) return reject(errors.connectionLost());
      const { id, leadership } = router.system;
      peer.call(id, this.#method, leadership.term, body, (error, bytes) =>
        // The transport may reuse the buffer.
        error === undefined ? resolve(Buffer.from(bytes)) : reject(error),
      );
    });
    return within(response, timeoutMs, runtime.timers);
  }

  /** Runs the handler on all members at once, including this one. Never rejects. */
  async all(body: Uint8Array, timeoutMs = MEMBER_TIMEOUT_MS): Promise<MemberResponses> {
    const { members } = this.#services.router.system.store.memberTable;
    const ids = [...new Set([this.#services.memberId, ...members.keys()])];
    const responses: MemberResponse[] = [];
    const absent: AbsentMember[] = [];
    await Promise.all(
      ids.map(async (memberId) => {
        const name = memberName(this.#services, memberId);
        const wasConnected = this.#services.peer(memberId)?.up === true;
        try {
          responses.push({ memberId, name, body: await this.one(memberId, body, timeoutMs) });
        } catch (error) {
          const absence = absenceOf(error, wasConnected);
          const hasNeverStarted = absence === Absence.DISCONNECTED && members.get(memberId)?.name === '';
          const reason = hasNeverStarted ? Absence.NOT_STARTED : absence;
          absent.push({ memberId, name, reason, error: reason === Absence.FAILED ? statusOfError(error).message : '' });
        }
      }),
    );
    const byName = (a: { name: string }, b: { name: string }): number => (a.name < b.name ? -1 : 1);
    return { responses: responses.sort(byName), absent: absent.sort(byName) };
  }
}
