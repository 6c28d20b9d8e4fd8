// Builds watch responses and estimates their encoded size.

import type { KeyValue } from '../../proto/gen/kv.js';
import { type Event, EventType } from '../../proto/gen/kv.js';
import type { WatchResponse } from '../../proto/gen/rpc.js';
import { type MvccEvent, previousOf } from '../mvcc/state-machine-types.js';

/** Upper bound on the tags, lengths and numeric fields of one key-value. */
const KEY_VALUE_OVERHEAD_BYTES = 64;
/** Upper bound on the size of a response without its events. */
export const RESPONSE_OVERHEAD_BYTES = 128;

function keyValueBytes(kv: KeyValue): number {
  return kv.key.length + kv.value.length + KEY_VALUE_OVERHEAD_BYTES;
}

/** Returns an upper bound on the event's encoded size. */
export function eventBytes(event: Event): number {
  const { kv, prevKv } = event;
  return (kv === undefined ? 0 : keyValueBytes(kv)) + (prevKv === undefined ? 0 : keyValueBytes(prevKv));
}

/** Estimates the memory that an event holds, including the previous key-value. */
export function mvccEventBytes({ kv, prev, prevBytes = 0 }: MvccEvent): number {
  return keyValueBytes(kv) + (prev === undefined ? 0 : keyValueBytes(prev) + prevBytes);
}

export function toWireEvent(event: MvccEvent, prevKv: boolean): Event {
  return {
    type: event.type === 'put' ? EventType.PUT : EventType.DELETE,
    kv: event.kv,
    prevKv: prevKv ? previousOf(event) : undefined,
  };
}

/** The events of a large revision for all watchers that get the same ones. Nothing may modify them. */
export interface SharedEvents {
  readonly events: readonly MvccEvent[];
  readonly wire: Event[];
  /** The sum of `eventBytes`. */
  readonly bytes: number;
}

export interface EncodedSlice {
  readonly events: readonly Event[];
  /** The sum of `eventBytes`. */
  readonly bytes: number;
  readonly encoded: Uint8Array;
}

/** For a `wire` list that several watchers get: the slices of it that are already encoded, so that each is encoded once. */
export const encodedSlices = new WeakMap<readonly Event[], EncodedSlice[]>();

/** Builds an empty response. The API layer fills in the header fields other than the revision. */
export function response(watchId: number, revision: number): WatchResponse {
  return {
    header: { clusterId: 0n, memberId: 0n, revision, raftTerm: 0 },
    watchId,
    created: false,
    canceled: false,
    compactRevision: 0,
    cancelReason: '',
    fragment: false,
    events: [],
  };
}

/**
 * Splits events into responses of at most `bytesMax`; a larger event gets its own. All but the last have `fragment`
 * set.
 */
export function fragments(watchId: number, revision: number, events: Event[], bytesMax: number): WatchResponse[] {
  const pieces: WatchResponse[] = [];
  let piece = response(watchId, revision);
  let bytes = RESPONSE_OVERHEAD_BYTES;
  for (const event of events) {
    const size = eventBytes(event);
    if (piece.events.length > 0 && bytes + size > bytesMax) {
      piece.fragment = true;
      pieces.push(piece);
      piece = response(watchId, revision);
      bytes = RESPONSE_OVERHEAD_BYTES;
    }
    piece.events.push(event);
    bytes += size;
  }
  pieces.push(piece);
  return pieces;
}
