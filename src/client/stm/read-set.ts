// What an attempt has read: one snapshot of the store, and the comparisons with which its commit verifies that snapshot.

import type { KeyValue } from '../../../proto/gen/kv.js';
import { type CompareInit, CompareResult, CompareTarget } from '../../../proto/gen/rpc.js';
import { keyOfName } from '../base/bytes.js';
import { withEither } from '../base/cancellation.js';
import type { CallOptions } from '../connection/options.js';
import type { Kv } from '../kv/kv.js';

export type Read = Pick<KeyValue, 'value' | 'modRevision' | 'lease'>;

/** As the end of a range, it selects one key. Unlike `get`, `range` also returns the revision of the read. */
export const ONE_KEY: Uint8Array = Buffer.of();

/** Keys are given as their `nameOf`. A key that has been read and does not exist has the entry undefined. */
export class ReadSet {
  readonly #kv: Pick<Kv, 'range'>;
  /**
   * Invariant: each entry is the state of its key at `#revision`, or a state that a service has assumed. No entry is
   * removed.
   */
  readonly #entries = new Map<string, Read | undefined>();
  readonly #expected = new Map<string, CompareInit>();
  #revision = 0;

  constructor(kv: Pick<Kv, 'range'>) {
    this.#kv = kv;
  }

  /** The revision of the snapshot. As in a request, it is 0 while there is none. It is constant afterwards. */
  get revision(): number {
    return this.#revision;
  }

  get entries(): ReadonlyMap<string, Read | undefined> {
    return this.#entries;
  }

  /** The comparisons of `expect`. */
  get expected(): ReadonlyMap<string, CompareInit> {
    return this.#expected;
  }

  has(name: string): boolean {
    return this.#entries.has(name);
  }

  get(name: string): Read | undefined {
    return this.#entries.get(name);
  }

  /** Records a state that is known without a read. The commit verifies it like any other. */
  set(name: string, read: Read | undefined): void {
    this.#entries.set(name, read);
  }

  /** Adds a comparison whose failure is a conflict, once for each `label`. */
  expect(label: string, comparison: () => CompareInit): void {
    this.#expected.getOrInsertComputed(label, comparison);
  }

  /** The comparisons that hold while no entry has changed. `known` has the bytes of some of their keys. */
  unchanged(known?: ReadonlyMap<string, { readonly key: Uint8Array }>): CompareInit[] {
    const comparisons: CompareInit[] = [];
    this.#entries.forEach((read, name) => {
      const key = known?.get(name)?.key ?? keyOfName(name);
      comparisons.push({
        key,
        target: CompareTarget.MOD,
        result: CompareResult.EQUAL,
        modRevision: read?.modRevision ?? 0,
      });
    });
    return comparisons;
  }

  /** Adds the key's state in the snapshot. Calls may overlap. Either signal cancels it, and the timeout of `own` comes first. */
  async fetch(key: Uint8Array, name: string, ofAttempt: CallOptions, own: CallOptions): Promise<void> {
    const { timeoutMs = ofAttempt.timeoutMs } = own;
    const revision = this.#revision;
    const { kvs, header } = await withEither(ofAttempt.signal, own.signal, (signal) =>
      this.#kv.range(key, ONE_KEY, {
        ...(timeoutMs !== undefined && { timeoutMs }),
        ...(signal !== undefined && { signal }),
        revision,
      }),
    );
    const [kv] = kvs;
    const readAt = revision > 0 ? revision : (header?.revision ?? 0);
    if (this.#revision === 0) this.#revision = readAt;
    // An overlapping read may have set another revision. The response shows the key's state from its last change up to
    // `readAt`. It does not show since when a key has been missing.
    const isInSnapshot =
      readAt === this.#revision || (readAt > this.#revision && kv !== undefined && kv.modRevision <= this.#revision);
    if (!isInSnapshot) await this.fetch(key, name, ofAttempt, own);
    else if (!this.#entries.has(name)) this.#entries.set(name, kv);
  }
}
