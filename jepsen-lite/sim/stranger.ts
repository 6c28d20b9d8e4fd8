// A machine that belongs to no cluster and tries the peer port of the simulated members. It knows only what a member
// tells anyone who asks.

import { Frame, type FrameInit, type MemberAnswer, type PeerLineageInit } from '../../proto/gen/peer.js';
import { FIRST_PARTITION } from '../../proto/slots.js';
import { NEWEST_CLUSTER_VERSION } from '../../src/features.js';
import { queryMember } from '../../src/multiraft/transport/member-query.js';
import { signatureOf } from '../../src/multiraft/transport/prover.js';
import type { Link, Runtime } from '../../src/runtime/ports.js';

/** Longer than a member takes to decide. */
const WAIT_MS = 3_000;
const NEWEST_TERM = 2 ** 40;

/** What it does when it is challenged. `repeats` sends its first frame again, as a release without proofs might. */
export const TACTICS = ['ignores', 'repeats', 'signs nothing', 'signs with an empty key', 'relays'] as const;
export type Tactic = (typeof TACTICS)[number];

export interface Attempt {
  /** The names of the member that it connects to, and of the one that it claims to be. */
  readonly at: string;
  readonly as: string;
  readonly tactic: Tactic;
}

export interface Visit {
  readonly link: Link;
  readonly frames: Frame[];
  isClosed: boolean;
}

const addressOf = (name: string): string => `${name}:2380`;

export class Stranger {
  readonly #runtime: Runtime;
  /** The response to a public query. */
  readonly #cluster: MemberAnswer;

  private constructor(runtime: Runtime, cluster: MemberAnswer) {
    this.#runtime = runtime;
    this.#cluster = cluster;
  }

  /** Asks the running member `name` about its cluster. */
  static async of(runtime: Runtime, name: string): Promise<Stranger> {
    const answer = await queryMember(runtime, addressOf(name), { memberId: 1n });
    if (answer === undefined) throw new Error(`${name} does not respond to a query`);
    return new Stranger(runtime, answer);
  }

  #idOf(name: string): bigint {
    return this.#cluster.members.find(({ peerUrls }) => peerUrls.includes(`http://${addressOf(name)}`))?.memberId ?? 0n;
  }

  #lineageFor({ at, as }: Attempt): PeerLineageInit {
    const [memberId, toMemberId] = [this.#idOf(as), this.#idOf(at)];
    return { ...this.#cluster.lineage, memberId, toMemberId, published: false, acknowledged: [] };
  }

  #queryFor({ as }: Attempt): { readonly clusterId: bigint; readonly memberId: bigint; readonly knowsGrowing: true } {
    return { clusterId: this.#cluster.clusterId, memberId: this.#idOf(as), knowsGrowing: true };
  }

  /** Takes a member's place in a stream. It is admitted once a frame with a sequence number arrives. */
  connect(attempt: Attempt): Visit {
    const { clusterId, partitions, grows } = this.#cluster;
    const [memberId, toMemberId] = [this.#idOf(attempt.as), this.#idOf(attempt.at)];
    const settings = { partitions, protocolVersion: grows ? 4 : 3, logVersion: NEWEST_CLUSTER_VERSION };
    const hello = { clusterId, memberId, toMemberId, serverVersion: '0.6.0', ...settings };
    const lineage = this.#lineageFor(attempt);
    const first =
      memberId < toMemberId
        ? { hello: { ...hello, resumption: { instanceId: 1, handshake: 1, stream: 1 } }, lineage }
        : { query: { ...this.#queryFor(attempt), toMemberId } };
    return this.#visit(attempt, first, (frame) => {
      const request = memberId > toMemberId ? frame.hello?.resumption : undefined;
      if (request !== undefined)
        return { hello: { ...hello, resumption: { ...request, stream: request.handshake } }, lineage };
      return frame.sequence === 0 ? undefined : { sequence: frame.sequence, acknowledged: frame.sequence };
    });
  }

  /** Resolves to whether a member has begun a stream with it. */
  async isAdmitted(attempt: Attempt): Promise<boolean> {
    return (await this.#finish(this.connect(attempt))).some(({ sequence }) => sequence > 0);
  }

  /** Asks for the snapshot of a repair, and resolves to what it has received of it. */
  async copy(attempt: Attempt): Promise<Buffer> {
    const query = { ...this.#queryFor(attempt), repair: { copies: true, group: FIRST_PARTITION } };
    const frames = await this.#finish(this.#visit(attempt, { query }, ({ chunk }) => chunk && { chunk: {} }));
    return Buffer.concat(frames.flatMap(({ chunk }) => chunk?.data ?? []));
  }

  /** Tells a member without a leader that the other member has moved to `url`. */
  async announce(attempt: Attempt, url: string): Promise<void> {
    const query = { ...this.#queryFor(attempt), peerUrls: [url] };
    await this.#finish(this.#visit(attempt, { query, lineage: this.#lineageFor(attempt) }));
  }

  /** Tells a member that it has lost entries, which stops it for good if it has not met the other member since its start. */
  async accuse(attempt: Attempt): Promise<void> {
    const acknowledged = [{ group: FIRST_PARTITION, term: NEWEST_TERM, index: 1 }];
    const lineage = { ...this.#lineageFor(attempt), acknowledged };
    await this.#finish(this.#visit(attempt, { query: this.#queryFor(attempt), lineage }));
  }

  /** Tells a member that it belongs to another bootstrap of its cluster, as the peers of an emptied founder would. */
  async disown(attempt: Attempt): Promise<void> {
    const { toMemberId, incarnationId = 0n } = this.#lineageFor(attempt);
    const lineage = { memberId: 1n, toMemberId, incarnationId: incarnationId ^ 2n, published: true };
    await this.#finish(this.#visit(attempt, { query: { ...this.#queryFor(attempt), memberId: 1n }, lineage }));
  }

  #visit(
    attempt: Attempt,
    first: FrameInit,
    respond: (frame: Frame) => FrameInit | undefined = () => undefined,
  ): Visit {
    const link = this.#runtime.network.dial(addressOf(attempt.at));
    const visit: Visit = { link, frames: [], isClosed: false };
    const send = (frame: FrameInit | undefined): void => void (frame && link.send(Frame.encode(frame)));
    link.onClose(() => {
      visit.isClosed = true;
    });
    link.onFrame((bytes) => {
      const frame = Frame.decode(bytes);
      visit.frames.push(frame);
      if (frame.challenge === undefined) send(respond(frame));
      else void this.#evade(attempt, first, frame.challenge.nonce).then(send);
    });
    send(first);
    return visit;
  }

  async #evade(attempt: Attempt, first: FrameInit, nonce: string): Promise<FrameInit | undefined> {
    const { clusterId } = this.#cluster;
    const [from, to] = [this.#idOf(attempt.as), this.#idOf(attempt.at)];
    switch (attempt.tactic) {
      case 'ignores':
        return undefined;
      case 'repeats':
        return first;
      case 'signs nothing':
        return { proof: {} };
      case 'signs with an empty key':
        return { proof: { signatures: [signatureOf('', { clusterId, from, to, nonce })] } };
      case 'relays':
        return { proof: (await this.#relay(attempt, nonce))?.proof ?? {} };
    }
  }

  /** Poses as the challenger to the member whose place it claims, and passes the challenge on. */
  async #relay({ at, as }: Attempt, nonce: string): Promise<Frame | undefined> {
    const back: Attempt = { at: as, as: at, tactic: 'ignores' };
    const visits = [this.#visit(back, { challenge: { nonce } }), this.connect(back)];
    visits[1]?.link.send(Frame.encode({ challenge: { nonce } }));
    const frames = await Promise.all(visits.map((visit) => this.#finish(visit, WAIT_MS / 10)));
    return frames.flat().find(({ proof }) => proof !== undefined);
  }

  async #finish({ link, frames }: Visit, waitMs = WAIT_MS): Promise<Frame[]> {
    await new Promise<void>((resolve) => void this.#runtime.timers.after(waitMs, resolve));
    link.close();
    return frames;
  }
}
