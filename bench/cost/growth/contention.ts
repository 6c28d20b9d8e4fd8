// A lock and an election, each with a queue of waiting requests.

import { KVService } from '../../../proto/gen/rpc.js';
import { ElectionService } from '../../../proto/gen/v3election.js';
import { LockService } from '../../../proto/gen/v3lock.js';
import type { Connection } from '../../load/connection.js';

export const NAMES = { lock: Buffer.from('lock'), election: Buffer.from('election') } as const;
type Kind = keyof typeof NAMES;

interface Host {
  readonly user: Connection;
  grant(): Promise<bigint>;
  settle(): Promise<void>;
}

export class Contention {
  readonly #host: Host;
  /** In the order of the queue. Each resolves to its key when it is admitted. */
  readonly #requests: Record<Kind, Promise<Uint8Array | undefined>[]> = { lock: [], election: [] };

  constructor(host: Host) {
    this.#host = host;
  }

  /** Adds `count` candidates to each queue. */
  async join(count: number): Promise<void> {
    for (let i = 0; i < count; i++) await Promise.all([this.#enter('lock'), this.#enter('election')]);
  }

  /** One candidate joins, and the holder makes way for the next. */
  async handOver(kind: Kind): Promise<void> {
    await this.#enter(kind);
    await this.#host.user.unary(KVService.deleteRange, { key: await this.#requests[kind].shift() });
    await this.#requests[kind][0];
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
