// Compares an earlier state with the present one, and divides the differences into transactions.

import type { KeyValue } from '../../../../../proto/gen/kv.js';
import { startsWith } from '../../../../../proto/slots.js';
import type { KeyRange } from '../../../../../src/lock-queue/candidate.js';
import { fromBytes } from '../../../text.js';
import type { Spool, Stored } from './spool.js';

/** Leaves space for the comparisons in a request of the default maximum size, 1.5 MiB. */
const STEP_BYTES_MAX = 1024 * 1024;

export const SKIP_REASONS = {
  lock: 'it is a lock or an election candidate',
  'lease-ended': 'its lease has ended',
  'lease-in-use': 'it has been attached to another lease since',
  leased: 'it had a lease; see --restore-leased',
} as const;

export type Action = 'create' | 'update' | 'delete';
export type Verdict = Action | keyof typeof SKIP_REASONS;

export interface Difference {
  readonly key: Uint8Array;
  readonly earlier: KeyValue | undefined;
  readonly present: KeyValue | undefined;
}

export interface Write {
  readonly key: Uint8Array;
  /** The key's present revision; 0 if it does not exist. */
  readonly modRevision: number;
  /** Undefined deletes the key. */
  readonly put: { readonly value: Uint8Array; readonly lease: bigint } | undefined;
}

/**
 * Invariant: the ranges of a plan's steps are in order and disjoint, and contain their writes. The range of a step that
 * puts a placed key lies within that key's placed prefix, because the cluster refuses it otherwise.
 */
export interface Step extends KeyRange {
  readonly writes: readonly Write[];
  /** The number of keys in the range at the preview. */
  readonly count: number;
}

export interface Plan {
  readonly steps: readonly Stored<Step>[];
  readonly totals: Readonly<Record<Action | 'skip', number>>;
  /** The number of keys under the prefix at the preview. */
  readonly count: number;
}

export interface PlanOptions {
  readonly range: KeyRange;
  readonly earlier: AsyncIterator<KeyValue, undefined>;
  readonly present: AsyncIterator<KeyValue, undefined>;
  /** The prefixes that have placement rules. Each ends with a slash. */
  readonly placed: readonly Uint8Array[];
  readonly writesMax: number;
  readonly restoresLeased: boolean;
  readonly spool: Spool;
  isAlive(lease: bigint): Promise<boolean>;
  onDifference(difference: Difference, verdict: Verdict): Promise<void>;
}

export const isAction = (verdict: Verdict): verdict is Action => !(verdict in SKIP_REASONS);

/** The keys of locks, semaphores and elections end with their lease ID (src/lock-queue/candidate.ts). */
const isCandidate = (kv: KeyValue | undefined): boolean =>
  kv !== undefined && kv.lease !== 0n && fromBytes(kv.key).endsWith(kv.lease.toString(16));

async function judge({ earlier, present }: Difference, options: PlanOptions): Promise<Verdict> {
  if (isCandidate(earlier) || isCandidate(present)) return 'lock';
  if (earlier === undefined) return present?.lease === 0n ? 'delete' : 'lease-in-use';
  if (earlier.lease === 0n || earlier.lease === present?.lease) return present === undefined ? 'create' : 'update';
  if (present !== undefined && present.lease !== 0n) return 'lease-in-use';
  if (!(await options.isAlive(earlier.lease))) return 'lease-ended';
  if (present !== undefined) return 'update';
  // Any leased key may be a lock that its holder has released, whatever its name.
  return options.restoresLeased ? 'create' : 'leased';
}

async function* pairs(options: PlanOptions): AsyncGenerator<Difference> {
  let [earlier, present] = [(await options.earlier.next()).value, (await options.present.next()).value];
  while (earlier !== undefined || present !== undefined) {
    const order = earlier === undefined ? 1 : present === undefined ? -1 : Buffer.compare(earlier.key, present.key);
    const { key } = (order <= 0 ? earlier : present) as KeyValue;
    yield { key, earlier: order <= 0 ? earlier : undefined, present: order >= 0 ? present : undefined };
    if (order <= 0) earlier = (await options.earlier.next()).value;
    if (order >= 0) present = (await options.present.next()).value;
  }
}

const isSame = ({ earlier, present }: Difference): boolean =>
  earlier !== undefined && earlier.lease === present?.lease && Buffer.compare(earlier.value, present.value) === 0;

/** The first key after all that begin with a placed prefix. */
const endOf = (prefix: Uint8Array): Buffer => Buffer.concat([prefix.subarray(0, -1), Buffer.from('0')]);

export async function makePlan(options: PlanOptions): Promise<Plan> {
  const { range, spool, writesMax } = options;
  const steps: Stored<Step>[] = [];
  const totals = { create: 0, update: 0, delete: 0, skip: 0 };
  let step = { key: range.key, writes: [] as Write[], count: 0 };
  /** The placed prefix that the step must not leave. */
  let confinedTo: Uint8Array | undefined;
  let [bytes, count] = [0, 0];
  const endStep = async (rangeEnd: Uint8Array): Promise<void> => {
    if (step.writes.length > 0) steps.push(await spool.store({ ...step, rangeEnd }));
    [step, bytes, confinedTo] = [{ key: Buffer.from(rangeEnd), writes: [], count: 0 }, 0, undefined];
  };
  for await (const pair of pairs(options)) {
    const { key, earlier, present } = pair;
    if (confinedTo !== undefined && !startsWith(key, confinedTo)) await endStep(endOf(confinedTo));
    const verdict = isSame(pair) ? undefined : await judge(pair, options);
    if (verdict !== undefined) {
      totals[isAction(verdict) ? verdict : 'skip']++;
      await options.onDifference(pair, verdict);
    }
    if (verdict !== undefined && isAction(verdict)) {
      const added = 2 * key.length + (earlier?.value.length ?? 0);
      const placed = earlier && options.placed.find((prefix) => startsWith(key, prefix));
      const isFull = step.writes.length === writesMax || (bytes > 0 && bytes + added > STEP_BYTES_MAX);
      if (isFull || (placed !== undefined && !startsWith(step.key, placed))) await endStep(key);
      confinedTo ??= placed;
      // Copy the bytes, which would otherwise keep a whole response in memory.
      const put = earlier && { value: Buffer.from(earlier.value), lease: earlier.lease };
      step.writes.push({ key: Buffer.from(key), modRevision: present?.modRevision ?? 0, put });
      bytes += added;
    }
    if (present === undefined) continue;
    step.count++;
    count++;
  }
  await endStep(confinedTo === undefined || startsWith(range.key, confinedTo) ? range.rangeEnd : endOf(confinedTo));
  return { steps, totals, count };
}
