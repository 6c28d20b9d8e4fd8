// Polls the state of a running etcd that watches do not report: leases, users and the compaction revision.

import type { ChangeBatch } from '../../proto/gen/changes.js';
import { LeaseService } from '../../proto/gen/rpc.js';
import type { SnapshotLease } from '../../proto/gen/snapshot.js';
import type { UserTable } from '../../proto/gen/users.js';
import type { EtcdClient } from './etcd-client.js';
import { EtcdUsers } from './etcd-users.js';

/** Users and compactions are read in every fifth poll. */
const POLLS_PER_FULL_POLL = 5;

export interface Poll {
  /** Read last. The poll is applied once the stream has reached it, so an ended lease's keys are already deleted. */
  readonly revision: number;
  readonly granted: readonly SnapshotLease[];
  readonly ended: readonly bigint[];
  readonly users: UserTable | undefined;
  readonly oldestRevision: number;
}

/** What one change stream has sent. At most one poll may be in progress or waiting to be applied. */
export class EtcdState {
  readonly #client: EtcdClient;
  readonly #users: EtcdUsers;
  readonly #leases = new Map<bigint, SnapshotLease>();
  /** Leases that keys have referred to since the poll began. They may have been granted again, so it cannot end them. */
  readonly #referenced = new Set<bigint>();
  #sentUsers: UserTable | undefined;
  #oldestRevision = 1;
  #polls = 0;

  constructor(client: EtcdClient) {
    this.#client = client;
    this.#users = new EtcdUsers(client);
  }

  /** `after` is the stream's revision. Resolves to undefined if a member that lags behind it has responded. */
  async poll(after: number, signal: AbortSignal): Promise<Poll | undefined> {
    const client = this.#client;
    const isFull = this.#polls % POLLS_PER_FULL_POLL === 0;
    const users = isFull ? await this.#users.read(signal) : undefined;
    const oldestRevision = isFull ? await client.oldestRevision(this.#oldestRevision, after, signal) : 0;
    this.#referenced.clear();
    const known = [...this.#leases.keys()];
    // This list is not linearizable. The member has all leases that keys refer to up to its own revision.
    const { header, leases } = await client.read(LeaseService.leaseLeases, {}, signal);
    if ((header?.revision ?? 0) < after) return undefined;
    const listed = new Set(leases.map(({ ID }) => ID));
    const missing = known.filter((id) => !listed.has(id));
    const granted = await client.leases([...missing, ...[...listed].filter((id) => !this.#leases.has(id))], signal);
    const existing = new Set(granted.map(({ ID }) => ID));
    const ended = missing.filter((id) => !existing.has(id));
    return { revision: await client.revision(signal), granted, ended, users, oldestRevision };
  }

  /** Adds the leases that the batch's events refer to for the first time. */
  async addReferencedLeases(batch: ChangeBatch, signal: AbortSignal): Promise<void> {
    const ids = new Set(batch.events.map(({ kv }) => kv?.lease ?? 0n));
    ids.delete(0n);
    for (const id of ids) this.#referenced.add(id);
    const unknown = [...ids].filter((id) => !this.#leases.has(id));
    for (const lease of await this.#client.leases(unknown, signal)) this.#add(batch, lease);
  }

  /** Adds a poll's results to a batch that has reached the poll's revision. The first poll sends everything. */
  apply(batch: ChangeBatch, { granted, ended, users, oldestRevision }: Poll): void {
    for (const lease of granted) this.#add(batch, lease);
    batch.endedLeases = ended.filter((id) => !this.#referenced.has(id));
    for (const id of batch.endedLeases) this.#leases.delete(id);
    if (this.#polls++ === 0) {
      batch.leases = [...this.#leases.values()];
      batch.hasAllLeases = true;
    }
    if (users !== undefined && users !== this.#sentUsers) {
      batch.users = users;
      this.#sentUsers = users;
    }
    if (oldestRevision > this.#oldestRevision) {
      batch.compactRevision = oldestRevision;
      this.#oldestRevision = oldestRevision;
    }
  }

  #add(batch: ChangeBatch, lease: SnapshotLease): void {
    this.#leases.set(lease.ID, lease);
    batch.leases.push(lease);
  }
}
