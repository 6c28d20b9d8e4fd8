// Makes LevelDB's recovery repeatable. Without `paranoid_checks`, which the binding cannot set, LevelDB ignores an error in
// opening or reading a log, continues without those writes, and deletes the log.
//
// So each log has a second name, `replay-<sequence>-<index>`, until its replay is known to be complete. An open that finds
// such files gives them to LevelDB again, which is harmless while no write has followed them. Invariant: if the file with
// index 0 exists, the others do too.

import { link, open, readFile, rename, rm, unlink } from 'node:fs/promises';
import { join } from 'node:path';
import { failedRead, systemCodeOf } from '../../runtime/io-errors.js';
import { namesIn } from '../os/folders.js';
import { readBatches } from './log-format.js';
import { type Manifest, readManifest } from './manifest.js';

const SECOND_NAME = /^replay-\d+-\d+$/;
const NO_HARD_LINKS: readonly unknown[] = ['EPERM', 'ENOTSUP', 'ENOSYS'];

/** A log with records that are not in tables. `last` is the sequence number of its last operation. */
interface LiveLog {
  readonly number: number;
  readonly last: number;
}

const logIn = (folder: string, number: number): string => join(folder, `${String(number).padStart(6, '0')}.log`);

async function manifestIn(folder: string): Promise<Manifest> {
  const name = (await readFile(join(folder, 'CURRENT'), 'utf8')).trim();
  return readManifest(await readFile(join(folder, name)));
}

/** Oldest first. */
async function liveLogs(folder: string, oldest: number): Promise<LiveLog[]> {
  const numbers = (await namesIn(folder)).filter((name) => /^\d+\.log$/.test(name)).map(Number.parseFloat);
  const logs: LiveLog[] = [];
  for (const number of numbers.filter((one) => one >= oldest).sort((a, b) => a - b)) {
    const { first, next } = readBatches(await readFile(logIn(folder, number)));
    if (first !== undefined) logs.push({ number, last: next - 1 });
  }
  return logs;
}

/** Call it after start-check.ts has cut the logs. Resolves to undefined if there is no database. */
export async function protectLogs(folder: string, sync: boolean): Promise<LiveLog[] | undefined> {
  const names = await namesIn(folder);
  if (!names.includes('CURRENT')) return undefined;
  const manifest = await manifestIn(folder);
  let logs = await liveLogs(folder, manifest.log);
  if (logs.length === 0) {
    await restoreLogs(folder, names, manifest);
    logs = await liveLogs(folder, manifest.log);
  }
  await releaseLogs(folder);
  const sequence = Math.max(manifest.sequence, ...logs.map(({ last }) => last));
  for (const [index, { number }] of [...logs.entries()].reverse()) {
    // Replaying only what a power failure has left of the log would hide the newer writes in the tables.
    if (sync) await open(logIn(folder, number), 'r+').then((file) => file.datasync().finally(() => file.close()));
    await link(logIn(folder, number), join(folder, `replay-${sequence}-${index}`)).catch((error: unknown) => {
      if (!NO_HARD_LINKS.includes(systemCodeOf(error))) throw error;
    });
  }
  return logs;
}

/** The first log comes last: while it is empty, start-check.ts removes the others. */
async function restoreLogs(folder: string, names: readonly string[], manifest: Manifest): Promise<void> {
  const saved = names.filter((name) => SECOND_NAME.test(name));
  const sequence = saved.find((name) => name.endsWith('-0'))?.split('-')[1];
  // Release 0.3.0 ignores these files, and may have written since. [compat:data]
  if (sequence === undefined || Number(sequence) < manifest.sequence) return;
  const temporary = join(folder, '000000.dbtmp');
  for (let index = saved.length - 1; index >= 0; index--) {
    await rm(temporary, { force: true });
    await link(join(folder, `replay-${sequence}-${index}`), temporary);
    await rename(temporary, logIn(folder, manifest.log + index));
  }
}

/** Rejects with a failed read unless LevelDB has replayed all of `logs`. Only its info log shows a gap before the last one. */
export async function checkReplay(folder: string, logs: readonly LiveLog[]): Promise<void> {
  if (logs.length === 0) return;
  const { sequence } = await manifestIn(folder);
  const report = await readFile(join(folder, 'LOG'), 'utf8').catch(() => '');
  const isReplayed = ({ number, last }: LiveLog): boolean =>
    last <= sequence && new RegExp(`Recovering log #${number}\\b`).test(report);
  if (logs.every(isReplayed) && !/: dropping \d+ bytes; IO error: /.test(report)) return;
  throw failedRead(folder, 'EIO', 'LevelDB could not read its logs; the next start replays them again');
}

/** Removes the second names. Resolves to whether there were any. */
export async function releaseLogs(folder: string): Promise<boolean> {
  const saved = (await namesIn(folder)).filter((name) => SECOND_NAME.test(name));
  for (const name of saved.sort()) await unlink(join(folder, name));
  return saved.length > 0;
}
