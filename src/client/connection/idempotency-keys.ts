// Generates idempotency keys, by which a server tells a retry from a new write (docs/reference/library-details.md).

import { IDEMPOTENCY_KEY, IDEMPOTENCY_SETTLED } from '../../../proto/metadata.js';
import type { CallMetadata, ClientEnvironment } from '../base/environment.js';
import { randomId } from '../base/random.js';

const NAME_LENGTH = 12;
/**
 * A process that has not written for this long may have been cloned from a memory snapshot meanwhile. A shorter time would
 * cost the servers memory, because they keep the last response of each name for a minute.
 */
const IDLE_MS_MAX = 5_000;

/** A write that is in flight until `end` is called. */
export interface NamedWrite {
  /** The metadata for the next attempt. */
  readonly metadata: CallMetadata;
  end(): void;
}

/** The keys `NAME.1`, `NAME.2` and so on. Two processes with the same name would get each other's responses. */
class Series {
  readonly #name: string;
  #next = 1;
  /** The sequence numbers of the writes in flight. They are in ascending order, because a Set keeps insertion order. */
  readonly #inFlight = new Set<number>();

  constructor(name: string) {
    this.#name = name;
  }

  begin(): NamedWrite {
    const number = this.#next++;
    this.#inFlight.add(number);
    const series = this;
    return {
      get metadata() {
        return { [IDEMPOTENCY_KEY]: `${series.#name}.${number}`, [IDEMPOTENCY_SETTLED]: String(series.#settled) };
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

type Environment = Pick<ClientEnvironment, 'nowMs' | 'wallMs' | 'random'>;

export class WriteNames {
  readonly #environment: Environment;
  #series: Series | undefined;
  /** When the last write began. Platforms differ in which of the two clocks shows that a process was suspended. */
  #lastMs = 0;
  #lastWallMs = 0;

  constructor(environment: Environment) {
    this.#environment = environment;
  }

  /** `key` is the caller's own idempotency key, which also lets another process retry the write. */
  begin(key: string | undefined): NamedWrite {
    if (key !== undefined) return { metadata: { [IDEMPOTENCY_KEY]: key }, end: () => {} };
    const nowMs = this.#environment.nowMs();
    const wallMs = this.#environment.wallMs?.() ?? 0;
    const idleMs = Math.max(Math.abs(nowMs - this.#lastMs), Math.abs(wallMs - this.#lastWallMs));
    this.#lastMs = nowMs;
    this.#lastWallMs = wallMs;
    if (this.#series === undefined || idleMs > IDLE_MS_MAX)
      this.#series = new Series(randomId(this.#environment, NAME_LENGTH));
    return this.#series.begin();
  }
}
