// Encodes what two nodes exchange: Raft messages, whose sender and receiver are implied by the stream; the heartbeats
// of all groups and their acknowledgements, as one list of numbers each; and request bodies.

import {
  Frame,
  type PeerTrace,
  type RaftMessage,
  type RaftMessageInit,
  type SnapshotMeta as WireMeta,
} from '../../../proto/gen/peer.js';
import { EMPTY } from '../../../proto/wire.js';
import { encodeDoubles } from '../../bytes.js';
import { errors } from '../../errors.js';
import { message } from '../../raft/message.js';
import {
  type Entry,
  type EntryType,
  type Message,
  MessageType,
  type NodeId,
  type SnapshotMeta,
} from '../../raft/raft-types.js';

/** Numbers per heartbeat: group, term, commit index, ReadIndex context, quiescence offer. */
export const HEARTBEAT_NUMBERS = 5;
/** Numbers per acknowledgement: group, term, ReadIndex context, quiescence offer. */
export const HEARTBEAT_ACK_NUMBERS = 4;

/**
 * A group's Raft message. On a heartbeat or its acknowledgement, `quiet` numbers the leader's offer to make the idle
 * group quiescent; 0 for none.
 */
export interface GroupMessage {
  readonly group: number;
  readonly message: Message;
  readonly quiet: number;
  readonly traces?: readonly PeerTrace[];
}

/** Throws RangeError or Error for a malformed frame. */
export function decodeFrame(bytes: Uint8Array): Frame {
  const frame = Frame.decode(bytes);
  const whole = frame.heartbeats.length % HEARTBEAT_NUMBERS === 0;
  if (!whole || frame.heartbeatAcks.length % HEARTBEAT_ACK_NUMBERS !== 0) throw new RangeError('truncated heartbeats');
  return frame;
}

export function heartbeatsOf({ heartbeats: all }: Frame, from: NodeId, to: NodeId): GroupMessage[] {
  const beats: GroupMessage[] = [];
  for (let at = 0; at < all.length; at += HEARTBEAT_NUMBERS) {
    const group = all[at] as number;
    const term = all[at + 1] as number;
    const commit = all[at + 2] as number;
    const context = all[at + 3] as number;
    const quiet = all[at + 4] as number;
    beats.push({ group, quiet, message: message(MessageType.heartbeat, to, term, { from, commit, context }) });
  }
  return beats;
}

export function heartbeatAcksOf({ heartbeatAcks: all }: Frame, from: NodeId, to: NodeId): GroupMessage[] {
  const beats: GroupMessage[] = [];
  for (let at = 0; at < all.length; at += HEARTBEAT_ACK_NUMBERS) {
    const group = all[at] as number;
    const term = all[at + 1] as number;
    const context = all[at + 2] as number;
    const quiet = all[at + 3] as number;
    beats.push({ group, quiet, message: message(MessageType.heartbeatResponse, to, term, { from, context }) });
  }
  return beats;
}

export function toWire(group: number, m: Message, traces?: readonly PeerTrace[]): RaftMessageInit {
  return {
    group,
    type: m.type,
    term: m.term,
    logTerm: m.logTerm,
    index: m.index,
    commit: m.commit,
    rejectHint: m.rejectHint,
    reject: m.reject,
    force: m.force,
    context: m.context,
    entries: m.entries,
    snapshot: m.snapshot,
    traces,
  };
}

export function payloadBytes(m: Message): number {
  let bytes = 0;
  for (const entry of m.entries) bytes += entry.data.length + 16;
  return bytes;
}

/** The log keeps the entry data much longer than the frame that carried it, so it keeps little else of the frame alive. */
export function fromWire(from: NodeId, to: NodeId, m: RaftMessage): Message {
  return {
    type: m.type as MessageType,
    from,
    to,
    term: m.term,
    logTerm: m.logTerm,
    index: m.index,
    commit: m.commit,
    reject: m.reject,
    rejectHint: m.rejectHint,
    force: m.force,
    context: m.context,
    entries: m.entries.length === 0 ? NO_ENTRIES : ownEntries(m.entries),
    snapshot: m.snapshot === undefined ? undefined : metaFromWire(m.snapshot),
  };
}

const NO_ENTRIES: readonly Entry[] = [];

/** Entries that fill this part of their frame's memory are not copied out of it. */
const SHARED_PART_MIN = 7 / 8;

/** One allocation holds the data of all entries of a message. */
function ownEntries(entries: RaftMessage['entries']): Entry[] {
  let size = 0;
  for (const entry of entries) size += entry.data.length;
  const frameBytes = entries.find(({ data }) => data.length > 0)?.data.buffer.byteLength ?? 0;
  const block = size >= SHARED_PART_MIN * frameBytes ? undefined : Buffer.allocUnsafeSlow(size);
  let at = 0;
  return entries.map((entry) => {
    let data: Uint8Array = entry.data.length > 0 ? entry.data : EMPTY;
    if (block !== undefined && data.length > 0) {
      block.set(entry.data, at);
      data = block.subarray(at, at + entry.data.length);
      at += entry.data.length;
    }
    return { term: entry.term, index: entry.index, type: entry.type as EntryType, data };
  });
}

export function metaFromWire(meta: WireMeta): SnapshotMeta {
  const conf = meta.confState;
  return {
    index: meta.index,
    term: meta.term,
    id: meta.id,
    confState: {
      voters: conf?.voters ?? [],
      learners: conf?.learners ?? [],
      votersOutgoing: conf?.votersOutgoing ?? [],
      learnersNext: conf?.learnersNext ?? [],
      autoLeave: conf?.autoLeave ?? false,
    },
  };
}

// ---- request bodies ----

/** Packs several byte strings into one body, each as [length u32 LE][bytes]. */
export function packMany(parts: readonly Uint8Array[]): Buffer {
  let size = 0;
  for (const part of parts) size += 4 + part.length;
  const out = Buffer.allocUnsafe(size);
  let at = 0;
  for (const part of parts) {
    at = out.writeUInt32LE(part.length, at);
    out.set(part, at);
    at += part.length;
  }
  return out;
}

/** Inverse of packMany; the parts share memory with `body`. Throws RpcError on a malformed body. */
export function unpackMany(body: Uint8Array): Buffer[] {
  const bytes = Buffer.from(body.buffer, body.byteOffset, body.byteLength);
  const parts: Buffer[] = [];
  let at = 0;
  while (at < bytes.length) {
    if (at + 4 > bytes.length) throw errors.truncatedPeerBody();
    const size = bytes.readUInt32LE(at);
    at += 4;
    if (at + size > bytes.length) throw errors.truncatedPeerBody();
    parts.push(bytes.subarray(at, at + size));
    at += size;
  }
  return parts;
}

/** Packs numbers of at most 53 bits into a body. */
export function packNumbers(...numbers: readonly number[]): Buffer {
  return encodeDoubles(numbers);
}

export function unpackNumbers(body: Uint8Array, count: number): number[] {
  if (body.length !== 8 * count) throw errors.malformedPeerNumbers();
  const bytes = Buffer.from(body.buffer, body.byteOffset, body.byteLength);
  return Array.from({ length: count }, (_, i) => bytes.readDoubleLE(8 * i));
}

export function packNode(id: bigint): Buffer {
  const out = Buffer.allocUnsafe(8);
  out.writeBigUInt64LE(id, 0);
  return out;
}

export function unpackNode(body: Uint8Array): bigint {
  if (body.length !== 8) throw errors.malformedPeerNode();
  return Buffer.from(body.buffer, body.byteOffset, 8).readBigUInt64LE(0);
}
