// The peer port of a node, and its stream to each other member (docs/design/network.md).

import type { Frame, MemberAnswerInit, MemberQuery, PeerLineage } from '../../../proto/gen/peer.js';
import { REMOVED } from '../../errors.js';
import type { NodeId } from '../../raft/raft-types.js';
import { poll } from '../../runtime/poll.js';
import type { Link, Listener } from '../../runtime/ports.js';
import type { Admission } from './admission.js';
import { Connection } from './connection.js';
import { Connector, type ConnectorHost, UNPROVEN } from './connector.js';
import { Gate, type Login, type Verdict } from './gate.js';
import { type HandshakeOptions, Handshakes } from './handshakes.js';
import { OutageLog } from './outage-log.js';
import { Peer, type PeerEvents } from './peer.js';
import { type ProofKey, Prover } from './prover.js';

export { queryMember } from './member-query.js';

/** No member has this group, so every release responds at once with an error. */
export const NO_GROUP = 2 ** 32 - 1;
/** However short the election timeout is, a peer is not suspected sooner. */
const SILENCE_MS_MIN = 1_000;
const REPLACEMENT_POLL_MS = 5;

export interface PeerAddress {
  readonly id: NodeId;
  /** `host:port` */
  readonly addresses: readonly string[];
}

export interface TransportOptions extends HandshakeOptions {
  /** See Peer. */
  readonly silentTicksMax: number;
  /** The election timeout. */
  readonly silenceMs?: number;
}

export interface TransportEvents extends PeerEvents {
  up(peer: NodeId): void;
  /** Called when the peer refuses connections or its stream has ended, but not for mere silence. */
  down(peer: NodeId): void;
  /** Responds to a query from a node that need not be a peer; see queryMember. Undefined takes over the stream. */
  query(query: MemberQuery, link: Link, lineage: PeerLineage | undefined): MemberAnswerInit | undefined;
  /** Called when a peer reports that this member was removed from the cluster. */
  removed(by: NodeId | undefined): void;
}

/** The member that the first frame of a connection claims to come from. */
const senderOf = ({ query, hello }: Frame): NodeId => (query ?? hello)?.memberId ?? 0n;

export class Transport {
  readonly peers = new Map<NodeId, Peer>();
  readonly prover: Prover;
  readonly #gate: Gate;
  /** Invariant: it has the same keys as `peers`. */
  readonly #connectors = new Map<NodeId, Connector>();
  readonly #connections = new Set<Connection>();
  readonly #options: TransportOptions;
  readonly #events: TransportEvents;
  readonly #handshakes: Handshakes;
  readonly #outages: OutageLog;
  readonly #host: ConnectorHost;
  readonly #peerListeners: (() => void)[] = [];
  #listeners: Listener[] = [];
  #closed = false;

  constructor(options: TransportOptions, events: TransportEvents) {
    const { clusterId, self, runtime, silenceMs = 0 } = options;
    this.#options = options;
    this.#events = events;
    this.#handshakes = new Handshakes(options, (by) => events.removed(by));
    this.#outages = new OutageLog(runtime);
    const keys = (): readonly ProofKey[] => this.login.keys();
    const addressesOf = (member: NodeId): readonly string[] => this.#connectors.get(member)?.addresses ?? [];
    this.prover = new Prover({ clusterId, self, clock: runtime.clock, keys });
    this.#gate = new Gate({ clusterId, self, runtime, keys, addressesOf });
    this.#host = {
      runtime,
      handshakes: this.#handshakes,
      prover: this.prover,
      outages: this.#outages,
      silenceMs: Math.max(SILENCE_MS_MIN, silenceMs),
      open: (link) => new Connection(link, runtime, this.#connections),
      changed: (peer, reason) => this.#changed(peer, reason),
      lost: ({ id }) => events.down(id),
    };
  }

  /** From now on, refuses members that do not support this cluster version. A lower version than before is ignored. */
  requireVersion(version: number): void {
    if (version <= this.#handshakes.clusterVersion) return;
    this.#handshakes.clusterVersion = version;
    for (const connector of [...this.#connectors.values()]) {
      if (connector.peer.clusterVersion < version) connector.end('its release is too old');
    }
  }

  /** Monotonic time at which this node started, as its peers learn it. */
  get runsSinceMs(): number {
    return this.#handshakes.runsSinceMs;
  }

  get admission(): Admission | undefined {
    return this.#handshakes.admission;
  }

  /**
   * Call before `listen`. Without an Admission, peers are not checked for data from another bootstrap of the cluster.
   */
  admitBy(admission: Admission): void {
    this.#handshakes.admission = admission;
    admission.onChange(() => {
      for (const connector of [...this.#connectors.values()]) {
        const { lineage } = connector.peer;
        if (lineage === undefined || admission.fits(lineage)) connector.sendLineage();
        else connector.end('its data comes from another cluster bootstrap');
      }
    });
  }

  get login(): Login {
    return this.#handshakes.login;
  }

  /** Call before `listen`. Without a Login, every node is believed. */
  guardBy(login: Login): void {
    this.#handshakes.login = login;
  }

  /**
   * Call when the Login has begun to need proofs. Gives up the connections that were accepted without one, and those to
   * an address that no member has.
   */
  dropUnproven(): void {
    const connectors = [...this.#connectors.values()];
    const registered = new Set(connectors.flatMap(({ addresses }) => addresses));
    for (const connection of [...this.#connections]) {
      const { address, isUnproven } = connection;
      if (address === undefined ? !isUnproven : registered.has(address)) continue;
      const user = connectors.find((connector) => connector.uses(connection));
      if (user === undefined) connection.close(UNPROVEN);
      else user.replaceConnection();
    }
  }

  /** Resolves when `dropUnproven` has taken effect for every stream. Undefined if it has already. */
  get unprovenDropped(): Promise<unknown> | undefined {
    const isDone = (): boolean => !this.#connectors.values().some(({ isReplacing }) => isReplacing);
    return isDone() ? undefined : poll(this.#options.runtime, isDone, REPLACEMENT_POLL_MS);
  }

  /** Registers a listener that runs after a peer has gone up or down. */
  onPeerChange(fn: () => void): void {
    this.#peerListeners.push(fn);
  }

  async listen(addresses: readonly string[]): Promise<void> {
    for (const address of addresses) {
      this.#listeners.push(await this.#options.runtime.network.listen(address, (link) => this.#accept(link)));
    }
  }

  /** Adds a member as a peer, or updates its addresses. */
  add({ id, addresses }: PeerAddress): void {
    const { self, silentTicksMax, runtime } = this.#options;
    if (id === self || this.#closed) return;
    this.#outages.track(id, addresses);
    if (!this.peers.has(id)) {
      const peer = new Peer(id, self, silentTicksMax, this.#events, runtime.clock);
      this.peers.set(id, peer);
      this.#connectors.set(id, new Connector(peer, this.#host));
    }
    this.#connectors.get(id)?.setAddresses(addresses);
  }

  /** Updates the peers to the current membership: connects to new members and disconnects from former ones. */
  update(targets: readonly PeerAddress[], removed: ReadonlySet<NodeId>): void {
    this.#handshakes.removed = removed;
    const ids = new Set(targets.map(({ id }) => id));
    for (const [id, connector] of [...this.#connectors]) {
      if (ids.has(id)) continue;
      this.#outages.forget(id);
      this.peers.delete(id);
      this.#connectors.delete(id);
      connector.close(removed.has(id) ? { refused: REMOVED, lineage: this.admission?.describe(id) } : undefined);
    }
    for (const target of targets) this.add(target);
  }

  /** Call with every Raft tick, which lasts `ms`. */
  tick(ms: number): void {
    for (const connector of this.#connectors.values()) {
      connector.peer.tick();
      connector.tick(ms);
    }
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.#outages.close();
    for (const connector of this.#connectors.values()) connector.close();
    for (const connection of [...this.#connections]) connection.close('closed by this member');
    await Promise.all(this.#listeners.map((l) => l.close()));
  }

  #accept(link: Link): void {
    if (this.#closed) return link.close();
    const connection = this.#host.open(link);
    connection.onFrame = (frame) => this.#screen(connection, frame);
    connection.start();
  }

  /** Handles the first frame of an accepted connection. With a login, only a public query takes effect without a proof. */
  #screen(connection: Connection, frame: Frame): void {
    const { login } = this;
    const { query, hello, lineage } = frame;
    const sender = query ?? hello;
    const isOwnCluster = sender?.clusterId === this.#options.clusterId;
    if (isOwnCluster) login.reported(sender.loginRevision);
    if (connection.link.isCertified === true || this.#isPublic(frame)) return this.#dispatch(connection, frame);
    if (!login.needsProof) {
      connection.isUnproven = true;
      return this.#dispatch(connection, frame);
    }
    // The response tells the other side that it has reached another cluster.
    if (!isOwnCluster) return this.#handshakes.refuseUnproven(connection, senderOf(frame), frame);
    if (lineage !== undefined && !login.hasJoinToken) this.admission?.examineUnproven(lineage);
    this.#gate.challenge(connection, senderOf(frame), (verdict) => this.#judged(connection, frame, verdict));
  }

  /**
   * Whether the frame only asks for what anyone may know. A query for another cluster gets no more than that, and requests
   * of automatic membership carry their own signatures.
   */
  #isPublic({ query, lineage }: Frame): boolean {
    if (query === undefined) return false;
    if (query.clusterId !== this.#options.clusterId) return true;
    return lineage === undefined && query.repair?.copies !== true && !this.#isInvitation(query);
  }

  #isInvitation(query: MemberQuery): boolean {
    const { self, clusterId } = this.#options;
    return query.toMemberId === self && query.clusterId === clusterId && self < query.memberId;
  }

  #judged(connection: Connection, frame: Frame, verdict: Verdict): void {
    if (verdict === 'proven') return this.#dispatch(connection, frame);
    // Closing at once would look like a dead process, while this side's own dial is still under way.
    if (verdict === 'unanswered') connection.linger(UNPROVEN);
    else this.#handshakes.refuseUnproven(connection, senderOf(frame), frame);
    this.#connectors.get(senderOf(frame))?.lackedProof();
  }

  #dispatch(connection: Connection, frame: Frame): void {
    const { query, lineage } = frame;
    const connector = this.#connectors.get(senderOf(frame));
    if (query !== undefined) {
      if (this.#isInvitation(query) && connector !== undefined) connector.request(connection, false);
      else this.#respond(connection, query, lineage);
    } else if (connector === undefined) this.#handshakes.admit(connection, frame, undefined);
    else connector.respond(connection, frame, false);
  }

  #respond(connection: Connection, query: MemberQuery, lineage: PeerLineage | undefined): void {
    connection.release();
    const isCallback = query.challenge !== undefined;
    const answer = isCallback ? this.prover.confirm(query) : this.#events.query(query, connection.link, lineage);
    if (answer === undefined) return;
    const loginRevision = this.login.revision;
    connection.send({ answer: { ...answer, loginRevision, lineage: this.admission?.describe(query.memberId) } });
    connection.close('the query is complete');
    if (lineage !== undefined && query.clusterId === this.#options.clusterId) this.admission?.examine(lineage);
  }

  #changed(peer: Peer, reason: string): void {
    const { id } = peer;
    const { clock } = this.#options.runtime;
    if (!this.peers.has(id)) return;
    if (peer.up) {
      this.#outages.up(id);
      peer.upSinceMs = clock.monotonicMs();
      this.#events.up(id);
    } else this.#outages.down(id, reason);
    for (const listener of this.#peerListeners) listener();
  }
}
