// Reads the state of a work queue, for the library, kvctl and the dashboard.

import {
  AGE_KEYS,
  ageMsOf,
  folder,
  oneKey,
  parsed,
  type Range,
  type Reader,
  readNamed,
  textAfter,
  utf8,
} from '../shared/reader.js';
import { ACTIVE, DATA, DEAD, decodeState, dueMsOf, READY, SCHEDULED, WAITING } from './stored.js';

export interface DeadLetter<T = unknown> {
  readonly id: string;
  /** Undefined if the stored value is missing or malformed. */
  readonly value: T | undefined;
  readonly attempts: number;
  /** Why the last attempt failed. */
  readonly error: string | undefined;
}

/** The number of jobs in each state. */
export interface QueueCounts {
  readonly ready: number;
  /** Includes due jobs until a worker asks for a job. */
  readonly delayed: number;
  /** Includes the jobs of lost sessions until a worker asks for a job. */
  readonly active: number;
  readonly dead: number;
}

export interface QueueStatus extends QueueCounts {
  /** The workers that wait for a job. */
  readonly idleWorkers: number;
  /** How long the oldest ready or due job has waited for a worker; 0 if none waits. Undefined if unknown, as with etcd. */
  readonly ageMs: number | undefined;
}

async function readPages(reader: Reader, name: string) {
  const of = (kind: string, limit?: number): Range =>
    folder(`${name}/${kind}/`, limit === undefined ? { countOnly: true } : { limit, keysOnly: true });
  const ranges = { ready: of(READY, AGE_KEYS), delayed: of(SCHEDULED, 1), active: of(ACTIVE), dead: of(DEAD) };
  const pages = await readNamed(reader, { ...ranges, line: of(WAITING) });
  const { ready, delayed, active, dead } = pages;
  return { pages, counts: { ready: ready.count, delayed: delayed.count, active: active.count, dead: dead.count } };
}

export const readCounts = async (reader: Reader, name: string): Promise<QueueCounts> =>
  (await readPages(reader, name)).counts;

export async function readQueue(reader: Reader, name: string): Promise<QueueStatus> {
  const { pages, counts } = await readPages(reader, name);
  const readyMs = await ageMsOf(reader, pages.ready.kvs);
  // Only workers make due jobs ready, so a queue without workers would otherwise look idle.
  const [earliest] = pages.delayed.kvs;
  const dueMs = earliest && dueMsOf(textAfter(`${name}/${SCHEDULED}/`, earliest.key));
  const overdueMs = dueMs === undefined ? 0 : Math.round(reader.wallMs() - dueMs);
  const ageMs = readyMs === undefined ? undefined : Math.max(readyMs, overdueMs);
  return { ...counts, idleWorkers: pages.line.count, ageMs };
}

export async function* readDeadLetters<T>(reader: Reader, name: string): AsyncGenerator<DeadLetter<T>> {
  const prefix = `${name}/${DEAD}/`;
  for await (const { key, value } of reader.scan(prefix)) {
    const id = textAfter(prefix, key);
    const { attempts, error } = decodeState(utf8(value));
    const [data] = await reader.read([oneKey(`${name}/${DATA}/${id}`)]);
    yield { id, value: parsed<T>(data?.kvs[0]?.value), attempts, error };
  }
}
