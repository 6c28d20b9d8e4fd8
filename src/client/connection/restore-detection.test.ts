import { setImmediate } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { KVService, type RangeRequestInit } from '../../../proto/gen/rpc.js';
import type { OwnConnection } from './connection.js';
import { detectingRestores } from './restore-detection.js';

it.each([
  ['is no rollback', 5, false],
  ['does not hide a rollback', 4, true],
])('a key buffer that the caller changes before the response %s', async (_, modRevision, isOver) => {
  const endpoint = { changes: 0 };
  // A cluster at revision 5 that has only the key "a".
  const unary = async (_method: unknown, { key }: RangeRequestInit, _kind: unknown, { route = {} }) => {
    Object.assign(route, { endpoint });
    return { clusterId: 0n, header: { revision: 5 }, kvs: String(key) === 'a' ? [{ modRevision }] : [] };
  };
  const connection = detectingRestores({ unary } as unknown as OwnConnection, { endpoints: [] });
  const { binding } = connection;
  binding?.onEnd('sessions', () => {});
  const key = Buffer.from('a');
  const put = connection.unary(KVService.put, { key }, 'once');
  key.write('b');
  await put;
  endpoint.changes++;
  await connection.unary(KVService.range, { key }, 'read');
  await setImmediate();
  expect(binding?.isOver).toBe(isOver);
});
