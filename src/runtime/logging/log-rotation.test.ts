import { execFileSync } from 'node:child_process';
import { closeSync, mkdtempSync, openSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { LONG_WAIT } from '../../../test/support/harness/wait.js';
import { openLogOutputs } from './log-output.js';
import type { LogRotation } from './log-rotation.js';

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'hexkeep-rotation-'));
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

const ROTATION: LogRotation = { bytesMax: 10, backupsMax: 0, ageMsMax: 0, localTime: false, compress: false };
const names = (): string[] => readdirSync(folder).sort();
const read = (name: string): string => {
  const bytes = readFileSync(join(folder, name));
  return (name.endsWith('.gz') ? gunzipSync(bytes) : bytes).toString();
};

/** Lines of five bytes, so two fit in a file. */
function write(count: number, rotation: Partial<LogRotation> = {}): void {
  const sink = openLogOutputs([{ file: join(folder, 'kvd.log') }], { ...ROTATION, ...rotation });
  for (let n = 0; n < count; n++) sink.write(`${n}...\n`);
}

it('writes every line to every output', () => {
  openLogOutputs([{ file: join(folder, 'a') }, { file: join(folder, 'b') }]).write('line\n');
  expect(names().map(read)).toEqual(['line\n', 'line\n']);
});

it('rotates between lines, counts what the file already holds, and keeps its mode', () => {
  writeFileSync(join(folder, 'kvd.log'), 'old.\n', { mode: 0o600 });
  write(6);
  expect(names().map(read)).toEqual(['old.\n0...\n', '1...\n2...\n', '3...\n4...\n', '5...\n']);
  expect(names()[0]).toMatch(/^kvd-\d{4}-\d\d-\d\dT\d\d-\d\d-\d\d\.\d{3}\.log$/);
  expect(statSync(join(folder, 'kvd.log')).mode & 0o777).toBe(0o600);
});

it('keeps and compresses the newest backups', async () => {
  write(9, { backupsMax: 2, compress: true });
  await expect.poll(() => names().map((name) => name.endsWith('.gz')), LONG_WAIT).toEqual([true, true, false]);
  expect(names().map(read)).toEqual(['4...\n5...\n', '6...\n7...\n', '8...\n']);
});

it('removes old backups at the start, and no other files', async () => {
  const others = ['audit-2001-01-01T00-00-00.000.log', 'kvd-2999-01-01T00-00-00.000.log', 'kvd-notes.log'];
  for (const name of [...others, 'kvd-2001-01-01T00-00-00.000.log.gz']) writeFileSync(join(folder, name), '');
  write(0, { ageMsMax: 86_400_000 });
  await expect.poll(names, LONG_WAIT).toEqual([...others, 'kvd.log']);
});

it('continues in the open file when the rotation fails', () => {
  const path = join(folder, 'kvd.log');
  const sink = openLogOutputs([{ file: path }], ROTATION);
  const reader = openSync(path, 'r');
  rmSync(folder, { recursive: true });
  for (const line of ['first...\n', 'second..\n']) sink.write(line);
  expect(readFileSync(reader, 'utf8')).toMatch(/^first...\n.*failed to rotate the log file.*\nsecond..\n$/);
  closeSync(reader);
});

it.runIf(process.platform === 'linux')('never renames a pipe', () => {
  execFileSync('mkfifo', [join(folder, 'kvd.log')]);
  const reader = openSync(join(folder, 'kvd.log'), 'r+');
  write(5);
  closeSync(reader);
  expect(names()).toEqual(['kvd.log']);
});
