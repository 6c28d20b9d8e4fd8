// Makes LevelDB's recovery repeatable. Without `paranoid_checks`, which the binding cannot set, LevelDB ignores an error in
// opening or reading a log, continues without those writes, and deletes the log.
//
// So each log has a second name, `replay-<sequence>-<index>`, until its replay is known to be complete. An open that finds
// such files gives them to LevelDB again, which is harmless while no write has followed them. Invariant: if the file with
// index 0 exists, the others do too.

import { link, open, readFile, rename, rm, unlink, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { failedRead } from '../../runtime/io-errors.js';
import { namesIn } from '../os/folders.js';
import { readBatches } from './log-format.js';
import { type Manifest, readManifest } from './manifest.js';

const SECOND_NAME = /^replay-\d+-\d+$/;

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
    await restoreLogs(folder, names, manifest, sync);
    logs = await liveLogs(folder, manifest.log);
  }
  await releaseLogs(folder);
  const sequence = Math.max(manifest.sequence, ...logs.map(({ last }) => last));
  for (const [index, { number }] of [...logs.entries()].reverse()) {
    await duplicate(logIn(folder, number), join(folder, `replay-${sequence}-${index}`), sync);
  }
  return logs;
}

/** The first log comes last: while it is empty, start-check.ts removes the others. */
async function restoreLogs(folder: string, names: readonly string[], manifest: Manifest, sync: boolean): Promise<void> {
  const saved = names.filter((name) => SECOND_NAME.test(name));
  const sequence = saved.find((name) => name.endsWith('-0'))?.split('-')[1];
  // Release 0.3.0 ignores these files, and may have written since. [compat:data]
  if (sequence === undefined || Number(sequence) < manifest.sequence) return;
  for (let index = saved.length - 1; index >= 0; index--) {
    await duplicate(join(folder, `replay-${sequence}-${index}`), logIn(folder, manifest.log + index), sync);
  }
}

/** Atomically makes `to` a hard link to `from`, or else a copy. File systems refuse links with many different errors. */
async function duplicate(from: string, to: string, sync: boolean): Promise<void> {
  const temporary = join(dirname(to), '000000.dbtmp');
  await rm(temporary, { force: true });
  // A link that has failed over a network may exist all the same, and writing to it would truncate the log.
  await link(from, temporary).catch(async () => {
    await rm(temporary, { force: true });
    await writeFile(temporary, await readFile(from));
  });
  // Replaying only what a power failure has left of the log would hide the newer writes in the tables.
  if (sync) await open(temporary, 'r+').then((file) => file.datasync().finally(() => file.close()));
  await rename(temporary, to);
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
