// Applies the commands with which a standby cluster copies its source (docs/design/standby.md). Each is checked
// against the replicated position before it changes anything.

import type { ChangeBatch } from '../../../proto/gen/changes.js';
import { RoutingTable } from '../../../proto/gen/routing.js';
import { StandbyDelivery, StandbyRole } from '../../../proto/gen/standby_log.js';
import { errors, invariant } from '../../errors.js';
import { standbyRefuses } from '../format/command-table.js';
import {
  addToChecksum,
  decodePart,
  decodePiece,
  decodeSource,
  decodeStep,
  decodeSuccession,
  revisionOfEvent,
  successionOfPromotion,
} from '../format/standby-commands.js';
import type { Memory } from '../state/memory.js';
import { type Command, CommandKind } from '../state-machine-types.js';
import { StandbyPhase } from '../tables/standby-table.js';
import { applyBatch, type Commit } from './standby-batch.js';

/** The state that standby commands change. */
export interface StandbyState {
  readonly memory: Memory;
  /** The cluster has several groups, so the compaction revision may be above this group's revision. */
  readonly sequenced: boolean;
  readonly commit: Commit;
  compact(revision: number): void;
}

/** Whether a command could make a standby differ from its source. */
export function isRefusedByStandby(
  { kind, payload }: Command,
  { memory, sequenced }: Pick<StandbyState, 'memory' | 'sequenced'>,
): boolean {
  const { standby, routing } = memory.registry;
  const hasRole = standby.role.since > 0;
  // Y5: the revisions above the bound are the source's.
  if (kind === CommandKind.raiseBound) return hasRole;
  if (kind !== CommandKind.route) return standbyRefuses(kind);
  const { plannedOn, numbering } = RoutingTable.decode(payload);
  // Y4: only batches change the routing. A partition may still receive a table from before a demotion.
  if (hasRole && sequenced) return plannedOn !== undefined;
  // Rules move no keys while there is one partition. A split first hands the revisions over to the sequencer.
  return numbering !== routing.table.numbering;
}

export const isStandbyCommand = (kind: CommandKind): boolean => kind in COMMANDS;

const COMMANDS: Readonly<Record<number, (state: StandbyState, payload: Uint8Array, kind: CommandKind) => void>> = {
  [CommandKind.standbyBegin]: begin,
  [CommandKind.standbyChanges]: takePiece,
  [CommandKind.standbyLoaded]: takeStep,
  [CommandKind.standbyPromote]: takeStep,
  [CommandKind.standbyRole]: takeRole,
  [CommandKind.standbyStage]: stage,
  [CommandKind.standbyDeliver]: takeDelivery,
};

/** Applies a standby command. If it is rejected, throws RpcError and changes nothing. */
export function runStandbyCommand(state: StandbyState, { kind, payload }: Command): void {
  COMMANDS[kind]?.(state, payload, kind);
}

function takeRole(state: StandbyState, payload: Uint8Array): void {
  const { counters, batch, leases, idempotency, appliedIndex, registry } = state.memory;
  const { standby } = registry;
  const role = StandbyRole.decode(Buffer.from(payload));
  const succession = decodeSuccession(role.succession);
  if (role.number <= standby.role.number) return;
  if (role.since === standby.role.since) return standby.takeRole(batch, role, {});
  const phase = role.phase as StandbyPhase;
  if (role.delivery !== undefined) deliver(state, role.delivery);
  counters.revisionBound = Math.max(counters.revisionBound, role.bound);
  counters.revision = Math.max(counters.revision, role.revision);
  counters.removedRevision = Math.max(counters.removedRevision, role.removedRevision);
  compact(state, role.compactRevision);
  if (role.abandoned !== undefined) registry.abandoned.add(batch, role.abandoned);
  // G5: another load discards writes.
  if (phase === StandbyPhase.loading) idempotency.forget(appliedIndex);
  // F8: the other cluster may have renewed the leases.
  for (const lease of leases.all())
    if (lease.checkpoint?.remainingMs) leases.checkpoint(batch, { ...lease, remainingMs: 0, version: 0 });
  standby.succeed(batch, succession);
  const { sourceClusterId: source, sourceIncarnationId: incarnation } = role;
  standby.takeRole(batch, role, { phase, step: standby.step + 1, ...(source !== 0n && { source, incarnation }) });
}

function stage({ memory }: StandbyState, payload: Uint8Array): void {
  const { standby } = memory.registry;
  checkStep(memory, standby.step);
  if (!standby.part.stage(memory.batch, payload))
    throw errors.standbyRejected('copied changes were not staged, because another leader has replaced them');
}

function takeDelivery(state: StandbyState, payload: Uint8Array): void {
  checkStep(state.memory, state.memory.registry.standby.step);
  deliver(state, StandbyDelivery.decode(Buffer.from(payload)));
}

function deliver(state: StandbyState, delivery: StandbyDelivery): void {
  const { decided, fence, route, compactRevision, revision } = delivery;
  const { memory } = state;
  const { standby, routing } = memory.registry;
  const staged = decided && standby.part.of(decided);
  if (staged !== undefined) {
    const part = decodePart(staged);
    invariant(part.after >= memory.revision, 'a partition of a standby is ahead of a decided batch');
    applyBatch(memory, part, state.commit);
    standby.part.drop(memory.batch);
  }
  memory.counters.revision = Math.max(memory.revision, revision);
  if (fence !== undefined) standby.part.fence(memory.batch, fence);
  compact(state, compactRevision);
  if (route !== undefined) routing.change(memory.batch, route);
}

/** Changes the phase below cluster version 9. */
function takeStep(state: StandbyState, payload: Uint8Array, kind: CommandKind): void {
  const { memory } = state;
  const { counters, batch } = memory;
  const { standby } = memory.registry;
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
function begin({ memory, sequenced }: StandbyState, payload: Uint8Array): void {
  const { registry, revision, leases, batch } = memory;
  const { standby, users, limits, routing } = registry;
  const { source, incarnation, replaces } = decodeSource(payload);
  if (standby.phase === StandbyPhase.none) {
    // A sequencer has already reserved revisions.
    if (sequenced && !routing.numbersItself)
      throw errors.standbyRejected("a standby takes its source's partitions; create it with --partitions auto or 1");
    if (revision > 1 || leases.size > 0 || users.revision > 1 || limits.revision > 0) throw errors.standbyHasData();
    return standby.advance(batch, { phase: StandbyPhase.loading, source, incarnation });
  }
  if (!standby.isReadOnly || source === 0n) return;
  if (![0n, source].includes(standby.source))
    throw errors.standbyDiverged(
      `this cluster is a standby of cluster ${standby.source.toString(16)}, but its source's URLs lead to cluster ${source.toString(16)}`,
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
  const changes = decodePart(Buffer.concat([...earlier.map((one) => decodePiece(one).bytes), piece.bytes]));
  checkBatch(state, changes);
  applyBatch(memory, changes, state.commit);
  compact(state, changes.compactRevision);
  const loaded = standby.phase === StandbyPhase.loading ? changes.events : [];
  const checksum = loaded.reduce(addToChecksum, (standby.checksum + changes.checksum) >>> 0);
  // Y1: this decides the parts that the other partitions have staged.
  if (changes.name !== undefined) standby.part.fence(memory.batch, changes.name);
  if (changes.route !== undefined) memory.registry.routing.change(memory.batch, changes.route);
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
