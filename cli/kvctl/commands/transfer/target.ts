// Compares the entries of an import with the cluster, and writes them. Invariant: a write replaces only the revision
// of a key that was compared with the entry, so repeating an import, or running it twice at once, is harmless.

import type { KeyValue } from '../../../../proto/gen/kv.js';
import { KVService, LeaseService, type RequestOpInit, type TxnResponse } from '../../../../proto/gen/rpc.js';
import { hadNoEffect, isTransient } from '../../../../src/client/base/timing.js';
import { op, when } from '../../../../src/client/kv/txn.js';
import { errors, isBeyondMemoryBudget } from '../../../../src/errors.js';
import type { Context } from '../../context.js';
import { Exit, ExitError } from '../../exit.js';
import { keyRange } from '../../syntax/key-range.js';
import { toBytes } from '../../text.js';
import { rpcCause } from '../history/revision-at.js';
import type { Entry } from './entry.js';
import { quoted } from './format.js';

export const EXISTING = ['refuse', 'overwrite', 'keep'] as const;
export type Existing = (typeof EXISTING)[number];

export type Outcome = 'created' | 'overwritten' | 'unchanged' | 'kept';
export type OnOutcome = (entry: Entry, outcome: Outcome) => void;

type Found = readonly (KeyValue | undefined)[];

/** How often a batch is sent while other clients change its keys, or its leases end. */
const ATTEMPTS_MAX = 5;

/** Whether a request with fewer keys may succeed. gRPC's own limit has no error of its own. */
function isTooLarge(error: unknown): boolean {
  const cause = rpcCause(error);
  const limits = [errors.tooManyOps, errors.requestTooLarge, errors.txnTooLarge];
  return (
    limits.some((limit) => limit.is(cause)) ||
    isBeyondMemoryBudget(cause) ||
    cause?.message.includes('message larger than max') === true
  );
}

const readsOf = (entries: readonly Entry[]): RequestOpInit[] => entries.map(({ key }) => op.get(toBytes(key)));
const foundIn = ({ responses }: TxnResponse): Found => responses.map(({ responseRange }) => responseRange?.kvs[0]);

const about = ({ line, key }: Entry, problem: string): string => `line ${line}: ${quoted(key)} ${problem}`;

/** A repetition of the import would fail at the same key. */
export class KeyRefused extends ExitError {
  constructor(entry: Entry, problem: string, options?: ErrorOptions) {
    super(Exit.error, about(entry, problem), options);
  }
}

type Lease = NonNullable<Entry['lease']>;

const nameOf = ({ id, ttl }: Lease): string => `${id} ${ttl}`;

export class Target {
  /** Whether the last write has failed in a way that leaves its effect unknown. */
  isInDoubt = false;
  readonly #cluster: Pick<Context, 'ask'>;
  readonly #existing: Existing;
  /** The new leases, by the `nameOf` of those in the file. */
  readonly #leases = new Map<string, Promise<bigint>>();
  /** The leases of the keys that the cluster has already, by the same names. An interrupted import may have granted them. */
  readonly #earlierLeases = new Map<string, bigint>();
  /** It falls when the server refuses a request for its number of operations. */
  #keysMax = Number.POSITIVE_INFINITY;

  constructor(cluster: Pick<Context, 'ask'>, existing: Existing) {
    this.#cluster = cluster;
    this.#existing = existing;
  }

  /** Counts the keys under `prefix`, which is a byte string. */
  async count(prefix: string): Promise<{ readonly count: number; readonly revision: number }> {
    const range = keyRange(prefix, undefined, { prefix: true, fromKey: false });
    const { count, header } = await this.#cluster.ask(KVService.range, { ...range, countOnly: true }, 'read');
    return { count, revision: header?.revision ?? 0 };
  }

  /** Reports what `write` would do. Throws ExitError for a key that must not be replaced. */
  compare(batch: readonly Entry[], onOutcome: OnOutcome): Promise<void> {
    return this.#inParts(batch, async (entries) => {
      const found = foundIn(await this.#cluster.ask(KVService.txn, { success: readsOf(entries) }, 'read'));
      for (const [i, entry] of entries.entries()) {
        const outcome = this.#outcomeOf(entry, found[i]);
        if (outcome === 'unchanged' && entry.lease !== undefined)
          this.#earlierLeases.set(nameOf(entry.lease), found[i]?.lease ?? 0n);
        onOutcome(entry, outcome);
      }
    });
  }

  /** Writes the entries in their order. Throws ExitError. */
  write(batch: readonly Entry[], onOutcome: OnOutcome): Promise<void> {
    return this.#inParts(batch, async (entries) => {
      // The first attempt assumes that the keys are missing, and reads them if they are not.
      let found: Found = [];
      for (let attempt = 1; attempt <= ATTEMPTS_MAX; attempt++) {
        const outcomes = entries.map((entry, i) => this.#outcomeOf(entry, found[i]));
        const isWritten = (_: Entry, i: number): boolean => outcomes[i] === 'created' || outcomes[i] === 'overwritten';
        const writes = entries.filter(isWritten);
        const changed = writes.length === 0 ? undefined : await this.#commit(entries, found, writes);
        if (changed === undefined) {
          for (const [i, entry] of entries.entries()) onOutcome(entry, outcomes[i] as Outcome);
          return;
        }
        found = changed;
      }
      throw new ExitError(Exit.error, about(entries[0] as Entry, 'or a key after it keeps changing'));
    });
  }

  #outcomeOf(entry: Entry, found: KeyValue | undefined): Outcome {
    if (found === undefined) return 'created';
    const [isLeased, getsLease] = [found.lease !== 0n, entry.lease !== undefined];
    if (isLeased === getsLease && Buffer.compare(found.value, entry.value) === 0) return 'unchanged';
    if (this.#existing === 'keep') return 'kept';
    if (isLeased && !getsLease)
      throw new KeyRefused(
        entry,
        'exists with a lease, and would become permanent: delete it, or give --existing=keep',
      );
    if (this.#existing === 'overwrite') return 'overwritten';
    const difference = isLeased === getsLease ? 'with another value' : 'without a lease';
    throw new KeyRefused(entry, `exists ${difference}: give --existing=overwrite or --existing=keep`);
  }

  /** Resolves to undefined if it has written, and otherwise to the state on which to base the next attempt. */
  async #commit(entries: readonly Entry[], found: Found, writes: readonly Entry[]): Promise<Found | undefined> {
    const compare = entries.map(({ key }, i) => when.modRevision(toBytes(key), '=', found[i]?.modRevision ?? 0));
    const success = await Promise.all(
      writes.map(async ({ key, value, lease }) => op.put(toBytes(key), value, { lease: await this.#leaseFor(lease) })),
    );
    try {
      const response = await this.#cluster.ask(KVService.txn, { compare, success, failure: readsOf(entries) }, 'once');
      return response.succeeded ? undefined : foundIn(response);
    } catch (error) {
      this.isInDoubt = isTransient(rpcCause(error)) && !hadNoEffect(rpcCause(error));
      if (!errors.leaseNotFound.is(rpcCause(error))) throw error;
      await this.#forgetEnded(writes);
      return found;
    }
  }

  /** The error of a transaction does not say which of its leases has ended. */
  async #forgetEnded(writes: readonly Entry[]): Promise<void> {
    for (const name of new Set(writes.flatMap(({ lease }) => (lease === undefined ? [] : [nameOf(lease)]))))
      if ((await this.#grantedSeconds(await this.#leases.get(name))) === undefined) this.#leases.delete(name);
  }

  /** Undefined if there is no such lease. */
  async #grantedSeconds(ID: bigint | undefined): Promise<number | undefined> {
    if (ID === undefined) return undefined;
    const { TTL, grantedTTL } = await this.#cluster.ask(LeaseService.leaseTimeToLive, { ID }, 'read');
    return TTL < 0 ? undefined : grantedTTL;
  }

  async #leaseFor(lease: Entry['lease']): Promise<bigint> {
    if (lease === undefined) return 0n;
    return this.#leases.getOrInsertComputed(nameOf(lease), async (name) => {
      const earlier = this.#earlierLeases.get(name);
      // A lease of another duration is not from an import of this file.
      if (earlier !== undefined && (await this.#grantedSeconds(earlier)) === lease.ttl) return earlier;
      return (await this.#cluster.ask(LeaseService.leaseGrant, { TTL: lease.ttl }, 'write')).ID;
    });
  }

  /** Halves the entries until the server accepts them, so that its limits need no flags. */
  async #inParts(entries: readonly Entry[], send: (entries: readonly Entry[]) => Promise<void>): Promise<void> {
    const half = Math.ceil(entries.length / 2);
    if (entries.length <= this.#keysMax) {
      try {
        return await send(entries);
      } catch (cause) {
        if (!isTooLarge(cause)) throw cause;
        if (entries.length === 1)
          throw new KeyRefused(
            entries[0] as Entry,
            `does not fit a request (${(cause as Error).message}): remove its line, or raise the server's limit`,
            { cause },
          );
        if (errors.tooManyOps.is(rpcCause(cause))) this.#keysMax = half;
      }
    }
    await this.#inParts(entries.slice(0, half), send);
    await this.#inParts(entries.slice(half), send);
  }
}
