// Finds the encryption keys that restores from a history need.

import { MissingObjectError, StoreError } from '../../runtime/object-store.js';
import type { Catalog } from './catalog.js';
import type { Repository } from './repository.js';

/** Remembers the key of each full snapshot, because objects never change. The empty name stands for plaintext. */
export class NeededKeys {
  readonly #repository: Repository;
  readonly #onUnreadable: ((error: StoreError) => void) | undefined;
  /** By object. Undefined if it could not be read. */
  #known = new Map<string, string | undefined>();

  /**
   * With `onUnreadable`, an object that the target does not hand out is left out for good. Credentials may allow only a
   * listing, and old objects may have been archived.
   */
  constructor(repository: Repository, onUnreadable?: (error: StoreError) => void) {
    this.#repository = repository;
    this.#onUnreadable = onUnreadable;
  }

  /**
   * The keys of the full snapshots and of the end of the log, oldest first. A writer takes a snapshot whenever the key
   * changes, so the rest of the log has no other key unless that snapshot has failed.
   */
  async ofHistory({ ranges, log }: Pick<Catalog, 'ranges' | 'log'>, signal: AbortSignal): Promise<string[]> {
    const objects = [...ranges.map(({ full }) => full), ...log.slice(-1).map(({ object }) => object)];
    const known = new Map<string, string | undefined>();
    for (const { key } of objects)
      known.set(key, this.#known.has(key) ? this.#known.get(key) : await this.#read(key, signal));
    this.#known = known;
    return [...new Set(known.values())].filter((name) => name !== undefined);
  }

  async #read(key: string, signal: AbortSignal): Promise<string | undefined> {
    try {
      return await this.#repository.keyNameOf(key, signal);
    } catch (error) {
      // Retention has removed the object since the listing.
      if (error instanceof MissingObjectError) return undefined;
      if (!(error instanceof StoreError) || this.#onUnreadable === undefined) throw error;
      this.#onUnreadable(error);
      return undefined;
    }
  }
}
