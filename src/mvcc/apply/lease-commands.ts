// Applies the commands that revoke or expire leases, and those that extend leases to other partitions.

import { LeaseRevokeRequest } from '../../../proto/gen/rpc.js';
import type { TxnOutcome } from '../../../proto/gen/txn.js';
import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import type { StateBatch } from '../../storage/storage-types.js';
import { decodeLeaseIds, decodeLeaseLives, decodeRegistration } from '../format/command.js';
import { decodeCheckpoints } from '../format/lease-checkpoints.js';
import {
  type ApplyResult,
  type Command,
  CommandKind,
  type LeaseLife,
  type LeaseRecord,
} from '../state-machine-types.js';
import { type LeaseTable, versionOf } from '../tables/lease-table.js';
import { type Check, decodeCheck } from './authorization.js';

/** The state that lease commands change. */
export interface LeaseState {
  readonly table: LeaseTable;
  batch(): StateBatch;
  /** Whether the ID belongs to another partition, or is reserved for one (F10). */
  refuses(id: bigint): boolean;
  /** Must be called, before anything is changed, by a command that examines the lease's keys or reuses its ID. */
  awaitSweeps(id: bigint): void;
  /** Deletes all keys of this group that are attached to these leases, in one revision (0: the next one). */
  deleteKeysOf(ids: readonly bigint[], revision: number): void;
}

type Response = ApplyResult['response'];
const NONE: Response = { kind: 'none' };

/** Applies a lease command. If it is rejected, throws RpcError and changes nothing. */
export function runLeaseCommand(state: LeaseState, { kind, payload, revision }: Command): Response {
  switch (kind) {
    case CommandKind.leaseRevoke:
      return revoke(state, LeaseRevokeRequest.decode(payload).ID, revision);
    case CommandKind.leaseRevokeChecked:
      return revokeChecked(state, decodeCheck(payload), revision);
    case CommandKind.leaseCloseStub: {
      const check = decodeCheck(payload);
      if (!state.table.hasStub(check)) throw errors.leaseNotFound();
      checkKeys(state, check);
      state.table.closeStub(state.batch(), check, check.version);
      return NONE;
    }
    case CommandKind.leaseRaiseVersion:
      state.table.raiseVersion(state.batch(), decodeCheck(payload));
      return NONE;
    case CommandKind.leaseReopenStub: {
      const check = decodeCheck(payload);
      state.table.reopenStub(state.batch(), check, check.version);
      return NONE;
    }
    case CommandKind.leaseCheckpoint:
      for (const change of decodeCheckpoints(payload)) state.table.checkpoint(state.batch(), change);
      return NONE;
    case CommandKind.leaseExpire:
      expire(state, decodeLeaseIds(payload), revision);
      return NONE;
    case CommandKind.leaseExpireLives: {
      // F6: since this was proposed, the lease may have been revoked and its ID granted again.
      const alive = decodeLeaseLives(payload).filter((life) => state.table.isAlive(life));
      expire(state, idsOf(alive), revision);
      return NONE;
    }
    case CommandKind.leaseRegister: {
      const { partition, lives } = decodeRegistration(payload);
      for (const life of lives) state.table.register(state.batch(), partition, life);
      return NONE;
    }
    case CommandKind.leaseRevoking:
      for (const life of decodeLeaseLives(payload)) state.table.revoking(state.batch(), life);
      return NONE;
    case CommandKind.leaseForget:
      end(state, endingIn(state, payload), revision);
      return NONE;
    case CommandKind.leaseDeleteKeys:
      deleteKeys(state, endingIn(state, payload), revision);
      return NONE;
    case CommandKind.leaseDrop:
      for (const life of sweptIn(state, payload)) {
        if (state.table.isEnding(life) && state.table.keyCount(life.id) === 0) {
          state.table.revoke(state.batch(), life.id);
        }
      }
      return NONE;
    case CommandKind.leaseStub:
      for (const life of sweptIn(state, payload)) state.table.addStub(state.batch(), life);
      return NONE;
    default:
      // leaseCut deletes the stubs of leases that are stored in another partition, and their keys here. There may be no
      // stub (F3), and the stub of another grant of the same ID is left alone (F6).
      endHere(state, [], decodeLeaseLives(payload), revision);
      return NONE;
  }
}

const idsOf = (lives: readonly LeaseLife[]): bigint[] => lives.map(({ id }) => id);

function sweptIn(state: LeaseState, payload: Uint8Array): LeaseLife[] {
  const lives = decodeLeaseLives(payload);
  for (const { id } of lives) state.awaitSweeps(id);
  return lives;
}

const endingIn = ({ table }: LeaseState, payload: Uint8Array): bigint[] =>
  idsOf(decodeLeaseLives(payload).filter((life) => table.isEnding(life)));

/** F3: a lease that may have keys in other partitions is revoked in several steps, not by a single command. */
const needsStagedRevocation = ({ partitions, revoking }: LeaseRecord): boolean => partitions.length > 0 || revoking;

function revoke(state: LeaseState, id: bigint, revision: number): Response {
  const lease = state.table.get(id);
  if (lease === undefined) throw state.refuses(id) ? errors.misrouted() : errors.leaseNotFound();
  if (!needsStagedRevocation(lease)) {
    end(state, [id], revision);
    return { kind: 'leaseRevoke', revoking: undefined };
  }
  state.table.revoking(state.batch(), lease);
  return { kind: 'leaseRevoke', revoking: lease };
}

function checkKeys({ table, awaitSweeps }: LeaseState, { id, permitted }: Check): void {
  if (table.keyOutside(id, permitted) === undefined) return;
  awaitSweeps(id);
  throw errors.permissionDenied();
}

/**
 * Revokes a lease if its version is still `check.version` and the caller may write its keys here. The sender has
 * already had the other partitions check their keys and stop accepting new ones, as of that version (U7).
 */
function revokeChecked(state: LeaseState, check: Check, revision: number): Response {
  const lease = state.table.get(check.id);
  if (lease === undefined) throw state.refuses(check.id) ? errors.misrouted() : errors.leaseNotFound();
  if (lease.grantIndex !== check.grantIndex || versionOf(lease) !== check.version) throw errors.leaseChanged();
  checkKeys(state, check);
  return revoke(state, check.id, revision);
}

/**
 * Expires leases. Without a sequencer (`revision` is 0) each lease takes its own revision, as in etcd. Otherwise all
 * share `revision`, so a leader logs each lease that has keys by itself.
 */
function expire(state: LeaseState, ids: readonly bigint[], revision: number): void {
  awaitIfLarge(state, ids);
  const atOnce: bigint[] = [];
  for (const id of ids) {
    const lease = state.table.get(id);
    if (lease === undefined) continue;
    // Since this expiry was proposed, another partition may have registered to hold keys of the lease. Then only start
    // the revocation.
    if (needsStagedRevocation(lease)) state.table.revoking(state.batch(), lease);
    else if (revision > 0) atOnce.push(id);
    else end(state, [id], 0);
  }
  end(state, atOnce, revision);
}

/** Keys that an unswept range deletion has deleted would be looked up and detached one by one, in one event-loop tick. */
function awaitIfLarge({ table, awaitSweeps }: LeaseState, ids: readonly bigint[]): void {
  if (ids.reduce((sum, id) => sum + table.keyCount(id), 0) <= limits.massDeletionKeys) return;
  for (const id of ids) awaitSweeps(id);
}

function deleteKeys(state: LeaseState, ids: readonly bigint[], revision: number): void {
  awaitIfLarge(state, ids);
  state.deleteKeysOf(ids, revision);
}

function end(state: LeaseState, ids: readonly bigint[], revision: number): void {
  deleteKeys(state, ids, revision);
  for (const id of new Set(ids)) state.table.revoke(state.batch(), id);
}

/**
 * Deletes leases and their keys as part of a transaction across all partitions that hold such keys. This group may
 * store the lease itself, have a stub (a record of a lease stored elsewhere), or no longer have either.
 */
export function endLeases(state: LeaseState, outcome: TxnOutcome, last: number): void {
  const lives = decodeLeaseLives(outcome.leases);
  if (!outcome.hasLeaseRevisions) return endHere(state, lives, lives, last);
  awaitIfLarge(state, idsOf(lives));
  const first = last - earlierLeaseRevisions(outcome);
  for (const [i, life] of lives.entries()) endHere(state, [life], [life], first + i);
}

/** The number of revisions before a transaction's last one that its leases take. */
export const earlierLeaseRevisions = ({ leases, hasLeaseRevisions }: TxnOutcome): number =>
  hasLeaseRevisions ? decodeLeaseLives(leases).length - 1 : 0;

function endHere(state: LeaseState, own: readonly LeaseLife[], others: readonly LeaseLife[], revision: number): void {
  const leases = idsOf(own.filter((life) => state.table.isEnding(life)));
  const stubs = idsOf(others.filter((life) => state.table.hasStub(life)));
  deleteKeys(state, [...leases, ...stubs], revision);
  for (const id of leases) state.table.revoke(state.batch(), id);
  for (const id of stubs) state.table.removeStub(state.batch(), id);
}
