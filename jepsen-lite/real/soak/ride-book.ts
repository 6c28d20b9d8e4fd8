// The model of one dispatcher's rides. It has one writer, so it predicts every read and the order of all events.

import type { KeyValue } from '../../../src/client/index.js';
import { textOf } from '../../workloads/operate.js';

export interface Ride extends Omit<KeyValue, 'key' | 'value'> {
  readonly key: string;
  readonly value: string;
}

const rideText = ({ key, value, version, createRevision, modRevision, lease }: Ride): string =>
  `${key}=${value} (version ${version}, revisions ${createRevision} to ${modRevision}, lease ${lease})`;
const deletionText = (key: string): string => `the deletion of ${key}`;

/** The key of a deletion event has version 0. */
const foundText = (kv: KeyValue): string =>
  kv.version === 0 ? deletionText(textOf(kv.key)) : rideText({ ...kv, key: textOf(kv.key), value: textOf(kv.value) });

function difference(what: string, found: readonly KeyValue[], expected: readonly string[]): string | undefined {
  const texts = found.map(foundText);
  for (let i = 0; i < Math.max(texts.length, expected.length); i++) {
    if (texts[i] === expected[i]) continue;
    return `item ${i + 1} of ${what} is ${texts[i] ?? 'missing'}, but should be ${expected[i] ?? 'absent'}`;
  }
  return undefined;
}

export class RideBook {
  readonly #rides = new Map<string, Ride>();
  #events: string[] = [];

  /** The oldest comes first. */
  get rides(): Ride[] {
    return [...this.#rides.values()];
  }

  /** The number of changes since `forgetEvents`. */
  get events(): number {
    return this.#events.length;
  }

  put(key: string, value: string, lease: bigint, modRevision: number): void {
    const { createRevision = modRevision, version = 0 } = this.#rides.get(key) ?? {};
    const ride = { key, value, lease, createRevision, modRevision, version: version + 1 };
    this.#rides.set(key, ride);
    this.#events.push(rideText(ride));
  }

  delete(key: string): void {
    if (this.#rides.delete(key)) this.#events.push(deletionText(key));
  }

  forgetEvents(): void {
    this.#events = [];
  }

  /** Describes the first mistake in a read of `prefix`, if it has one. */
  wrongRead(prefix: string, found: readonly KeyValue[]): string | undefined {
    const expected = this.rides.filter(({ key }) => key.startsWith(prefix)).map(rideText);
    return difference(`a read of ${prefix}`, found, expected.sort());
  }

  /** Does the same for a watch that began at `forgetEvents`. One that a compaction has ended may lack the last events. */
  wrongEvents(found: readonly KeyValue[], isCompacted: boolean): string | undefined {
    return difference('a watch', found, isCompacted ? this.#events.slice(0, found.length) : this.#events);
  }
}
