// The model's workload on more data than a member's caches hold. The model checks every request of this file.

import { randomBytes } from 'node:crypto';
import { PutRequest, RangeRequest, TxnRequest } from '../../../proto/gen/rpc.js';
import { realTimers } from '../../../src/runtime/real.js';
import { type Dice, OPTION_CHANCES, type Profile, REQUEST_WEIGHTS } from '../../search/model/profile.js';
import type { Request } from '../../search/model/target.js';
import { operation, TXN_OPS_MAX } from '../../search/model/validation.js';
import { Workload } from '../../search/model/workload.js';
import { sleep } from '../wait.js';
import type { MemberTarget } from './member-target.js';

/** Values up to 512 bytes are stored in tables. With the smallest memory limit, no cache holds more than 6 MiB. */
const VALUE_BYTES = 500;
const KEYS = 12_000;
/** Long keys between the others fill tables at little cost. The larger number also exceeds the key index. */
const LONG_KEYS = [800, 800, 1_600];
const LONG_KEY_BYTES = 8_000;
/** This share of the values is only in segments. */
const LARGE_CHANCE = 0.05;
const FILLERS = 4;
/** Rewrites restore deleted keys, leave old versions in lower tables, and make LevelDB flush and compact. */
const REWRITE_EVERY_MS = 400;
const LIGHT_PAUSE_MS = 700;
/** One in each of the model's folders, so that a probe needs all of its partitions. */
const PROBE_KEYS = [...'abcdef'].map((folder) => Buffer.from(`${folder}/probe`));

const REAL_TIME = {
  after: realTimers.after,
  get nowMs(): number {
    return performance.now();
  },
};

function drawProfile(dice: Dice, onlyReads: () => boolean): Profile {
  const drawn = dice.swarm(REQUEST_WEIGHTS);
  const mixed = { ...drawn, list: drawn.list + 5, compareAndSet: drawn.compareAndSet + 10 };
  const none = Object.fromEntries(Object.keys(drawn).map((kind) => [kind, 0])) as Profile['weights'];
  const reads = { ...none, get: 2, list: 3, readTxn: 1 };
  return {
    callers: 6,
    pauseMsMax: 100,
    keys: KEYS,
    folders: PROBE_KEYS.length,
    keyPaddingBytes: 0,
    keysPerPutMax: 30,
    skew: 1,
    valueBytesMax: 4_000,
    leases: 4,
    watchStreams: 2,
    watchesPerStream: 2,
    watchActionChance: 0.01,
    get weights(): Profile['weights'] {
      return onlyReads() ? reads : mixed;
    },
    // Wide deletions would leave no more data than the caches hold, and contended keys are cached.
    chances: { ...dice.swarm(OPTION_CHANCES), wide: 0, contendedKey: 0 },
  };
}

export class ModelLoad {
  readonly workload: Workload;
  /** A member survives a read that fails only a request, so many calls can fail while the callers only read. */
  onlyReads = false;
  readonly #target: MemberTarget;
  readonly #dice: Dice;

  constructor(target: MemberTarget, dice: Dice) {
    this.#target = target;
    this.#dice = dice;
    this.workload = new Workload({ world: REAL_TIME, target, dice, profile: drawProfile(dice, () => this.onlyReads) });
  }

  /** Random values do not compress, so they fill many tables. */
  #puts(keys: readonly Uint8Array[]): Request {
    const success = keys.map((key) => {
      const value = randomBytes(this.#dice.chance(LARGE_CHANCE) ? 2 * VALUE_BYTES : VALUE_BYTES);
      return operation({ requestPut: { ...PutRequest.empty(), key, value } });
    });
    return { method: 'txn', request: { ...TxnRequest.empty(), success } };
  }

  /** Writes every key of the model. */
  async fill(): Promise<void> {
    const chance = this.#dice.pick(LONG_KEYS) / KEYS;
    const left = this.workload.keys.flatMap((key) =>
      this.#dice.chance(chance) ? [key, Buffer.concat([key, Buffer.from('/'), randomBytes(LONG_KEY_BYTES)])] : [key],
    );
    const write = async (): Promise<void> => {
      while (left.length > 0) await this.workload.send(this.#puts(left.splice(0, TXN_OPS_MAX)));
    };
    await Promise.all(Array.from({ length: FILLERS }, write));
  }

  /** While `faulted` is away the load is light, which leaves the CPU to its start. */
  async run(faulted: string, isOver: () => boolean): Promise<void> {
    const { workload } = this;
    const rewrite = async (): Promise<void> => {
      for (; !isOver(); await sleep(REWRITE_EVERY_MS)) {
        if (this.onlyReads || !this.#target.isConnected(faulted)) continue;
        const at = this.#dice.below(workload.keys.length);
        await workload.send(this.#puts(workload.keys.slice(at, at + TXN_OPS_MAX)));
      }
    };
    const pace = async (): Promise<boolean> => {
      if (!this.#target.isConnected(faulted)) await sleep(LIGHT_PAUSE_MS);
      return isOver();
    };
    await Promise.all([workload.run(pace), rewrite()]);
  }

  /** Sets `onlyReads`, and gives the member time to apply the earlier writes. */
  async endWrites(name: string): Promise<void> {
    this.onlyReads = true;
    await this.serves(name);
  }

  /** Whether the member serves a write and a linearizable read. */
  async serves(name: string): Promise<boolean> {
    if (!this.#target.isConnected(name)) return false;
    const key = this.#dice.pick(this.workload.keys);
    const read: Request = { method: 'range', request: { ...RangeRequest.empty(), key } };
    for (const request of [this.#puts(PROBE_KEYS), read]) {
      this.#target.pinned.set(request, name);
      if ((await this.workload.send(request)).response === undefined) return false;
    }
    return true;
  }
}
