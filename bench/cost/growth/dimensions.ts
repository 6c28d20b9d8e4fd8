// What can grow in a member, and how to make it grow.

import { AuthService } from '../../../proto/gen/auth.js';
import { Type } from '../../../proto/gen/permission.js';
import type { RequestOpInit } from '../../../proto/gen/rpc.js';
import { limits } from '../../../src/limits.js';
import { Keys, randomValue, scatter } from '../../load/data.js';
import { CountingWatch } from '../../load/reads.js';
import { SAMPLE_KEYS, type Scene, VALUE_BYTES } from './scene.js';

export interface Setup {
  readonly flags?: readonly string[];
  /** Values that replace the lowered limits. */
  readonly limits?: Readonly<Record<string, number>>;
  readonly keyPaddingBytes?: number;
  readonly hasAuthentication?: boolean;
}

export interface Dimension {
  readonly sizes: readonly number[];
  setup?(size: number): Setup;
  /** Adds the items with these numbers. Without this function, each size gets a new member. */
  grow?(scene: Scene, numbers: readonly number[]): Promise<unknown>;
  /** The only requests that this dimension changes. Default: all. */
  readonly requests?: readonly string[];
  /** Why a request's cost rises with this dimension. Such a rise is reported, but does not fail the check. */
  readonly knownCauses?: Readonly<Record<string, string>>;
  /** Why a request begins to read from disk at some size. */
  readonly cacheMisses?: Readonly<Record<string, string>>;
}

const WIDTH = 100;
const OTHERS = new Keys('other-', '/');

const each = (
  { cluster }: Scene,
  numbers: readonly number[],
  request: (n: number) => Promise<unknown>,
): Promise<void> => cluster.inRounds(numbers.length, WIDTH, (i) => request(numbers[i] as number));

/** A key between those of the sample. Its number is odd, and its random-looking end keeps an index from compressing it. */
const between = ({ keys }: Scene, n: number): Buffer =>
  Buffer.concat([keys.at(scatter(2 * n + 1)), Buffer.from(scatter(n).toString(16).repeat(4))]);

const put = (key: Buffer, lease = 0n): RequestOpInit => ({
  requestPut: { key, value: randomValue(VALUE_BYTES), lease },
});

/** A key for an even number, and a range for an odd one. */
const otherRange = (n: number) => ({ key: OTHERS.at(2 * n), ...(n % 2 === 1 && { rangeEnd: OTHERS.at(2 * n + 1) }) });

const authenticated = (): Setup => ({ hasAuthentication: true });

/** One such transaction would overflow the lowered cache of the log. The real cache holds ten of the largest requests. */
const largeTxns = (...flags: string[]): Setup => ({
  flags: ['--max-txn-ops=16384', ...flags],
  limits: { logCacheBytesMax: limits.logCacheBytesMax },
});

/**
 * A size just below a limit on keys, and one just above it. A tenfold step would hide a jump in a cost that grows anyway. Such
 * limits are not lowered, because the fixed costs of the code beyond them would then look like jumps.
 */
const around = (limit: number): number[] => [Math.floor(0.9 * limit), Math.ceil(1.1 * limit)];

/** The sizes on both sides of the limits on the keys that a read gets from memory at once. */
const LONG_RANGE = [...new Set([limits.applyReadKeysMax, limits.rangeFastPathKeysMax].flatMap(around))].sort(
  (a, b) => a - b,
);

/** With fewer operations, the requests of a point cause no flush, and so do not pay for their writes. */
const OPERATIONS = [200, ...around(limits.massDeletionKeys)];

async function growOperations(scene: Scene, numbers: readonly number[]): Promise<void> {
  scene.operations = (numbers.at(-1) as number) + 1;
}

const NO_QUEUE_INDEX = 'Keys have no index by create revision, so finding the next candidate reads the queue.';

const because = (cause: string, ...requests: string[]): Record<string, string> =>
  Object.fromEntries(requests.map((request) => [request, cause]));

const BEYOND_KEY_LOG = { 'old-page': 'A revision that the key log does not reach needs a scan of the range.' };
/** These dimensions write no key, but the other requests do. Measured alone, the page costs the same at each size. */
const AGED = { 'old-page': 'The writes of the other requests push the revision beyond the key log.' };
const SKIPPED = {
  'old-watch': 'A watch steps over the changes of other keys in each span of history that may have its own.',
};

export const DIMENSIONS: Readonly<Record<string, Dimension>> = {
  keys: {
    sizes: [200, 2_000, 20_000],
    grow: (scene, numbers) => scene.write(numbers.map((n) => put(between(scene, n)))),
    knownCauses: {
      ...BEYOND_KEY_LOG,
      ...SKIPPED,
      ...because('The names of a bucket are read if they are not cached.', 'page', 'count'),
    },
  },
  'key-bytes': {
    sizes: [50, 500, 5_000],
    setup: (size) => ({ keyPaddingBytes: size }),
    knownCauses: { ...BEYOND_KEY_LOG, ...SKIPPED },
  },
  /** With fewer versions, the whole history is shorter than the blocks that one read or compaction takes. */
  versions: {
    sizes: [50, 500, 5_000],
    grow: (scene, numbers) =>
      each(scene, numbers, () => scene.write(Array.from({ length: SAMPLE_KEYS }, (_, i) => put(scene.sample(i))))),
    knownCauses: { ...BEYOND_KEY_LOG, ...SKIPPED },
  },
  'deleted-keys': {
    sizes: [100, 1_000, 10_000],
    async grow(scene, numbers) {
      await scene.write(numbers.map((n) => put(between(scene, n))));
      await scene.write(numbers.map((n) => ({ requestDeleteRange: { key: between(scene, n) } })));
    },
    knownCauses: { ...BEYOND_KEY_LOG, ...SKIPPED },
    cacheMisses: { 'old-page': 'That scan reads the history from disk.' },
  },
  leases: {
    sizes: [50, 500, 5_000],
    grow: (scene, numbers) => each(scene, numbers, () => scene.grant()),
    knownCauses: AGED,
  },
  /** The keys of one lease, all of which its user must be permitted to write. */
  'lease-keys': {
    sizes: [30, 300, 3_000],
    setup: authenticated,
    grow: (scene, numbers) => scene.write(numbers.map((n) => put(OTHERS.at(n), scene.lease))),
    requests: ['flush', 'put-delete', 'lease', 'keep-alive', 'try-lock'],
  },
  /** Half of them share a stream, and each of the others has its own. */
  watches: {
    sizes: [50, 500, 5_000],
    async grow(scene, numbers) {
      const half = numbers.length / 2;
      await scene.onWatchStream(numbers.slice(0, half).map((n) => ({ createRequest: otherRange(n) })));
      await each(scene, numbers.slice(half), (n) => new CountingWatch(scene.user, otherRange(n)).created());
    },
    knownCauses: {
      ...AGED,
      progress: 'The response vouches for every watch of its stream.',
      'user-change': 'Every open stream is authorized again.',
    },
  },
  waiters: {
    sizes: [9, 90, ...LONG_RANGE],
    grow: ({ contention }, numbers) => contention.join(numbers.length),
    knownCauses: {
      ...BEYOND_KEY_LOG,
      ...SKIPPED,
      ...because(NO_QUEUE_INDEX, 'lock', 'campaign', 'leader'),
    },
  },
  'mutex-waiters': {
    sizes: [90, ...LONG_RANGE, 9_000],
    grow: ({ contention }, numbers) => contention.joinMutex(numbers.length),
    requests: ['mutex'],
    knownCauses: { mutex: NO_QUEUE_INDEX },
    cacheMisses: { mutex: 'The longest queue does not fit into the lowered cache.' },
  },
  operations: {
    sizes: OPERATIONS,
    setup: () => largeTxns(),
    grow: growOperations,
    requests: ['txn', 'range-txn', 'prefix-txn'],
  },
  /** The same, in transactions across partitions. */
  'spread-operations': {
    sizes: OPERATIONS,
    setup: () => largeTxns('--partitions=3'),
    grow: growOperations,
    requests: ['txn', 'range-txn', 'prefix-txn'],
  },
  /** The deletions in one transaction, each of enough keys for a sweep. With fewer, no key would be flushed before its deletion. */
  prefixes: {
    sizes: [200, 800],
    setup: () => largeTxns(),
    async grow(scene, numbers) {
      scene.prefixKeys = 20;
      await growOperations(scene, numbers);
    },
    requests: ['prefix-txn'],
    cacheMisses: {
      'prefix-txn': 'Once LevelDB has written its buffer to tables, each sweep reads a block of each table.',
    },
  },
  /** Each has a role with one permission. */
  users: {
    sizes: [3, 30, 300],
    setup: authenticated,
    grow: (scene, numbers) =>
      each(scene, numbers, async (n) => {
        const [{ root }, name] = [scene, `user-${n}`];
        await root.unary(AuthService.userAdd, { name, options: { noPassword: true } });
        await root.unary(AuthService.roleAdd, { name });
        await root.unary(AuthService.roleGrantPermission, {
          name,
          perm: { permType: Type.READWRITE, ...otherRange(n) },
        });
        await root.unary(AuthService.userGrantRole, { user: name, role: name });
      }),
    knownCauses: AGED,
  },
  partitions: {
    sizes: [3, 30],
    setup: (size) => ({ flags: [`--partitions=${size}`] }),
    knownCauses: because(
      'The range or the compaction covers every partition.',
      'page',
      'old-page',
      'count',
      'put-delete',
      'flush',
    ),
  },
};
