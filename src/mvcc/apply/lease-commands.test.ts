import { describe, expect, it } from 'vitest';
import type { StateBatch } from '../../storage/storage-types.js';
import { encodeLeaseLives } from '../format/command.js';
import { CommandKind } from '../state-machine-types.js';
import { LeaseTable } from '../tables/lease-table.js';
import { type LeaseState, runLeaseCommand } from './lease-commands.js';

const batch = { put: () => {}, del: () => {} } as unknown as StateBatch;
const ID = 7n;
const PRESENT = 20;

function stateWith(partitions: readonly number[]): { state: LeaseState; table: LeaseTable; deleted: bigint[] } {
  const table = new LeaseTable();
  const deleted: bigint[] = [];
  table.grant(batch, ID, 5, PRESENT);
  for (const partition of partitions) table.register(batch, partition, { id: ID, grantIndex: PRESENT });
  const state = {
    table,
    awaitSweeps: () => {},
    refuses: () => false,
    batch: () => batch,
    deleteKeysOf: (ids: readonly bigint[]) => void deleted.push(...ids),
  };
  return { state, table, deleted };
}

function expire(state: LeaseState, grantIndex: number, revision = 0): void {
  const payload = encodeLeaseLives([{ id: ID, grantIndex }]);
  runLeaseCommand(state, { kind: CommandKind.leaseExpireLives, origin: 1n, request: 1, revision, payload });
}

describe('lease expiry', () => {
  it.each([0, 99])('deletes the lease and its keys (revision %i)', (revision) => {
    const { state, table, deleted } = stateWith([]);
    expire(state, PRESENT, revision);
    expect(table.get(ID)).toBeUndefined();
    expect(deleted).toEqual([ID]);
  });

  it.each([0, 99])('does not affect a later lease with the same ID (revision %i)', (revision) => {
    const { state, table, deleted } = stateWith([]);
    expire(state, PRESENT - 1, revision);
    expect(table.get(ID)).toMatchObject({ grantIndex: PRESENT, revoking: false });
    expect(deleted).toEqual([]);
  });

  it('only starts the revocation if another partition has registered since it was proposed', () => {
    const { state, table, deleted } = stateWith([3]);
    expire(state, PRESENT, 99);
    expect(table.get(ID)).toMatchObject({ revoking: true });
    expect(deleted).toEqual([]);
  });

  it('finds the lease by ID alone in a log entry of an earlier release', () => {
    const { state, table } = stateWith([]);
    const payload = Buffer.alloc(8);
    payload.writeBigInt64LE(ID);
    runLeaseCommand(state, { kind: CommandKind.leaseExpire, origin: 1n, request: 1, revision: 0, payload });
    expect(table.get(ID)).toBeUndefined();
  });
});
