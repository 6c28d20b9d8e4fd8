import { cpSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { ClassicLevel } from 'classic-level';
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import { SimRandom } from '../../../jepsen-lite/runtime/random.js';
import { occurrences, placesIn } from '../../../test/support/disk-search.js';
import { LONG_WAIT } from '../../../test/support/harness/wait.js';
import { seeds } from '../../../test/support/seeds.js';
import { isFailedRead } from '../../errors/failed-reads.js';
import { CorruptionError } from '../../errors.js';
import { limits } from '../../limits.js';
import type { OrderedStore, StoreIterator } from '../../runtime/ports.js';
import { removeFolder, temporaryFolder } from '../os/temporary-folder.js';
import { RealDisk } from '../real-disk.js';

const NAMES = Array.from({ length: 200 }, (_, i) => `k${100 + i}`);
const ALL = { gte: Buffer.from('k'), lt: Buffer.from('l') };
const GROWTH_BYTES = 1_000;

afterEach(() => void vi.restoreAllMocks());

async function newFolder(): Promise<string> {
  const folder = await temporaryFolder('reopening-');
  onTestFinished(() => removeFolder(folder));
  return folder;
}

/** A store whose manifest grows quickly, and a model of it. */
async function opened(seed = 1) {
  vi.spyOn(limits, 'manifestGrowthBytes', 'get').mockReturnValue(GROWTH_BYTES);
  const [folder, random, model] = [await newFolder(), new SimRandom(seed), new Map<string, string>()];
  const failures: Error[] = [];
  const onDamage = (error: Error): void => void failures.push(error);
  const store = await new RealDisk(false).openStore(folder, { writeBufferBytes: 64 * 1024, patient: true, onDamage });
  onTestFinished(() => store.close());
  let writes = 0;
  const write = async (): Promise<void> => {
    const batch = store.batch();
    const changes = Array.from({ length: 20 }, () => {
      const name = NAMES[random.below(NAMES.length)] as string;
      const value = random.below(4) === 0 ? undefined : `${writes++}`.padEnd(1_000);
      if (value === undefined) batch.del(Buffer.from(name));
      else batch.put(Buffer.from(name), Buffer.from(value));
      return [name, value] as const;
    });
    await batch.write({ sync: false });
    for (const [name, value] of changes) value === undefined ? model.delete(name) : model.set(name, value);
  };
  const manifest = (): string => join(folder, readFileSync(join(folder, 'CURRENT'), 'utf8').trim());
  return { folder, store, model, failures, write, manifest };
}

/** Calls `fn` whenever LevelDB is closed and about to be opened again. */
function beforeOpen(folder: string, fn: () => unknown): void {
  const level = ClassicLevel.prototype as unknown as { _open(this: ClassicLevel, options: unknown): Promise<void> };
  const { _open: open } = level;
  vi.spyOn(level, '_open').mockImplementation(async function (this: ClassicLevel, options) {
    if (this.location === folder) await fn();
    return open.call(this, options);
  });
}

async function contentOf(scan: StoreIterator): Promise<Map<string, string>> {
  const found = new Map<string, string>();
  for (let pairs = await scan.nextMany(50); pairs.length > 0; pairs = await scan.nextMany(50))
    for (const [key, value] of pairs) found.set(String(key), String(value));
  await scan.close();
  return found;
}

const byName = (values: readonly (Uint8Array | undefined)[]): Map<string, string> =>
  new Map(NAMES.flatMap((name, i) => (values[i] === undefined ? [] : [[name, String(values[i])]])));

/** Begins a read of each kind at once, and then overwrites the keys that it has passed. */
function readAll(store: OrderedStore): Promise<Map<string, string>[]> {
  const keys = NAMES.map((name) => Buffer.from(name));
  const range = { gte: Buffer.from(ALL.gte), lt: Buffer.from(ALL.lt) };
  const view = store.snapshot(NAMES.map((name) => Buffer.from(name)));
  const reads = [
    byName(keys.map((key) => store.getSync(key))),
    byName(keys.map((key) => view.preloaded(key))),
    store.getMany(keys).then(byName),
    contentOf(store.iterate(range)),
    contentOf(view.iterate({ ...ALL, reverse: true })).finally(() => view.close()),
  ];
  for (const key of [...keys, range.gte, range.lt]) key.fill(0);
  return Promise.all(reads);
}

it('bounds the manifest and the info log of a store that stays open', async () => {
  const { folder, write, manifest, failures } = await opened();
  const manifests = new Set<string>();
  for (let writes = 0; writes < 20_000 && manifests.size < 6; writes++) {
    await write();
    manifests.add(manifest());
  }
  await vi.waitFor(
    () => expect(readdirSync(folder).filter((name) => name.startsWith('MANIFEST'))).toHaveLength(1),
    LONG_WAIT,
  );
  expect(manifests.size).toBe(6);
  // Only the opening of a store that has data replays a log.
  for (const log of ['LOG', 'LOG.old'])
    await vi.waitFor(() => expect(readFileSync(join(folder, log), 'utf8')).toContain('Recovering log'), LONG_WAIT);
  expect(failures).toEqual([]);
});

it.each(seeds(10))('reads and a crash find all writes while LevelDB is closed, seed %i', async (seed) => {
  const { folder, store, model, failures, write } = await opened(seed);
  const found: { reads: Promise<Map<string, string>[]>; copy: string; expected: Map<string, string> }[] = [];
  beforeOpen(folder, async () => {
    const copy = await newFolder();
    cpSync(folder, copy, { recursive: true });
    found.push({ reads: readAll(store), copy, expected: new Map(model) });
  });
  while (found.length < 4) await write();
  for (const { reads, copy, expected } of found) {
    for (const read of await reads) expect(read).toEqual(expected);
    const restarted = await new RealDisk(false).openStore(copy);
    expect(await contentOf(restarted.iterate(ALL)).finally(() => restarted.close())).toEqual(expected);
  }
  for (const read of await readAll(store)) expect(read).toEqual(model);
  expect(failures).toEqual([]);
});

it('waits for an open view without holding writes back for long', async () => {
  vi.spyOn(limits, 'reopenWaitMs', 'get').mockReturnValue(1);
  const { store, model, write, manifest } = await opened();
  await write();
  const [view, frozen, first] = [store.snapshot(), new Map(model), manifest()];
  while (statSync(first).size < 4 * GROWTH_BYTES) await write();
  expect(await contentOf(view.iterate(ALL))).toEqual(frozen);
  await view.close();
  while (manifest() === first) await write();
});

it('a purge leaves no deleted key in any file, and waits for the readers of old tables', async () => {
  vi.spyOn(limits, 'reopenWaitMs', 'get').mockReturnValue(20);
  const { folder, store, model, write, failures } = await opened();
  vi.spyOn(limits, 'manifestGrowthBytes', 'get').mockReturnValue(2 ** 30);
  // As the last key, it becomes a table's bound, which the manifest names.
  const secret = 'zq7Rk2VwX9pLm4Tb';
  const change = async (value: string | undefined): Promise<void> => {
    await write();
    const batch = store.batch();
    if (value === undefined) batch.del(Buffer.from(secret));
    else batch.put(Buffer.from(secret), Buffer.from(value));
    await batch.write({ sync: false });
    await store.compactRange(Buffer.from('a'), Buffer.from('~'));
  };
  await change('value');
  const view = store.snapshot();
  await change(undefined);
  expect(await store.purge?.()).toBe(false);
  await view.close();
  await vi.waitUntil(() => store.purge?.(), LONG_WAIT);
  expect(occurrences(placesIn(folder), [secret])).toEqual([]);
  await write();
  await store.close();
  const restarted = await new RealDisk(false).openStore(folder);
  expect(await contentOf(restarted.iterate(ALL)).finally(() => restarted.close())).toEqual(model);
  expect(failures).toEqual([]);
});

it('does not let LevelDB read a manifest with zeroed records', async () => {
  const { write, manifest, failures } = await opened();
  const first = manifest();
  writeFileSync(first, Buffer.alloc(20), { flag: 'r+' });
  while (failures.length === 0) await write();
  expect(failures[0]).toBeInstanceOf(CorruptionError);
  expect([(failures[0] as Error).message, manifest()]).toEqual([expect.stringContaining(first), first]);
});

it('reports a failed read if LevelDB cannot be opened, and loses nothing', async () => {
  const { folder, store, model, failures, write } = await opened();
  beforeOpen(folder, () => Promise.reject(Object.assign(new Error('no space'), { code: 'ENOSPC' })));
  const writeAll = async (): Promise<never> => {
    for (;;) await write();
  };
  await expect(writeAll()).rejects.toSatisfy(isFailedRead);
  await expect(store.getMany([ALL.gte])).rejects.toSatisfy(isFailedRead);
  expect(failures.map(isFailedRead)).toEqual([true]);
  await store.close();
  vi.restoreAllMocks();
  const restarted = await new RealDisk(false).openStore(folder);
  expect(await contentOf(restarted.iterate(ALL)).finally(() => restarted.close())).toEqual(model);
});

it('can be closed while LevelDB is being opened', async () => {
  const { folder, store, failures, write } = await opened();
  let closed: Promise<void> | undefined;
  beforeOpen(folder, () => {
    closed ??= store.close();
  });
  while (closed === undefined) await write().catch((error: Error) => expect(error.message).toContain('stopped'));
  await closed;
  await (await new RealDisk(false).openStore(folder)).close();
  expect(failures).toEqual([]);
});

/** Calls `fn` in place of each flush, which it may pass on to LevelDB. */
function onFlush(fn: (flush: () => Promise<void>) => Promise<void>): void {
  const level = ClassicLevel.prototype as unknown as {
    compactRange(this: ClassicLevel, ...range: Buffer[]): Promise<void>;
  };
  const { compactRange } = level;
  vi.spyOn(level, 'compactRange').mockImplementation(function (this: ClassicLevel, ...range) {
    return fn(() => compactRange.apply(this, range));
  });
}

it('stays open while flushes fail without an error, as they do without a descriptor for the next log', async () => {
  const { write, manifest } = await opened();
  const first = manifest();
  let flushes = 0;
  onFlush((flush) => (++flushes <= 6 ? Promise.resolve() : flush()));
  while (flushes < 6) await write();
  expect(manifest()).toBe(first);
  while (manifest() === first) await write();
});

it('lets writes continue if the second flush waits for a long compaction, and stays open', async () => {
  vi.spyOn(limits, 'reopenFlushMs', 'get').mockReturnValue(1);
  vi.spyOn(limits, 'reopenWaitMs', 'get').mockReturnValue(60_000);
  const { write, manifest } = await opened();
  const first = manifest();
  let [flushes, finish] = [0, (): void => {}];
  let manifestAtRetry: string | undefined;
  onFlush(async (flush) => {
    if (++flushes === 2) await new Promise<void>((resolve) => (finish = resolve));
    if (flushes === 3) manifestAtRetry = manifest();
    await flush();
  });
  while (flushes < 2) await write();
  await write();
  finish();
  while (manifestAtRetry === undefined) await write();
  expect(manifestAtRetry).toBe(first);
});

it.each(seeds(10))(
  'reads see the moment of their call beside writes, views and failed flushes, seed %i',
  async (seed) => {
    const { store, model, failures, write, manifest } = await opened(seed);
    const random = new SimRandom(seed);
    onFlush((flush) => (random.below(4) === 0 ? Promise.resolve() : flush()));
    const manifests = new Set<string>();
    const checks: Promise<boolean>[] = [];
    // The first view outlasts several attempts. Later ones come and go.
    let view: ReturnType<OrderedStore['snapshot']> | undefined = store.snapshot();
    while (manifests.size < 3) {
      await write();
      manifests.add(manifest());
      if (random.below(3) > 0) continue;
      const expected = new Map(model);
      checks.push(readAll(store).then((reads) => reads.every((read) => isDeepStrictEqual(read, expected))));
      if (random.below(2) === 0) await checks.at(-1);
      const isDue = manifests.size > 1 || statSync(manifest()).size > 2 * GROWTH_BYTES;
      if (!isDue || random.below(4) > 0) continue;
      await view?.close();
      view = random.below(3) === 0 ? store.snapshot() : undefined;
    }
    await view?.close();
    expect((await Promise.all(checks)).filter((isRight) => !isRight)).toEqual([]);
    expect(failures).toEqual([]);
  },
);
