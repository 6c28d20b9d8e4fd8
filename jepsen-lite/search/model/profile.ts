// The shape of one seed's workload. Each seed omits some kinds of requests and options, and exaggerates others (swarm
// testing): in an even mix, deletions keep the store small and scans keep it flushed, which hides bugs.

import { SimRandom } from '../../runtime/random.js';
import { TXN_OPS_MAX } from './validation.js';

export class Dice extends SimRandom {
  chance(probability: number): boolean {
    return this.float() < probability;
  }

  pick<const T>(list: readonly T[]): T {
    return list[this.below(list.length)] as T;
  }

  /** An integer from `min` to `max`, with every order of magnitude equally likely. */
  scale(min: number, max: number): number {
    return Math.floor((min + 1) * ((max + 2) / (min + 1)) ** this.float()) - 1;
  }

  weighted<K extends string>(weights: Readonly<Record<K, number>>): K {
    let left = 0;
    for (const name in weights) left += weights[name];
    left *= this.float();
    for (const name in weights) {
      left -= weights[name];
      if (left < 0) return name;
    }
    throw new RangeError('every weight is zero');
  }

  /** Sets some of the values to zero, and multiplies the others by a factor from 1/4 to 4. */
  swarm<K extends string>(usual: Readonly<Record<K, number>>): Record<K, number> {
    const drawn: Record<K, number> = { ...usual };
    for (const name in drawn) drawn[name] *= this.chance(0.3) ? 0 : 4 ** (2 * this.float() - 1);
    return drawn;
  }
}

export const REQUEST_WEIGHTS = {
  get: 20,
  list: 6,
  put: 20,
  putMany: 1.5,
  delete: 4,
  deleteMany: 1,
  add: 3,
  compareAndSet: 10,
  txn: 8,
  readTxn: 3,
  rewrite: 2,
  invalid: 0.5,
  compact: 0.4,
  grant: 0.5,
  revoke: 0.8,
  keepAlive: 0.5,
  timeToLive: 0.5,
  leases: 0.05,
};

export const OPTION_CHANCES = {
  lease: 0.4,
  fillLease: 1,
  shortTtl: 0.1,
  prevKv: 0.2,
  ignore: 0.04,
  past: 0.15,
  limit: 0.4,
  sort: 0.15,
  filter: 0.04,
  keysOnly: 0.15,
  countOnly: 0.1,
  serializable: 0.15,
  nested: 0.1,
  rangeInTxn: 0.15,
  wide: 0.05,
  contendedKey: 0.6,
  recentKey: 0.15,
  integer: 0.2,
  idempotent: 0.15,
  nextPage: 0.2,
  slowWatch: 0.5,
};

export type RequestKind = keyof typeof REQUEST_WEIGHTS;
export type Option = keyof typeof OPTION_CHANCES;

/** Requests that use a few keys, weighted by the variety of their shapes. */
const KEY_REQUESTS = { get: 1, list: 1, put: 1, delete: 1, compareAndSet: 1, readTxn: 2, txn: 5 };

export interface Profile {
  readonly callers: number;
  /** The longest pause of a caller between two requests. */
  readonly pauseMsMax: number;
  readonly keys: number;
  /** Deleted ranges begin here at the earliest, so that other keys before it stay. */
  readonly deletesFrom?: string;
  /** Keys begin with `a/`, `b/` and so on, except for a few with unusual bytes. At most 26. */
  readonly folders: number;
  readonly keyPaddingBytes: number;
  /** The most keys of a transaction that only puts. */
  readonly keysPerPutMax: number;
  /** 1 picks keys uniformly, and higher values favour a few. */
  readonly skew: number;
  readonly valueBytesMax: number;
  /** Every value that is not an integer begins with this text, so that a check can recognize it. */
  readonly valuePrefix?: string;
  /** Each read that is not serializable accepts data of one of these ages. Zero is a linearizable read. */
  readonly stalenessMs?: readonly number[];
  /** The pause before a write with an idempotency key is sent again. Default: a random, short one. */
  readonly retryPauseMs?: number;
  readonly leases: number;
  readonly watchStreams: number;
  readonly watchesPerStream: number;
  /** The probability that a request is followed by an action on a watch stream. */
  readonly watchActionChance: number;
  readonly weights: Readonly<Record<RequestKind, number>>;
  readonly chances: Readonly<Record<Option, number>>;
}

export function drawProfile(dice: Dice): Profile {
  const weights = dice.swarm(REQUEST_WEIGHTS);
  if (dice.chance(0.4)) weights.txn = 100;
  // These start background work, which some seeds should have all the time.
  for (const kind of ['deleteMany', 'revoke', 'compact'] as const)
    if (dice.chance(0.3)) weights[kind] = dice.scale(2, 8);
  return {
    callers: dice.scale(2, 100),
    pauseMsMax: dice.pick([0, 0, 1, 10, 100]),
    keys: dice.chance(0.3) ? dice.scale(4, 5_000) : dice.scale(60, 600),
    folders: dice.scale(1, 12),
    keyPaddingBytes: dice.chance(0.2) ? dice.scale(1, 300) : 0,
    keysPerPutMax: dice.pick([10, 30, TXN_OPS_MAX]),
    skew: dice.pick([1, 1, 2, 5]),
    valueBytesMax: dice.scale(4, dice.chance(0.1) ? 40_000 : 400),
    leases: dice.scale(1, 12),
    watchStreams: dice.scale(0, 4),
    watchesPerStream: dice.scale(1, 10),
    watchActionChance: dice.pick([0.005, 0.05, 0.05, 0.5]),
    weights: { ...weights, put: Math.max(1, weights.put) },
    chances: dice.swarm(OPTION_CHANCES),
  };
}

/** Like a busy cluster: many callers and keys, and mostly requests for one key. It reaches the production limits. */
export function drawBusyProfile(dice: Dice): Profile {
  const profile = drawProfile(dice);
  const { weights, chances } = profile;
  return {
    ...profile,
    callers: dice.scale(100, 500),
    pauseMsMax: 0,
    keys: dice.scale(500, 20_000),
    valueBytesMax: dice.scale(4, 1_000),
    watchStreams: dice.below(2),
    watchActionChance: 0.001,
    weights: { ...weights, get: dice.scale(1_000, 10_000), put: 1_000, compareAndSet: 10 * weights.compareAndSet },
    chances: {
      ...chances,
      past: chances.past / 20,
      filter: chances.filter / 20,
      ignore: chances.ignore / 20,
      idempotent: chances.idempotent / 5,
    },
  };
}

/**
 * One kind of background work starts all the time, and a few other kinds of requests use the keys that it works on. A
 * race needs several coincidences, which a wide mix of requests rarely produces.
 */
export function drawContendedProfile(dice: Dice): Profile {
  const profile = drawProfile(dice);
  const weights = { ...profile.weights };
  for (const kind in weights) weights[kind as RequestKind] /= 100;
  weights[dice.weighted({ revoke: 2, deleteMany: 1, compact: 1 })] = dice.scale(2, 6);
  weights.putMany += 1;
  for (let kinds = 0; kinds < 3; kinds++) weights[dice.weighted(KEY_REQUESTS)] += 10;
  return {
    ...profile,
    callers: dice.scale(2, 16),
    pauseMsMax: 0,
    keys: dice.scale(200, 1_000),
    leases: dice.scale(4, 20),
    keysPerPutMax: dice.scale(4, 30),
    valueBytesMax: dice.scale(4, 100),
    watchStreams: dice.below(2),
    weights,
    chances: { ...profile.chances, contendedKey: 0.9, fillLease: 1 },
  };
}

/** Many clients watch the same few keys with different options, while large values are put and deleted in bulk. */
export function drawWatchedProfile(dice: Dice): Profile {
  const profile = drawProfile(dice);
  return {
    ...profile,
    callers: dice.scale(2, 4),
    keys: dice.scale(10, 60),
    folders: dice.scale(1, 2),
    valueBytesMax: 100,
    valuePrefix: '.'.repeat(dice.scale(300, 3_000)),
    watchStreams: 4,
    watchesPerStream: dice.scale(4, 10),
    watchActionChance: 0.3,
    weights: { ...profile.weights, putMany: 30, deleteMany: 30 },
    chances: { ...profile.chances, wide: 0.5 },
  };
}
