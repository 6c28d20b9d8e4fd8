// The state of a member that the dimensions enlarge and the requests use.

import {
  KVService,
  LeaseService,
  type RequestOpInit,
  type WatchRequestInit,
  WatchService,
} from '../../../proto/gen/rpc.js';
import { Connection, type Stream } from '../../load/connection.js';
import { Keys, randomValue } from '../../load/data.js';
import type { ProbedCluster } from '../probed-cluster.js';
import { Contention } from './contention.js';

/** The keys that always exist. A page has half of them. */
export const SAMPLE_KEYS = 20;
export const VALUE_BYTES = 64;
/** Revisions before the first key. A compaction of one flushes the state, and keeps the history. */
const SPARE_REVISIONS = 40;
const OPERATIONS_PER_TXN = 100;

export class Scene {
  readonly cluster: ProbedCluster;
  /** With authentication, `user` is an ordinary user. Otherwise both are the same connection. */
  user: Connection;
  root: Connection;
  /** The sample, and the keys that dimensions put between its keys. They spread over the partitions. */
  readonly keys: Keys;
  /** Keys that exist only during a request. */
  readonly scratch: Keys;
  /** The operations in the transactions of the requests. */
  operations = 4;
  /** The keys of each prefix that such a transaction deletes. */
  prefixKeys = 2;
  /** The revision at which the sample was complete, before anything grew. */
  oldRevision = 0;
  /** The revision before the last growth. */
  grownFrom = 0;
  lease = 0n;
  readonly contention: Contention = new Contention(this);
  #lastNumber = 1_000_000;
  #compacted = 1;
  #watches: Stream<WatchRequestInit> | undefined;
  #watchFailure: Error | undefined;

  constructor(cluster: ProbedCluster, keyPaddingBytes = 0) {
    this.cluster = cluster;
    this.user = this.root = this.connect();
    this.keys = new Keys('data-', `/${'k'.repeat(keyPaddingBytes)}`);
    this.scratch = new Keys('scratch-', `/${'k'.repeat(keyPaddingBytes)}`);
  }

  connect(metadata: Readonly<Record<string, string>> = {}): Connection {
    return new Connection(this.cluster.members.leader.endpoint, { metadata });
  }

  async populate(): Promise<void> {
    for (let i = 0; i < SPARE_REVISIONS; i++) await this.put(Buffer.from('spare'));
    for (let i = 0; i < SAMPLE_KEYS; i++) this.oldRevision = await this.put(this.sample(i));
    this.grownFrom = this.oldRevision;
    this.lease = await this.grant();
    await this.contention.join(2);
    await this.contention.joinMutex(2);
  }

  /** Samples have even numbers, which are spread evenly over all 32 bits. */
  sample(n: number): Buffer {
    return this.keys.at((n % SAMPLE_KEYS) * 2 * Math.floor(2 ** 31 / SAMPLE_KEYS));
  }

  /** Returns a new number each time. All have the same encoded length. */
  unique(): number {
    return ++this.#lastNumber;
  }

  /** Resolves to the revision. */
  async put(key: Uint8Array, lease = 0n): Promise<number> {
    return (
      (await this.user.unary(KVService.put, { key, value: randomValue(VALUE_BYTES), lease })).header?.revision ?? 0
    );
  }

  async grant(): Promise<bigint> {
    return (await this.user.unary(LeaseService.leaseGrant, { ID: BigInt(this.unique()), TTL: 600 })).ID;
  }

  async write(operations: readonly RequestOpInit[]): Promise<void> {
    for (let at = 0; at < operations.length; at += OPERATIONS_PER_TXN)
      await this.user.unary(KVService.txn, { success: operations.slice(at, at + OPERATIONS_PER_TXN) });
  }

  async flush(): Promise<void> {
    await this.root.unary(KVService.compact, { revision: ++this.#compacted, physical: true });
  }

  /** Sends requests on the one watch stream that stays open, and resolves when the member has handled them. */
  async onWatchStream(requests: readonly WatchRequestInit[]): Promise<void> {
    this.#watches ??= this.user.stream(
      WatchService.watch,
      () => {},
      (error) => {
        this.#watchFailure = error ?? new Error('the watch stream ended');
      },
    );
    for (const request of requests) this.#watches.send(request);
    await this.settle();
    if (this.#watchFailure !== undefined) throw this.#watchFailure;
  }

  /** Resolves when the requests so far have been sent, and the member has no work left. */
  async settle(): Promise<void> {
    await this.user.unary(KVService.range, { key: Buffer.from('spare'), serializable: true });
    await this.cluster.idle();
  }

  get transferredBytes(): number {
    return this.user.transferredBytes + (this.root === this.user ? 0 : this.root.transferredBytes);
  }

  close(): void {
    this.user.close();
    this.root.close();
  }
}
