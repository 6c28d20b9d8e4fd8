// Which candidates may hold a lock, semaphore or leadership at the same time, and how their keys are named. Keys are
// `<name>/<lease ID in hex>`, as in etcd's client and services, so all of these compete in the same queue.

import { unpooled } from '../../proto/buffers.js';
import { prefixEnd } from '../../proto/slots.js';
import { EMPTY } from '../../proto/wire.js';
import { errors } from '../errors.js';

/**
 * The rule for one kind of lock: a candidate is admitted when at most `beside` conflicting candidates are ahead of it.
 */
export interface Admission {
  /** Inserted in the candidate's key before the lease ID. */
  readonly mark: string;
  /** The default value of the candidate's key. */
  readonly value: Uint8Array;
  readonly beside: number;
  /** The range of keys under `prefix` that conflict with this kind of candidate. */
  counts(prefix: Uint8Array): KeyRange;
}

export interface KeyRange {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

/** A key range, or a single key if `rangeEnd` is absent. */
export type Watched = Pick<KeyRange, 'key'> & Partial<KeyRange>;

const SLASH = 0x2f;

/** The prefix of all candidate keys for `name`. */
export const candidatePrefix = (name: Uint8Array): Buffer => unpooled(Buffer.concat([name, Buffer.of(SLASH)]));

/** All keys that begin with `prefix`, which ends with `/`. */
export const candidatesUnder = (prefix: Uint8Array): KeyRange => ({
  key: prefix,
  rangeEnd: unpooled(prefixEnd(prefix) as Buffer),
});

/** The lease ID is written like Go's %x: lower-case hex without leading zeros, with a minus sign if it is negative. */
export const candidateKey = (prefix: Uint8Array, { mark }: Admission, lease: bigint): Buffer =>
  unpooled(Buffer.concat([prefix, Buffer.from(`${mark}${lease.toString(16)}`, 'latin1')]));

/** Sorts after every hex digit, so readers' keys come after all other candidate keys of a name. */
const SHARED = 'r';

/** One holder at a time: mutexes and elections, including those of etcd's clients. */
export const exclusive: Admission = { mark: '', value: EMPTY, beside: 0, counts: candidatesUnder };

/** Read locks. Readers do not wait for each other, but readers and exclusive candidates do. */
export const shared: Admission = {
  mark: SHARED,
  value: EMPTY,
  beside: 0,
  counts: (prefix) => ({ key: prefix, rangeEnd: Buffer.concat([prefix, Buffer.from(SHARED)]) }),
};

/** The largest semaphore. It is limited because every waiter reads the keys of all holders. */
export const PERMITS_MAX = 10_000;

/** A semaphore with at most `count` holders. Throws badPermits if `count` is out of range. */
export function permits(count: number): Admission {
  if (count < 1 || count > PERMITS_MAX) throw errors.badPermits();
  return { ...exclusive, value: Buffer.from(String(count)), beside: count - 1 };
}

/** The semaphore size that a candidate specified, parsed from its key's value. Defaults to 1. */
export const permitsIn = (value: Uint8Array): number => Number(Buffer.from(value).toString('latin1')) || 1;
