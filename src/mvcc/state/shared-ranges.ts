// The responses to long ranges that several clients have requested, as when all of them list after a restart.
// The benchmark of 200 lists at once (docs/benchmarks.md) depends on this.

import { RangeRequest } from '../../../proto/gen/rpc.js';
import { toName } from '../../bytes.js';
import { limits } from '../../limits.js';
import { type Interval, intervalOfRange } from '../format/key-range.js';
import type { LongRange } from '../format/long-responses.js';

export interface SharedRange extends Interval {
  /** The encoded request. */
  readonly id: string;
  /** Most ranges are read only once, and their responses are not kept. */
  isRepeated: boolean;
  /** It has no header. Its buffers must not be changed. */
  response: LongRange | undefined;
}

const bytesOf = ({ id, response }: SharedRange): number => id.length + (response?.encoded?.bytes ?? 0);

export class SharedRanges {
  /** Least recently used first. Invariant: no key of a range has changed since the range was added. */
  all: readonly SharedRange[] = [];

  /** Must be called before the request is read from the current state. */
  find(request: RangeRequest): SharedRange {
    const id = toName(RangeRequest.encode({ ...request, serializable: false }));
    const known = this.all.find((one) => one.id === id);
    const { start, end } = known ?? intervalOfRange(request.key, request.rangeEnd);
    const range = known ?? { start, end, id, isRepeated: false, response: undefined };
    range.isRepeated = known !== undefined;
    this.all = [...this.all.filter((one) => one !== known), range];
    this.#trim();
    return range;
  }

  /** If a key has changed during the read, `range` is no longer listed, so nobody finds the response. */
  offer(range: SharedRange, response: LongRange): void {
    if (!range.isRepeated || response.encoded === undefined || response.encoded.bytes > limits.sharedRangesBytesMax)
      return;
    range.response ??= { ...response, header: undefined };
    this.#trim();
  }

  #trim(): void {
    const bytes = (): number => this.all.reduce((sum, one) => sum + bytesOf(one), 0);
    while (this.all.length > limits.sharedRangesMax || bytes() > limits.sharedRangesBytesMax)
      this.all = this.all.slice(1);
  }

  changed(name: string): void {
    for (let i = this.all.length - 1; i >= 0; i--) {
      const { start, end } = this.all[i] as SharedRange;
      if (start <= name && name < end) this.all = this.all.toSpliced(i, 1);
    }
  }

  clear(): void {
    this.all = [];
  }
}
