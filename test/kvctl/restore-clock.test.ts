// A snapshot in etcd's format has no time, so a restore compares the clock with the time of its file.

import { existsSync, readFileSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { expect, it, onTestFinished } from 'vitest';
import { removeFolder, temporaryFolder } from '../support/harness/cleanup.js';
import { run } from './run.js';

const SNAPSHOT = gunzipSync(readFileSync(new URL('../formats/etcd-3.4.db.gz', import.meta.url)));
const DAY_MS = 86_400_000;

async function restoreFileOf(timeMs: number) {
  const folder = temporaryFolder('restore');
  onTestFinished(() => removeFolder(folder));
  const [file, dataDir] = [join(folder, 'etcd.db'), join(folder, 'data')];
  writeFileSync(file, SNAPSHOT);
  utimesSync(file, new Date(timeMs), new Date(timeMs));
  const { code, stderr } = await run('kvctl', ['snapshot', 'restore', file, `--data-dir=${dataDir}`]);
  return { code, stderr, isRestored: existsSync(dataDir) };
}

it('refuses a clock that is behind the file', async () => {
  const { code, stderr, isRestored } = await restoreFileOf(Date.now() + DAY_MS);
  expect(stderr).toMatch(/Correct the clock or, if it is right, use --continue-at=\d+/);
  expect([code === 0, isRestored]).toEqual([false, false]);
});

it('warns of a clock that is years ahead of the file', async () => {
  const stderr = expect.stringContaining('If the clock is ahead');
  expect(await restoreFileOf(Date.now() - 800 * DAY_MS)).toEqual({ code: 0, stderr, isRestored: true });
});

it.each([
  ['yesterday', Date.now() - DAY_MS],
  ['an archive that keeps no times', 1_000],
])('restores a file from %s without a warning', async (_, timeMs) => {
  const stderr = expect.not.stringContaining('clock');
  expect(await restoreFileOf(timeMs)).toEqual({ code: 0, stderr, isRestored: true });
});
