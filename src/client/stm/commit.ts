// Builds the transaction that commits an attempt, sends it, and names its outcome.

import { type CompareInit, type RequestOpInit, SpaceReserve, type TxnResponse } from '../../../proto/gen/rpc.js';
import { clientErrors, errors, type RpcError } from '../../errors.js';
import { callSafely } from '../base/callbacks.js';
import { hadNoEffect } from '../base/timing.js';
import { inScope, type WriteScope } from '../connection/direct-writes.js';
import type { CallOptions } from '../connection/options.js';
import { KEY_AND_LEASE } from '../kv/keys-only.js';
import type { Kv } from '../kv/kv.js';
import { Txn, when } from '../kv/txn.js';
import { isDenied, type MisuseDetector } from './misuse.js';
import type { ReadSet } from './read-set.js';
import type { Included, StmPart, Write, WriteSet } from './write-set.js';

/**
 * - `committed`: the writes have taken effect, or there were none.
 * - `conflict`: nothing was written, and another attempt may succeed.
 * - `guardFailed`: nothing was written, because a guard does not hold.
 */
export type Outcome = 'committed' | 'conflict' | 'guardFailed';

/** The outcome as a program gets it: false for a conflict, and FAILED_PRECONDITION for a guard. */
export function committedOrThrow(outcome: Outcome): boolean {
  if (outcome === 'guardFailed') throw clientErrors.guardFailed();
  return outcome === 'committed';
}

/** What a commit needs of its attempt. */
export interface CommitSource {
  readonly kv: Kv;
  readonly options: CallOptions;
  readonly guards: readonly CompareInit[];
  readonly reads: ReadSet;
  readonly writes: WriteSet;
  readonly misuse: Pick<MisuseDetector, 'fixWrites'>;
}

/** The contents of one transaction. Its writes and its parts take effect if the comparisons hold. */
export interface CommitRequest {
  readonly compare: readonly CompareInit[];
  readonly writes: RequestOpInit[];
  readonly parts: readonly RequestOpInit[];
  readonly failure: readonly RequestOpInit[];
}

export type SendCommit = (request: CommitRequest) => Promise<TxnResponse>;

/** What one commit sends. It may take several requests, and none of them may include a later write. */
class Contents {
  readonly writes: ReadonlyMap<string, Write>;
  readonly parts: readonly StmPart[];
  readonly guards: readonly CompareInit[];

  constructor(writes: Contents['writes'], parts: Contents['parts'], guards: Contents['guards']) {
    this.writes = writes;
    this.parts = parts;
    this.guards = guards;
  }
}

/** The current lease of each of some keys, or 0n if a key has none or does not exist. */
type LeasesByWrite = ReadonlyMap<Write, bigint>;

const NONE: readonly never[] = [];
const NO_LEASES: LeasesByWrite = new Map();

/** Commits one attempt. */
export class Committer {
  /** How far the commit may exceed a quota. */
  reserve: SpaceReserve = SpaceReserve.NO_RESERVE;
  /** Sees the direct writes of the functions that make the parts. */
  scopeOfParts: WriteScope | undefined;
  readonly #sendCommit: SendCommit | undefined;
  readonly #source: CommitSource;
  /** Set once the commit has written. */
  #committedRevision: number | undefined;
  /** The error of a request that may have taken effect. */
  #unknownOutcome: RpcError | undefined;

  /** By default, it sends its transactions with the `kv` and the `options` of the source. */
  constructor(source: CommitSource, send?: SendCommit) {
    this.#source = source;
    this.#sendCommit = send;
  }

  get mayHaveWritten(): boolean {
    return this.#committedRevision !== undefined || this.#unknownOutcome !== undefined;
  }

  /** The revision of the commit, or else that of the reads. */
  get revision(): number {
    return this.#committedRevision || this.#source.reads.revision;
  }

  /** Call it once, when the attempt's function has ended. After a rejection, see `mayHaveWritten`. */
  async commit(): Promise<Outcome> {
    const { writes: writeSet, misuse } = this.#source;
    const { included } = writeSet;
    const parts = included.length === 0 ? NONE : await Promise.all(included.map((part) => this.#prepare(part)));
    // A validation may read a key again whose read has failed, but the function has not seen that value.
    misuse.fixWrites();
    for (const validate of writeSet.validations) await validate();
    const writes = new Map(writeSet.latest);
    const own = this.#source.guards;
    const guards = parts.length === 0 ? own : [...own, ...parts.flatMap(({ guard = [] }) => guard)];

    if (writes.size === 0 && parts.length === 0) {
      // An attempt without writes cannot conflict, because all its reads saw one revision.
      return (await this.#guardsHold(guards)) ? 'committed' : 'guardFailed';
    }
    if (await this.#write(new Contents(writes, parts, guards))) return 'committed';
    return (await this.#guardsHold(guards)) ? 'conflict' : 'guardFailed';
  }

  async #prepare(include: Included): Promise<StmPart> {
    const make = (): StmPart | Promise<StmPart> => include(this.#source.options);
    return await (this.scopeOfParts === undefined ? make() : inScope(this.scopeOfParts, make));
  }

  /**
   * Resolves to whether the transaction has succeeded. A put can only keep the lease of a key that exists, and the attempt
   * knows nothing about keys that it has not read. The commit assumes that those have no lease and verifies that, so the
   * usual case needs no additional request.
   */
  async #write(contents: Contents): Promise<boolean> {
    const unread: Write[] = [];
    contents.writes.forEach((write, name) => {
      if (write.lease === undefined && !this.#source.reads.has(name)) unread.push(write);
    });
    if (unread.length === 0) return (await this.#send(contents, NO_LEASES, 'unverified')).succeeded;
    try {
      const first = await this.#send(contents, new Map(unread.map((write) => [write, 0n])), 'verified');
      if (first.succeeded || [...first.leases.values()].every((lease) => lease === 0n)) return first.succeeded;
      return (await this.#send(contents, first.leases, 'verified')).succeeded;
    } catch (error) {
      // The comparisons of leases can exceed the server's limit on operations, and they need permission to read.
      if (!(errors.tooManyOps.is(error) || isDenied(error))) throw error;
      return this.#writeUnverified(contents, unread);
    }
  }

  /** Reads the leases of `unread` in separate requests before the commit. A key that the user may not read loses its lease. */
  async #writeUnverified(contents: Contents, unread: readonly Write[]): Promise<boolean> {
    const { kv, options } = this.#source;
    const leaseOf = async (write: Write): Promise<[Write, bigint]> => {
      try {
        return [write, (await kv.get(write.key, { ...options, keysOnly: true }))?.lease ?? 0n];
      } catch (error) {
        if (!isDenied(error)) throw error;
        return [write, 0n];
      }
    };
    try {
      const leases = new Map(await Promise.all(unread.map(leaseOf)));
      return (await this.#send(contents, leases, 'unverified')).succeeded;
    } catch (error) {
      // A key whose lease was to be kept has been deleted since it was read.
      if (errors.keyNotFound.is(error)) return false;
      throw error;
    }
  }

  /** If they are `verified`, the transaction fails unless the keys have the `assumed` leases, and returns their actual ones. */
  async #send(
    contents: Contents,
    assumed: LeasesByWrite,
    leasesAre: 'verified' | 'unverified',
  ): Promise<{ succeeded: boolean; leases: LeasesByWrite }> {
    const verified = leasesAre === 'verified' ? [...assumed] : NONE;
    const { succeeded, responses, header } = await this.#start(contents, assumed, verified).catch((error: RpcError) => {
      if (!hadNoEffect(error)) this.#unknownOutcome = error;
      throw error;
    });
    if (succeeded) this.#onCommitted(contents, header?.revision ?? 0);
    if (verified.length === 0) return { succeeded, leases: NO_LEASES };
    const leases = new Map(verified.map(([write], i) => [write, responses[i]?.responseRange?.kvs[0]?.lease ?? 0n]));
    return { succeeded, leases };
  }

  #start(contents: Contents, assumed: LeasesByWrite, verified: readonly [Write, bigint][]): Promise<TxnResponse> {
    const { reads } = this.#source;
    const compare = reads.unchanged(contents.writes);
    for (const [{ key }, lease] of verified) compare.push(when.lease(key, '=', lease));
    reads.expected.forEach((comparison) => void compare.push(comparison));
    for (const guard of contents.guards) compare.push(guard);
    const writes: RequestOpInit[] = [];
    contents.writes.forEach((write, name) => {
      const keepsLease = write.lease === undefined && (assumed.get(write) ?? reads.get(name)?.lease ?? 0n) !== 0n;
      writes.push(operationOf(write, keepsLease));
    });
    const failure = verified.map(([{ key }]) => ({ requestRange: { key, ...KEY_AND_LEASE } }));
    const request = { compare, writes, parts: contents.parts.map((part) => part.op), failure };
    return this.#sendCommit?.(request) ?? this.#sendAlone(request);
  }

  #sendAlone({ compare, writes, parts, failure }: CommitRequest): Promise<TxnResponse> {
    const { kv, options } = this.#source;
    const txn = Txn.setReserve(kv.txn(), this.reserve)
      .do(...writes, ...parts)
      .else(...failure);
    if (compare.length > 0) txn.if(...compare);
    return txn.commit(options);
  }

  #onCommitted({ parts }: Contents, revision: number): void {
    this.#committedRevision = revision;
    for (const { onCommit } of parts) if (onCommit !== undefined) callSafely('onCommit', onCommit);
  }

  async #guardsHold(guards: readonly CompareInit[]): Promise<boolean> {
    const { kv, options } = this.#source;
    const [first] = guards;
    if (first === undefined) return true;
    // etcd evaluates a transaction without operations on a member's local state. The read makes it linearizable.
    const read = { requestRange: { key: first.key, countOnly: true } };
    const txn = kv.txn().if(...guards);
    return (await txn.do(read).commit(options)).succeeded;
  }
}

const operationOf = ({ key, value, lease }: Write, ignoreLease: boolean): RequestOpInit =>
  value === undefined ? { requestDeleteRange: { key } } : { requestPut: { key, value, lease, ignoreLease } };
