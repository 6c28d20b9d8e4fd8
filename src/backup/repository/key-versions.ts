// The current version of each key, with which `backup verify` finds changes that belong to another timeline.

import { EventType } from '../../../proto/gen/kv.js';
import type { SnapshotBlock, SnapshotChange } from '../../../proto/gen/snapshot.js';
import { toName } from '../../bytes.js';
import { crc32 } from '../../checksum.js';
import { limits } from '../../limits.js';
import { checksumOfPut } from '../changes/trail.js';

interface Version {
  readonly keyHash: number;
  readonly version: number;
  readonly checksum: number;
}

export class KeyVersions {
  readonly #keys = new Map<string, Version>();
  readonly #keysMax: number;
  /** Invariant: `#keys` has exactly the keys whose hash is a multiple of this power of two. */
  #stride = 1;

  constructor(keysMax: number = limits.verifiedKeysMax) {
    this.#keysMax = keysMax;
  }

  /** Applies the events of a snapshot, whose history may have been compacted. */
  async load(blocks: AsyncIterable<SnapshotBlock>): Promise<void> {
    const arrived = { revision: 0, names: new Set<string>() };
    for await (const { events } of blocks) {
      for (const event of events) {
        if (event.came > 0 && event.kv !== undefined) {
          // A key that migrates leaves one partition and arrives in another at the same revision, in either order.
          if (arrived.revision !== event.came) arrived.names.clear();
          arrived.revision = event.came;
          if (event.type === EventType.PUT) arrived.names.add(toName(event.kv.key));
          else if (arrived.names.has(toName(event.kv.key))) continue;
        }
        this.apply(event);
      }
    }
  }

  /** Returns false if the event cannot follow the key's current version. */
  apply({ type, kv }: SnapshotChange): boolean {
    if (kv === undefined) return true;
    const keyHash = crc32(kv.key);
    if (keyHash % this.#stride !== 0) return true;
    const name = toName(kv.key);
    if (type === EventType.DELETE) return this.#keys.delete(name);
    const follows = kv.version === (this.#keys.get(name)?.version ?? 0) + 1;
    this.#keys.set(name, { keyHash, version: kv.version, checksum: checksumOfPut(kv) });
    if (this.#keys.size > this.#keysMax) this.#thinTo(2 * this.#stride);
    return follows;
  }

  /** Reduces this to the keys that both follow. */
  equals(other: KeyVersions): boolean {
    this.#thinTo(Math.max(this.#stride, other.#stride));
    let count = 0;
    for (const [name, { keyHash, checksum }] of other.#keys) {
      if (keyHash % this.#stride !== 0) continue;
      if (this.#keys.get(name)?.checksum !== checksum) return false;
      count++;
    }
    return count === this.#keys.size;
  }

  #thinTo(stride: number): void {
    this.#stride = stride;
    for (const [name, { keyHash }] of this.#keys) if (keyHash % stride !== 0) this.#keys.delete(name);
  }
}
