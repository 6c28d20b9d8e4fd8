// Which callers receive large responses. The slow-request log can miss them: each one may be fast enough.

import type { RangeReader } from '../../../proto/gen/diagnostics.js';
import { EMPTY } from '../../../proto/wire.js';
import { hostOf } from '../../config.js';
import type { CallRecord } from '../../rpc/call-record.js';
import type { Clock } from '../../runtime/ports.js';
import type { MethodInfo } from '../../server/method-info.js';
import type { RequestObserver } from '../../server/request-observer.js';

const LARGE_RESPONSE_BYTES = 2 ** 20;
const HALF_WINDOW_MS = 30_000;
export const READERS_MAX = 32;
const KEY_BYTES_MAX = 256;

/** Copies the start of a key. */
export const shortened = (key: Uint8Array): Uint8Array => Buffer.from(key.subarray(0, KEY_BYTES_MAX));

function merged(a: RangeReader | undefined, b: RangeReader): RangeReader {
  if (a === undefined) return b;
  return { ...(a.largestBytes > b.largestBytes ? a : b), ranges: a.ranges + b.ranges, bytes: a.bytes + b.bytes };
}

export class RangeReaders implements RequestObserver {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  /** The number of the half window that `#current` covers. */
  #half = 0;
  /** By user and host, so that a client that reconnects for each request counts as one. */
  #current = new Map<string, RangeReader>();
  #previous = new Map<string, RangeReader>();

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  completed(call: CallRecord, method: MethodInfo<unknown>): void {
    const { responseBytes: bytes } = call;
    if (bytes < LARGE_RESPONSE_BYTES || !(method.isBulk || method.isStream) || call.request === undefined) return;
    this.#advance();
    const reads = method.keys(call.request).filter(({ access }) => access === 'read');
    const { key = EMPTY, rangeEnd = EMPTY } = reads.find((read) => read.rangeEnd.length > 0) ?? reads[0] ?? {};
    const { user = '', caller } = call;
    const id = `${hostOf(caller.peer)} ${user}`;
    const range = { key: shortened(key), rangeEnd: shortened(rangeEnd) };
    const readers = this.#current;
    readers.set(
      id,
      merged(readers.get(id), { user, address: caller.peer, ...range, ranges: 1, bytes, largestBytes: bytes }),
    );
    if (readers.size <= READERS_MAX) return;
    // The newcomer stays, or it could never accumulate enough to displace another.
    const others = [...readers].filter(([other]) => other !== id);
    readers.delete(others.reduce((least, each) => (each[1].bytes < least[1].bytes ? each : least))[0]);
  }

  /** The callers of the last 30 to 60 seconds, those with the most bytes first. */
  recent(): RangeReader[] {
    this.#advance();
    const all = new Map(this.#previous);
    for (const [id, reader] of this.#current) all.set(id, merged(all.get(id), reader));
    return [...all.values()].sort((a, b) => b.bytes - a.bytes);
  }

  #advance(): void {
    const half = Math.floor(this.#clock.monotonicMs() / HALF_WINDOW_MS);
    if (half === this.#half) return;
    this.#previous = half === this.#half + 1 ? this.#current : new Map();
    this.#current = new Map();
    this.#half = half;
  }
}
