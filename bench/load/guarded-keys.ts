// Updates keys with compare-and-set, as a client does that caches their revisions.

import { CompareResult, CompareTarget, KVService } from '../../proto/gen/rpc.js';
import type { Connection } from './connection.js';
import { type Keys, randomBelow, randomValue } from './data.js';

export class GuardedKeys {
  readonly #keys: Keys;
  readonly #valueBytes: number;
  /** The mod revision of each key. Nothing else may write the keys. */
  readonly #revisions: Float64Array;

  private constructor(keys: Keys, valueBytes: number, revisions: Float64Array) {
    this.#keys = keys;
    this.#valueBytes = valueBytes;
    this.#revisions = revisions;
  }

  static async load(connection: Connection, keys: Keys, count: number, valueBytes: number): Promise<GuardedKeys> {
    const revisions = new Float64Array(count);
    const { kvs } = await connection.unary(KVService.range, { ...keys.range, keysOnly: true });
    if (kvs.length !== count) throw new Error(`found ${kvs.length} keys, not ${count}`);
    for (const { key, modRevision } of kvs) revisions[keys.numberOf(key)] = modRevision;
    return new GuardedKeys(keys, valueBytes, revisions);
  }

  /** Chooses a random key among those of one caller. Callers share no keys, so every update must succeed. */
  choose(caller: number, callers: number): number {
    return caller + callers * randomBelow(Math.ceil((this.#revisions.length - caller) / callers));
  }

  /** Replaces the cached revision with the server's. */
  async read(connection: Connection, n: number): Promise<void> {
    this.#revisions[n] = (await connection.unary(KVService.range, { key: this.#keys.at(n) })).kvs[0]?.modRevision ?? 0;
  }

  /** Sends the transaction that Kubernetes uses for an update. Resolves to the new revision. */
  async update(connection: Connection, n: number): Promise<number> {
    const key = this.#keys.at(n);
    const { succeeded, header } = await connection.unary(KVService.txn, {
      compare: [{ key, target: CompareTarget.MOD, result: CompareResult.EQUAL, modRevision: this.#revisions[n] }],
      success: [{ requestPut: { key, value: randomValue(this.#valueBytes) } }],
      failure: [{ requestRange: { key } }],
    });
    if (!succeeded || header === undefined) throw new Error(`a compare-and-set of ${key} without contention failed`);
    this.#revisions[n] = header.revision;
    return header.revision;
  }
}
