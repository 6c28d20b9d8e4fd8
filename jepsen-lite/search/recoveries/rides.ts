// Writes of new keys, and the check that none vanishes after it was acknowledged.

import type { CallOptions, RegionalClient } from '../../../src/client/index.js';
import type { Scene } from '../library/scene.js';

export const RIDES = 'eu/rides/';

export class Rides {
  /** The errors of the rides that were not acknowledged. */
  readonly failures: string[] = [];
  /** The acknowledged rides that were lost when the cluster last went back in time. */
  lost: readonly string[] = [];
  /** The revision of each acknowledged ride, also of the lost ones, by key. */
  readonly revisions = new Map<string, number>();
  readonly #scene: Scene;
  /** The scene's IDs of the acknowledged rides that must still exist, by key. */
  readonly #written = new Map<string, number>();

  constructor(scene: Scene) {
    this.#scene = scene;
  }

  async write(client: RegionalClient): Promise<void> {
    await this.attempt(client).catch((error: unknown) => this.failures.push(String(error)));
  }

  /** Rejects instead of recording a failure. */
  async attempt({ kv }: RegionalClient, options: CallOptions = {}): Promise<void> {
    const id = this.#scene.nextId();
    this.#scene.operations++;
    const { revision } = await kv.put(RIDES + id, '', options);
    this.revisions.set(RIDES + id, revision);
    this.#written.set(RIDES + id, id);
  }

  /** The revisions of the acknowledged rides that are missing from `stored`, in order. */
  lostRevisions(stored: readonly string[]): number[] {
    const kept = new Set(stored);
    return [...this.revisions].flatMap(([key, revision]) => (kept.has(key) ? [] : [revision])).sort((a, b) => a - b);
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
