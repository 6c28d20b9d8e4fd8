// Nothing is deleted before it is saved: a key that no application deletes leaves a cluster only through a fault, or after
// a command has written it to a file.

import { KVService } from '../../../proto/gen/rpc.js';
import type { SnapshotSource } from '../../../src/backup/snapshot-source.js';
import { textOf } from '../../../src/client/index.js';
import { errors } from '../../../src/errors.js';
import type { Scene } from '../library/scene.js';
import { EVERYTHING } from '../model/history.js';
import type { Site } from './site.js';

/** Rides, fares, and the writes of stock clients. The lease ID in a lock's key can be all digits too, but is longer. */
const PERMANENT = /^[a-z/]+\/\d{1,6}$/;
/** Time for the member that gets a serializable read to catch up. */
const CATCH_UP_MS = 3_000;

export async function permanentKeysAt(site: Site): Promise<Set<string>> {
  const read = (serializable: boolean) =>
    site.command((client) => client.call(KVService.range, { ...EVERYTHING, keysOnly: true, serializable }, 'read'));
  // A former primary may learn of the promotion during the read.
  const { kvs } = await read(!site.isWritable).catch((error: unknown) =>
    errors.switchedOver.is(error) || errors.standbyRestored.is(error) ? read(true) : Promise.reject(error),
  );
  return new Set(kvs.map(({ key }) => textOf(key)).filter((key) => PERMANENT.test(key)));
}

export class KeptKeys {
  readonly #scene: Scene;
  /** What each cluster had when it was last read, without the keys that have been saved since. */
  readonly #unsaved = new Map<Site, Set<string>>();
  /**
   * The last snapshot that a rejoin has saved of each cluster. An interrupted command leaves the saved keys readable, and
   * its confirmation may still take effect. The snapshot counts only until the cluster's role changes.
   */
  readonly #saved = new Map<Site, { readonly keys: Set<string>; readonly role: number }>();

  constructor(scene: Scene) {
    this.#scene = scene;
  }

  /** The keys that `site` had at its last check, and `source` did not. */
  onlyAt(site: Site, source: Site): string[] {
    return [...(this.#unsaved.get(site) ?? [])].filter((key) => !this.#unsaved.get(source)?.has(key));
  }

  /** For a fault that destroys data. */
  forget(site: Site): void {
    this.#unsaved.delete(site);
    this.#saved.delete(site);
  }

  async noteSaved(site: Site, snapshot: SnapshotSource): Promise<void> {
    const keys = new Set<string>();
    for await (const { events } of snapshot.blocks())
      for (const { kv } of events) if (kv !== undefined) keys.add(textOf(kv.key));
    this.#saved.set(site, { keys, role: site.roleNumber });
    for (const key of keys) this.#unsaved.get(site)?.delete(key);
  }

  /** A cluster that is down or loading is checked when it serves reads again. */
  async check(site: Site): Promise<void> {
    const scene = this.#scene;
    if (!site.isUp || site.isLoading) return;
    const endMs = scene.nowMs + CATCH_UP_MS;
    await scene.until(async () => {
      const saved = this.#saved.get(site);
      const savedKeys = saved?.role === site.roleNumber ? saved.keys : undefined;
      const keys = await permanentKeysAt(site);
      const gone = [...(this.#unsaved.get(site) ?? [])].filter((key) => !keys.has(key));
      if (gone.length > 0 && scene.nowMs < endMs) return false;
      scene.expect(gone.length === 0, `${site.names} has deleted keys that were not saved: ${gone}`);
      this.#unsaved.set(site, new Set([...keys].filter((key) => !savedKeys?.has(key))));
      return true;
    });
  }
}
