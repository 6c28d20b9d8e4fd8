// Reads what is intact in a damaged LevelDB table, and says which keys the rest may have had.

import { crc32c } from '../../checksum.js';
import { CorruptionError } from '../../errors.js';
import type { LostRecords } from '../../runtime/ports.js';
import { masked } from './log-format.js';
import type { ListedTable } from './manifest.js';
import {
  block,
  blockHandle,
  endOf,
  entriesIn,
  FOOTER_BYTES,
  type Handle,
  indexesIn,
  TRAILER_BYTES,
} from './table-format.js';

/** A put, or without a value a deletion. The key is in the form of `toName`. */
export type Operation = readonly [key: string, value: Buffer | undefined];
export type TablePart = Operation[] | LostRecords;

/** Returns undefined if `read` finds damage. */
export function unlessDamaged<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof CorruptionError) return undefined;
    throw error;
  }
}

const entriesAt = (data: Buffer, handle: Handle | undefined) =>
  handle === undefined || endOf(handle) > data.length
    ? undefined
    : unlessDamaged(() => entriesIn(block('', handle.offset, data.subarray(handle.offset, endOf(handle)))));

const operationsAt = (data: Buffer, handle: Handle | undefined): Operation[] | undefined =>
  entriesAt(data, handle)?.map(({ name, isPut, value }) => [name, isPut ? value : undefined]);

/** Finds the end of the block at `offset` without an index: the first place that is followed by its checksum. */
function blockAt(data: Buffer, offset: number): Handle | undefined {
  for (let at = offset, summed = offset, sum = 0; at + TRAILER_BYTES <= data.length; at++) {
    if ((data[at] as number) > 1) continue;
    sum = crc32c(data.subarray(summed, at + 1), sum);
    summed = at + 1;
    if (masked(sum) === data.readUInt32LE(summed)) return { offset, size: at - offset };
  }
  return undefined;
}

/** Yields the blocks of a table in their order: by key, and the newest version of a key first. */
export function* partsOf(data: Buffer, { size, first, last }: ListedTable): Generator<TablePart> {
  const indexes = unlessDamaged(() => indexesIn('', size, data.subarray(size - FOOTER_BYTES, size)));
  const index = entriesAt(data, indexes?.[1]);
  let start = first;
  for (const { name, value } of index ?? []) {
    yield operationsAt(data, blockHandle(value, 0)[0]) ?? { start, end: `${name < last ? name : last}\0` };
    start = name;
  }
  if (index !== undefined) return;
  let offset = 0;
  do {
    const handle = blockAt(data, offset);
    if (handle === undefined) return yield { start, end: `${last}\0` };
    const operations = operationsAt(data, handle) as Operation[];
    yield operations;
    [start, offset] = [(operations.at(-1) as Operation)[0], endOf(handle)];
  } while (start < last);
}
