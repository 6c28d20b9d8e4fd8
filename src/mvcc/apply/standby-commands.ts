// Applies the commands with which a standby cluster copies its source (docs/design/standby.md). Each is checked against
// the replicated position before it changes anything.

import { ChangeBatch } from '../../../proto/gen/changes.js';
import { EventType, type KeyValue } from '../../../proto/gen/kv.js';
import type { SnapshotChange, SnapshotLease } from '../../../proto/gen/snapshot.js';
import { toName } from '../../bytes.js';
import { errors } from '../../errors.js';
import type { AnnouncedChange, WriteTxn } from '../eval/write-txn.js';
import { isNumbered } from '../format/command.js';
import { decodePiece, decodeSource, decodeStep } from '../format/standby-commands.js';
import type { Memory } from '../state/memory.js';
import { type Command, CommandKind, own, ownerOf } from '../state-machine-types.js';
import { StandbyPhase } from '../tables/standby-table.js';

/** The state that standby commands change. */
export interface StandbyState {
  readonly memory: Memory;
  /** Makes the changes of one revision visible to reads and watchers. */
  commit(txn: Pick<WriteTxn, 'revision' | 'changes'>): void;
  compact(revision: number): void;
}

const ALSO_REFUSED: ReadonlySet<CommandKind> = new Set([
  CommandKind.compact,
  CommandKind.leaseGrant,
  CommandKind.leaseGrantExact,
  CommandKind.leaseGrantOwned,
  CommandKind.leaseRevoking,
  CommandKind.leaseDrop,
  CommandKind.changeUsers,
  CommandKind.changeLimits,
  CommandKind.route,
  CommandKind.txnPrepare,
]);

/** Whether a command could make a standby differ from its source. */
export const isRefusedByStandby = (kind: CommandKind): boolean => isNumbered(kind) || ALSO_REFUSED.has(kind);

/** Applies a standby command. If it is rejected, throws RpcError and changes nothing. */
export function runStandbyCommand(state: StandbyState, { kind, payload }: Command): void {
  const { memory } = state;
  const { counters, batch } = memory;
  const { standby } = memory.registry;
  if (kind === CommandKind.standbyBegin) return begin(memory, decodeSource(payload));
  if (kind === CommandKind.standbyChanges) return takePiece(state, payload);
  if (kind === CommandKind.standbyPromote && standby.phase === StandbyPhase.promoted) return;
  const { step, revision } = decodeStep(payload);
  checkStep(memory, step);
  if (kind === CommandKind.standbyLoaded) {
    if (standby.phase !== StandbyPhase.loading) return;
    counters.removedRevision = revision;
    return standby.advance(batch, { phase: StandbyPhase.following });
  }
  if (standby.phase === StandbyPhase.loading) throw errors.standbyRejected('the first load is not complete');
  counters.revision = Math.max(counters.revision, revision);
  standby.advance(batch, { phase: StandbyPhase.promoted });
}

function begin({ registry, revision, leases, batch }: Memory, source: bigint): void {
  const { standby, users, limits } = registry;
  if (standby.phase === StandbyPhase.none) {
    if (revision > 1 || leases.size > 0 || users.revision > 1 || limits.revision > 0)
      throw errors.standbyRejected('this cluster has data of its own; start a new, empty cluster');
    standby.advance(batch, { phase: StandbyPhase.loading, source });
  } else if (standby.isReadOnly && standby.source !== source) {
    throw errors.standbyRejected(`it follows cluster ${standby.source.toString(16)}, not ${source.toString(16)}`);
  }
}

function checkStep({ registry: { standby } }: Memory, step: number): void {
  if (!standby.isReadOnly) throw errors.standbyRejected('this cluster is not a standby, or has been promoted');
  if (step !== standby.step) throw errors.standbyRejected(`expected step ${standby.step}, got ${step}`);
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
    throw errors.standbyRejected('a piece of a batch is out of order');
  if (piece.index + 1 < piece.count) {
    if (piece.index === 0) standby.dropPieces(memory.batch);
    return standby.stage(memory.batch, payload);
  }
  const changes = ChangeBatch.decode(Buffer.concat([...earlier.map((one) => decodePiece(one).bytes), piece.bytes]));
  checkBatch(memory, changes);
  applyBatch(state, changes);
  standby.advance(memory.batch, { step: piece.step + 1 });
}

function checkBatch(memory: Memory, { after, revision, events, compactRevision }: ChangeBatch): void {
  if (after !== memory.revision || revision < after)
    throw errors.standbyRejected(`it is at revision ${memory.revision}, but the changes are ${after} to ${revision}`);
  let lowest = after + 1;
  for (const { kv, came } of events) {
    if (kv === undefined || came > 0 || kv.modRevision < lowest || kv.modRevision > revision)
      throw errors.standbyRejected('a batch has a key migration, or events that are not in revision order');
    lowest = kv.modRevision;
  }
  // Removing history needs the revision up to which the source had removed it, which comes with standbyLoaded.
  if (compactRevision > (memory.registry.standby.phase === StandbyPhase.loading ? 0 : revision))
    throw errors.standbyRejected(`it cannot compact revision ${compactRevision} yet`);
}

function applyBatch(state: StandbyState, changes: ChangeBatch): void {
  const { memory } = state;
  const { leases, batch } = memory;
  for (const lease of changes.leases) copyLease(memory, lease);
  const { events } = changes;
  for (let from = 0, to = 0; from < events.length; from = to) {
    const revision = events[from]?.kv?.modRevision as number;
    while (events[to]?.kv?.modRevision === revision) to++;
    state.commit({ revision, changes: changesOf(memory, events.slice(from, to)) });
  }
  memory.counters.revision = changes.revision;
  memory.registry.times.follow(batch, changes);
  const listed = new Set(changes.leases.map(({ ID }) => ID));
  const unlisted = changes.hasAllLeases ? [...leases.all()].map(({ id }) => id).filter((id) => !listed.has(id)) : [];
  for (const id of [...changes.endedLeases, ...unlisted]) if (leases.get(id) !== undefined) leases.revoke(batch, id);
  if (changes.compactRevision > Math.max(0, memory.compactRevision)) state.compact(changes.compactRevision);
}

function copyLease({ leases, batch, appliedIndex }: Memory, lease: SnapshotLease): void {
  const { ID: id, ttl, ending, owner, ownerRevision } = lease;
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

/** Converts the events of one revision. They are renumbered, because each partition of the source numbers its own. */
function changesOf(memory: Memory, events: readonly SnapshotChange[]): AnnouncedChange[] {
  const latest = new Map<string, AnnouncedChange>();
  return events.map((event, sub) => {
    const given = event.kv as KeyValue;
    const kv = { ...given, key: own(given.key), value: own(given.value) };
    const name = toName(kv.key);
    const earlier = latest.get(name);
    const old = earlier === undefined ? memory.current(name) : earlier.type === 'put' ? earlier : null;
    const type = event.type === EventType.DELETE ? 'delete' : 'put';
    const change: AnnouncedChange = { type, name, sub, kv, old, prev: earlier === undefined ? old?.kv : earlier.prev };
    latest.set(name, change);
    return change;
  });
}
