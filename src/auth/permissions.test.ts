import { expect, it } from 'vitest';
import { Type as PermissionType } from '../../proto/gen/permission.js';
import { EMPTY } from '../../proto/wire.js';
import { KeyPermissions } from './permissions.js';

it('a permission grants the access of its type, and an unknown type grants none', () => {
  const key = Buffer.from('k');
  const { READ, WRITE, READWRITE } = PermissionType;
  const allowed = [READ, WRITE, READWRITE, 7 as PermissionType].map((permType) => {
    const rights = new KeyPermissions([{ name: 'r', permissions: [{ permType, key, rangeEnd: EMPTY }] }]);
    return [rights.allow('read', key, EMPTY), rights.allow('write', key, EMPTY)];
  });
  expect(allowed).toEqual([
    [true, false],
    [false, true],
    [true, true],
    [false, false],
  ]);
});
