// Wakes an outbox's consumer. Its watch stays open between messages, because opening one costs more than a delivery.

import { unlessAborted } from '../../base/cancellation.js';
import { firstEvent, type Watcher } from '../../watch/watcher.js';
import type { Space } from '../shared/space.js';
import { MESSAGES } from './status.js';

interface Following {
  readonly watch: Watcher;
  /** Settles when the watch ends. */
  readonly ended: Promise<unknown>;
}

export class Arrivals {
  readonly #space: Space;
  #following: Following | undefined;
  /** The revision of the latest message that the watch has seen. */
  #revision = 0;
  #wake = (): void => {};

  constructor(space: Space) {
    this.#space = space;
  }

  /** Resolves when a message may have been added after `revision`, which must not be below that of an earlier call. */
  async after(revision: number, stop: AbortSignal): Promise<void> {
    const following = this.#following ?? this.#follow(revision);
    while (this.#revision <= revision && this.#following === following) {
      await unlessAborted(new Promise<void>((resolve) => (this.#wake = resolve)), stop);
    }
    if (this.#following !== following) await following.ended;
  }

  #follow(revision: number): Following {
    const space = this.#space;
    const watch = space.watch.prefix(space.prefix(MESSAGES), { startRevision: revision + 1, ignoreDeletes: true });
    watch.wantsProgress = () => false;
    watch.onBatch = (batch) => {
      if (batch.events.length > 0) this.#revision = batch.revision;
      this.#wake();
    };
    const following = { watch, ended: firstEvent(watch) };
    const onEnd = (): void => {
      if (this.#following !== following) return;
      this.#following = undefined;
      this.#wake();
    };
    following.ended.then(onEnd, onEnd);
    this.#following = following;
    this.#revision = revision;
    return following;
  }

  /** The next wait opens another watch. */
  close(): void {
    this.#following?.watch.close();
    this.#following = undefined;
  }
}
