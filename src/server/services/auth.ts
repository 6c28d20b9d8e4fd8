// etcdserverpb.Auth: users, roles, permissions, and password logins that issue tokens.

import { type AuthRoleGrantPermissionRequest, AuthService, type AuthUserAddRequest } from '../../../proto/gen/auth.js';
import { Type } from '../../../proto/gen/permission.js';
import type { UserChangeInit } from '../../../proto/gen/users.js';
import type { MethodDescriptor } from '../../../proto/wire.js';
import { errors } from '../../errors.js';
import { ROOT, UserAction } from '../../mvcc/tables/user-table.js';
import type { CallContext, RpcMethod } from '../../rpc/handlers.js';
import type { Api } from '../api.js';
import { callSignal } from '../streams.js';

/** Sorts names bytewise, as etcd does. */
const sorted = (names: Iterable<string>): string[] =>
  [...names].sort((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b)));

/** What the root role may do, whatever it was granted. etcd lists it since 3.5. */
const ALL_KEYS = { permType: Type.READWRITE, key: new Uint8Array(), rangeEnd: Uint8Array.of(0) };

type Change = Omit<UserChangeInit, 'action'>;

export function createAuthMethods({ interceptor, answers, services }: Api): RpcMethod[] {
  const { auth } = services;
  const done = () => ({ header: answers.headerNow() });
  /**
   * Reads the user table, then authorizes the caller again, because its permissions may have changed during the read.
   */
  const read = async (context: CallContext) => {
    const table = await auth.read();
    auth.reauthorize(context);
    return table;
  };
  /** Creates an RPC that changes users or roles. */
  const change = <Req, ReqInit, Res>(
    method: MethodDescriptor<Req, ReqInit, Res, ReturnType<typeof done>>,
    action: UserAction,
    changeOf: (request: Req) => Change | Promise<Change>,
  ): RpcMethod =>
    interceptor.unary(method, async (request, context) => {
      await auth.change(
        action,
        await changeOf(request),
        () => interceptor.tookEffect(context),
        auth.requesterOf(context),
      );
      return done();
    });
  /** Returns the password hash. An empty name is rejected first, to avoid hashing for a request that will fail. */
  const passwordOf = ({ name, password, hashedPassword, options }: AuthUserAddRequest): Promise<string> | string => {
    if (name === '') throw errors.userEmpty();
    return options?.noPassword === true ? '' : auth.hashOf({ password, hashedPassword });
  };
  const permissionOf = ({ perm }: AuthRoleGrantPermissionRequest) => {
    if (perm === undefined) throw errors.permissionNotGiven();
    return perm;
  };
  return [
    interceptor.unary(AuthService.authEnable, async (_, context) => {
      await auth.enable(auth.requesterOf(context));
      return done();
    }),
    change(AuthService.authDisable, UserAction.disable, () => ({})),
    interceptor.unary(AuthService.authStatus, async () => {
      const { enabled, revision } = await auth.read();
      return { ...done(), enabled, authRevision: revision };
    }),
    interceptor.unary(AuthService.authenticate, async ({ name, password }, context) => {
      const caller = callSignal(context);
      const token = await auth.authenticate(name, password, () => !caller.aborted);
      return { ...done(), token };
    }),
    change(AuthService.userAdd, UserAction.addUser, async (request) => ({
      user: request.name,
      password: await passwordOf(request),
    })),
    interceptor.unary(AuthService.userGet, async ({ name }, context) => {
      const user = (await read(context)).users.get(name);
      if (user === undefined) throw errors.userNotFound();
      return { ...done(), roles: user.roles };
    }),
    interceptor.unary(AuthService.userList, async (_, context) => {
      const { users } = await read(context);
      return { ...done(), users: sorted(users.keys()) };
    }),
    change(AuthService.userDelete, UserAction.deleteUser, ({ name }) => ({ user: name })),
    change(AuthService.userChangePassword, UserAction.changePassword, async (request) => ({
      user: request.name,
      password: await auth.hashFor(request),
    })),
    change(AuthService.userGrantRole, UserAction.grantRole, ({ user, role }) => ({ user, role })),
    change(AuthService.userRevokeRole, UserAction.revokeRole, ({ name, role }) => ({ user: name, role })),
    change(AuthService.roleAdd, UserAction.addRole, ({ name }) => ({ role: name })),
    interceptor.unary(AuthService.roleGet, async ({ role: name }, context) => {
      const role = (await read(context)).roles.get(name);
      if (role === undefined) throw errors.roleNotFound();
      return { ...done(), perm: name === ROOT ? [ALL_KEYS] : role.permissions };
    }),
    interceptor.unary(AuthService.roleList, async (_, context) => {
      const { roles } = await read(context);
      return { ...done(), roles: sorted(roles.keys()) };
    }),
    change(AuthService.roleDelete, UserAction.deleteRole, ({ role }) => ({ role })),
    change(AuthService.roleGrantPermission, UserAction.grantPermission, (request) => ({
      role: request.name,
      permission: permissionOf(request),
    })),
    change(AuthService.roleRevokePermission, UserAction.revokePermission, ({ role, key, rangeEnd }) => ({
      role,
      permission: { key, rangeEnd },
    })),
  ];
}
