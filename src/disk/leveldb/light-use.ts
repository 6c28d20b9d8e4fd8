// Keeps LevelDB's memory small while a store is lightly used. Its block cache and its write buffer are sized for a full
// load, but any load would fill them in time: the cache even keeps the blocks of deleted tables until it is full.

import { performance } from 'node:perf_hooks';
import { limits } from '../../limits.js';

export class LightUse {
  #reads = 0;
  #readsSinceMs = performance.now();
  #wereReadsFrequent = false;
  #writtenBytes = 0;
  #writesSinceMs = performance.now();

  /** Counts a read of one key, and returns whether its block is worth caching. */
  read(): boolean {
    const nowMs = performance.now();
    const elapsedMs = nowMs - this.#readsSinceMs;
    if (elapsedMs >= 1_000) {
      this.#wereReadsFrequent = (1_000 * this.#reads) / elapsedMs >= limits.uncachedReadsPerSecondMax;
      this.#reads = 0;
      this.#readsSinceMs = nowMs;
    }
    return ++this.#reads > limits.uncachedReadsPerSecondMax || this.#wereReadsFrequent;
  }

  /** Counts a write, and returns true if it ends an interval in which little was written. */
  wrote(bytes: number): boolean {
    const nowMs = performance.now();
    const intervals = (nowMs - this.#writesSinceMs) / limits.earlyFlushIntervalMs;
    this.#writtenBytes += bytes;
    if (intervals < 1) return false;
    const isLight = this.#writtenBytes / intervals < limits.earlyFlushBytes;
    this.#writtenBytes = 0;
    this.#writesSinceMs = nowMs;
    return isLight;
  }
}
