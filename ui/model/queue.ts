// Who holds a lock or an election and who waits, by the rules of src/lock-queue/candidate.ts.

import type { Bytes } from './bytes.js';

export interface Candidate {
  readonly key: Bytes;
  readonly value: Bytes;
  /** In decimal. */
  readonly lease: string;
  /** The create revision, which is the holder's fencing token. */
  readonly token: number;
}

export interface Queue {
  readonly kind: string;
  readonly holders: readonly Candidate[];
  /** In the order in which they arrived. */
  readonly waiters: readonly Candidate[];
}

const PERMITS_MAX = 10_000;

/** The lock's name if `key` is `NAME/LEASE`, or `NAME/rLEASE` for a shared lock; otherwise undefined. */
export function lockNameOf(key: Bytes, lease: string | undefined): Bytes | undefined {
  if (lease === undefined) return undefined;
  const slash = key.lastIndexOf('/');
  const id = BigInt(lease).toString(16);
  return slash >= 0 && [id, `r${id}`].includes(key.slice(slash + 1)) ? key.slice(0, slash) : undefined;
}

const isShared = ({ key }: Candidate): boolean => key[key.lastIndexOf('/') + 1] === 'r';

/** The store does not record a kind. Candidates of a semaphore all have its size as their value. */
function permitsOf(candidates: readonly Candidate[]): number | undefined {
  const value = candidates[0]?.value ?? '';
  const isSize = /^[1-9]\d*$/.test(value) && Number(value) <= PERMITS_MAX;
  return isSize && candidates.every((candidate) => candidate.value === value) ? Number(value) : undefined;
}

export function queueOf(candidates: readonly Candidate[]): Queue {
  const ordered = candidates.toSorted((a, b) => a.token - b.token);
  const permits = permitsOf(ordered);
  const firstExclusive = ordered.findIndex((candidate) => !isShared(candidate));
  const holding = permits ?? (firstExclusive < 0 ? ordered.length : Math.max(1, firstExclusive));
  let kind = ordered.some(({ value }) => value !== '') ? 'election' : 'lock';
  if (ordered.some(isShared)) kind = 'shared lock';
  if (permits !== undefined) kind = `semaphore of ${permits}`;
  return { kind, holders: ordered.slice(0, holding), waiters: ordered.slice(holding) };
}
