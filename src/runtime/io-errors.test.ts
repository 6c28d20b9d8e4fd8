import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { constants, tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { Code, statusOfError } from '../errors.js';
import { explainFull, explainIo, explainOpenFailure, explainRead, isFull, systemCodeOf } from './io-errors.js';

it('a store that cannot open on a full disk reports how much space it needs', async () => {
  const cause = new Error('IO error: /d/000005.ldb: No space left on device');
  expect(isFull(new Error('Database failed to open', { cause }))).toBe(true);
  expect(isFull(new Error('Database failed to open'))).toBe(false);
  const folder = mkdtempSync(join(tmpdir(), 'hexkeep-full-'));
  try {
    writeFileSync(join(folder, '000003.log'), Buffer.alloc(2.5 * 1024 * 1024));
    writeFileSync(join(folder, '000002.ldb'), Buffer.alloc(9 * 1024 * 1024));
    expect((await explainFull(folder)).message).toMatch(/: \d+ MiB are free, but 4 are needed to start; free some/);
  } finally {
    rmSync(folder, { recursive: true });
  }
});

const coded = (code: string | undefined, message: string): Error => Object.assign(new Error(message), { code });
const failedOpen = (code: string, message: string): Error =>
  Object.assign(new Error('Database failed to open', { cause: coded(code, message) }), {
    code: 'LEVEL_DATABASE_NOT_OPEN',
  });

it.each([
  '/data',
  '/block-storage',
  '/corruption',
  '/read-only/EACCES/ENOSPC',
  '/a: No space left on device',
  '/no such file: Invalid argument',
  'lock box',
])('the path %j does not change what an error means', (path) => {
  const opening = (code: string, message: string): string =>
    explainOpenFailure(path, failedOpen(code, message)).message;
  const ioCode = path.startsWith('lock ') ? 'LEVEL_LOCKED' : 'LEVEL_IO_ERROR';
  const broken = `IO error: ${path}/000005.ldb: Input/output error`;
  expect(opening('LEVEL_LOCKED', `IO error: lock ${path}/LOCK: Resource temporarily unavailable`)).toMatch(/in use/);
  expect(opening('LEVEL_LOCKED', `IO error: lock ${path}/LOCK: No locks available`)).not.toMatch(/in use/);
  expect(opening('LEVEL_CORRUPTION', `Corruption: 1 missing files; e.g.: ${path}/000005.ldb`)).toMatch(/Nothing was/);
  expect(opening(ioCode, `IO error: ${path}/LOCK: Permission denied`)).toMatch(/give this user write permission/);
  expect(opening(ioCode, broken)).toBe(`${path}: ${broken}`);
  expect(systemCodeOf(failedOpen(ioCode, broken))).toBe('EIO');
  expect(explainIo(path, coded('EIO', `EIO: open '${path}'`)).message).toBe(`${path}: EIO: open '${path}'`);
  expect(systemCodeOf(new Error(`cannot use ${path}`))).toBeUndefined();
  expect(explainRead(path, coded('LEVEL_IO_ERROR', broken))).toMatchObject({ name: 'ConfigError', code: 'EIO' });
  const exhausted = `IO error: ${path}/000005.ldb: Too many open files`;
  expect(explainRead(path, coded('LEVEL_IO_ERROR', exhausted))).toMatchObject({ name: 'ConfigError' });
  expect(explainRead(path, coded(undefined, `IO error: ${path}/000005.ldb: Invalid argument`))).toMatchObject({
    name: 'CorruptionError',
    file: `${path}/000005.ldb`,
  });
});

it.each(['UNKNOWN', 'Unknown system error -116'])('finds the name of an error that libuv calls %j', (code) => {
  const error = Object.assign(coded(code, code), { errno: -constants.errno.ESTALE, syscall: 'read' });
  for (const form of [error, explainIo('/data', error)])
    expect([systemCodeOf(form), statusOfError(form).code]).toEqual(['ESTALE', Code.unavailable]);
});
