// Reads many keys with iterators. The binding's own `getMany` keeps a snapshot open while it waits for a thread
// (pinned.ts).

import type { AbstractSnapshot } from 'abstract-level';
import { toName } from '../../bytes.js';
import { type Db, READ_AHEAD_BYTES, withSnapshot } from './pinned.js';

/** Consecutive keys, which share an iterator: opening one costs several times as much as reading a record. */
interface Run {
  readonly first: Buffer;
  last: Buffer;
  count: number;
}

/** Whether `next` equals `key` with its last byte increased by one, as the keys of consecutive numbered records do. */
function follows(key: Buffer, next: Buffer): boolean {
  const at = key.length - 1;
  return next.length === key.length && next[at] === (key[at] as number) + 1 && next.compare(key, 0, at, 0, at) === 0;
}

function runsOf(keys: readonly Buffer[]): Run[] {
  const runs: Run[] = [];
  for (const key of [...keys].sort(Buffer.compare)) {
    const run = runs.at(-1);
    if (run !== undefined && follows(run.last, key)) {
      run.last = key;
      run.count++;
    } else runs.push({ first: key, last: key, count: 1 });
  }
  return runs;
}

async function read(
  iterator: ReturnType<typeof open>,
  { last, count }: Run,
  found: Map<string, Buffer>,
): Promise<void> {
  // Stop at the last key. Reading on would skip over all deleted records that follow it.
  for (let left = count; ; ) {
    const entries = await iterator.nextv(Math.max(1, left));
    for (const [key, value] of entries) found.set(toName(key), value);
    if (entries.at(-1)?.[0].equals(last) !== false) return;
    left -= entries.length;
  }
}

const open = (db: Db, { first, last }: Run, snapshot: AbstractSnapshot) =>
  db.iterator({ gte: first, lte: last, fillCache: true, highWaterMarkBytes: READ_AHEAD_BYTES, snapshot });

/** Resolves to the values that the keys had at the time of the call, in the order of `keys`. */
export async function lookUp(db: Db, keys: readonly Buffer[]): Promise<(Buffer | undefined)[]> {
  const found = new Map<string, Buffer>();
  const opened = withSnapshot(db, (snapshot) =>
    runsOf(keys).map((run) => ({ run, iterator: open(db, run, snapshot) })),
  );
  await Promise.all(opened.map(({ run, iterator }) => read(iterator, run, found).finally(() => iterator.close())));
  return keys.map((key) => found.get(toName(key)));
}
