// `export`: writes the keys under a prefix as JSON Lines.

import { once } from 'node:events';
import { lstatSync } from 'node:fs';
import type { KeyValue } from '../../../../proto/gen/kv.js';
import { KVService, LeaseService } from '../../../../proto/gen/rpc.js';
import { errors } from '../../../../src/errors.js';
import type { KeyRange } from '../../../../src/lock-queue/candidate.js';
import type { Context } from '../../context.js';
import { Exit, ExitError, refuse } from '../../exit.js';
import { printsJson } from '../../output/plain-output.js';
import { type Progress, withProgress } from '../../output/progress.js';
import { untilInterrupted } from '../../process/signals.js';
import type { Run } from '../../syntax/command-spec.js';
import { keyRange } from '../../syntax/key-range.js';
import { fromUtf8, toBytes, toUtf8, write } from '../../text.js';
import { rpcCause } from '../history/revision-at.js';
import { keysAt } from '../history/undo/apply.js';
import { PartFile } from '../snapshots/part-file.js';
import { batchesOf } from './batches.js';
import { firstLine, keyLine, lastLine } from './format.js';

interface Summary {
  readonly keys: number;
  readonly revision: number;
}

/** How often an export to a file begins, if compactions overtake it. */
const ATTEMPTS_MAX = 3;
const LEASES_CACHED_MAX = 100_000;

const chosenRevision = (context: Context): number => context.options<{ readonly rev: number }>().rev;
const isCompacted = (error: unknown): boolean => errors.compacted.is(rpcCause(error));

/** Returns a function that reads the seconds that a lease has left, which are 0 if it has ended. */
function ttlReader(context: Context): (ID: bigint) => Promise<number> {
  const known = new Map<bigint, Promise<number>>();
  const read = async (ID: bigint): Promise<number> => {
    // The server rounds down, and responds with -1 for a lease that has ended.
    const { TTL } = await context.ask(LeaseService.leaseTimeToLive, { ID }, 'read');
    return TTL < 0 ? 0 : Math.max(1, TTL);
  };
  return async (ID) => {
    if (known.size === LEASES_CACHED_MAX) known.clear();
    return ID === 0n ? 0 : known.getOrInsertComputed(ID, read);
  };
}

async function writeLines(
  context: Context,
  prefix: string,
  append: (lines: string) => Promise<void>,
  progress?: Progress,
): Promise<Summary> {
  const rev = chosenRevision(context);
  const range = keyRange(prefix, undefined, { prefix: true, fromKey: false }) as KeyRange;
  const { header, count } = await context.ask(KVService.range, { ...range, revision: rev, countOnly: true }, 'read');
  const revision = rev || (header?.revision ?? 0);
  const ttlOf = ttlReader(context);
  const lineOf = async (kv: KeyValue): Promise<string> => keyLine(kv, await ttlOf(kv.lease));
  let keys = 0;
  await append(firstLine(toBytes(prefix), revision));
  for await (const kvs of batchesOf(keysAt(context, range, revision))) {
    await append((await Promise.all(kvs.map(lineOf))).join(''));
    keys += kvs.length;
    progress?.update(keys, count);
  }
  await append(lastLine(keys));
  return { keys, revision };
}

async function print(lines: string): Promise<void> {
  write(fromUtf8(lines));
  if (process.stdout.writableNeedDrain) await once(process.stdout, 'drain');
}

async function writeFile(context: Context, prefix: string, path: string, signal: AbortSignal): Promise<Summary> {
  const file = await PartFile.create(path);
  const append = (lines: string): Promise<void> => {
    signal.throwIfAborted();
    return file.append(Buffer.from(lines));
  };
  try {
    const summary = await withProgress('Exporting', 'keys', (bar) => writeLines(context, prefix, append, bar));
    await file.complete();
    return summary;
  } finally {
    await file.close();
  }
}

/** `name` is a byte string. */
async function save(context: Context, prefix: string, name: string): Promise<Summary> {
  const path = toUtf8(name);
  if (name === '') refuse('the name of the file is empty: leave it out to write to standard output');
  // The rename would replace a link, a device or a pipe.
  if (lstatSync(path, { throwIfNoEntry: false })?.isFile() === false)
    refuse(`${name} is not a regular file: give another name, or redirect standard output`);
  const signal = untilInterrupted();
  for (let attempt = 1; ; attempt++) {
    try {
      return await writeFile(context, prefix, path, signal);
    } catch (error) {
      if (signal.aborted) throw new ExitError(Exit.interrupted, `interrupted; ${name} was not written`);
      if (isCompacted(error) && attempt < ATTEMPTS_MAX && chosenRevision(context) === 0) continue;
      throw failure(error, `${name} was not written`);
    }
  }
}

function failure(error: unknown, outcome: string): ExitError {
  const remedy = isCompacted(error) ? ': export a later revision, or let compactions keep more history' : '';
  if (error instanceof ExitError) return new ExitError(error.exit, `${error.message}; ${outcome}${remedy}`);
  return new ExitError(Exit.error, `${fromUtf8((error as Error).message)}; ${outcome}`);
}

export const exportKeys: Run = async (context, [prefix = '', name = '-']) => {
  const isJson = printsJson(context);
  if (name === '-') {
    await writeLines(context, prefix, print).catch((error: unknown) => {
      throw failure(error, 'the export is incomplete');
    });
    return;
  }
  const { keys, revision } = await save(context, prefix, name);
  write(`${isJson ? JSON.stringify({ keys, revision }) : `Exported to ${name}: revision ${revision}, keys ${keys}`}\n`);
};
