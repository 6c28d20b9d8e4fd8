// Encodes small watch responses. The watchers of a key get responses that differ only in their watch ID, so the rest
// is encoded once.

import type { Event } from '../../../proto/gen/kv.js';
import { WatchResponse } from '../../../proto/gen/rpc.js';
import { limits } from '../../limits.js';
import { varintBytes, writeVarint } from '../../mvcc/format/encode-kv.js';
import type { Api } from '../api.js';

const WATCH_ID_TAG = 0x10;

interface Encoding {
  readonly revision: number;
  readonly term: number;
  readonly events: readonly Event[];
  readonly header: Uint8Array;
  readonly body: Uint8Array;
}

/** Key-values are never modified, so identical ones have the same encoding. */
function areSame(first: readonly Event[], second: readonly Event[]): boolean {
  if (first.length !== second.length) return false;
  for (let i = 0; i < first.length; i++) {
    const a = first[i] as Event;
    const b = second[i] as Event;
    if (a.kv !== b.kv || a.prevKv !== b.prevKv || a.type !== b.type) return false;
  }
  return true;
}

/** All watch streams of a member share one. */
export class EventEncoder {
  readonly #api: Api;
  /** A ring. It needs several entries, because each stream sends the responses of all its watches in a row. */
  readonly #recent: Encoding[] = [];
  #next = 0;

  constructor(api: Api) {
    this.#api = api;
  }

  /** Replaces the header, except for its revision. A response with events neither creates nor cancels a watch. */
  encode(response: WatchResponse): Uint8Array {
    const { events, watchId } = response;
    const revision = response.header?.revision ?? 0;
    if (events.length === 0 || response.fragment || watchId < 0 || watchId > Number.MAX_SAFE_INTEGER)
      return this.#api.answers.encode(WatchResponse, response, revision);
    const { header, body } = this.#encoding(events, revision);
    const bodyAt = header.length + (watchId === 0 ? 0 : 1 + varintBytes(watchId));
    const message = Buffer.allocUnsafe(bodyAt + body.length);
    message.set(header);
    if (watchId !== 0) {
      message[header.length] = WATCH_ID_TAG;
      writeVarint(message, header.length + 1, watchId);
    }
    message.set(body, bodyAt);
    return message;
  }

  #encoding(events: Event[], revision: number): Encoding {
    const { term } = this.#api.answers;
    for (const known of this.#recent)
      if (known.revision === revision && known.term === term && areSame(known.events, events)) return known;
    const header = this.#api.answers.message(revision);
    const encoding = { revision, term, events, header, body: WatchResponse.encode({ events }) };
    this.#recent[this.#next] = encoding;
    this.#next = (this.#next + 1) % limits.watchEncodingsCachedMax;
    return encoding;
  }
}
