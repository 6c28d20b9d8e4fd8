import { afterEach, expect, it } from 'vitest';
import { limits } from '../../limits.js';
import { ttlSecondsOf } from '../../mvcc/format/snapshot-lease.js';
import type { LeaseObserver, LeaseRecord } from '../../mvcc/state-machine-types.js';
import { LeaseFollower } from './lease-follower.js';
import { LeaseJournal } from './lease-journal.js';

const usual = { ...limits };
afterEach(() => void Object.assign(limits, usual));

/** A store with lease 1, and a follower that has listed it. */
async function scene() {
  const table = new Map<bigint, LeaseRecord>();
  let observer: LeaseObserver | undefined;
  const store = {
    appliedIndex: 1,
    scans: 0,
    observeLeases: (given: LeaseObserver): void => {
      observer = given;
    },
    leases: (): Iterable<LeaseRecord> => {
      store.scans++;
      return table.values();
    },
  };
  const grant = (id: bigint, ttlSeconds = 5): void => {
    const lease = {
      id,
      ttlSeconds,
      grantIndex: 1,
      revoking: false,
      partitions: [],
      owner: { name: 'a', revision: 3 },
    };
    table.set(id, lease);
    observer?.granted(lease);
    store.appliedIndex++;
  };
  const revoke = (id: bigint): void => {
    table.delete(id);
    observer?.revoked(id);
    store.appliedIndex++;
  };
  grant(1n);
  const journal = new LeaseJournal(store);
  const follower = new LeaseFollower([async (request) => journal.read(request)]);
  const poll = async () => {
    const { granted, ended, isComplete } = await follower.poll();
    const texts = [...granted.values()].map((lease) => `${lease.ID} ${ttlSecondsOf(lease)} ${lease.owner}`);
    return { granted: texts, ended: [...ended], isComplete };
  };
  expect(await poll()).toEqual({ granted: ['1 5 a'], ended: [], isComplete: true });
  return { store, journal, grant, revoke, poll, reset: () => observer?.reset() };
}

it('reports short-lived leases and reused IDs once, without scanning the table', async () => {
  const { store, grant, revoke, poll } = await scene();
  const { scans } = store;
  grant(2n, 0.25);
  revoke(2n);
  revoke(1n);
  grant(1n, 9);
  expect(await poll()).toEqual({ granted: ['2 0.25 a', '1 9 a'], ended: [2n], isComplete: false });
  expect(await poll()).toEqual({ granted: [], ended: [], isComplete: false });
  expect(store.scans).toBe(scans);
});

it('lists all leases again after the journal has overflowed', async () => {
  Object.assign(limits, { leaseJournalEntriesMax: 2 });
  const { grant, revoke, poll } = await scene();
  revoke(1n);
  grant(2n);
  grant(3n);
  expect(await poll()).toEqual({ granted: ['2 5 a', '3 5 a'], ended: [], isComplete: true });
});

it('lists all leases again after a Raft snapshot has replaced the state', async () => {
  const { store, reset, poll } = await scene();
  store.appliedIndex += 10;
  reset();
  expect(await poll()).toMatchObject({ isComplete: true });
});

it('scans the table once for all pages of a listing, and keeps the pages current', async () => {
  const { store, grant, revoke, journal } = await scene();
  for (let id = 2n; id < 8n; id++) grant(id);
  const { scans } = store;
  const ids = (page: number): bigint[] => journal.read({ afterIndex: 0, pages: 3, page }).leases.map(({ ID }) => ID);
  expect(ids(0)).toEqual([3n, 6n]);
  revoke(4n);
  grant(8n);
  expect([...ids(1), ...ids(2)]).toEqual([1n, 7n, 2n, 5n, 8n]);
  expect(store.scans).toBe(scans + 1);
});
