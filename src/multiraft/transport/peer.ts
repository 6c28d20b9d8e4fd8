// One other member: the Raft messages, requests and responses that this node exchanges with it.

import type { BeatInit, Frame, PeerCall, PeerLineage, PeerTrace } from '../../../proto/gen/peer.js';
import { timeLimits } from '../../constants/time.js';
import { type ErrorStatus, errors, invariant, type RpcError, statusOfError } from '../../errors.js';
import { limits } from '../../limits.js';
import { PassingMap } from '../../passing-map.js';
import { type Message, MessageType, type NodeId } from '../../raft/raft-types.js';
import type { Clock, Link } from '../../runtime/ports.js';
import { Liveness } from '../quiescence/liveness.js';
import { decodePeerError, peerErrorName } from './peer-names.js';
import type { Batch } from './send-queue.js';
import { Stream, type StreamTiming } from './stream.js';
import { appendFlow, CONTROL, failsAt, Outage, requestFlow, responseFlow } from './traffic-classes.js';
import { fromWire, type GroupMessage, heartbeatAcksOf, heartbeatsOf, payloadBytes, toWire } from './wire.js';

/** Receives the response to a request, or its error. Called once, and again with connectionLost if it throws. */
export type PeerResponseFn = (error: RpcError | undefined, body: Uint8Array) => void;
/** Responds to a peer's request. With `isPatient` the response is not urgent and may wait for the next frame. */
export type ReplyFn = (error: unknown, body?: Uint8Array, isPatient?: boolean) => void;

const NOTHING = Buffer.alloc(0);
const OK: ErrorStatus = { code: 0, message: '' };
/** Non-urgent messages go out with the next frame, or in a frame of their own after this many ticks. */
const DEFER_TICKS_MAX = 2;

export interface PeerEvents {
  raft(received: GroupMessage): void;
  call(from: NodeId, call: PeerCall): void;
  /** Builds this node's heartbeat for the peer of `liveness`. */
  beatFor(liveness: Liveness): BeatInit;
  /** Requests a flush of the queued messages at the end of the event-loop tick. */
  wantsFlush(): void;
}

interface PendingCall {
  readonly id: number;
  readonly failsAt: Outage;
  readonly onResponse: PeerResponseFn;
}

export class Peer {
  readonly id: NodeId;
  readonly liveness: Liveness;
  readonly #self: NodeId;
  readonly #events: PeerEvents;
  readonly #clock: Clock | undefined;
  /** Invariant: it is undefined exactly if `#outage` is `ended`. */
  #stream: Stream | undefined;
  #outage: Outage = Outage.ended;
  #beatDue = false;
  #wallDueMs = 0;
  /** Whether an urgent message is queued. */
  #isUrgent = false;
  /** Ticks for which non-urgent messages have been queued. */
  #deferredTicks = 0;
  readonly #pending = new PassingMap<number, PendingCall>();
  #nextCall = 1;
  /** Monotonic time at which the peer last came up. Valid only while `up`. */
  upSinceMs = 0;
  /** Monotonic time at which a stream last continued after an outage, and began to deliver its delayed messages. */
  resumedMs = Number.NEGATIVE_INFINITY;
  /** Start time of the peer's process by its own clock; 0 if it does not report one. */
  startedMs = 0;
  /** Monotonic time at which the peer's current process first connected. */
  firstSeenMs = 0;
  /** Monotonic time at which the peer's current process started. */
  runsSinceMs = Number.NEGATIVE_INFINITY;
  /** The peer's last report of its wall clock, and the monotonic time at which that arrived. */
  wall: { readonly wallMs: number; readonly atMs: number } | undefined;
  /** The peer's release, and the newest cluster version that it supports, when it last connected. */
  release = '';
  clusterVersion = 0;
  /** The cluster bootstrap and data directory IDs that the peer last reported; undefined until it has connected. */
  lineage: PeerLineage | undefined;
  /** See TransportOptions. */
  keepsPromises = false;
  finishAfterMs = 0;
  /** Snapshots being sent to this peer, over all groups. Invariant: at most limits.snapshotsPerPeerMax. */
  snapshotsSending = 0;
  sentFrames = 0;
  sentBytes = 0;
  /** Raft messages that `sendRaft` refused. */
  droppedMessages = 0;
  receivedBytes = 0;
  /** How often a stream has continued on a new connection. */
  reconnects = 0;
  /** Why this node cannot dial the peer, if only the peer's dials work. */
  dialError: string | undefined;
  /** Whether a connection in the peer's name has lacked a proof since the peer was last connected. */
  isUnproven = false;

  /** Quiescent groups wake after `silentTicksMax` ticks without a node heartbeat that confirms them. */
  constructor(id: NodeId, self: NodeId, silentTicksMax: number, events: PeerEvents, clock?: Clock) {
    this.id = id;
    this.liveness = new Liveness(silentTicksMax);
    this.#self = self;
    this.#events = events;
    this.#clock = clock;
  }

  /** Whether the peer is believed to respond. It stays true during a reconnection. */
  get up(): boolean {
    return this.#outage === Outage.none;
  }

  get stream(): Stream | undefined {
    return this.#stream;
  }

  /** For how long nothing has arrived in one of the two directions. It is infinite without a stream. */
  get outageMs(): number {
    return this.#stream?.outageMs ?? Number.POSITIVE_INFINITY;
  }

  /** Bytes of data that wait for the link. */
  get queuedBytes(): number {
    return this.#stream?.queue.dataBytes ?? 0;
  }

  /** Whether appends of the group wait for the link, so that heartbeats overtake them. */
  hasQueuedAppends(group: number): boolean {
    return this.#stream?.queue.hasBacklog(appendFlow(group)) === true;
  }

  get pendingCalls(): number {
    return this.#pending.size;
  }

  /** Begins a stream on a link whose handshake is complete. */
  attach(link: Link, timing: StreamTiming): void {
    invariant(this.#stream === undefined, 'a stream began before the previous one had ended');
    this.#stream = new Stream(() => this.#events.wantsFlush(), timing);
    this.#stream.connect(link);
    this.setOutage(Outage.none);
  }

  /** Ends the stream, and drops its queued messages. */
  detach(): void {
    this.#stream = undefined;
    this.#beatDue = false;
    this.#isUrgent = false;
    this.#deferredTicks = 0;
    this.setOutage(Outage.ended);
  }

  /** Fails the requests that do not outlast this stage with connectionLost. The peer may still execute them. */
  setOutage(outage: Outage): void {
    invariant((outage === Outage.ended) === (this.#stream === undefined), "a peer's outage contradicts its stream");
    if (outage === this.#outage) return;
    this.#outage = outage;
    if (this.up) return this.liveness.connected();
    this.liveness.lost();
    for (const call of this.#pending.values()) {
      if (call.failsAt <= outage && this.#pending.delete(call.id)) call.onResponse(errors.connectionLost(), NOTHING);
    }
  }

  /**
   * Returns false if the message was dropped because the peer is unreachable or the queue is full. `quiet` is a
   * heartbeat's quiescence offer number.
   */
  sendRaft(group: number, m: Message, quiet: number, traces?: readonly PeerTrace[]): boolean {
    const flow = m.type === MessageType.append ? appendFlow(group) : CONTROL;
    const batch = this.#outage < Outage.unreachable ? this.#batchFor(flow, payloadBytes(m)) : undefined;
    if (batch === undefined) this.droppedMessages++;
    else if (m.type === MessageType.heartbeat) batch.heartbeats.push(group, m.term, m.commit, m.context, quiet);
    else if (m.type === MessageType.heartbeatResponse) batch.heartbeatAcks.push(group, m.term, m.context, quiet);
    else batch.raft.push(toWire(group, m, traces));
    if (batch !== undefined) this.#markUrgent();
    return batch !== undefined;
  }

  /** Undefined if the queue is full. Data cannot fill the queue of control messages. */
  #batchFor(flow: number, bytes: number): Batch | undefined {
    const queue = this.#stream?.queue;
    if (queue === undefined) return undefined;
    const queuedBytes = flow === CONTROL ? queue.controlBytes : queue.dataBytes;
    return queuedBytes > limits.peerQueueBytesMax ? undefined : queue.batchFor(flow, bytes);
  }

  /**
   * Adds a node heartbeat to the next frame. The frame is sent even if otherwise empty, and without delay unless
   * `isPatient`.
   */
  beat(isPatient = false): void {
    if (this.#stream === undefined) return;
    this.#beatDue = true;
    if (!isPatient) this.#markUrgent();
  }

  tick(): void {
    this.liveness.tick();
    if (this.#isUrgent || !this.#isFlushDue) return;
    if (++this.#deferredTicks >= DEFER_TICKS_MAX) this.#markUrgent();
  }

  get #isFlushDue(): boolean {
    return this.#stream?.queue.hasFrame === true || this.#beatDue;
  }

  #markUrgent(): void {
    this.#isUrgent = true;
    this.#events.wantsFlush();
  }

  call(
    group: number,
    method: number,
    term: number,
    body: Uint8Array,
    onResponse: PeerResponseFn,
    traces?: readonly PeerTrace[],
    isRepeatable = true,
  ): void {
    const call = { id: this.#nextCall++, failsAt: failsAt(method, isRepeatable), onResponse };
    if (call.failsAt <= this.#outage) return onResponse(errors.connectionLost(), NOTHING);
    const hasSlot = this.#pending.size < limits.peerCallsPendingMax;
    const batch = hasSlot ? this.#batchFor(requestFlow(group, method), body.length) : undefined;
    if (batch === undefined) return onResponse(errors.tooManyRequests(), NOTHING);
    this.#pending.set(call.id, call);
    batch.calls.push({ id: call.id, group, method, term, body, traces });
    this.#markUrgent();
  }

  /**
   * Returns the function that responds to a request that has just arrived. It responds only on the same stream: a later
   * stream may lead to a restarted peer that reuses request IDs and would match the response to the wrong request.
   */
  replier(id: number, group = 0, method = 0): ReplyFn {
    const stream = this.#stream;
    return (error, body = NOTHING, isPatient = false) => {
      if (stream === undefined || this.#stream !== stream) return;
      const { code, message, retryAfterMs = 0 } = error === undefined ? OK : statusOfError(error);
      const batch = this.#stream.queue.batchFor(responseFlow(group, method), body.length);
      batch.replies.push({ id, code, error: peerErrorName(message), body, retryAfterMs });
      if (!isPatient) this.#markUrgent();
    };
  }

  /** Sends what the stream has room for, unless nothing is urgent. */
  flush(): void {
    const stream = this.#stream;
    while (stream?.canSend === true && ((this.#isUrgent && this.#isFlushDue) || stream.needsFrame)) {
      this.#isUrgent = false;
      this.#deferredTicks = 0;
      this.sentFrames++;
      this.sentBytes += stream.send(this.#takeBeat(), this.#takeWallMs());
    }
  }

  /** The heartbeat is built together with the frame, so that it describes the state after the frame's messages. */
  #takeBeat(): BeatInit | undefined {
    if (!this.#beatDue) return undefined;
    this.#beatDue = false;
    return this.#events.beatFor(this.liveness);
  }

  /** 0 unless a report of the wall clock is due. */
  #takeWallMs(): number {
    const clock = this.#clock;
    if (clock === undefined || clock.monotonicMs() < this.#wallDueMs) return 0;
    this.#wallDueMs = clock.monotonicMs() + timeLimits.reportIntervalMs;
    return Math.max(0, Math.trunc(clock.wallMs()));
  }

  receive(frame: Frame, bytes: number): void {
    this.receivedBytes += bytes;
    for (const wire of frame.raft) {
      // Snapshots arrive as requests, chunk by chunk.
      if (wire.type === MessageType.snapshot) continue;
      const { group, traces } = wire;
      this.#events.raft({ group, message: fromWire(this.id, this.#self, wire), quiet: 0, traces });
    }
    // Most frames have one kind of message, and even an empty loop allocates until V8 has optimised it.
    if (frame.heartbeats.length > 0)
      for (const beat of heartbeatsOf(frame, this.id, this.#self)) this.#events.raft(beat);
    if (frame.heartbeatAcks.length > 0)
      for (const beat of heartbeatAcksOf(frame, this.id, this.#self)) this.#events.raft(beat);
    for (const call of frame.calls) this.#events.call(this.id, call);
    for (const { id, code, error, body, retryAfterMs } of frame.replies) {
      const onResponse = this.#pending.get(id)?.onResponse;
      if (onResponse === undefined) continue;
      this.#pending.delete(id);
      try {
        onResponse(code === 0 ? undefined : decodePeerError(code, error, retryAfterMs), body);
      } catch (malformed) {
        onResponse(errors.connectionLost(), NOTHING);
        throw malformed;
      }
    }
    if (frame.beat !== undefined) this.liveness.heard(frame.beat);
    if (frame.wallMs > 0 && this.#clock !== undefined)
      this.wall = { wallMs: frame.wallMs, atMs: this.#clock.monotonicMs() };
  }
}
