// Leases have no revisions and no history. A replica therefore remembers recent grants and ends for change streams.

import { LeaseChanges, ReadLeaseChanges } from '../../../proto/gen/changes.js';
import { limits } from '../../limits.js';
import { type GroupHandle, PeerMethod } from '../../multiraft/group-handle.js';
import { fromOneReplica, localOrRemote, ReplicaView } from '../../multiraft/remote/replica-view.js';
import { toSnapshotLease } from '../../mvcc/format/snapshot-lease.js';
import type { MvccStore } from '../../mvcc/state-machine.js';
import type { LeaseRecord } from '../../mvcc/state-machine-types.js';

type Store = Pick<MvccStore, 'observeLeases' | 'leases' | 'appliedIndex'>;

interface Entry {
  /** The index of the log entry. It is the same on all replicas, so a reader can switch between them. */
  readonly index: number;
  readonly id: bigint;
  /** Undefined if the lease ended. */
  readonly lease: LeaseRecord | undefined;
}

type Page = Map<bigint, LeaseRecord>;

const pageOf = (pages: readonly Page[], id: bigint): Page =>
  pages[Number(BigInt.asUintN(64, id) % BigInt(pages.length))] as Page;

export class LeaseJournal {
  readonly #store: Store;
  #entries: Entry[] = [];
  /** Invariant: `#entries` has every grant and end after this log index, in order. */
  #since: number;
  /** While a listing is being read: the current leases by page, so that a page need not visit all of them. */
  #pages: Page[] | undefined;

  constructor(store: Store) {
    this.#store = store;
    this.#since = store.appliedIndex;
    store.observeLeases({
      granted: (lease) => this.#add(lease.id, lease),
      // A revocation counts once it is complete. Until then, the lease's keys exist at the revisions being streamed.
      revoking: () => {},
      revoked: (id) => this.#add(id, undefined),
      reset: () => {
        this.#entries = [];
        this.#pages = undefined;
        this.#since = store.appliedIndex;
      },
    });
  }

  #add(id: bigint, lease: LeaseRecord | undefined): void {
    const page = this.#pages && pageOf(this.#pages, id);
    if (lease === undefined) page?.delete(id);
    else page?.set(id, lease);
    // The applied index advances after the command has run.
    this.#entries.push({ index: this.#store.appliedIndex + 1, id, lease });
    if (this.#entries.length <= limits.leaseJournalEntriesMax) return;
    this.#since = (this.#entries.splice(0, this.#entries.length >> 1).at(-1) as Entry).index;
  }

  read({ afterIndex, pages, page }: ReadLeaseChanges): LeaseChanges {
    const store = this.#store;
    const found: LeaseChanges = { index: store.appliedIndex, leases: [], endedLeases: [], pages: 0 };
    if (pages > 0) return { ...found, leases: this.#page(pages, page).map(toSnapshotLease) };
    if (afterIndex === 0 || afterIndex < this.#since) {
      let count = 0;
      for (const _ of store.leases()) count++;
      return { ...found, pages: 1 + Math.floor(count / limits.leaseListPageLeases) };
    }
    const granted = new Map<bigint, LeaseRecord>();
    const ended = new Set<bigint>();
    const start = this.#entries.findLastIndex(({ index }) => index <= afterIndex) + 1;
    for (const { id, lease } of this.#entries.slice(start)) {
      if (lease === undefined) {
        ended.add(id);
        continue;
      }
      granted.set(id, lease);
      ended.delete(id);
    }
    const index = Math.max(afterIndex, found.index);
    return { index, leases: [...granted.values()].map(toSnapshotLease), endedLeases: [...ended], pages: 0 };
  }

  #page(count: number, page: number): LeaseRecord[] {
    let pages = this.#pages;
    if (pages?.length !== count) {
      pages = Array.from({ length: count }, (): Page => new Map());
      for (const lease of this.#store.leases()) pageOf(pages, lease.id).set(lease.id, lease);
    }
    this.#pages = page < count - 1 ? pages : undefined;
    return [...(pages[page]?.values() ?? [])];
  }
}

/** A journal starts with its first reader, so a cluster without change streams pays nothing. */
const journals = new WeakMap<MvccStore, LeaseJournal>();

async function readHere(group: GroupHandle, request: ReadLeaseChanges): Promise<LeaseChanges> {
  await group.readIndex();
  const journal = journals.get(group.store) ?? new LeaseJournal(group.store);
  journals.set(group.store, journal);
  return journal.read(request);
}

/** Lets members without a replica of `group` read its journal while this member leads it. */
export function serveLeaseChanges(group: GroupHandle): void {
  const handler = async (body: Uint8Array): Promise<Uint8Array> =>
    LeaseChanges.encode(await readHere(group, ReadLeaseChanges.decode(body)));
  group.setLeaderHandler(PeerMethod.leaseChanges, fromOneReplica(group, handler));
}

/** A linearizable read of the journal, from the local replica or else from the leader. Rejects with RpcError. */
export const readLeaseChanges = (group: GroupHandle, request: ReadLeaseChanges): Promise<LeaseChanges> =>
  localOrRemote(
    group.isHere ? ReplicaView.of(group) : undefined,
    () => readHere(group, request),
    async () => LeaseChanges.decode(await group.callLeader(PeerMethod.leaseChanges, ReadLeaseChanges.encode(request))),
  );
