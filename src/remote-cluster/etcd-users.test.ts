import { expect, it } from 'vitest';
import { AuthService } from '../../proto/gen/auth.js';
import { SnapshotHead } from '../../proto/gen/snapshot.js';
import { User, UserTable } from '../../proto/gen/users.js';
import { exportBlocks } from '../backup/etcd/fixture.js';
import { Code, errors, RpcError } from '../errors.js';
import type { EtcdClient } from './etcd-client.js';
import { EtcdUsers } from './etcd-users.js';

const root = { ...User.empty(), name: 'root', roles: ['root'] };

/** An etcd whose snapshots may come from a member that lags. */
function etcd(
  hasAuthStatus: boolean,
  state: { enabled: boolean; enabledInSnapshot: boolean; names: string[] },
): EtcdClient {
  const read = async (method: unknown): Promise<object> => {
    if (method === AuthService.authenticate) throw state.enabled ? errors.authFailed() : errors.authNotEnabled();
    if (method !== AuthService.authStatus) return { users: state.names, roles: [] };
    if (!hasAuthStatus) throw new RpcError(Code.unimplemented, 'unknown method');
    return { enabled: state.enabled, authRevision: 5 };
  };
  const snapshot = async () => {
    const users = { ...UserTable.empty(), revision: 5, enabled: state.enabledInSnapshot, users: [root] };
    const head = { ...SnapshotHead.empty(), revision: 1, compactRevision: -1, partitions: 1, users };
    const { file } = await exportBlocks([{ head, leases: [], events: [] }]);
    const readAt = async (at: number, length: number) => Buffer.from(file.subarray(at, at + length));
    return { path: 'etcd.db', size: file.length, read: readAt, close: async () => {} };
  };
  return { read, snapshot, connection: { environment: { nowMs: () => 0 } } } as unknown as EtcdClient;
}

it.for([true, false])('takes no table without a login from an etcd that has one; with AuthStatus: %s', async (has) => {
  const state = { enabled: true, enabledInSnapshot: false, names: ['root'] };
  const users = new EtcdUsers(etcd(has, state));
  const read = () => users.read(new AbortController().signal);
  await expect(read()).rejects.toThrow('etcd has a login, but the snapshot');
  state.enabledInSnapshot = true;
  expect((await read()).enabled).toBe(true);
  Object.assign(state, { enabled: false, enabledInSnapshot: false, names: ['anna', 'root'] });
  expect((await read()).enabled).toBe(false);
});
