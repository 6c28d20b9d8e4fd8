// Applies a batch of a standby's source, or one partition's part of it, to the keys and leases.

import { EventType, type KeyValue } from '../../../proto/gen/kv.js';
import type { SnapshotChange, SnapshotLease } from '../../../proto/gen/snapshot.js';
import { toName } from '../../bytes.js';
import type { AnnouncedChange, WriteTxn } from '../eval/write-txn.js';
import { ENDED_LEASE, ttlSecondsOf } from '../format/snapshot-lease.js';
import { COPIED_GRANT_INDEX, type Part, revisionOfEvent } from '../format/standby-commands.js';
import type { Memory } from '../state/memory.js';
import { own, ownerOf } from '../state-machine-types.js';

/** Makes the changes of one revision visible to reads and watchers. */
export type Commit = (txn: Pick<WriteTxn, 'revision' | 'changes'>) => void;

/** Invariant: afterwards every leased key has its lease or a stub, so no key becomes permanent at promotion. */
export function applyBatch(memory: Memory, changes: Part, commit: Commit): void {
  const { leases, batch, registry } = memory;
  const isPart = changes.name !== undefined;
  if (changes.users !== undefined) registry.users.copy(changes.users);
  if (changes.limits !== undefined) registry.limits.copy(batch, changes.limits);
  if (changes.abandoned.length > 0) registry.abandoned.store(batch, changes.abandoned);
  for (const lease of changes.leases) copyLease(memory, lease, isPart);
  for (const { lease, partition } of changes.registrations) leases.addPartition(batch, lease, partition);
  for (const { lease, incarnation: grantIndex } of changes.stubs) leases.putStub(batch, { id: lease, grantIndex });
  const detached = new Set<bigint>();
  const { events } = changes;
  const revisions = events.map(revisionOfEvent);
  for (let from = 0, to = 0; from < events.length; from = to) {
    const revision = revisions[from] as number;
    while (revisions[to] === revision) to++;
    const made = changesOf(memory, events.slice(from, to), isPart);
    for (const { kv, old } of made) {
      if (kv.lease !== 0n && leases.get(kv.lease) === undefined && leases.stub(kv.lease) === undefined)
        copyLease(memory, { ID: kv.lease, ...ENDED_LEASE }, isPart);
      detached.add(old?.kv.lease ?? 0n);
    }
    commit({ revision, changes: made });
  }
  memory.counters.revision = changes.revision;
  removeLeases(memory, changes, detached);
}

/** Removes the ended leases, and the stubs, that have no keys left. `detached` are the leases that have lost a key. */
function removeLeases({ leases, batch }: Memory, changes: Part, detached: ReadonlySet<bigint>): void {
  const listed = new Set(changes.leases.map(({ ID }) => ID));
  const unlisted = changes.hasAllLeases ? [...leases.all()].map(({ id }) => id).filter((id) => !listed.has(id)) : [];
  const ended = new Set([...changes.endedLeases, ...unlisted]);
  for (const id of new Set([...ended, ...listed, ...detached])) {
    if (leases.stub(id) !== undefined && leases.keyCount(id) === 0) leases.removeStub(batch, id);
    const lease = leases.get(id);
    if (lease === undefined || !(lease.revoking || ended.has(id))) continue;
    // F3: until the source reports its end, the lease may have keys in other partitions, or still get them in a load.
    const isNeeded = changes.name !== undefined && !ended.has(id) && (listed.has(id) || lease.partitions.length > 0);
    if (leases.keyCount(id) === 0 && !isNeeded) leases.revoke(batch, id);
    else leases.revoking(batch, lease);
  }
}

function copyLease({ leases, batch, appliedIndex }: Memory, lease: SnapshotLease, isPart: boolean): void {
  const { ID: id, ending, owner, ownerRevision } = lease;
  const ttl = ttlSecondsOf(lease);
  const known = leases.get(id);
  const isSame = known?.ttlSeconds === ttl && (known.owner?.name ?? '') === owner && (ending || !known.revoking);
  if (!isSame) {
    // The source may have granted the ID again. The keys and stubs stay attached until their own events arrive.
    const keys = leases.keys(id);
    const grantIndex = isPart ? (known?.grantIndex ?? COPIED_GRANT_INDEX) : appliedIndex + 1;
    if (known !== undefined) leases.revoke(batch, id);
    leases.grant(batch, id, ttl, grantIndex, ownerOf(owner, ownerRevision));
    for (const key of keys) leases.attach(id, toName(key));
    for (const partition of known?.partitions ?? []) leases.addPartition(batch, id, partition);
  }
  const record = leases.get(id);
  if (ending && record !== undefined) leases.revoking(batch, record);
}

/**
 * Converts the events of one revision. They are renumbered, because each partition of the source numbers its own; the
 * leader has done that for a part (`isNumbered`). Key migrations matter only where the source has compacted the
 * rest of the key's history, as in HistoryWriter.
 */
function changesOf(memory: Memory, events: readonly SnapshotChange[], isNumbered: boolean): AnnouncedChange[] {
  const changes: AnnouncedChange[] = [];
  const latest = new Map<string, AnnouncedChange>();
  const arrivals = events.filter(({ came, type }) => came > 0 && type === EventType.PUT);
  const arrived = new Set(arrivals.map(({ kv }) => toName((kv as KeyValue).key)));
  for (const event of events) {
    const { came } = event;
    const given = event.kv as KeyValue;
    const name = toName(given.key);
    const earlier = latest.get(name);
    // An event reads the value that it replaces only if a watch needs it.
    const before = earlier === undefined && came === 0 ? memory.withoutValue(name) : memory.current(name);
    const old = earlier === undefined ? before : earlier.type === 'put' ? earlier : null;
    const type = event.type === EventType.DELETE ? 'delete' : 'put';
    if (came > 0 && (type === 'put' ? old?.kv.modRevision === given.modRevision : old === null || arrived.has(name)))
      continue;
    const move = came === 0 ? {} : type === 'put' ? { moved: true, came } : { moved: true };
    const kv = { ...given, key: own(given.key), value: own(given.value) };
    const sub = isNumbered ? event.sub : changes.length;
    const change: AnnouncedChange = { type, name, sub, kv, old, prev: before?.kv, ...move };
    latest.set(name, change);
    changes.push(change);
  }
  return changes;
}
