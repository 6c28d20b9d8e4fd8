import { afterEach, expect, it, vi } from 'vitest';
import { Role, UserChange, type UserChangeInit } from '../../../proto/gen/users.js';
import { seeded } from '../../../test/support/fakes/scheduler.js';
import { seeds } from '../../../test/support/seeds.js';
import { errors, RpcError } from '../../errors.js';
import { limits } from '../../limits.js';
import type { GroupState } from '../../storage/storage-types.js';
import { ROOT, UserAction, UserTable } from './user-table.js';

const usual = { ...limits };
afterEach(() => {
  Object.assign(limits, usual);
  vi.restoreAllMocks();
});

const apply = (table: UserTable, change: UserChangeInit): void =>
  table.change(UserChange.decode(UserChange.encode(change)), true);

function flushed(table: UserTable): Uint8Array[] {
  const records: Uint8Array[] = [];
  table.write({ length: 0, put: (_, value) => void records.push(value), del() {} });
  return records;
}

it('a change encodes only its own role, and a flush writes the table once', () => {
  const table = new UserTable();
  const encode = vi.spyOn(Role, 'encodeTo');
  for (let n = 0; n < 100; n++) apply(table, { action: UserAction.addRole, role: `r${n}` });
  expect(encode).toHaveBeenCalledTimes(100);
  expect([flushed(table), flushed(table)]).toEqual([[table.encode()], []]);
});

it('after any changes and restarts, the limit applies to the exact size of the record', () => {
  for (const seed of seeds(20)) {
    const random = seeded(seed);
    const name = (): string => [ROOT, 'é', 'n'.repeat(120)][random.below(3)] as string;
    const table = new UserTable();
    let stored: Uint8Array | undefined;
    for (let step = 0; step < 200; step++) {
      const [action, key] = [1 + random.below(Object.keys(UserAction).length), Buffer.from(name())];
      try {
        apply(table, { action, user: name(), role: name(), password: name(), secret: key, permission: { key } });
      } catch (error) {
        if (!(error instanceof RpcError)) throw error;
      }
      if (random.below(3) === 0) stored = flushed(table)[0] ?? stored;
      if (random.below(30) === 0) table.load({ getSync: () => stored } as unknown as GroupState);
    }
    Object.assign(limits, { usersBytesMax: table.encode().length + 1 });
    expect(() => apply(table, { action: UserAction.addRole, role: 'xy' })).toThrow(errors.tooManyUsers().message);
    apply(table, { action: UserAction.addRole, role: 'x' });
    Object.assign(limits, usual);
  }
});
