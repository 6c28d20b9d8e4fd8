import {
  closeSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmdirSync,
  rmSync,
  statSync,
  truncateSync,
  unlinkSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { ConfigError, CorruptionError } from '../../errors.js';
import { RealDisk } from '../real-disk.js';
import { readManifest } from './manifest.js';
import { decompress } from './table-format.js';

let folder: string;
const disk = new RealDisk();
const VALUE = Buffer.from('a value that is repeated, and repeated, and repeated; '.repeat(4));

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'hexkeep-level-'));
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

/** Creates a store with `records` records. A large number also produces tables. */
async function fill(records: number, writeBufferBytes = 64 * 1024, sync = false): Promise<void> {
  const store = await disk.openStore(folder, { writeBufferBytes });
  for (let i = 0; i < records; i++) {
    const batch = store.batch();
    batch.put(Buffer.from(`key-${String(i).padStart(6, '0')}`), VALUE);
    await batch.write({ sync });
  }
  await store.close();
}

const files = (suffix: RegExp): string[] =>
  readdirSync(folder)
    .filter((name) => suffix.test(name))
    .sort()
    .map((name) => join(folder, name));

const newest = (suffix: RegExp): string => files(suffix).at(-1) as string;

/** The newest table that the manifest lists. A compaction may have left obsolete tables in the folder. */
function newestTable(): string {
  const manifest = readFileSync(join(folder, readFileSync(join(folder, 'CURRENT'), 'utf8').trim()));
  const live = readManifest(manifest).tables;
  return files(/\.ldb$/).findLast((file) => live.has(Number.parseInt(basename(file), 10))) as string;
}

function flip(file: string, offset: number): void {
  const bytes = readFileSync(file);
  bytes[offset] = (bytes[offset] as number) ^ 0x40;
  writeFileSync(file, bytes);
}

async function damage(): Promise<CorruptionError> {
  const error = await disk.openStore(folder).then(
    async (store) => {
      await store.close();
      return undefined;
    },
    (e: unknown) => e,
  );
  expect(error).toBeInstanceOf(CorruptionError);
  return error as CorruptionError;
}

async function opens(): Promise<number> {
  const store = await disk.openStore(folder);
  const iterator = store.iterate({});
  let count = 0;
  for (let batch = await iterator.nextMany(100); batch.length > 0; batch = await iterator.nextMany(100))
    count += batch.length;
  await iterator.close();
  await store.close();
  return count;
}

describe('a store', () => {
  it('opens if it is intact', async () => {
    await fill(2_000);
    expect(files(/\.ldb$/).length).toBeGreaterThan(0);
    expect(await opens()).toBe(2_000);
  });

  it.each([false, true])(
    'opens with records that start at any offset near the end of a block (synced: %s)',
    async (sync) => {
      const store = await disk.openStore(folder);
      const log = newest(/\.log$/);
      const put = async (key: string, valueBytes: number): Promise<void> => {
        const batch = store.batch();
        batch.put(Buffer.from(key), Buffer.alloc(valueBytes, 'v'));
        await batch.write({ sync });
      };
      // Record and batch headers, operation type, key and value with their lengths, and the sync mark if synced.
      const overhead = 7 + 12 + 1 + 2 + 3 + (sync ? 16 : 0);
      for (let left = 0; left < 26; left++) {
        const key = String.fromCharCode(97 + left);
        await put(key, 32_768 - (statSync(log).size % 32_768) - overhead - left);
        expect(statSync(log).size % 32_768).toBe((32_768 - left) % 32_768);
        await put(key.toUpperCase(), 10);
      }
      await store.close();
      expect(await opens()).toBe(52);
    },
  );

  it('reports the location of a flipped bit in the middle of its log', async () => {
    await fill(20);
    const log = newest(/\.log$/);
    flip(log, 1_000);
    const error = await damage();
    expect(error.file).toBe(log);
    expect(error.offset).toBeGreaterThan(600);
    expect(error.offset).toBeLessThanOrEqual(1_000);
    expect(error.message).toContain('Nothing was served from it');
  });

  it('with a flipped bit in the last record of its log is damaged', async () => {
    await fill(20);
    const log = newest(/\.log$/);
    flip(log, statSync(log).size - 5);
    expect((await damage()).file).toBe(log);
  });

  it('opens if a crash left its log ending in a partial record or in zeros', async () => {
    await fill(20);
    const log = newest(/\.log$/);
    truncateSync(log, statSync(log).size - 30);
    expect(await opens()).toBe(19);
    const next = newest(/\.log$/);
    const file = openSync(next, 'a');
    writeSync(file, Buffer.alloc(5_000));
    closeSync(file);
    expect(await opens()).toBe(19);
  });

  it('reports a damaged manifest', async () => {
    await fill(20);
    const manifest = newest(/^MANIFEST-/);
    flip(manifest, 12);
    expect(await damage()).toMatchObject({ file: manifest, offset: 0 });
  });

  it('without CURRENT is not mistaken for a new store', async () => {
    await fill(20);
    unlinkSync(join(folder, 'CURRENT'));
    expect((await damage()).file).toBe(join(folder, 'CURRENT'));
    expect(existsSync(join(folder, 'CURRENT'))).toBe(false);
  });

  it('whose CURRENT names another manifest is damaged', async () => {
    await fill(20);
    writeFileSync(join(folder, 'CURRENT'), 'MANIFEST-999999\n');
    expect((await damage()).message).toContain('MANIFEST-999999');
  });

  it.each([
    ['a data block', 100],
    ['a later data block', 9_000],
  ])('with a flipped bit in %s of a table is damaged', async (_name, offset) => {
    await fill(2_000);
    const table = newestTable();
    flip(table, Math.min(offset, statSync(table).size - 400));
    const error = await damage();
    expect(error.file).toBe(table);
    expect(error.offset).toBeGreaterThanOrEqual(0);
  });

  it('with a truncated, footerless or missing table is damaged', async () => {
    await fill(2_000);
    const table = newestTable();
    const whole = readFileSync(table);
    truncateSync(table, whole.length - 100);
    expect((await damage()).file).toBe(table);
    truncateSync(table, 10);
    expect((await damage()).file).toBe(table);
    unlinkSync(table);
    expect((await damage()).message).toMatch(/missing/i);
    writeFileSync(table, whole);
    expect(await opens()).toBe(2_000);
  });

  it('opens despite a half-written table that the manifest does not list', async () => {
    await fill(2_000);
    const whole = readFileSync(newestTable());
    writeFileSync(join(folder, '009999.ldb'), whole.subarray(0, whole.length / 2));
    // A manifest that was being written when the process was killed.
    writeFileSync(join(folder, 'MANIFEST-009998'), whole.subarray(0, 50));
    expect(await opens()).toBe(2_000);
  });

  it('that is open is reported as in use, not as damaged', async () => {
    const store = await disk.openStore(folder);
    await expect(disk.openStore(folder)).rejects.toThrow(ConfigError);
    await expect(disk.openStore(folder)).rejects.toThrow('in use by another process');
    await store.close();
  });
});

describe('after a power failure', () => {
  const keys = async (): Promise<string[]> => {
    const store = await disk.openStore(folder);
    const iterator = store.iterate({});
    const found: string[] = [];
    for (let batch = await iterator.nextMany(100); batch.length > 0; batch = await iterator.nextMany(100))
      for (const [key] of batch) found.push(Buffer.from(key).toString());
    await iterator.close();
    await store.close();
    return found;
  };
  const all = (count: number): string[] => Array.from({ length: count }, (_, i) => `key-${String(i).padStart(6, '0')}`);

  /** Splits the log in two, as if LevelDB had switched logs halfway, and returns both files. */
  function split(): [older: string, newer: string] {
    const older = newest(/\.log$/);
    const data = readFileSync(older);
    const offsets = [0];
    for (let at = 0; at < data.length; offsets.push(at)) at += 7 + data.readUInt16LE(at + 4);
    const middle = offsets[Math.floor(offsets.length / 2)] as number;
    const newer = join(folder, '000099.log');
    writeFileSync(newer, data.subarray(middle));
    truncateSync(older, middle);
    return [older, newer];
  }

  it('two intact logs are both replayed', async () => {
    await fill(20);
    split();
    expect(await keys()).toEqual(all(20));
  });

  it.each([
    ['some of the older log', 1_000],
    ['exactly its last record', -1],
    ['all of the older log', 0],
  ])('without %s the newer log is not replayed, and later writes persist', async (_what, length) => {
    await fill(20);
    const [older] = split();
    const data = readFileSync(older);
    const record = 7 + data.readUInt16LE(4);
    truncateSync(older, length < 0 ? data.length - record : length);
    const left = Math.floor(statSync(older).size / record);
    expect(await keys()).toEqual(all(left));
    await fill(12);
    expect(await keys()).toEqual(all(12));
  });

  it('an unwritten page ends the log, whatever follows it', async () => {
    await fill(300, 1024 * 1024);
    const log = newest(/\.log$/);
    const data = readFileSync(log);
    expect(data.length).toBeGreaterThan(64 * 1024);
    writeFileSync(log, data.fill(0, 8_192, 12_288));
    const left = await keys();
    expect(left).toEqual(all(left.length));
    expect(left.length).toBeLessThan(8_192 / VALUE.length);
    expect(left.length).toBeGreaterThan(20);
  });

  it('a blank page that had been synced is corruption, unless it belongs to the last write', async () => {
    await fill(60, 1024 * 1024, true);
    const log = newest(/\.log$/);
    const data = readFileSync(log);
    writeFileSync(log, Buffer.from(data).fill(0, 4_096, 8_192));
    const error = await damage();
    expect(error.file).toBe(log);
    expect(error.offset).toBeGreaterThan(3_500);
    expect(error.offset).toBeLessThanOrEqual(4_096);
    const record = 7 + data.readUInt16LE(4);
    writeFileSync(log, data.fill(0, data.length - record + 20));
    expect(await keys()).toEqual(all(59));
  });

  it('a log ends at a record that a full disk cut short, even if another record follows', async () => {
    await fill(20);
    const log = newest(/\.log$/);
    const data = readFileSync(log);
    const record = 7 + data.readUInt16LE(4);
    writeFileSync(log, Buffer.concat([data.subarray(0, record * 9 + 50), data.subarray(record * 10)]));
    expect(await keys()).toEqual(all(9));
  });

  it('a write that a full disk cut short is not corruption, even if synced writes in flight follow it', async () => {
    await fill(20, undefined, true);
    const log = newest(/\.log$/);
    const data = readFileSync(log);
    const record = 7 + data.readUInt16LE(4);
    for (const written of [0, 50]) {
      writeFileSync(log, Buffer.concat([data.subarray(0, record * 9 + written), data.subarray(record * 10)]));
      const copy = mkdtempSync(join(tmpdir(), 'hexkeep-level-'));
      cpSync(folder, copy, { recursive: true });
      expect(await keys()).toEqual(all(9));
      rmSync(folder, { recursive: true });
      renameSync(copy, folder);
    }
  });

  it('a store whose log lost all its records can be opened repeatedly', async () => {
    await fill(300, 1024 * 1024);
    const log = newest(/\.log$/);
    writeFileSync(log, readFileSync(log).fill(0, 0, 4_096));
    // Make LevelDB fail to create its next manifest.
    const number = Number.parseInt(basename(log), 10) + 1;
    const taken = join(folder, `MANIFEST-${String(number).padStart(6, '0')}`);
    mkdirSync(taken);
    await expect(disk.openStore(folder)).rejects.toThrow(taken);
    rmdirSync(taken);
    expect(await keys()).toEqual([]);
  });

  it('a manifest may end in zeros or in half an edit', async () => {
    await fill(20);
    const manifest = newest(/^MANIFEST-/);
    const data = readFileSync(manifest);
    writeFileSync(manifest, Buffer.concat([data, data.subarray(0, 20), Buffer.alloc(3_000)]));
    expect(await keys()).toEqual(all(20));
    writeFileSync(newest(/^MANIFEST-/), Buffer.concat([readFileSync(newest(/^MANIFEST-/)), data.subarray(0, 20)]));
    expect(await keys()).toEqual(all(20));
  });

  it('a manifest keeps its incomplete edit if a table that the edit may have dropped is gone', async () => {
    await fill(600);
    unlinkSync(newestTable());
    const manifest = newest(/^MANIFEST-/);
    const data = Buffer.concat([readFileSync(manifest), Buffer.alloc(40)]);
    writeFileSync(manifest, data);
    expect((await damage()).message).toContain('the last record is damaged, or a table is missing');
    expect(readFileSync(manifest)).toEqual(data);
  });

  it('an interrupted creation of a store is completed', async () => {
    writeFileSync(join(folder, 'MANIFEST-000001'), '');
    expect(await keys()).toEqual([]);
    for (const file of files(/./)) unlinkSync(file);
    writeFileSync(join(folder, 'MANIFEST-000001'), Buffer.alloc(50));
    writeFileSync(join(folder, 'CURRENT'), 'MANIFEST-000001\n');
    writeFileSync(join(folder, '000003.log'), '');
    expect(await keys()).toEqual([]);
  });

  it('a missing log is corruption', async () => {
    await fill(20);
    const log = newest(/\.log$/);
    unlinkSync(log);
    expect((await damage()).file).toBe(log);
  });
});

describe('snappy', () => {
  it('decodes literals and copies, including overlapping copies', () => {
    // "abcd", then a copy of 8 bytes from 4 back: "abcdabcdabcd".
    const packed = Buffer.from([12, (4 - 1) << 2, ...Buffer.from('abcd'), ((8 - 1) << 2) | 2, 4, 0]);
    expect(decompress(packed).toString()).toBe('abcdabcdabcd');
  });

  it('rejects truncated input, and a copy from before the start of the output', () => {
    expect(() => decompress(Buffer.from([12, 3 << 2, 97]))).toThrow(RangeError);
    expect(() => decompress(Buffer.from([4, ((4 - 1) << 2) | 2, 9, 0]))).toThrow(RangeError);
    expect(() => decompress(Buffer.from([200]))).toThrow(RangeError);
  });

  it('rejects output that is shorter or longer than the declared size', () => {
    const literal = [(2 - 1) << 2, ...Buffer.from('ab')];
    expect(decompress(Buffer.from([2, ...literal])).toString()).toBe('ab');
    for (const size of [1, 3]) expect(() => decompress(Buffer.from([size, ...literal]))).toThrow(RangeError);
  });
});
