// The result of rescuing damaged data directories (docs/design/storage.md).
//
// Invariant: a key is in the snapshot with its current value, or it is listed, by its name or by a range. Values that may be
// outdated are only in a second snapshot.

import { EventType } from '../../../proto/gen/kv.js';
import { type SnapshotBlock, SnapshotHead } from '../../../proto/gen/snapshot.js';
import type { UserTable } from '../../../proto/gen/users.js';
import { EMPTY } from '../../../proto/wire.js';
import { fromName, toName } from '../../bytes.js';
import { batches } from '../../mvcc/format/feed.js';
import {
  currentRange,
  decodeCurrent,
  keyOfCurrent,
  leaseOfKey,
  leaseRange,
  Tag,
} from '../../mvcc/format/state-records.js';
import { isBefore } from '../../mvcc/history/history-types.js';
import type { MvccStore } from '../../mvcc/state-machine.js';
import { usersForSnapshot } from '../../mvcc/tables/user-table.js';
import { VERSION } from '../../version.js';
import type { SurvivingData } from '../offline/surviving-data.js';
import { withLostRoot } from '../root-password.js';
import { SnapshotFormat } from '../snapshot-file.js';
import { EVERY_KEY } from './find-keys.js';
import type { ReplicaLoss } from './rebuild.js';

/** Keys are in the form of `toName`. */
export type Loss = { readonly group: number } & (
  | { readonly kind: 'lost' | 'unconfirmed'; readonly key: string }
  | { readonly kind: 'range'; readonly key: string; readonly end: string }
  | { readonly kind: 'other'; readonly note: string }
);

type ReadValue = () => Promise<Uint8Array>;

async function leasesIn(stores: Iterable<MvccStore>): Promise<Set<bigint>> {
  const ids = new Set([0n]);
  for (const store of stores) {
    const view = await store.frozen();
    for await (const records of batches(view.iterate(leaseRange)))
      for (const [key] of records) ids.add(leaseOfKey(key));
    await view.close();
  }
  return ids;
}

export class Rescue {
  readonly #data: SurvivingData;
  /** The keys that are left out of the snapshot, each with its last known value if there is one. */
  readonly #omitted = new Map<string, { readonly group: number; readonly read: ReadValue | undefined }>();
  readonly #others: Loss[] = [];
  /** The users of both snapshots. Invariant: they require a login if the cluster may have had one. */
  #users: UserTable | undefined;

  private constructor(data: SurvivingData) {
    this.#data = data;
    const { users } = data.system;
    this.#users = users.revision > 1 ? usersForSnapshot(users) : undefined;
  }

  /** `losses` has those of the replicas that `data` consists of, by group. */
  static async of(data: SurvivingData, losses: ReadonlyMap<number, ReplicaLoss | undefined>): Promise<Rescue> {
    const rescue = new Rescue(data);
    // A restore would delete the keys of a lease that is missing.
    const leases = [...losses.values()].some((loss) => loss?.mayLackLeases)
      ? await leasesIn(data.stores.values())
      : undefined;
    for (const [group, store] of data.stores) {
      const loss = losses.get(group);
      const view = await store.frozen();
      for await (const records of batches(view.iterate(currentRange(Tag.current, EMPTY, undefined)))) {
        for (const [key, record] of records) {
          const { kv } = decodeCurrent(keyOfCurrent(key), record);
          if (leases?.has(kv.lease) !== false && !loss?.skipped.mayHaveChanged(kv)) continue;
          const name = toName(kv.key);
          rescue.#omitted.set(name, { group, read: async () => store.current(name)?.kv.value as Uint8Array });
        }
      }
      await view.close();
      if (loss !== undefined) rescue.#add(group, loss);
      if (store === data.system && loss?.mayLackLogin === true && !store.users.enabled) rescue.#lock(group);
    }
    return rescue;
  }

  #add(group: number, { damaged, unconfirmed, skipped, ranges, notes, read }: ReplicaLoss): void {
    const omitted = this.#omitted;
    for (const { name } of damaged) omitted.set(name, { group, read: undefined });
    // In this order each segment is read once.
    for (const version of unconfirmed.toSorted((a, b) => (isBefore(a, b) ? -1 : 1)))
      omitted.set(version.name, { group, read: async () => (await read(version)).kv.value });
    for (const [name, value] of skipped.puts)
      omitted.set(name, { group, read: value ? async () => value : omitted.get(name)?.read });
    for (const { start, end } of skipped.isUnknown ? [EVERY_KEY] : ranges)
      this.#others.push({ group, kind: 'range', key: start, end });
    for (const note of notes) this.#others.push({ group, kind: 'other', note });
  }

  #lock(group: number): void {
    this.#users = withLostRoot(this.#users);
    this.#others.push({ group, kind: 'other', note: 'its login, so a restore requires --root-password-file' });
  }

  get format(): SnapshotFormat {
    return Math.max(this.#data.format, this.unconfirmedFormat) as SnapshotFormat;
  }

  get unconfirmedFormat(): SnapshotFormat {
    return this.#users === undefined ? SnapshotFormat.plain : SnapshotFormat.withUsers;
  }

  get losses(): Loss[] {
    const keys = [...this.#omitted].sort(([a], [b]) => (a < b ? -1 : 1));
    return [
      ...keys.map(([key, { group, read }]): Loss => ({ group, kind: read ? 'unconfirmed' : 'lost', key })),
      ...this.#others,
    ];
  }

  /** Yields the snapshot. Its history is incomplete, so it counts as compacted. */
  async *blocks(): AsyncGenerator<SnapshotBlock, void, void> {
    for await (const { head, leases, events } of this.#data.blocks()) {
      const kept = events.filter(({ kv }) => !this.#omitted.has(toName(kv?.key ?? EMPTY)));
      if (head === undefined && leases.length + kept.length === 0) continue;
      const rescued = head && { ...head, compactRevision: head.revision, completeRevision: 1, users: this.#users };
      yield { head: rescued, leases, events: kept };
    }
  }

  /** Yields a snapshot of the last known values of the unconfirmed keys, with new revisions and without leases. */
  async *unconfirmedBlocks(): AsyncGenerator<SnapshotBlock, void, void> {
    const revision = this.#omitted.size + 1;
    const head = {
      ...SnapshotHead.empty(),
      revision,
      compactRevision: -1,
      partitions: 1,
      serverVersion: VERSION,
      unconfirmed: true,
      users: this.#users,
    };
    yield { head, leases: [], events: [] };
    let modRevision = 1;
    for (const [name, { read }] of this.#omitted) {
      if (read === undefined) continue;
      modRevision++;
      const kv = {
        key: fromName(name),
        value: await read(),
        createRevision: modRevision,
        modRevision,
        version: 1,
        lease: 0n,
      };
      yield { head: undefined, leases: [], events: [{ type: EventType.PUT, kv, sub: 0, came: 0 }] };
    }
  }
}
