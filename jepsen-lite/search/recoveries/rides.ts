// Writes of new keys, and the check that none vanishes after it was acknowledged.

import type { RegionalClient } from '../../../src/client/index.js';
import type { Scene } from '../library/scene.js';

export const RIDES = 'eu/rides/';

export class Rides {
  /** The errors of the rides that were not acknowledged. */
  readonly failures: string[] = [];
  /** The acknowledged rides that were lost when the cluster last went back in time. */
  lost: readonly string[] = [];
  readonly #scene: Scene;
  /** The scene's IDs of the acknowledged rides that must still exist, by key. */
  readonly #written = new Map<string, number>();

  constructor(scene: Scene) {
    this.#scene = scene;
  }

  async write({ kv }: RegionalClient): Promise<void> {
    const id = this.#scene.nextId();
    await kv.put(RIDES + id, '').then(
      () => this.#written.set(RIDES + id, id),
      (error: unknown) => this.failures.push(String(error)),
    );
    this.#scene.operations++;
  }

  /** Only rides that began before the scene's ID `lostBefore` may be missing from `stored`. */
  check(after: string, stored: readonly string[], lostBefore = 0): void {
    const missing = [...this.#written].filter(([key]) => !stored.includes(key));
    const vanished = missing.filter(([, id]) => id > lostBefore).map(([key]) => key);
    this.#scene.expect(vanished.length === 0, `after ${after}, these acknowledged rides have vanished: ${vanished}`);
    for (const [key] of missing) this.#written.delete(key);
    if (lostBefore > 0) this.lost = missing.map(([key]) => key);
  }
}
