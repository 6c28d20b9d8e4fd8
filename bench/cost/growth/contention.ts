// A lock and an election, each with a queue of waiting requests, and the queue of a lock that its clients manage.

import { CompareTarget, KVService, SortOrder, SortTarget } from '../../../proto/gen/rpc.js';
import { ElectionService } from '../../../proto/gen/v3election.js';
import { LockService } from '../../../proto/gen/v3lock.js';
import type { Connection } from '../../load/connection.js';
import { Keys, scatter } from '../../load/data.js';

export const NAMES = { lock: Buffer.from('lock'), election: Buffer.from('election') } as const;
type Kind = keyof typeof NAMES;

const MUTEX = new Keys('mutex/');

interface Host {
  readonly user: Connection;
  grant(): Promise<bigint>;
  settle(): Promise<void>;
}

export class Contention {
  readonly #host: Host;
  /** In the order of the queue. Each resolves to its key when it is admitted. */
  readonly #requests: Record<Kind, Promise<Uint8Array | undefined>[]> = { lock: [], election: [] };
  readonly #mutexKeys: Buffer[] = [];
  #mutexJoins = 0;

  constructor(host: Host) {
    this.#host = host;
  }

  /** Adds `count` candidates to each queue that the server manages. */
  async join(count: number): Promise<void> {
    for (let i = 0; i < count; i++) await Promise.all([this.#enter('lock'), this.#enter('election')]);
  }

  /** One candidate joins, and the holder makes way for the next. */
  async handOver(kind: Kind): Promise<void> {
    await this.#enter(kind);
    await this.#host.user.unary(KVService.deleteRange, { key: await this.#requests[kind].shift() });
    await this.#requests[kind][0];
  }

  /** Adds `count` candidates to the queue that the clients manage. */
  async joinMutex(count: number): Promise<void> {
    for (let i = 0; i < count; i++) await this.#host.user.unary(KVService.put, { key: this.#nextMutexKey() });
  }

  /** Like `handOver`, with the requests of the Mutex of etcd's Go client. */
  async handOverMutex(): Promise<void> {
    const { user } = this.#host;
    const key = this.#nextMutexKey();
    const byAge = { ...MUTEX.range, limit: 1, sortTarget: SortTarget.CREATE };
    const { header } = await user.unary(KVService.txn, {
      compare: [{ key, target: CompareTarget.CREATE, createRevision: 0 }],
      success: [{ requestPut: { key } }, { requestRange: { ...byAge, sortOrder: SortOrder.ASCEND } }],
    });
    const maxCreateRevision = (header?.revision ?? 0) - 1;
    await user.unary(KVService.range, { ...byAge, sortOrder: SortOrder.DESCEND, maxCreateRevision });
    await user.unary(KVService.deleteRange, { key: this.#mutexKeys.shift() });
  }

  #nextMutexKey(): Buffer {
    const key = MUTEX.at(scatter(this.#mutexJoins++));
    this.#mutexKeys.push(key);
    return key;
  }

  async #enter(kind: Kind): Promise<void> {
    const { user } = this.#host;
    const request = { name: NAMES[kind], lease: await this.#host.grant() };
    const admitted =
      kind === 'lock'
        ? user.unary(LockService.lock, request).then(({ key }) => key)
        : user.unary(ElectionService.campaign, request).then(({ leader }) => leader?.key);
    // Those that still wait at the end fail with their connection.
    admitted.catch(() => {});
    this.#requests[kind].push(admitted);
    await this.#host.settle();
  }
}
