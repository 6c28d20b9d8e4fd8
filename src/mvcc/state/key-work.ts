// The background work on a group's keys: building the key index, and sweeping the keys of mass deletions.

import { isFailedRead } from '../../errors/failed-reads.js';
import type { Logger } from '../../runtime/ports.js';
import type { RevisionEvents } from '../state-machine-types.js';
import { sweep } from './deletion-sweep.js';
import type { Memory } from './memory.js';
import type { WriteBehind } from './write-behind.js';

interface KeyWorkHost {
  readonly memory: Memory;
  readonly writes: WriteBehind;
  readonly logger: Logger | undefined;
  /** Receives a part of the events of a mass deletion. */
  readonly announce: (part: RevisionEvents) => void;
}

export class KeyWork {
  readonly #host: KeyWorkHost;
  #indexBuild: Promise<unknown> = Promise.resolve();

  constructor(host: KeyWorkHost) {
    this.#host = host;
  }

  /** Resolves when the latest build of the key index has ended. It never rejects. */
  get indexBuild(): Promise<unknown> {
    return this.#indexBuild;
  }

  buildIndex(isRetry = false): void {
    const { versions, counters } = this.#host.memory;
    const logged = (error: unknown): void =>
      this.#host.logger?.error(
        { error: String(error) },
        'could not build the in-memory key index; ranges and counts will be slower',
      );
    const failed = (error: unknown): void => {
      if (!isFailedRead(error)) logged(error);
      else if (!isRetry) this.#host.logger?.warn({ error: String(error) }, 'building the key index failed; retrying');
      void this.#buildAgain(build, error);
    };
    const build: Promise<unknown> = versions.learnKeys(counters).then((problem) => problem && logged(problem), failed);
    this.#indexBuild = build;
  }

  /** Sweeps do not wait for this, and a build must not begin during one. */
  async #buildAgain(failed: Promise<unknown>, error: unknown): Promise<void> {
    const { memory, writes } = this.#host;
    if (failed === this.#indexBuild) memory.versions.dropKeyIndex();
    while ((await writes.mayRetry(error)) && failed === this.#indexBuild) {
      if (!writes.isStopped && memory.deletions.isEmpty) return this.buildIndex(true);
    }
  }

  /** Sweeps run one after another, in revision order. */
  startSweeps(): void {
    const { memory, writes, announce } = this.#host;
    const { all } = memory.deletions;
    for (const [at, deletion] of all.entries()) {
      deletion.start(async () => {
        try {
          // An index that is being built would have to buffer every deleted name.
          await (all[at - 1]?.swept ?? this.#indexBuild);
          await sweep({ memory, writes, announce }, deletion);
          if (memory.deletions.isEmpty) writes.flushed().catch(() => {});
        } catch (error) {
          writes.failed(error);
          throw error;
        }
      });
    }
  }
}
