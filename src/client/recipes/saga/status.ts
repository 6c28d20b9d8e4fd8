// Reads the state of all sagas of one name, for the library, kvctl and the dashboard.

import { readQueue } from '../queue/status.js';
import { folder, oneKey, parsed, type Reader, readNamed, type Stored, textAfter } from '../shared/reader.js';
import { type Progress, RECORDS, type SagaStatus, STUCK, statusOf } from './progress.js';

/** The entries of the index of stuck sagas that are checked against their records. */
const INDEXED_MAX = 50;
/** The records that are searched for stuck sagas which the index lacks. All records would be too many. */
const SEARCHED_MAX = 100;

export interface SagaSummary<Input = unknown> {
  /** The sagas that are running or compensating. */
  readonly inProgress: number;
  readonly stuck: number;
  /** The sagas that are completed or compensated, and not forgotten. */
  readonly finished: number;
  readonly idleWorkers: number;
  /** How long the oldest saga that could run has waited for a worker; 0 if none waits. Undefined if unknown. */
  readonly ageMs: number | undefined;
  /** The first stuck sagas. `list` finds all. */
  readonly firstStuck: readonly SagaStatus<Input>[];
}

/** Undefined unless the value has the shape of a saga's record. */
export function progressIn<Input>(kv: Stored | undefined): Progress<Input> | undefined {
  const progress = parsed<Progress<Input> | null>(kv?.value);
  return typeof progress?.job === 'string' && Array.isArray(progress.steps) ? progress : undefined;
}

export async function readSagas<Input>(reader: Reader, name: string): Promise<SagaSummary<Input>> {
  const [recordsPrefix, indexPrefix] = [`${name}/${RECORDS}/`, `${name}/${STUCK}/`];
  const { ready, delayed, active, idleWorkers, ageMs } = await readQueue(reader, name);
  const { records, index } = await readNamed(reader, {
    records: folder(recordsPrefix, { limit: SEARCHED_MAX }),
    index: folder(indexPrefix, { limit: INDEXED_MAX, keysOnly: true }),
  });
  const gets = index.kvs.map(({ key }) => oneKey(recordsPrefix + textAfter(indexPrefix, key)));
  const indexed = gets.length === 0 ? [] : (await reader.read(gets)).flatMap(({ kvs }) => kvs);
  const found = new Map<string, SagaStatus<Input>>();
  let stuck = index.count - index.kvs.length;
  const lastIndexed = index.more ? indexed.at(-1) : undefined;
  // The records behind a partial page of the index are already counted.
  const isCounted = ({ key }: Stored): boolean =>
    lastIndexed !== undefined && textAfter(recordsPrefix, key) > textAfter(recordsPrefix, lastIndexed.key);
  for (const kv of [...indexed, ...records.kvs.filter((one) => !isCounted(one))]) {
    const [id, progress] = [textAfter(recordsPrefix, kv.key), progressIn<Input>(kv)];
    if (progress?.state === 'stuck') found.set(id, statusOf(id, progress));
  }
  stuck += found.size;
  const inProgress = ready + delayed + active;
  const finished = Math.max(0, records.count - inProgress - stuck);
  return { inProgress, stuck, finished, idleWorkers, ageMs, firstStuck: [...found.values()] };
}
