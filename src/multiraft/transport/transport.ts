// Maintains one stream per pair of nodes. The node with the smaller ID dials, and both sides send a Hello. If the
// cluster ID, bootstrap ID (incarnation), member ID or protocol version does not match, the stream is refused with the
// reason before any other traffic.

import {
  Frame,
  type Hello,
  type MemberAnswerInit,
  type MemberQuery,
  type PeerLineage,
  type PeerLineageInit,
} from '../../../proto/gen/peer.js';
import { REMOVED } from '../../errors.js';
import { NEWEST_CLUSTER_VERSION } from '../../features.js';
import type { NodeId } from '../../raft/raft-types.js';
import type { Link, Listener, Runtime, Timer } from '../../runtime/ports.js';
import { VERSION } from '../../version.js';
import type { Admission } from './admission.js';
import { Inbox } from './inbox.js';
import { OutageLog } from './outage-log.js';
import { Peer, type PeerEvents } from './peer.js';
import { decodeFrame } from './wire.js';

/** Incremented when the meaning of frames changes. */
const PROTOCOL_VERSION = 3;
/**
 * Used by clusters that add partitions on demand. It excludes releases without that feature, which would misroute keys.
 */
const GROWING_PROTOCOL_VERSION = 4;

export { queryMember } from './member-query.js';

/** The flags in a Hello. Releases before 0.2.0 send batches only to a peer that sets the first. */
const ACCEPTS_BATCHES = 1;
const KEEPS_PROMISES = 2;

const REDIAL_MIN_MS = 20;
const REDIAL_MAX_MS = 500;
const GREETING_TIMEOUT_MS = 5_000;
const PROBE_TIMEOUT_MS = 2_000;
/** A refused member should close the stream itself. After this delay it is closed anyway. */
const REFUSAL_LINGER_MS = 1_000;
/** No member has this group, so every release responds at once with an error. */
export const NO_GROUP = 2 ** 32 - 1;
const NOTHING = Buffer.alloc(0);
const REPEATED_WARNING_MS = 60_000;
const WARNINGS_KNOWN_MAX = 100;

export interface PeerAddress {
  readonly id: NodeId;
  /** `host:port` */
  readonly addresses: readonly string[];
}

export interface TransportOptions {
  readonly self: NodeId;
  readonly clusterId: bigint;
  readonly partitions: number;
  /** Whether the cluster adds partitions on demand (see Identity). Defaults to false. */
  readonly grows?: boolean;
  readonly runtime: Runtime;
  /** See Peer. */
  readonly silentTicksMax: number;
  /**
   * As a voter, the node elects no other leader for a fixed time after acknowledging a ReadIndex heartbeat. Leader
   * leases rely on this (A3).
   */
  readonly keepsPromises?: boolean;
  /** This member's `--upgrade-finish-after`. */
  readonly finishAfterMs?: number;
}

export interface TransportEvents extends PeerEvents {
  up(peer: NodeId): void;
  down(peer: NodeId): void;
  /** Responds to a query from a node that need not be a peer; see queryMember. Undefined takes over the stream. */
  query(query: MemberQuery, link: Link): MemberAnswerInit | undefined;
  /** Called when a peer reports that this member was removed from the cluster. */
  removed(): void;
}

interface Dialer {
  target: PeerAddress;
  attempt: number;
  timer: Timer | undefined;
}

export class Transport {
  readonly #self: NodeId;
  readonly #clusterId: bigint;
  readonly #partitions: number;
  readonly #protocolVersion: number;
  readonly #runtime: Runtime;
  readonly #silentTicksMax: number;
  readonly #events: TransportEvents;
  readonly peers = new Map<NodeId, Peer>();
  readonly #dialers = new Map<NodeId, Dialer>();
  /** Removed members, which are refused with that reason. Invariant: none of them is in `peers`. */
  #removed: ReadonlySet<NodeId> = new Set();
  readonly #links = new Map<NodeId, Link>();
  readonly #outages: OutageLog;
  readonly #startedMs: number;
  readonly #settings: Pick<Hello, 'features' | 'upgradeFinishAfterMs'>;
  /** Streams on which a refusal or removal notice was sent, with the timers that close them. */
  readonly #lingering = new Map<Link, Timer>();
  /** Why this side closed a link before the greeting was complete. */
  readonly #abandoned = new WeakMap<Link, string>();
  /** Links with a probe in flight. */
  readonly #probed = new Set<Link>();
  /** When each refusal was last logged. */
  readonly #warnedMs = new Map<string, number>();
  #clusterVersion = 0;
  #admission: Admission | undefined;
  readonly #peerListeners: (() => void)[] = [];
  #listeners: Listener[] = [];
  #closed = false;

  constructor(options: TransportOptions, events: TransportEvents) {
    const { self, clusterId, partitions, grows = false, runtime, silentTicksMax, keepsPromises } = options;
    this.#self = self;
    this.#clusterId = clusterId;
    this.#partitions = partitions;
    this.#protocolVersion = grows ? GROWING_PROTOCOL_VERSION : PROTOCOL_VERSION;
    this.#runtime = runtime;
    this.#silentTicksMax = silentTicksMax;
    this.#events = events;
    this.#outages = new OutageLog(self, runtime);
    const features = ACCEPTS_BATCHES | (keepsPromises === true ? KEEPS_PROMISES : 0);
    this.#settings = {
      features,
      upgradeFinishAfterMs: Math.min(Math.ceil(options.finishAfterMs ?? 0), Number.MAX_SAFE_INTEGER),
    };
    this.#startedMs = Math.trunc(runtime.clock.wallMs());
  }

  /** From now on, refuses members that do not support this cluster version. A lower version than before is ignored. */
  requireVersion(version: number): void {
    if (version <= this.#clusterVersion) return;
    this.#clusterVersion = version;
    for (const peer of [...this.peers.values()]) {
      if (peer.clusterVersion < version) this.#disconnect(peer, 'its release is too old');
    }
  }

  get admission(): Admission | undefined {
    return this.#admission;
  }

  /**
   * Call before `listen`. Without an Admission, peers are not checked for data from another bootstrap of the cluster.
   */
  admitBy(admission: Admission): void {
    this.#admission = admission;
    admission.onChange(() => {
      // This member's lineage (bootstrap and data directory IDs) has changed, so recheck the open streams. Their peers
      // must get the new lineage before any log entry.
      for (const peer of [...this.peers.values()]) {
        const link = this.#links.get(peer.id);
        if (link === undefined) continue;
        if (!admission.fits(peer.lineage)) this.#disconnect(peer, 'its data comes from another cluster bootstrap');
        else if (peer.lineage !== undefined) link.send(Frame.encode({ lineage: admission.describe(peer.id) }));
      }
    });
  }

  /** Closes the peer's stream. The peer is told the reason when it reconnects. */
  #disconnect({ id }: Peer, reason: string): void {
    const link = this.#links.get(id);
    if (link === undefined) return;
    this.#lost(id, link, reason);
    link.close();
  }

  /** Registers a listener that runs after a peer has connected or disconnected. */
  onPeerChange(fn: () => void): void {
    this.#peerListeners.push(fn);
  }

  async listen(addresses: readonly string[]): Promise<void> {
    for (const address of addresses) {
      this.#listeners.push(await this.#runtime.network.listen(address, (link) => this.#accept(link)));
    }
  }

  /** Adds a member as a peer. The other side does the same, and the node with the smaller ID dials. */
  add(target: PeerAddress): void {
    if (target.id === this.#self) return;
    if (!this.#closed) this.#outages.track(target.id, target.addresses);
    if (this.peers.has(target.id)) return;
    this.peers.set(target.id, new Peer(target.id, this.#self, this.#silentTicksMax, this.#events, this.#runtime.clock));
    if (this.#self < target.id) {
      const dialer: Dialer = { target, attempt: 0, timer: undefined };
      this.#dialers.set(target.id, dialer);
      this.#dial(dialer);
    }
  }

  /** Updates the peers to the current membership: connects to new members and disconnects from former ones. */
  update(targets: readonly PeerAddress[], removed: ReadonlySet<NodeId>): void {
    this.#removed = removed;
    const ids = new Set(targets.map(({ id }) => id));
    for (const id of [...this.peers.keys()]) if (!ids.has(id)) this.#drop(id);
    for (const target of targets) {
      const dialer = this.#dialers.get(target.id);
      // An open stream is left alone. The new address is used when it is next redialed.
      if (dialer !== undefined) dialer.target = target;
      this.add(target);
    }
  }

  #drop(id: NodeId): void {
    this.#dialers.get(id)?.timer?.cancel();
    this.#dialers.delete(id);
    this.#outages.forget(id);
    const link = this.#links.get(id);
    const peer = this.peers.get(id);
    peer?.flush();
    this.peers.delete(id);
    this.#links.delete(id);
    if (link !== undefined) {
      if (this.#removed.has(id)) this.#refuseAndLinger(link, REMOVED, this.#admission?.describe(id));
      else link.close();
      this.#events.down(id);
    }
    peer?.detach();
  }

  /** Sends a refusal and delays the close, because the dialing side drops data in flight when it closes a stream. */
  #refuseAndLinger(link: Link, refused: string, lineage?: PeerLineageInit): void {
    link.send(Frame.encode({ refused, lineage }));
    const end = (): void => {
      this.#lingering.delete(link);
      link.close();
    };
    this.#lingering.set(link, this.#runtime.timers.after(REFUSAL_LINGER_MS, end));
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.#outages.close();
    for (const dialer of this.#dialers.values()) dialer.timer?.cancel();
    for (const peer of this.peers.values()) {
      peer.flush();
      peer.close();
    }
    for (const link of this.#links.values()) link.close();
    for (const [link, timer] of this.#lingering) {
      timer.cancel();
      link.close();
    }
    await Promise.all(this.#listeners.map((l) => l.close()));
  }

  #dial(dialer: Dialer): void {
    if (this.#closed || this.#dialers.get(dialer.target.id) !== dialer) return;
    const { target } = dialer;
    const address = target.addresses[dialer.attempt % target.addresses.length];
    if (address === undefined) return;
    const link = this.#runtime.network.dial(address);
    const greeting = this.#greet(link, target.id, (peer) => {
      dialer.attempt = 0;
      // This member's lineage (bootstrap and data directory IDs) may have changed since the Hello was sent.
      const lineage = this.#admission?.describe(peer);
      if (this.peers.get(peer)?.lineage !== undefined) link.send(Frame.encode({ lineage }));
      return peer === target.id;
    });
    link.onClose((reason) => {
      greeting.cancel();
      this.#lost(target.id, link, reason);
      this.#outages.failed(target.id, address, this.#abandoned.get(link) ?? reason);
      if (this.#closed) return;
      const cap = Math.min(REDIAL_MAX_MS, REDIAL_MIN_MS * 2 ** Math.min(dialer.attempt, 8));
      dialer.attempt++;
      const delayMs = REDIAL_MIN_MS + this.#runtime.random.below(cap);
      dialer.timer = this.#runtime.timers.after(delayMs, () => this.#dial(dialer));
    });
    this.#sendHello(link, target.id);
  }

  #accept(link: Link): void {
    if (this.#closed) return link.close();
    let from: NodeId = 0n;
    const greeting = this.#greet(link, undefined, (peer) => {
      from = peer;
      this.#sendHello(link, peer);
      return true;
    });
    link.onClose((reason) => {
      greeting.cancel();
      this.#lost(from, link, reason);
    });
  }

  #sendHello(link: Link, to: NodeId): void {
    const hello = {
      clusterId: this.#clusterId,
      memberId: this.#self,
      toMemberId: to,
      protocolVersion: this.#protocolVersion,
      serverVersion: VERSION,
      partitions: this.#partitions,
      startedMs: this.#startedMs,
      logVersion: NEWEST_CLUSTER_VERSION,
      ...this.#settings,
    };
    link.send(Frame.encode({ hello, lineage: this.#admission?.describe(to) }));
  }

  /** Waits for the other side's Hello, then attaches the link to its Peer. */
  #greet(link: Link, expected: NodeId | undefined, accepted: (from: NodeId) => boolean): Timer {
    let inbox: Inbox | undefined;
    const timer = this.#runtime.timers.after(GREETING_TIMEOUT_MS, () => this.#abandon(link, 'no response'));
    link.onFrame((bytes) => {
      // `close` knows only the streams whose handshake is complete. The process may go on, and must not seem connected.
      if (this.#closed) return link.close();
      if (this.#lingering.has(link)) return;
      let frame: Frame;
      try {
        frame = decodeFrame(bytes);
      } catch (error) {
        this.#runtime.logger.warn({ error: String(error) }, 'a peer sent a malformed frame; closing its stream');
        link.close();
        return;
      }
      if (inbox !== undefined && frame.refused === '') return inbox.receive(frame, bytes.length);
      timer.cancel();
      if (frame.refused !== '') return this.#wasRefused(link, frame);
      if (frame.query !== undefined) return this.#respond(link, frame.query, frame.lineage);
      const peer = this.#admit(link, frame, expected);
      if (peer === undefined) return;
      if (!accepted(peer.id)) return link.close();
      inbox = this.#inboxOf(peer, link);
      inbox.holdUntil(this.#admission?.saving);
      this.#takeOver(peer, link);
    });
    return timer;
  }

  #abandon(link: Link, reason: string): void {
    this.#abandoned.set(link, reason);
    link.close();
  }

  #wasRefused(link: Link, { refused, lineage }: Frame): void {
    this.#warn(refused, 'a peer refused this node');
    this.#abandon(link, `refused: ${refused}`);
    if (lineage !== undefined) this.#admission?.examine(lineage);
    // Ignore a removal notice from another bootstrap of the cluster, which may have removed a different member with
    // this ID.
    if (refused === REMOVED && this.#admission?.fits(lineage) !== false) this.#events.removed();
  }

  #respond(link: Link, query: MemberQuery, lineage: PeerLineage | undefined): void {
    const answer = this.#events.query(query, link);
    if (answer === undefined) return;
    link.send(Frame.encode({ answer: { ...answer, lineage: this.#admission?.describe(query.memberId) } }));
    link.close();
    if (lineage !== undefined && query.clusterId === this.#clusterId) this.#admission?.examine(lineage);
  }

  /** Checks the first frame of a stream. Returns the peer that sent it, or undefined if it was refused. */
  #admit(link: Link, { hello, lineage }: Frame, expected: NodeId | undefined): Peer | undefined {
    if (hello === undefined)
      return this.#refuse(
        link,
        'the connection did not start with a handshake: check that only members use the peer port',
      );
    const mismatch = this.#checkCluster(hello, expected);
    if (mismatch !== undefined) return this.#refuse(link, mismatch);
    // Check first that the peer's data comes from the same bootstrap of the cluster. Otherwise its membership is
    // meaningless.
    const refusal = this.#admission?.examine(lineage) ?? this.#checkMember(hello);
    if (refusal !== undefined) return this.#refuse(link, refusal, this.#admission?.describe(hello.memberId));
    const peer = this.peers.get(hello.memberId) as Peer;
    this.#admission?.merge(lineage);
    peer.lineage = lineage;
    if (peer.startedMs !== hello.startedMs) peer.firstSeenMs = this.#runtime.clock.monotonicMs();
    peer.startedMs = hello.startedMs;
    peer.release = hello.serverVersion;
    peer.finishAfterMs = hello.upgradeFinishAfterMs;
    peer.clusterVersion = hello.logVersion;
    peer.keepsPromises = (hello.features & KEEPS_PROMISES) !== 0;
    return peer;
  }

  #refuse(link: Link, reason: string, lineage?: PeerLineageInit): undefined {
    this.#warn(reason, 'refused a peer');
    this.#refuseAndLinger(link, reason, lineage);
  }

  #inboxOf(peer: Peer, link: Link): Inbox {
    const inbox = new Inbox({
      overflowed: () => link.close(),
      take: (frame, bytes) => {
        if (this.#links.get(peer.id) !== link) return;
        const { lineage } = frame;
        if (lineage === undefined) return peer.receive(frame, bytes);
        peer.lineage = lineage;
        const conflict = this.#admission?.examine(lineage);
        if (conflict !== undefined) return this.#disconnect(peer, conflict);
        this.#admission?.merge(lineage);
        inbox.holdUntil(this.#admission?.saving);
      },
    });
    return inbox;
  }

  /** Logs a refusal at most once a minute, since it recurs at every connection attempt. */
  #warn(reason: string, message: string): void {
    const nowMs = this.#runtime.clock.monotonicMs();
    const key = `${message}: ${reason}`;
    if (nowMs - (this.#warnedMs.get(key) ?? -Infinity) < REPEATED_WARNING_MS) return;
    if (this.#warnedMs.size >= WARNINGS_KNOWN_MAX) this.#warnedMs.clear();
    this.#warnedMs.set(key, nowMs);
    this.#runtime.logger.warn({ reason }, message);
  }

  #takeOver(peer: Peer, link: Link): void {
    const old = this.#links.get(peer.id);
    this.#links.set(peer.id, link);
    if (old !== undefined) {
      // The old stream was half-open without this side noticing. Its messages are lost, and the peer may have
      // restarted.
      peer.detach();
      old.close();
      this.#events.down(peer.id);
    }
    peer.attach(link);
    this.#outages.up(peer.id);
    peer.upSinceMs = this.#runtime.clock.monotonicMs();
    this.#events.up(peer.id);
    for (const listener of this.#peerListeners) listener();
  }

  #lost(id: NodeId, link: Link, reason: string): void {
    if (this.#links.get(id) !== link) return;
    this.#links.delete(id);
    this.peers.get(id)?.detach();
    this.#outages.down(id);
    if (!this.#closed) this.#runtime.logger.info({ peer: id.toString(16), reason }, 'lost the stream to a peer');
    this.#events.down(id);
    for (const listener of this.#peerListeners) listener();
  }

  #checkCluster(hello: Hello, expected: NodeId | undefined): string | undefined {
    const [them, us] = [hello.memberId.toString(16), this.#self.toString(16)];
    if (hello.clusterId !== this.#clusterId) {
      const [theirs, ours] = [hello.clusterId.toString(16), this.#clusterId.toString(16)];
      return `cluster ID mismatch: member ${them} belongs to cluster ${theirs}, member ${us} to ${ours}: check the peer addresses. If one of them is a new member that should join the other, delete its data directory and restart it with the settings that "kvctl member add" prints`;
    }
    if (hello.protocolVersion !== this.#protocolVersion) {
      const isOther = [PROTOCOL_VERSION, GROWING_PROTOCOL_VERSION].includes(hello.protocolVersion);
      const why = isOther
        ? `: only one of members ${them} and ${us} is set up for --partitions auto, which is fixed at the first start: delete the data directory of the new member and restart it without --partitions`
        : '';
      return `peer protocol mismatch: member ${them} uses version ${hello.protocolVersion}, member ${us} version ${this.#protocolVersion}${why}`;
    }
    // With different partition counts, the same group ID would cover different keys.
    if (hello.partitions !== 0 && hello.partitions !== this.#partitions) {
      return `member ${them} was first started with --partitions ${hello.partitions}, member ${us} with ${this.#partitions}: delete the data directory of the new member and restart it without --partitions`;
    }
    if (hello.logVersion < this.#clusterVersion) {
      return `the release of member ${them} is too old: it supports cluster versions up to ${hello.logVersion}, and the cluster is at version ${this.#clusterVersion}; upgrade the member`;
    }
    if (hello.toMemberId !== this.#self)
      return `this is member ${us}, not member ${hello.toMemberId.toString(16)}: check the peer URLs in "kvctl member list"`;
    if (expected !== undefined && hello.memberId !== expected)
      return `expected member ${expected.toString(16)} at this address, but found ${them}: check the peer URLs in "kvctl member list"`;
    return undefined;
  }

  #checkMember(hello: Hello): string | undefined {
    const them = hello.memberId.toString(16);
    if (this.#removed.has(hello.memberId)) return REMOVED;
    const peer = this.peers.get(hello.memberId);
    if (peer === undefined)
      return `member ${them} is not part of the cluster: if it was just added, it is accepted once its peer has caught up`;
    if (peer.up && hello.startedMs !== 0 && peer.startedMs !== 0 && hello.startedMs !== peer.startedMs) {
      this.#probe(peer);
      return `member ${them} is already connected from another process: if this persists, one process is running on a copy of the other's data directory; stop that process`;
    }
    return undefined;
  }

  /**
   * Checks whether the connected process is still alive, and closes a dead stream. Two processes with one member's data
   * could vote twice, so the second is refused while the first responds.
   */
  #probe(peer: Peer): void {
    const link = this.#links.get(peer.id);
    if (link === undefined || this.#probed.has(link)) return;
    this.#probed.add(link);
    const timer = this.#runtime.timers.after(PROBE_TIMEOUT_MS, () => link.close());
    // Any outcome ends the probe: the error for this nonexistent group, or the end of the stream.
    peer.call(NO_GROUP, 0, 0, NOTHING, () => {
      timer.cancel();
      this.#probed.delete(link);
    });
  }
}
