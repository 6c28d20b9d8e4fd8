// Finds the encryption keys that restores from a history need.

import { StoreError } from '../../runtime/object-store.js';
import type { Catalog } from './catalog.js';
import type { Repository } from './repository.js';

/** Remembers the key of each full snapshot, because objects never change. The empty name stands for plaintext. */
export class NeededKeys {
  readonly #repository: Repository;
  #known = new Map<string, string>();

  constructor(repository: Repository) {
    this.#repository = repository;
  }

  /**
   * The keys of the full snapshots and of the end of the log, oldest first. A writer takes a snapshot whenever the key
   * changes, so the rest of the log has no other key unless that snapshot has failed.
   */
  async ofHistory({ ranges, log }: Pick<Catalog, 'ranges' | 'log'>, signal: AbortSignal): Promise<string[]> {
    const objects = [...ranges.map(({ full }) => full), ...log.slice(-1).map(({ object }) => object)];
    const known = new Map<string, string>();
    for (const { key } of objects) {
      const name = this.#known.get(key) ?? (await this.#repository.keyNameOf(key, signal).catch(unlessUnreadable));
      if (name !== undefined) known.set(key, name);
    }
    this.#known = known;
    return [...new Set(known.values())];
  }
}

/** Retention may have removed the object, and credentials may allow only a listing. */
function unlessUnreadable(error: unknown): undefined {
  if (!(error instanceof StoreError)) throw error;
}
