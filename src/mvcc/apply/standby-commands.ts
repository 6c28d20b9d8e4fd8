// Applies the commands with which a standby cluster copies its source (docs/design/recovery.md). Each is checked
// against the replicated position before it changes anything.

import { ChangeBatch } from '../../../proto/gen/changes.js';
import { EventType, type KeyValue } from '../../../proto/gen/kv.js';
import { RoutingTable } from '../../../proto/gen/routing.js';
import type { SnapshotChange, SnapshotLease } from '../../../proto/gen/snapshot.js';
import { toName } from '../../bytes.js';
import { errors } from '../../errors.js';
import type { AnnouncedChange, WriteTxn } from '../eval/write-txn.js';
import { standbyRefuses } from '../format/command-table.js';
import { ENDED_LEASE, ttlSecondsOf } from '../format/snapshot-lease.js';
import {
  addToChecksum,
  decodePiece,
  decodeSource,
  decodeStep,
  revisionOfEvent,
  successionOfPromotion,
} from '../format/standby-commands.js';
import type { Memory } from '../state/memory.js';
import { type Command, CommandKind, own, ownerOf } from '../state-machine-types.js';
import { StandbyPhase } from '../tables/standby-table.js';

/** The state that standby commands change. */
export interface StandbyState {
  readonly memory: Memory;
  /** The cluster has several groups, so the compaction revision may be above this group's revision. */
  readonly sequenced: boolean;
  /** Makes the changes of one revision visible to reads and watchers. */
  commit(txn: Pick<WriteTxn, 'revision' | 'changes'>): void;
  compact(revision: number): void;
}

/** Whether a command could make a standby differ from its source. */
export function isRefusedByStandby({ kind, payload }: Command, routing: RoutingTable): boolean {
  // Rules move no keys while there is one partition. A split first hands the revisions over to the sequencer.
  if (kind === CommandKind.route) return RoutingTable.decode(payload).numbering !== routing.numbering;
  return standbyRefuses(kind);
}

/** Applies a standby command. If it is rejected, throws RpcError and changes nothing. */
export function runStandbyCommand(state: StandbyState, { kind, payload }: Command): void {
  const { memory } = state;
  const { counters, batch } = memory;
  const { standby } = memory.registry;
  if (kind === CommandKind.standbyBegin) return begin(memory, payload);
  if (kind === CommandKind.standbyChanges) return takePiece(state, payload);
  if (kind === CommandKind.standbyPromote && standby.phase === StandbyPhase.promoted) return;
  const { step, revision, compactRevision } = decodeStep(payload);
  checkStep(memory, step);
  if (kind === CommandKind.standbyLoaded) {
    if (standby.phase !== StandbyPhase.loading) return;
    counters.removedRevision = revision;
    compact(state, compactRevision);
    return standby.advance(batch, { phase: StandbyPhase.following });
  }
  if (standby.phase === StandbyPhase.loading) throw errors.standbyRejected('the first load is not complete');
  counters.revision = Math.max(counters.revision, revision);
  compact(state, compactRevision);
  const succession = successionOfPromotion(payload);
  if (succession !== undefined) standby.succeed(batch, succession);
  standby.advance(batch, { phase: StandbyPhase.promoted });
}

function compact(state: StandbyState, wanted: number): void {
  const { memory, sequenced } = state;
  const revision = sequenced ? wanted : Math.min(wanted, memory.revision);
  if (revision > Math.max(0, memory.compactRevision)) state.compact(revision);
}

/** A member proposes this without a source when it starts. The leader proposes it again once it has reached the source. */
function begin({ registry, revision, leases, batch }: Memory, payload: Uint8Array): void {
  const { standby, users, limits } = registry;
  const { source, incarnation, replaces } = decodeSource(payload);
  if (standby.phase === StandbyPhase.none) {
    if (revision > 1 || leases.size > 0 || users.revision > 1 || limits.revision > 0) throw errors.standbyHasData();
    return standby.advance(batch, { phase: StandbyPhase.loading, source, incarnation });
  }
  if (!standby.isReadOnly || source === 0n) return;
  if (![0n, source].includes(standby.source))
    throw errors.standbyRejected(
      `this cluster is a standby of cluster ${standby.source.toString(16)}, but --standby-of leads to cluster ${source.toString(16)}`,
    );
  if (!replaces && ![0n, incarnation].includes(standby.incarnation))
    throw errors.standbyDiverged('the source has been restored or recovered');
  standby.advance(batch, { source, incarnation });
}

function checkStep({ registry: { standby } }: Memory, step: number): void {
  if (!standby.isReadOnly) throw errors.standbyRejected('this cluster is not a standby, or has been promoted');
  if (step !== standby.step)
    throw errors.standbyRejected(
      `a copied update was not applied, because it is a duplicate or out of order, which can follow a leader change (it has number ${step}, and the next is ${standby.step})`,
    );
}

/** Stages a piece, or applies the whole batch with its last piece. A first piece replaces an unfinished batch. */
function takePiece(state: StandbyState, payload: Uint8Array): void {
  const { memory } = state;
  const { standby } = memory.registry;
  const piece = decodePiece(payload);
  checkStep(memory, piece.step);
  const earlier = piece.index === 0 ? [] : standby.pieces;
  const first = earlier[0] === undefined ? piece : decodePiece(earlier[0]);
  if (piece.index !== earlier.length || first.checksum !== piece.checksum || first.count !== piece.count)
    throw errors.standbyRejected('copied changes were not applied, because a part of them is missing or out of order');
  if (piece.index + 1 < piece.count) {
    if (piece.index === 0) standby.dropPieces(memory.batch);
    return standby.stage(memory.batch, payload);
  }
  const changes = ChangeBatch.decode(Buffer.concat([...earlier.map((one) => decodePiece(one).bytes), piece.bytes]));
  checkBatch(state, changes);
  applyBatch(state, changes);
  const loaded = standby.phase === StandbyPhase.loading ? changes.events : [];
  const checksum = loaded.reduce(addToChecksum, standby.checksum);
  standby.advance(memory.batch, { step: piece.step + 1, timeMs: changes.timeMs || standby.timeMs, checksum });
}

function checkBatch({ memory }: StandbyState, { after, revision, events, compactRevision }: ChangeBatch): void {
  if (after !== memory.revision || revision < after)
    throw errors.standbyRejected(
      `copied changes were not applied, because they lead from revision ${after} to ${revision}, and this cluster is at ${memory.revision}`,
    );
  let lowest = after + 1;
  for (const event of events) {
    const at = revisionOfEvent(event);
    if (event.kv === undefined || at < lowest || at > revision)
      throw errors.standbyRejected('copied changes were not applied, because they are not in revision order');
    lowest = at;
  }
  // Removing history needs the revision up to which the source had removed it, which comes with standbyLoaded.
  if (compactRevision > 0 && memory.registry.standby.phase === StandbyPhase.loading)
    throw errors.standbyRejected(
      `the source's compaction at revision ${compactRevision} cannot be applied before the first load is complete`,
    );
}

/** Invariant: afterwards every lease that a key refers to exists, so no key becomes permanent at promotion. */
function applyBatch(state: StandbyState, changes: ChangeBatch): void {
  const { memory } = state;
  const { leases, batch, registry } = memory;
  if (changes.users !== undefined) registry.users.copy(batch, changes.users);
  if (changes.limits !== undefined) registry.limits.copy(batch, changes.limits);
  if (changes.abandoned.length > 0) registry.abandoned.store(batch, changes.abandoned);
  for (const lease of changes.leases) copyLease(memory, lease);
  const listed = new Set(changes.leases.map(({ ID }) => ID));
  const touched = new Set(listed);
  const { events } = changes;
  const revisions = events.map(revisionOfEvent);
  for (let from = 0, to = 0; from < events.length; from = to) {
    const revision = revisions[from] as number;
    while (revisions[to] === revision) to++;
    const made = changesOf(memory, events.slice(from, to));
    for (const { kv, old } of made) {
      if (kv.lease !== 0n && leases.get(kv.lease) === undefined) copyLease(memory, { ID: kv.lease, ...ENDED_LEASE });
      touched.add(old?.kv.lease ?? 0n);
    }
    state.commit({ revision, changes: made });
  }
  memory.counters.revision = changes.revision;
  const unlisted = changes.hasAllLeases ? [...leases.all()].map(({ id }) => id).filter((id) => !listed.has(id)) : [];
  const ended = new Set([...changes.endedLeases, ...unlisted]);
  for (const id of new Set([...ended, ...touched])) {
    const lease = leases.get(id);
    if (lease === undefined || !(lease.revoking || ended.has(id))) continue;
    if (leases.keyCount(id) === 0) leases.revoke(batch, id);
    else leases.revoking(batch, lease);
  }
  compact(state, changes.compactRevision);
}

function copyLease({ leases, batch, appliedIndex }: Memory, lease: SnapshotLease): void {
  const { ID: id, ending, owner, ownerRevision } = lease;
  const ttl = ttlSecondsOf(lease);
  const known = leases.get(id);
  const isSame = known?.ttlSeconds === ttl && (known.owner?.name ?? '') === owner && (ending || !known.revoking);
  if (!isSame) {
    // The source may have granted the ID again. The keys stay attached until their own events arrive.
    const keys = leases.keys(id);
    if (known !== undefined) leases.revoke(batch, id);
    leases.grant(batch, id, ttl, appliedIndex + 1, ownerOf(owner, ownerRevision));
    for (const key of keys) leases.attach(id, toName(key));
  }
  const record = leases.get(id);
  if (ending && record !== undefined) leases.revoking(batch, record);
}

/**
 * Converts the events of one revision. They are renumbered, because each partition of the source numbers its own. Key
 * migrations matter only where the source has compacted the rest of the key's history, as in HistoryWriter.
 */
function changesOf(memory: Memory, events: readonly SnapshotChange[]): AnnouncedChange[] {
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
    const change: AnnouncedChange = { type, name, sub: changes.length, kv, old, prev: before?.kv, ...move };
    latest.set(name, change);
    changes.push(change);
  }
  return changes;
}
