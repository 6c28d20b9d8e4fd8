import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import type { Logger } from '../ports.js';
import { RotatingFile, type RotatingFileOptions } from './rotating-file.js';

const MiB = 1024 * 1024;

let folder: string;
let path: string;
let logged: string[];
const log = (_: object, message: string): void => void logged.push(message);
const logger: Logger = { debug: log, info: log, warn: log, error: log, child: () => logger };

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'hexkeep-lines-'));
  path = join(folder, 'audit.log');
  logged = [];
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

const json = (text: string): string => JSON.stringify({ text });
/** Returns the records in the file, without their timestamps. */
const read = (from = path): unknown[] =>
  readFileSync(from, 'utf8')
    .trimEnd()
    .split('\n')
    .map((line) => {
      const { time, text, lost } = JSON.parse(line);
      expect(time).toMatch(/^2.*Z$/);
      return lost ?? text;
    });

const open = (options: Partial<RotatingFileOptions> = {}): RotatingFile =>
  new RotatingFile({ path, bytesMax: MiB, formerMax: 2, waitingBytesMax: MiB, logger, ...options });

async function until(condition: () => boolean): Promise<void> {
  while (!condition()) await new Promise((resolve) => setTimeout(resolve, 20));
}

it('appends to an existing file, and creates files that only the owner can read', async () => {
  writeFileSync(path, 'cut sho');
  const file = open();
  file.write(json('a'));
  file.write(json('b'));
  await file.close();
  const [torn, ...lines] = readFileSync(path, 'utf8').split('\n');
  expect(torn).toBe('cut sho');
  writeFileSync(path, lines.join('\n'));
  expect(read()).toEqual(['a', 'b']);
  expect([file.written, file.lost, logged]).toEqual([2, 0, []]);
  rmSync(path);
  const next = open();
  next.write(json('c'));
  await next.close();
  expect(statSync(path).mode & 0o777).toBe(0o600);
});

it('a record has the time at which it was submitted', async () => {
  const file = open();
  const now = vi.spyOn(Date, 'now');
  const times = [1e12, 1e12, 1e12 + 1];
  for (const ms of times) {
    now.mockReturnValue(ms);
    file.write(json('a'));
  }
  now.mockRestore();
  await file.close();
  const lines = readFileSync(path, 'utf8').trimEnd().split('\n');
  expect(lines.map((line) => Date.parse(JSON.parse(line).time))).toEqual(times);
});

it('rotates before the file exceeds its size limit, and keeps the configured number of old files', async () => {
  for (const text of ['1', '2', '3', '4', '5']) {
    const file = open({ bytesMax: 250 });
    for (let i = 0; i < 2; i++) file.write(json(text.repeat(50)));
    await file.close();
  }
  expect(readdirSync(folder).sort()).toEqual(['audit.log', 'audit.log.1', 'audit.log.2']);
  expect(['', '.1', '.2'].map((end) => read(path + end).length)).toEqual([2, 2, 2]);
  expect(String(read(`${path}.2`)[0])).toMatch(/^3/);
  const none = open({ bytesMax: 250, formerMax: 0 });
  none.write(json('6'.repeat(50)));
  await none.close();
  expect(read()).toHaveLength(1);
});

it('fails to open an unwritable path, unless the disk is only full', async () => {
  const begin = (at: string) =>
    RotatingFile.open({ path: at, bytesMax: MiB, formerMax: 2, waitingBytesMax: MiB, logger });
  await expect(begin(join(folder, 'nowhere', 'audit.log'))).rejects.toThrow(/audit\.log cannot be written: ENOENT/);
  await expect(begin(folder)).rejects.toThrow(/cannot be written: EISDIR/);
  const file = await begin('/dev/full');
  file.write(json('a'));
  await file.close();
  expect([file.written, file.lost]).toEqual([0, 1]);
});

it('continues while its folder is missing, and reports the lost records once the folder exists', async () => {
  path = join(folder, 'later', 'audit.log');
  const file = open({ waitingBytesMax: 500 });
  for (let i = 0; i < 50; i++) file.write(json(`line ${i}`));
  const { lost } = file;
  const kept = 50 - lost;
  expect(kept).toBe(9);
  await until(() => logged.length > 0);
  mkdirSync(join(folder, 'later'));
  await until(() => existsSync(path) && file.written > 0);
  await file.close();
  expect(read()).toEqual([...Array.from({ length: kept }, (_, i) => `line ${i}`), lost]);
  expect(logged).toHaveLength(2);
});

it('also reports records that are dropped during a write', async () => {
  const file = open({ waitingBytesMax: 500 });
  for (let count = 0; file.written === 0; count++) {
    file.write(json(`line ${count}`));
    await new Promise(setImmediate);
  }
  file.write(json('later'));
  await file.close();
  const lines = read();
  const lost = lines.filter((line) => typeof line === 'number');
  expect(lost.reduce((sum, count) => sum + count, 0)).toBe(file.lost);
});

it.runIf(process.platform === 'linux')('a full disk only loses records', async () => {
  const file = open({ path: '/dev/full' });
  for (let i = 0; i < 100_000; i++) file.write(json('there is no room for this'));
  await file.close();
  expect([file.written, file.lost]).toEqual([0, 100_000]);
  expect(logged).toHaveLength(2);
});
