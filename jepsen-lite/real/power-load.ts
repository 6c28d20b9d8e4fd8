// The load of the power-failure rounds, and the check that a member has what was acknowledged.

import { randomBytes } from 'node:crypto';
import type { Client } from '../../src/client/index.js';
import type { SimRandom } from '../runtime/random.js';
import { sleep } from './wait.js';

const WRITERS = 24;
/** The keys that a writer overwrites and deletes. Their old versions are the garbage in the segments. */
const HOT_KEYS = 8;
/** The share of writes that create a key. These keys stay, so garbage collection must copy them. */
const NEW_SHARE = 0.15;
const DELETE_SHARE = 0.1;
/** Sizes of values: stored with the key, only in a segment, and larger than a block. */
const VALUE_BYTES = [100, 100, 2_000, 2_000, 12_000, 12_000, 12_000, 100_000];
/** LevelDB has keys but no large values. With keys of this size, it switches logs about every 1,300 writes. */
const LONG_KEY_BYTES = 12_000;
const COMPACT_EVERY_MS = 400;
/** The pause after a failed request. */
const PAUSE_MS = 50;
/** A page has megabytes, so the client's own timeout, which suits status requests, is too short for it. */
const PAGES = { pageKeys: 200, timeoutMs: 30_000 };

/** Values are parts of this, so that they do not compress. */
const NOISE = randomBytes(2 * Math.max(...VALUE_BYTES));

/** `long keys` only creates keys, and does not compact, because that would sync LevelDB's log. */
export type LoadKind = 'full' | 'long keys';

interface Write {
  readonly number: number;
  /** Undefined for a deletion. */
  readonly bytes: number | undefined;
}

interface KeyState {
  acknowledged: (Write & { readonly revision: number }) | undefined;
  /** Writes with an unknown outcome. Each may take effect at any later time. */
  readonly unknown: Write[];
}

const valueFor = ({ number, bytes = 0 }: Write): Buffer =>
  Buffer.concat([Buffer.from(`${number} `), NOISE.subarray(number % (NOISE.length / 2)).subarray(0, bytes)]);

export class PowerLoad {
  /** The number of acknowledged writes. */
  writes = 0;
  readonly #random: SimRandom;
  /** By key, without its padding. Only one writer uses a key. */
  readonly #keys = new Map<string, KeyState>();
  #started = 0;
  #revision = 0;

  constructor(random: SimRandom) {
    this.#random = random;
  }

  async run(client: Client, kind: LoadKind, isOver: () => boolean): Promise<void> {
    const fillsLevelDb = kind === 'long keys';
    const repeat = async (step: () => Promise<unknown>): Promise<void> => {
      while (!isOver()) await step().catch(() => sleep(PAUSE_MS));
    };
    const writers = Array.from({ length: WRITERS }, (_, writer) =>
      repeat(() => this.#write(client, writer, fillsLevelDb)),
    );
    const compact = (): Promise<void> => client.kv.compact(this.#revision).then(() => sleep(COMPACT_EVERY_MS));
    await Promise.all([...writers, fillsLevelDb || repeat(compact)]);
  }

  async #write({ kv }: Client, writer: number, isLong: boolean): Promise<void> {
    const [random, number] = [this.#random, this.#started++];
    const isNew = isLong || random.float() < NEW_SHARE;
    const name = isNew ? `power/${number}` : `power/hot/${writer}/${random.below(HOT_KEYS)}`;
    const isDeletion = !isNew && random.float() < DELETE_SHARE;
    const write = { number, bytes: isDeletion ? undefined : VALUE_BYTES[random.below(VALUE_BYTES.length)] };
    const state = this.#keys.get(name) ?? { acknowledged: undefined, unknown: [] };
    this.#keys.set(name, state);
    state.unknown.push(write);
    const key = isLong ? name.padEnd(LONG_KEY_BYTES) : name;
    const { revision } = await (isDeletion ? kv.delete(key) : kv.put(key, valueFor(write)));
    state.unknown.pop();
    state.acknowledged = { ...write, revision };
    this.#revision = Math.max(this.#revision, revision);
    this.writes++;
  }

  /** The keys for which a member has neither the last acknowledged write nor a later one. */
  async wrongKeys(member: Client): Promise<string[]> {
    const unseen = new Map(this.#keys);
    const wrong: string[] = [];
    // This read is linearizable, and is served from this member's own state.
    for await (const { key, value, modRevision } of member.kv.scan('power/', PAGES)) {
      const name = Buffer.from(key).toString().trimEnd();
      const { acknowledged, unknown = [] } = unseen.get(name) ?? {};
      unseen.delete(name);
      const possible = [
        ...(acknowledged?.revision === modRevision ? [acknowledged] : []),
        ...(modRevision > (acknowledged?.revision ?? 0) ? unknown : []),
      ];
      if (!possible.some((write) => write.bytes !== undefined && valueFor(write).equals(value))) wrong.push(name);
    }
    for (const [name, { acknowledged, unknown }] of unseen)
      if (acknowledged?.bytes !== undefined && unknown.every(({ bytes }) => bytes !== undefined)) wrong.push(name);
    return wrong;
  }
}
