// Everything between this node and one other: the stream, what waits to go out at the end of the
// turn, and the calls without an answer.

import {
  type BeatInit,
  Frame,
  type PeerCall,
  type PeerCallInit,
  type PeerLineage,
  type PeerReplyInit,
  type RaftMessageInit,
} from '../../../proto/gen/peer.js';
import { decodeError, errors, type RpcError, toldOf } from '../../errors.js';
import { limits } from '../../limits.js';
import { PassingMap } from '../../passing-map.js';
import { type Message, MessageType, type NodeId } from '../../raft/types.js';
import type { Link } from '../../runtime/ports.js';
import { Liveness } from '../quiescence/liveness.js';
import {
  fromWire,
  type GroupMessage,
  heartbeatAcksOf,
  heartbeatsOf,
  type PeerFeature,
  payloadBytes,
  toWire,
} from './wire.js';

/** What came of a call. Called exactly once. */
export type AnswerFn = (error: RpcError | undefined, body: Uint8Array) => void;
/** Answers another node's call. `isPatient`: nobody waits for that. */
export type ReplyFn = (error: unknown, body?: Uint8Array, isPatient?: boolean) => void;

const NOTHING = Buffer.alloc(0);
const OK = { code: 0, message: '' };
/** Wire overhead counted for each queued message beside its payload. */
const MESSAGE_OVERHEAD_BYTES = 48;
/** What is patient goes with the next frame, and after so many ticks in one of its own. */
const PATIENCE_TICKS = 2;

export interface PeerEvents {
  raft(received: GroupMessage): void;
  call(from: NodeId, call: PeerCall): void;
  /** What this node's beats tell of it. */
  selfBeat(): { readonly leading: number; readonly leaving: boolean; readonly busy: number | undefined };
  /** Something is queued: flush at the end of the turn. */
  wantsFlush(): void;
}

export class Peer {
  readonly id: NodeId;
  readonly liveness: Liveness;
  readonly #self: NodeId;
  readonly #events: PeerEvents;
  #link: Link | undefined;
  #congested = false;
  #raft: RaftMessageInit[] = [];
  #heartbeats: number[] = [];
  #heartbeatAcks: number[] = [];
  #beatDue = false;
  #calls: PeerCallInit[] = [];
  #replies: PeerReplyInit[] = [];
  #queuedBytes = 0;
  /** Among what is queued is something that others wait for. */
  #isUrgent = false;
  /** For which something patient has been queued. */
  #patientTicks = 0;
  #pending = new PassingMap<number, AnswerFn>();
  #nextCall = 1;
  /** When the present stream began, by the monotonic clock; means something while `up`. */
  upSinceMs = 0;
  /** When the process at the other end began, by its own clock; 0: it does not tell. */
  startedMs = 0;
  /** What it understood in the log when it was last connected: a LogVersion. */
  logVersion = 0;
  /** What it last said about the history of its data; undefined: it runs an earlier release. */
  lineage: PeerLineage | undefined;
  /** PeerFeature of the process at the other end. */
  features = 0;
  /** Of all groups together. Invariant: at most limits.snapshotsPerPeerMax. */
  snapshotsSending = 0;
  sentFrames = 0;
  sentBytes = 0;
  receivedBytes = 0;

  /** `silentTicksMax`: after so many ticks without a beat that confirms it, quiet groups wake. */
  constructor(id: NodeId, self: NodeId, silentTicksMax: number, events: PeerEvents) {
    this.id = id;
    this.liveness = new Liveness(silentTicksMax);
    this.#self = self;
    this.#events = events;
  }

  get up(): boolean {
    return this.#link !== undefined;
  }

  has(feature: PeerFeature): boolean {
    return (this.features & feature) !== 0;
  }

  get pendingCalls(): number {
    return this.#pending.size;
  }

  /** Takes over a link whose greetings are done. */
  attach(link: Link): void {
    this.#link = link;
    this.#congested = false;
    this.liveness.connected();
    link.onDrain(() => {
      if (this.#link !== link) return;
      this.#congested = false;
      if (this.#isUrgent) this.#events.wantsFlush();
    });
  }

  /** The link is gone: what was queued is dropped, and calls without an answer end as lost. */
  detach(): void {
    this.#link = undefined;
    this.#raft = [];
    this.#heartbeats = [];
    this.#heartbeatAcks = [];
    this.#beatDue = false;
    this.#calls = [];
    this.#replies = [];
    this.#queuedBytes = 0;
    this.#isUrgent = false;
    this.#patientTicks = 0;
    this.liveness.lost();
    const lost = this.#pending;
    this.#pending = new PassingMap();
    for (const answer of lost.values()) answer(errors.connectionLost(), NOTHING);
  }

  close(): void {
    this.#link?.close();
  }

  /** False when the message was dropped: no link, or too much is queued already. `quiet`: of a heartbeat. */
  sendRaft(group: number, m: Message, quiet: number): boolean {
    if (this.#link === undefined || this.#queuedBytes > limits.peerQueueBytesMax) return false;
    if (m.type === MessageType.heartbeat) this.#heartbeats.push(group, m.term, m.commit, m.context, quiet);
    else if (m.type === MessageType.heartbeatResponse) this.#heartbeatAcks.push(group, m.term, m.context, quiet);
    else this.#raft.push(toWire(group, m));
    this.#queued(payloadBytes(m));
    return true;
  }

  /** A beat goes with the next frame, which is sent even if nothing else is due: at once, unless it is patient. */
  beat(isPatient = false): void {
    if (this.#link === undefined) return;
    this.#beatDue = true;
    if (!isPatient) this.#hurry();
  }

  tick(): void {
    this.liveness.tick();
    if (this.#isUrgent || !this.#isFlushDue) return;
    if (++this.#patientTicks >= PATIENCE_TICKS) this.#hurry();
  }

  get #isFlushDue(): boolean {
    return this.#queuedBytes > 0 || this.#beatDue;
  }

  #hurry(): void {
    this.#isUrgent = true;
    this.#events.wantsFlush();
  }

  call(group: number, method: number, term: number, body: Uint8Array, answer: AnswerFn): void {
    if (this.#link === undefined) return answer(errors.connectionLost(), NOTHING);
    if (this.#pending.size >= limits.peerCallsPendingMax || this.#queuedBytes > limits.peerQueueBytesMax) {
      return answer(errors.tooManyRequests(), NOTHING);
    }
    const id = this.#nextCall++;
    this.#pending.set(id, answer);
    this.#calls.push({ id, group, method, term, body });
    this.#queued(body.length);
  }

  /**
   * Answers a call that came just now, on the stream that it came by and on no other: behind a later one there may be
   * another life of the peer, whose own calls have the same numbers, and one of them would take the answer for its own.
   */
  replier(id: number): ReplyFn {
    const link = this.#link;
    return (error, body = NOTHING, isPatient = false) => {
      if (link === undefined || this.#link !== link) return;
      const { code, message } = error === undefined ? OK : toldOf(error);
      this.#replies.push({ id, code, error: message, body });
      this.#queued(body.length, isPatient);
    };
  }

  #queued(bytes: number, isPatient = false): void {
    this.#queuedBytes += bytes + MESSAGE_OVERHEAD_BYTES;
    if (!isPatient) this.#hurry();
  }

  /** Sends what is queued, unless all of it is patient. */
  flush(): void {
    if (this.#link === undefined || this.#congested || !this.#isUrgent) return;
    const bytes = Frame.encode({
      raft: this.#raft,
      calls: this.#calls,
      replies: this.#replies,
      heartbeats: this.#heartbeats,
      heartbeatAcks: this.#heartbeatAcks,
      beat: this.#takeBeat(),
    });
    this.#raft = [];
    this.#heartbeats = [];
    this.#heartbeatAcks = [];
    this.#calls = [];
    this.#replies = [];
    this.#queuedBytes = 0;
    this.#isUrgent = false;
    this.#patientTicks = 0;
    this.sentFrames++;
    this.sentBytes += bytes.length;
    if (!this.#link.send(bytes)) this.#congested = true;
  }

  /** Made when the frame is: it tells what holds behind the messages of the frame. */
  #takeBeat(): BeatInit | undefined {
    if (!this.#beatDue) return undefined;
    this.#beatDue = false;
    const { leading, leaving, busy } = this.#events.selfBeat();
    return this.liveness.beat(leading, leaving, busy);
  }

  receive(frame: Frame, bytes: number): void {
    this.receivedBytes += bytes;
    for (const wire of frame.raft) {
      // Snapshots come as calls, chunk by chunk.
      if (wire.type === MessageType.snapshot) continue;
      this.#events.raft({ group: wire.group, message: fromWire(this.id, this.#self, wire), quiet: 0 });
    }
    for (const beat of heartbeatsOf(frame, this.id, this.#self)) this.#events.raft(beat);
    for (const beat of heartbeatAcksOf(frame, this.id, this.#self)) this.#events.raft(beat);
    for (const call of frame.calls) this.#events.call(this.id, call);
    for (const { id, code, error, body } of frame.replies) {
      const answer = this.#pending.get(id);
      if (answer === undefined) continue;
      this.#pending.delete(id);
      answer(code === 0 ? undefined : decodeError(code, error), body);
    }
    if (frame.beat !== undefined) this.liveness.heard(frame.beat);
  }
}
