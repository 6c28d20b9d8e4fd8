// Writers that each put new keys one after another, and remember which writes were acknowledged.

import type { Client } from '../../../src/client/index.js';
import { sleep } from '../../support/harness/wait.js';

const WRITERS = 8;
const PAUSE_MS = 50;

export class Load {
  /** The errors of the writes that failed in spite of the client's retries. */
  readonly errors: string[] = [];
  readonly #client: Client;
  /** The revision of each acknowledged key. */
  readonly #acknowledged = new Map<string, number>();
  #writers: Promise<void>[] = [];
  #writes = 0;
  #slowestMs = 0;
  #isStopped = false;

  constructor(client: Client) {
    this.#client = client;
  }

  start(): void {
    this.#isStopped = false;
    this.#writers = Array.from({ length: WRITERS }, () => this.#write());
  }

  get count(): number {
    return this.#acknowledged.size;
  }

  /** The duration of the slowest write since the previous call. */
  takeSlowestMs(): number {
    const slowestMs = this.#slowestMs;
    this.#slowestMs = 0;
    return Math.round(slowestMs);
  }

  /** The acknowledged keys that the cluster does not have with their value and revision. */
  async lost(): Promise<string[]> {
    const missing = new Map(this.#acknowledged);
    for await (const { key, value, modRevision } of this.#client.kv.scan('')) {
      const name = Buffer.from(key).toString();
      if (Buffer.from(value).toString() === name && missing.get(name) === modRevision) missing.delete(name);
    }
    return [...missing.keys()];
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#writers);
  }

  async #write(): Promise<void> {
    while (!this.#isStopped) {
      const i = this.#writes++;
      // Keys with different prefixes go to different partitions after a split.
      const key = `/load-${i % 64}/${i}`;
      const startMs = performance.now();
      try {
        this.#acknowledged.set(key, (await this.#client.kv.put(key, key)).revision);
      } catch (error) {
        this.errors.push(`${new Date().toISOString()} ${key}: ${(error as Error).message}`);
      }
      this.#slowestMs = Math.max(this.#slowestMs, performance.now() - startMs);
      await sleep(PAUSE_MS);
    }
  }
}
