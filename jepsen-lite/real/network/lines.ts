// Tracks overlapping cuts and delays for each direction of each link, and applies their net effect to the underlying
// network.

import type { NetworkFaults, Release } from './faults.js';

/** Stands for every client. */
export const CLIENTS = 'clients';

/** The underlying network, controlled one direction of a link at a time. */
export interface Lines {
  setCut(from: string, to: string, cut: boolean): Promise<void>;
  /** Absent if the network cannot delay messages. */
  setDelay?(from: string, to: string, ms: number): Promise<void>;
}

export class OverlappingFaults implements NetworkFaults {
  readonly #lines: Lines;
  readonly #cuts = new Map<string, number>();
  /** Per direction, the most recently queued change. */
  readonly #queues = new Map<string, Promise<void>>();
  readonly #delays = new Map<string, number[]>();
  readonly #open = new Set<Release>();

  constructor(lines: Lines) {
    this.#lines = lines;
  }

  get canDelay(): boolean {
    return this.#lines.setDelay !== undefined;
  }

  async cut(a: string, b: string): Promise<Release> {
    const releases = [await this.cutOneWay(a, b), await this.cutOneWay(b, a)];
    return this.#once(async () => {
      for (const release of releases) await release();
    });
  }

  cutClients(node: string): Promise<Release> {
    return this.cut(CLIENTS, node);
  }

  async cutOneWay(from: string, to: string): Promise<Release> {
    await this.#count(from, to, 1);
    return this.#once(() => this.#count(from, to, -1));
  }

  async delay(a: string, b: string, ms: number): Promise<Release> {
    const { setDelay } = this.#lines;
    if (setDelay === undefined) throw new Error('messages cannot be delayed on this network');
    const apply = async (change: (delays: number[]) => void): Promise<void> => {
      for (const [from, to] of [
        [a, b],
        [b, a],
      ] as const) {
        const key = `${from} ${to}`;
        const delays = this.#delays.get(key) ?? [];
        this.#delays.set(key, delays);
        change(delays);
        await this.#enqueue(key, () => setDelay.call(this.#lines, from, to, Math.max(0, ...delays)));
      }
    };
    await apply((delays) => delays.push(ms));
    return this.#once(() => apply((delays) => delays.splice(delays.indexOf(ms), 1)));
  }

  async heal(): Promise<void> {
    for (const release of [...this.#open]) await release();
  }

  async #count(from: string, to: string, step: 1 | -1): Promise<void> {
    const key = `${from} ${to}`;
    const before = this.#cuts.get(key) ?? 0;
    this.#cuts.set(key, before + step);
    if (before === 0 || before + step === 0) await this.#enqueue(key, () => this.#lines.setCut(from, to, step === 1));
  }

  /**
   * Serializes the changes of one direction. Concurrent changes could take effect in either order, and leave a link
   * open that is counted as cut.
   */
  #enqueue(key: string, fn: () => Promise<void>): Promise<void> {
    const queued = (this.#queues.get(key) ?? Promise.resolve()).then(fn);
    this.#queues.set(
      key,
      queued.catch(() => {}),
    );
    return queued;
  }

  #once(fn: () => Promise<void>): Release {
    const release = async (): Promise<void> => {
      if (this.#open.delete(release)) await fn();
    };
    this.#open.add(release);
    return release;
  }
}
