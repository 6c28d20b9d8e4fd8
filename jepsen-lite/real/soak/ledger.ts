// The versions that one writer has given its keys. It predicts reads at any revision since the last `forgetHistory`.

import type { KeyValue } from '../../../src/client/index.js';
import { textOf } from '../../workloads/operate.js';
import { seededValue } from '../../workloads/seeded-value.js';

/** Determines a value. */
export interface Recipe {
  readonly seed: number;
  readonly size: number;
}

export const bytesOf = ({ seed, size }: Recipe): Buffer => seededValue(seed, size, seed % 2 === 0);

interface Version {
  readonly modRevision: number;
  /** Undefined for a deletion. */
  readonly live?: Recipe & { readonly createRevision: number; readonly version: number };
}

export class Ledger {
  /** The revisions that can be predicted, in ascending order. */
  revisions: number[] = [];
  readonly #versions = new Map<string, Version[]>();

  /** The total size of the current values. */
  get bytes(): number {
    return [...this.#versions.values()].reduce((sum, versions) => sum + (versions.at(-1)?.live?.size ?? 0), 0);
  }

  put(key: string, recipe: Recipe, revision: number): void {
    const { createRevision = revision, version = 0 } = this.#versions.get(key)?.at(-1)?.live ?? {};
    this.#add(key, { modRevision: revision, live: { ...recipe, createRevision, version: version + 1 } });
  }

  deletePrefix(prefix: string, revision: number): void {
    for (const key of this.#versions.keys()) if (key.startsWith(prefix)) this.#add(key, { modRevision: revision });
  }

  #add(key: string, version: Version): void {
    this.#versions.set(key, [...(this.#versions.get(key) ?? []), version]);
    if (this.revisions.at(-1) !== version.modRevision) this.revisions.push(version.modRevision);
  }

  /** Keeps only the current versions, which bounds the memory. */
  forgetHistory(): void {
    this.revisions = this.revisions.slice(-1);
    for (const [key, versions] of this.#versions) {
      if (versions.at(-1)?.live === undefined) this.#versions.delete(key);
      else this.#versions.set(key, versions.slice(-1));
    }
  }

  /** The keys for which `found`, a read of `prefix` at `revision`, is wrong. Revision 0 is the current one. */
  differing(prefix: string, revision: number, found: readonly KeyValue[]): string[] {
    const expected = new Map<string, Version>();
    for (const [key, versions] of this.#versions) {
      if (!key.startsWith(prefix)) continue;
      const version = versions.findLast(({ modRevision }) => revision === 0 || modRevision <= revision);
      if (version?.live !== undefined) expected.set(key, version);
    }
    const wrong: string[] = [];
    for (const kv of found) {
      const key = textOf(kv.key);
      const { modRevision, live } = expected.get(key) ?? {};
      expected.delete(key);
      const isEqual =
        live?.version === kv.version &&
        live.createRevision === kv.createRevision &&
        modRevision === kv.modRevision &&
        bytesOf(live).equals(kv.value);
      if (!isEqual) wrong.push(key);
    }
    return [...wrong, ...expected.keys()];
  }
}
