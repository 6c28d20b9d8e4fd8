// Generates idempotency keys, by which a server tells a retry from a new write (docs/reference/library-details.md).

import { IDEMPOTENCY_KEY, IDEMPOTENCY_SETTLED } from '../../../proto/metadata.js';
import type { CallMetadata } from './environment.js';

const NAME_LENGTH = 12;

/** A write that is in flight until `end` is called. */
export interface NamedWrite {
  /** The metadata for the next attempt. */
  readonly metadata: CallMetadata;
  end(): void;
}

export class WriteNames {
  readonly #random: () => number;
  #name: string | undefined;
  #next = 1;
  /** The sequence numbers of the writes in flight. They are in ascending order, because a Set keeps insertion order. */
  readonly #inFlight = new Set<number>();

  /**
   * `random` is uniform in [0, 1). It generates the client ID; two clients with the same ID would get each other's
   * responses.
   */
  constructor(random: () => number) {
    this.#random = random;
  }

  get #clientId(): string {
    const letter = (): string => Math.floor(this.#random() * 36).toString(36);
    this.#name ??= Array.from({ length: NAME_LENGTH }, letter).join('');
    return this.#name;
  }

  /** `key` is the caller's own idempotency key, which also lets another process retry the write. */
  begin(key: string | undefined): NamedWrite {
    if (key !== undefined) return { metadata: { [IDEMPOTENCY_KEY]: key }, end: () => {} };
    const number = this.#next++;
    this.#inFlight.add(number);
    const names = this;
    return {
      get metadata() {
        return { [IDEMPOTENCY_KEY]: `${names.#clientId}.${number}`, [IDEMPOTENCY_SETTLED]: String(names.#settled) };
      },
      end: () => void this.#inFlight.delete(number),
    };
  }

  /** All writes up to this sequence number have finished and will not be retried. */
  get #settled(): number {
    const [oldest = this.#next] = this.#inFlight;
    return oldest - 1;
  }
}
