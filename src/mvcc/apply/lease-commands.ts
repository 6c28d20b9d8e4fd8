// The commands that end leases, and those that spread them over partitions, as every replica applies them.

import { LeaseRevokeRequest } from '../../../proto/gen/rpc.js';
import { errors } from '../../errors.js';
import type { StateBatch } from '../../storage/types.js';
import { decodeLeaseIds, decodeLives, decodeRegistration } from '../format/command.js';
import { type LeaseTable, versionOf } from '../tables/lease-table.js';
import { type ApplyResult, type Command, CommandKind, type LeaseLife, type LeaseRecord } from '../types.js';
import { type Check, decodeCheck } from './authorization.js';

/** What the commands change. */
export interface LeaseState {
  readonly table: LeaseTable;
  batch(): StateBatch;
  /** Deletes all keys of this group that are attached to these leases, in one revision (0: the next one). */
  deleteKeysOf(ids: readonly bigint[], revision: number): void;
}

type Response = ApplyResult['response'];
const NONE: Response = { kind: 'none' };

/** Throws RpcError where the command is refused, having changed nothing. */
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
    case CommandKind.leaseExpire:
      expire(state, decodeLeaseIds(payload), revision);
      return NONE;
    case CommandKind.leaseExpireLives: {
      // F6: since this was proposed, the lease may have been revoked and its ID granted again.
      const alive = decodeLives(payload).filter((life) => state.table.isAlive(life));
      expire(state, idsOf(alive), revision);
      return NONE;
    }
    case CommandKind.leaseRegister: {
      const { partition, lives } = decodeRegistration(payload);
      for (const life of lives) state.table.register(state.batch(), partition, life);
      return NONE;
    }
    case CommandKind.leaseRevoking:
      for (const life of decodeLives(payload)) state.table.revoking(state.batch(), life);
      return NONE;
    case CommandKind.leaseForget:
      end(state, idsOf(decodeLives(payload).filter((life) => state.table.isEnding(life))), revision);
      return NONE;
    case CommandKind.leaseDrop:
      for (const life of decodeLives(payload)) {
        if (state.table.isEnding(life) && state.table.keys(life.id).length === 0) {
          state.table.revoke(state.batch(), life.id);
        }
      }
      return NONE;
    case CommandKind.leaseStub:
      for (const life of decodeLives(payload)) state.table.addStub(state.batch(), life);
      return NONE;
    default:
      // F3: in the log even where there is no stub; F6: without effect on another life's.
      endHere(state, [], decodeLives(payload), revision);
      return NONE;
  }
}

const idsOf = (lives: readonly LeaseLife[]): bigint[] => lives.map(({ id }) => id);

/** F3: a lease that other partitions hold keys with ends in steps, not by a single command. */
const endsInSteps = ({ partitions, revoking }: LeaseRecord): boolean => partitions.length > 0 || revoking;

function revoke(state: LeaseState, id: bigint, revision: number): Response {
  const lease = state.table.get(id);
  if (lease === undefined) throw errors.leaseNotFound();
  if (!endsInSteps(lease)) {
    end(state, [id], revision);
    return { kind: 'leaseRevoke', revoking: undefined };
  }
  state.table.revoking(state.batch(), lease);
  return { kind: 'leaseRevoke', revoking: lease };
}

function checkKeys({ table }: LeaseState, { id, permitted }: Check): void {
  if (table.keyOutside(id, permitted) !== undefined) throw errors.permissionDenied();
}

/** U7: the sender has closed the stubs of all partitions that the lease had at that version. */
function revokeChecked(state: LeaseState, check: Check, revision: number): Response {
  const lease = state.table.get(check.id);
  if (lease === undefined) throw errors.leaseNotFound();
  if (lease.incarnation !== check.incarnation || versionOf(lease) !== check.version) throw errors.leaseChanged();
  checkKeys(state, check);
  return revoke(state, check.id, revision);
}

/** Dense revisions: one a lease, as in etcd. From the sequencer there is one, for all. */
function expire(state: LeaseState, ids: readonly bigint[], revision: number): void {
  const atOnce: bigint[] = [];
  for (const id of ids) {
    const lease = state.table.get(id);
    if (lease === undefined) continue;
    // Registered after this was proposed.
    if (endsInSteps(lease)) state.table.revoking(state.batch(), lease);
    else if (revision > 0) atOnce.push(id);
    else end(state, [id], 0);
  }
  if (atOnce.length > 0) end(state, atOnce, revision);
}

function end(state: LeaseState, ids: readonly bigint[], revision: number): void {
  state.deleteKeysOf(ids, revision);
  for (const id of new Set(ids)) state.table.revoke(state.batch(), id);
}

/** By a transaction over all partitions that hold keys with them: here is the home, or a stub, or neither any more. */
export function endLeases(state: LeaseState, payload: Uint8Array, revision: number): void {
  const lives = decodeLives(payload);
  endHere(state, lives, lives, revision);
}

function endHere(state: LeaseState, own: readonly LeaseLife[], others: readonly LeaseLife[], revision: number): void {
  const leases = idsOf(own.filter((life) => state.table.isEnding(life)));
  const stubs = idsOf(others.filter((life) => state.table.hasStub(life)));
  state.deleteKeysOf([...leases, ...stubs], revision);
  for (const id of leases) state.table.revoke(state.batch(), id);
  for (const id of stubs) state.table.removeStub(state.batch(), id);
}
