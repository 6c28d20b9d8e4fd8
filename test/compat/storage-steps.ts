// Steps whose sizes and counts cross the thresholds of the storage engine. Later steps read the keys of earlier ones.

import { execFileSync } from 'node:child_process';
import { SimRandom } from '../../jepsen-lite/runtime/random.js';
import { seededValue } from '../../jepsen-lite/workloads/seeded-value.js';
import { CompareResult, CompareTarget, SortOrder, SortTarget } from '../../proto/gen/rpc.js';
import { ETCD_PROGRAM } from '../support/harness/paths.js';
import type { Step } from './session.js';
import { between, type Keys, one, Transcript, under } from './transcript.js';

const KiB = 1024;
const MiB = 1024 * KiB;
/** Around the largest value that is stored with its key, and around a block of a segment, with and without overhead. */
const SIZES = [0, 1, 511, 512, 513, 8 * KiB - 64, 8 * KiB - 1, 8 * KiB, 8 * KiB + 1, 16 * KiB + 1];
/** More than the 2,000 keys of a flush. */
const MASS_KEYS = 2_300;
/** More than three times the 16 versions between two history anchors. */
const HOT_VERSIONS = 52;
/** With values of 64 KiB, more than the value cache of 32 MiB, and nine segments of 4 MiB. */
const LARGE_KEYS = 580;
const ALL: Keys = between('\0', '\0');

const keyAt = (prefix: string, index: number): string => `${prefix}${String(index).padStart(4, '0')}`;
const keysOf = (prefix: string, length: number): string[] => Array.from({ length }, (_, i) => keyAt(prefix, i));

/** Random choices, which are the same for both servers. */
class Draws extends SimRandom {
  of<T>(items: readonly T[]): T {
    return items[this.below(items.length)] as T;
  }

  value(size = this.of(SIZES), isCompressible = this.float() < 0.5): Buffer {
    return seededValue(this.below(2 ** 32), size, isCompressible);
  }

  /** On either side of the largest value that is stored with its key. */
  small = (): Buffer => this.value(this.of([0, 20, 511, 512, 513, 700]));
}

type Script = (t: Transcript, draws: Draws) => Promise<void>;

const sizes: Script = async (t, draws) => {
  const revisions: number[] = [];
  await t.watch('size/', 0, async () => {
    for (const isCompressible of [true, false])
      for (const size of [...SIZES, MiB]) {
        await t.put(`size/${size}-${isCompressible}`, draws.value(size, isCompressible));
        revisions.push(await t.put('size/changing', draws.value(size, isCompressible)));
      }
    await t.grant(1n);
    for (const size of SIZES) await t.put(`size/${size}-false`, Buffer.of(), { ignoreValue: true, lease: 1n });
  });
  for (const revision of revisions) await t.range(one('size/changing'), { revision });
  await t.range(under('size/'), { keysOnly: true });
  await t.range(under('size/'), { sortTarget: SortTarget.MOD, sortOrder: SortOrder.DESCEND, limit: 7 });
  for (const { key, value } of (await t.range(under('size/')))?.kvs ?? []) {
    const compare = { key, target: CompareTarget.VALUE, result: CompareResult.EQUAL };
    await t.txn({ compare: [{ ...compare, value }] });
    await t.txn({ compare: [{ ...compare, value: draws.value(value.length) }] });
  }
  await t.watch('size/', 1);
};

/** One key is only overwritten. The others are deleted around an anchor, and created again. */
const hotKeys: Script = async (t, draws) => {
  const lives = [HOT_VERSIONS + 1, 15, 16, 17, 1];
  const first = t.revision + 1;
  for (let version = 1; version <= HOT_VERSIONS; version++) {
    const puts = lives.map((life) => ({ requestPut: { ...one(`hot/${life}`), value: draws.value(), prevKv: true } }));
    await t.txn({ success: puts });
    for (const life of lives) if (version % life === 0) await t.delete(one(`hot/${life}`), true);
  }
  const last = t.revision;
  const readAll = async (): Promise<void> => {
    for (let revision = first; revision <= last; revision++) {
      await t.range(under('hot/'), { revision });
      await t.range(one(`hot/${draws.of(lives)}`), { revision });
    }
  };
  await readAll();
  // Flushes the versions, so that they are now read from disk.
  await t.fill(keysOf('flush/', MASS_KEYS), draws.small);
  await readAll();
  await t.watch('hot/', first);
  const middle = first + 40 + draws.below(20);
  await t.compact(middle);
  await readAll();
  await t.watch('hot/', middle - 1);
  await t.watch('hot/', middle + 1);
};

/** Requests that touch the range of a mass deletion while the engine may still be removing its keys. */
function followUps(t: Transcript, draws: Draws, prefix: string, leases: readonly [bigint, bigint]) {
  const any = (): string => keyAt(prefix, draws.below(MASS_KEYS));
  const missing = { target: CompareTarget.VERSION, result: CompareResult.EQUAL, version: 0 };
  return [
    () => t.put(any(), draws.value()),
    () => t.put(keyAt(prefix, MASS_KEYS - 2), draws.value(), { lease: leases[1] }),
    () => t.range(under(prefix), { countOnly: true }),
    () => t.range(under(prefix), { limit: 5 }),
    () => t.range(one(any())),
    () => t.leasedKeys(leases[1]),
    () => t.revoke(leases[0]),
    () => t.delete(between(keyAt(prefix, 1_000), keyAt(prefix, MASS_KEYS - 10)), true),
    () => t.txn({ compare: [{ ...between(keyAt(prefix, 200), keyAt(prefix, 900)), ...missing }] }),
    () => {
      const key = one(any());
      const success = [{ requestPut: { ...key, value: draws.value(), prevKv: true } }, { requestRange: under(prefix) }];
      return t.txn({ compare: [{ ...key, ...missing }], success, failure: [{ requestRange: key }] });
    },
  ];
}

/** In older releases of etcd, a compaction at the revision of a deletion removes its events. */
function keepsCompactedDeletions(): boolean {
  const [version = ''] = /\d+\.\d+\.\d+/.exec(execFileSync(ETCD_PROGRAM, ['--version'], { encoding: 'utf8' })) ?? [];
  return version.localeCompare('3.6.0', 'en', { numeric: true }) >= 0;
}

type Deletion = (t: Transcript, draws: Draws, keys: Keys, lease: bigint) => Promise<number>;

const DELETIONS: Readonly<Record<string, Deletion>> = {
  range: (t, _, keys) => t.delete(keys),
  'range with previous values': (t, _, keys) => t.delete(keys, true),
  transaction: (t, draws, keys) =>
    t.txn({
      success: [
        { requestPut: { ...one('beside'), value: draws.value() } },
        { requestDeleteRange: keys },
        { requestRange: { ...keys, countOnly: true } },
        { requestDeleteRange: keys },
      ],
    }),
  'lease revocation': (t, _draws, _keys, lease) => t.revoke(lease),
};

/** The first and the last five keys survive the deletion. */
const massDeletion =
  (remove: Deletion, number: number): Script =>
  async (t, draws) => {
    const prefix = `mass${number}/`;
    const [most, early, late] = [1, 2, 3].map((i) => BigInt(10 * (number + 1) + i)) as [bigint, bigint, bigint];
    for (const lease of [most, early, late]) await t.grant(lease);
    const keys = keysOf(prefix, MASS_KEYS);
    const inner = keys.slice(5, -5);
    await t.fill([...keys.slice(0, 5), ...keys.slice(-5)], draws.small);
    await t.fill(inner, draws.small, most);
    for (const lease of [early, late])
      await t.fill([...new Set([0, 0, 0].map(() => draws.of(inner)))], draws.small, lease);
    let deleted = 0;
    await t.watch(prefix, 0, async () => {
      const requests = followUps(t, draws, prefix, [early, late]);
      deleted = await remove(t, draws, between(keyAt(prefix, 5), keyAt(prefix, MASS_KEYS - 5)), most);
      while (requests.length > 0) await requests.splice(draws.below(requests.length), 1)[0]?.();
      await t.revoke(late);
    });
    const readAround = async (): Promise<void> => {
      for (const revision of [deleted - 1, deleted, deleted + 1, 0]) await t.list(under(prefix), 700, revision);
    };
    await readAround();
    await t.watch(prefix, deleted);
    await t.compact(deleted - 1, false);
    await t.watch(prefix, deleted);
    await t.compact(deleted, number % 2 === 0);
    await readAround();
    await t.watch(prefix, keepsCompactedDeletions() ? deleted : deleted + 1);
  };

const crashAfterDeletion: Script = async (t, draws) => {
  const keys = keysOf('crash/', MASS_KEYS);
  const filled = await t.fill(keys, draws.small);
  await t.delete(under('crash/'));
  await t.fill(keys.slice(100), draws.small);
  const second = await t.delete(under('crash/'));
  await t.put(draws.of(keys), draws.value());
  await t.restart('kill');
  for (const revision of [filled, filled + 1, second - 1, second, 0]) await t.list(under('crash/'), 900, revision);
  await t.watch('crash/', filled + 1);
};

const large: Script = async (t, draws) => {
  await t.fill(keysOf('large/', LARGE_KEYS), () => draws.value(64 * KiB, draws.float() < 0.1));
  await t.list(under('large/'), 100);
  for (let i = 0; i < 30; i++) await t.range(one(keyAt('large/', i * 19)));
};

/** Leaves a few live values in every old segment, so that they must be copied. */
const garbage: Script = async (t, draws) => {
  const before = t.revision;
  const overwritten = keysOf('large/', LARGE_KEYS).filter(() => draws.float() < 0.85);
  const middle = await t.fill(overwritten.slice(0, -60), () => draws.value());
  await t.fill(overwritten.slice(-60), () => draws.value(64 * KiB, false));
  await t.list(between(keyAt('large/', 200), keyAt('large/', 300)), 30, before);
  await t.compact(middle);
  for (const revision of [middle - 1, middle, 0]) await t.list(under('large/'), 100, revision);
  await t.watch('large/', middle + 1);
};

const randomOperations: Script = async (t, draws) => {
  const any = (): string => keyAt('random/', Math.floor(draws.float() ** 3 * 60));
  const some = (): Keys => {
    const first = draws.below(60);
    return between(keyAt('random/', first), keyAt('random/', first + 1 + draws.below(12)));
  };
  let compacted = t.revision;
  const old = (): number => compacted + draws.below(t.revision - compacted + 1);
  const put = (): Promise<number> => t.put(any(), draws.value());
  const operations = [
    put,
    put,
    put,
    () => t.fill([...new Set([any(), any(), any()])], () => draws.value()),
    () => t.delete(draws.float() < 0.7 ? one(any()) : some(), true),
    () => t.range(one(any()), { revision: old() }),
    () => t.range(some(), { revision: old(), countOnly: draws.float() < 0.3 }),
    () => t.list(under('random/'), 20, old()),
  ];
  for (let round = 0; round < 3; round++) {
    for (let i = 0; i < 120; i++) await draws.of(operations)();
    await t.watch('random/', old() + 1);
    compacted = Math.max(compacted + 1, old());
    await t.compact(compacted, false);
  }
};

/** Reads everything after `action`: now, at an old revision, and through a watch. */
const survives =
  (action: (t: Transcript) => Promise<void>): Script =>
  async (t, draws) => {
    const old = t.revision;
    for (const prefix of ['large/', 'flush/', 'random/']) await t.put(keyAt(prefix, draws.below(60)), draws.value());
    await action(t);
    for (const revision of [old, 0]) await t.list(ALL, 500, revision);
    await t.leasedKeys(1n);
    await t.watch('large/', old + 1);
  };

export function storageSteps(seed: number): Step[] {
  const scripts: readonly (readonly [string, Script])[] = [
    ['values of every size', sizes],
    ['hot keys at every old revision', hotKeys],
    ...Object.entries(DELETIONS).map(
      ([by, remove], i) => [`a mass deletion by ${by}`, massDeletion(remove, i)] as const,
    ),
    ['a crash after two mass deletions', crashAfterDeletion],
    ['more values than the cache holds', large],
    ['a compaction of overwritten values', garbage],
    ['random operations during garbage collection', randomOperations],
    ['a restart', survives((t) => t.restart('stop'))],
    ['a defragmentation', survives((t) => t.defragment())],
    ['random operations after a defragmentation', randomOperations],
    ['a crash', survives((t) => t.restart('kill'))],
  ];
  return scripts.map(([name, script], i) => ({
    name,
    async run(session) {
      const transcript = new Transcript(session);
      await transcript.range(ALL, { countOnly: true });
      await script(transcript, new Draws(seed * 1_000 + i));
      return transcript.lines.join('\n');
    },
  }));
}
