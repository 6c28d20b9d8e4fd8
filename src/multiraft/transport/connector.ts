// Keeps the stream to one peer connected, and decides how far an outage has advanced.
//
// Either side dials, but the member with the smaller ID always sends the first Hello; the other invites it to. It
// numbers these handshakes, and both sides use the connection with the highest number, so simultaneous dials converge.

import type { Frame, PeerLineageInit, Resumption } from '../../../proto/gen/peer.js';
import type { Link, Runtime } from '../../runtime/ports.js';
import { type Connection, MALFORMED } from './connection.js';
import { Dialer, type DialResultFn, ROUTINE_CHECK_MS } from './dialer.js';
import type { Handshakes } from './handshakes.js';
import { Inbox } from './inbox.js';
import type { OutageLog } from './outage-log.js';
import type { Peer } from './peer.js';
import type { Prover } from './prover.js';
import { Reassembly } from './reassembly.js';
import { Outage } from './traffic-classes.js';

/** In multiples of `silenceMs`. The early dial replaces a connection that a NAT has forgotten before an election. */
const SILENCE = { redial: 0.5, suspect: 1, unreachable: 4, end: 10 } as const;

/** In the same unit: how long a connection that lacks a proof is kept after a login has been enabled. */
const UNPROVEN_SILENCES = 1;

export const UNPROVEN = 'the cluster has a login, and the connection has no proof';
const SUPERSEDED = 'a newer connection replaced it';
const UNACKNOWLEDGED = 'it acknowledges no messages';
const NOT_INVITED = 'it responds, but opens no stream: read its log, and check the peer URLs of both members';
const NO_STREAM = 'its Hello names no stream';

export interface ConnectorHost {
  readonly runtime: Runtime;
  readonly handshakes: Handshakes;
  readonly prover: Prover;
  readonly outages: OutageLog;
  /** About an election timeout. */
  readonly silenceMs: number;
  open(link: Link): Connection;
  /** Called when `peer.up` has changed. */
  changed(peer: Peer, reason: string): void;
  /** Called when messages to the peer may be lost, and its process may be gone. */
  lost(peer: Peer): void;
}

export class Connector {
  readonly peer: Peer;
  readonly #host: ConnectorHost;
  readonly #dialer: Dialer;
  /** Whether this side sends the first Hello. */
  readonly #requests: boolean;
  #connection: Connection | undefined;
  /** Set while `#connection` lacks a proof that it needs: the time until it is closed, unless it is replaced first. */
  #unprovenLeftMs: number | undefined;
  #reassembly = new Reassembly();
  /** The result of the newest completed handshake. */
  #agreed: Resumption;
  #handshakes = 0;
  /** Whether the peer has refused connections since the stream lost its last one. */
  #isRefused = false;
  #hasWarnedOfDials = false;
  #isClosed = false;

  constructor(peer: Peer, host: ConnectorHost) {
    this.peer = peer;
    this.#host = host;
    this.#requests = host.handshakes.self < peer.id;
    this.#agreed = { instanceId: Math.floor(host.runtime.random.float() * 2 ** 52), handshake: 0, stream: 0 };
    this.#dialer = new Dialer(host.runtime, {
      needsConnection: () => this.#needsConnection,
      yields: () => !this.#requests && peer.stream === undefined,
      dial: (address, done) => this.#dial(address, done),
      check: (address, done) => this.#check(address, done),
      checked: (error) => this.#checked(error),
      refused: (reason) => this.#refused(reason),
    });
  }

  /** An open connection is left alone. The new addresses are tested, and used for the next one. */
  setAddresses(addresses: readonly string[]): void {
    const hasChanged = addresses.join() !== this.#dialer.addresses.join();
    this.#dialer.addresses = addresses;
    if (this.#needsConnection) this.#dialer.start();
    else if (hasChanged) this.#dialer.checkLater();
  }

  get addresses(): readonly string[] {
    return this.#dialer.addresses;
  }

  get #needsConnection(): boolean {
    if (this.#connection === undefined || this.isReplacing) return true;
    return (this.peer.stream?.silentMs ?? 0) >= SILENCE.redial * this.#host.silenceMs;
  }

  // ---- proofs ----

  uses(connection: Connection): boolean {
    return this.#connection === connection;
  }

  get isReplacing(): boolean {
    return this.#unprovenLeftMs !== undefined;
  }

  /**
   * Moves the stream to a proven connection, or else closes the current one soon. A peer that cannot be dialed needs that
   * time to learn the key with which it then proves itself.
   */
  replaceConnection(): void {
    this.#unprovenLeftMs ??= UNPROVEN_SILENCES * this.#host.silenceMs;
    this.#dialer.start();
  }

  /** Call when a connection in the peer's name has lacked a proof. A connection that this side dials needs none. */
  lackedProof(): void {
    if (this.#connection !== undefined) return;
    this.peer.isUnproven = true;
    this.#dialer.hurry();
  }

  #expireUnproven(ms: number): void {
    if (this.#unprovenLeftMs === undefined) return;
    this.#unprovenLeftMs -= ms;
    if (this.#unprovenLeftMs <= 0) this.#connection?.close(UNPROVEN);
  }

  /** Handles a challenge, which the peer may send before the frame that `connection` waits for. */
  #proveOn(connection: Connection): void {
    const { onFrame } = connection;
    connection.onFrame = (frame, bytes) => {
      connection.onFrame = onFrame;
      if (frame.challenge === undefined) onFrame(frame, bytes);
      else connection.send(this.#host.prover.prove(frame.challenge, this.peer.id));
    };
  }

  // ---- outages ----

  tick(ms: number): void {
    this.#expireUnproven(ms);
    const { stream } = this.peer;
    if (stream === undefined) return;
    stream.tick(ms);
    if (stream.outageMs >= SILENCE.end * this.#host.silenceMs) return this.end('no response');
    // A path may pass handshakes but never a certain frame, which every new connection would begin with.
    if (stream.unacknowledgedMs >= SILENCE.end * this.#host.silenceMs) return this.end(UNACKNOWLEDGED);
    this.#assess('no response');
    if (this.#needsConnection) this.#dialer.start();
  }

  get #outage(): Outage {
    const { stream } = this.peer;
    if (stream === undefined) return Outage.ended;
    const silence = stream.outageMs / this.#host.silenceMs;
    if (this.#isRefused || silence >= SILENCE.unreachable) return Outage.unreachable;
    return silence >= SILENCE.suspect ? Outage.silent : Outage.none;
  }

  #assess(reason: string): void {
    const { peer } = this;
    const wasUp = peer.up;
    peer.setOutage(this.#outage);
    if (peer.up && !wasUp) peer.resumedMs = this.#host.runtime.clock.monotonicMs();
    if (peer.up !== wasUp) this.#host.changed(peer, reason);
  }

  /** The stream is kept, because a proxy that restarts also refuses connections. */
  #refused(reason: string): void {
    const { peer } = this;
    if (peer.stream === undefined || this.#connection !== undefined) return;
    if (this.#isRefused || peer.dialError !== undefined) return;
    this.#isRefused = true;
    this.#assess(reason);
    this.#host.lost(peer);
  }

  #closed(reason: string): void {
    const { stream } = this.peer;
    this.#takeConnection();
    if (stream === undefined || reason === MALFORMED) return this.end(reason);
    stream.disconnect();
    this.#host.outages.reconnecting(this.peer.id, reason);
    this.#dialer.redial();
  }

  /** Ends the stream, and drops its messages. */
  end(reason: string): void {
    const { peer } = this;
    const { stream, up } = peer;
    if (stream === undefined) return;
    const connection = this.#takeConnection();
    connection?.send({ closing: true });
    connection?.close(reason);
    this.#reassembly = new Reassembly();
    peer.detach();
    if (!this.#isClosed) this.#dialer.restart();
    if (!this.#isRefused) this.#host.lost(peer);
    if (up) this.#host.changed(peer, reason);
  }

  /** Ends the stream for good. A `refusal` tells the peer why. */
  close(refusal?: { readonly refused: string; readonly lineage: PeerLineageInit | undefined }): void {
    this.#isClosed = true;
    this.#dialer.stop();
    this.peer.flush();
    if (refusal !== undefined) {
      this.#connection?.send(refusal);
      this.#takeConnection()?.linger(refusal.refused);
    }
    this.end('closed by this member');
  }

  #takeConnection(): Connection | undefined {
    const connection = this.#connection;
    this.#connection = undefined;
    this.#unprovenLeftMs = undefined;
    return connection;
  }

  // ---- handshakes ----

  #dial(address: string, done: DialResultFn): void {
    const { runtime, handshakes, outages } = this.#host;
    const connection = this.#host.open(runtime.network.dial(address));
    connection.address = address;
    connection.onClose = (reason) => {
      outages.failed(this.peer.id, address, reason);
      // Only now is it known that a peer of 0.6.0, which knows no challenges, cannot be dialed either. [compat:peer]
      if (this.peer.isUnproven) handshakes.warnOfUnproven(this.peer.id);
      done(reason);
    };
    if (this.#requests) this.request(connection, true);
    else {
      connection.onFrame = (frame) => {
        if (frame.answer !== undefined) connection.close(frame.answer.refused || NOT_INVITED);
        else if (this.#needsConnection) this.respond(connection, frame, true);
        else {
          // A switch is followed by a round trip of silence, which on a slow path would cause the next dial.
          this.#stopDialing();
          connection.close(SUPERSEDED);
        }
      };
      connection.send({ query: handshakes.query(this.peer.id) });
    }
    this.#proveOn(connection);
    connection.start();
  }

  #check(address: string, done: DialResultFn): void {
    const connection = this.#host.open(this.#host.runtime.network.dial(address));
    connection.onClose = (reason) => done(`${address}: ${reason}`);
    connection.onFrame = ({ answer }) => {
      const found = answer?.lineage?.memberId ?? this.peer.id;
      if (found !== this.peer.id) return connection.close(`this address leads to member ${found.toString(16)}`);
      connection.onClose = () => done(undefined);
      connection.close('checked');
    };
    connection.send({ query: this.#host.handshakes.query() });
    connection.start();
  }

  #checked(error: string | undefined): void {
    const { peer } = this;
    const { logger } = this.#host.runtime;
    const fields = { peer: peer.id.toString(16) };
    if (error === undefined && this.#hasWarnedOfDials) logger.info(fields, 'can dial a peer again');
    if (error !== undefined && !this.#hasWarnedOfDials)
      logger.warn({ ...fields, reason: error }, 'cannot dial a connected peer; its failure would be noticed late');
    this.#hasWarnedOfDials = error !== undefined;
    peer.dialError = error;
  }

  #stopDialing(): void {
    this.#dialer.checkLater(ROUTINE_CHECK_MS);
    this.#checked(undefined);
  }

  /** Sends the first Hello. */
  request(connection: Connection, hasDialed: boolean): void {
    const { peer } = this;
    const { handshakes } = this.#host;
    const { instanceId } = this.#agreed;
    const handshake = ++this.#handshakes;
    connection.onFrame = (frame) => {
      const stream = frame.hello?.resumption?.stream ?? handshake;
      if (stream > handshake) return connection.closeMalformed('its Hello names a stream that was not requested');
      const isStale = handshake < this.#agreed.handshake || stream < this.#lowestStream;
      if (isStale || this.#isClosed) return connection.close(SUPERSEDED);
      if (!handshakes.admit(connection, frame, peer)) return;
      if (frame.hello?.resumption === undefined) return connection.closeMalformed(NO_STREAM);
      // This member's lineage (bootstrap and data directory IDs) may have changed since the Hello was sent.
      this.sendLineage(connection);
      this.#adopt(connection, { instanceId, handshake, stream }, hasDialed);
    };
    handshakes.sendHello(connection, peer.id, { instanceId, handshake, stream: this.#lowestStream });
  }

  /** A stream that this side has ended cannot be resumed. */
  get #lowestStream(): number {
    return this.#agreed.stream + (this.peer.stream === undefined ? 1 : 0);
  }

  /** Handles the first Hello. */
  respond(connection: Connection, frame: Frame, hasDialed: boolean): void {
    const { peer } = this;
    const { handshakes } = this.#host;
    const agreed = this.#agreed;
    const request = frame.hello?.resumption;
    const isKnown = request?.instanceId === agreed.instanceId;
    // Closing at once would look like a dead process.
    if (this.#isClosed || (isKnown && request.handshake <= agreed.handshake)) return connection.linger(SUPERSEDED);
    if (!handshakes.admit(connection, frame, peer)) return;
    if (request === undefined) return connection.closeMalformed(NO_STREAM);
    if (this.#requests) return connection.closeMalformed('its Hello was not requested');
    const resumes = isKnown && peer.stream !== undefined && agreed.stream >= request.stream;
    const response = { ...request, stream: resumes ? agreed.stream : request.handshake };
    handshakes.sendHello(connection, peer.id, response);
    this.#adopt(connection, response, hasDialed);
  }

  #adopt(connection: Connection, agreed: Resumption, hasDialed: boolean): void {
    const { peer } = this;
    const { runtime, silenceMs } = this.#host;
    const isSame = agreed.instanceId === this.#agreed.instanceId && agreed.stream === this.#agreed.stream;
    if (!isSame) this.end('it began a new stream');
    // The requester switches last, so only it can close the old connection without causing another dial.
    if (this.#requests) this.#takeConnection()?.close(SUPERSEDED);
    else this.#takeConnection()?.linger(SUPERSEDED);
    this.#agreed = agreed;
    this.#isRefused = false;
    peer.isUnproven = false;
    this.#use(connection);
    if (hasDialed) this.#stopDialing();
    else {
      // The process was running when that dial failed, and the next reset may come before the check.
      if (peer.stream !== undefined) peer.dialError ??= this.#dialer.lastError;
      // For the same reason, a dial that the peer's has overtaken is repeated as a check at once.
      this.#dialer.checkLater(peer.stream !== undefined && peer.dialError === undefined ? 0 : undefined);
    }
    connection.link.setSilenceTimeout?.(SILENCE.end * silenceMs);
    if (peer.stream === undefined) {
      peer.attach(connection.link, { clock: runtime.clock, silenceMs });
      return this.#host.changed(peer, '');
    }
    peer.reconnects++;
    peer.stream.connect(connection.link);
    this.#assess('');
  }

  // ---- frames ----

  /** The peer must get a changed lineage before any later log entry. A new connection begins with it. */
  sendLineage(connection: Connection | undefined = this.#connection): void {
    const { id, lineage } = this.peer;
    if (lineage !== undefined) connection?.send({ lineage: this.#host.handshakes.admission?.describe(id) });
  }

  #use(connection: Connection): void {
    const { handshakes } = this.#host;
    const { admission } = handshakes;
    const inbox = new Inbox({
      overflowed: () => connection.close('too many frames wait for the disk'),
      // Frames that have waited for the disk arrive outside the connection's own guard.
      take: (frame, bytes) =>
        connection.guard(() => {
          if (this.#connection !== connection) return;
          const { lineage } = frame;
          if (lineage === undefined) return this.#receive(frame, bytes);
          this.peer.lineage = lineage;
          const conflict = admission?.examine(lineage);
          if (conflict !== undefined) return this.end(conflict);
          admission?.merge(lineage);
          inbox.holdUntil(admission?.saving);
        }),
    });
    inbox.holdUntil(admission?.saving);
    this.#connection = connection;
    connection.established();
    connection.onFrame = (frame, bytes) => {
      if (frame.refused === '') return inbox.receive(frame, bytes);
      this.end(`refused: ${frame.refused}`);
      handshakes.wasRefused(connection, frame);
    };
    connection.onClose = (reason) => {
      if (this.#connection === connection) this.#closed(reason);
    };
  }

  #receive(frame: Frame, bytes: number): void {
    const { peer } = this;
    if (frame.closing) return this.end('closed by the other side');
    if (peer.stream?.receive(frame) !== true) return;
    if (!peer.up) this.#assess('');
    for (const fragment of frame.fragments) {
      const whole = this.#reassembly.add(fragment);
      if (whole !== undefined) peer.receive(whole, 0);
    }
    peer.receive(frame, bytes);
  }
}
