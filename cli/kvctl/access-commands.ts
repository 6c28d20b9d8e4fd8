// Commands about users, roles and limits; see commands.ts.

import type { CommandSpec, GroupSpec } from './commands.js';
import { Flag, switchFlag } from './flag.js';

export const ACCESS_GROUPS: readonly GroupSpec[] = [
  { path: 'auth', summary: 'Enable or disable authentication', flags: [] },
  { path: 'limit', summary: 'Limits on what callers may ask for', flags: [] },
  { path: 'role', summary: 'Role related commands', flags: [] },
  { path: 'user', summary: 'User related commands', flags: [] },
];

const FROM_KEY_HELP = (verb: string): string =>
  `${verb} a permission of keys that are greater than or equal to the given key using byte compare`;
const INTERACTIVE = new Flag('interactive', 'bool', 'true', 'Read password from stdin instead of interactive terminal');

const auth = async () => import('./commands/auth.js');
const limit = async () => import('./commands/limit.js');
const role = async () => import('./commands/role.js');
const user = async () => import('./commands/user.js');

export const ACCESS_COMMANDS: readonly CommandSpec[] = [
  {
    path: 'auth disable',
    usage: 'auth disable [flags]',
    summary: 'Disables authentication',
    flags: [],
    load: async () => (await auth()).disable,
  },
  {
    path: 'auth enable',
    usage: 'auth enable [flags]',
    summary: 'Enables authentication',
    flags: [],
    load: async () => (await auth()).enable,
  },
  {
    path: 'auth status',
    usage: 'auth status [flags]',
    summary: 'Returns authentication status',
    flags: [],
    load: async () => (await auth()).status,
  },
  {
    path: 'limit delete',
    usage: 'limit delete <name> [flags]',
    summary: 'Deletes a limit',
    flags: [],
    load: async () => (await limit()).remove,
  },
  {
    path: 'limit get',
    usage: 'limit get <name> [flags]',
    summary: 'Shows a limit and its usage',
    flags: [],
    load: async () => (await limit()).get,
  },
  {
    path: 'limit list',
    usage: 'limit list [flags]',
    summary: 'Lists all limits and their usage',
    flags: [],
    load: async () => (await limit()).list,
  },
  {
    path: 'limit set',
    usage: 'limit set <name> <term=value> ... [flags]',
    summary: 'Adds a limit, or changes the one with that name',
    description: [
      'Terms say which requests it is for, and what it allows:',
      '',
      'user=NAME, address=IP      requests of this caller',
      'verb=VERB                  read, write, renew (of leases) or auth; without it reads and writes',
      'prefix=KEY                 requests that name such keys',
      'each=user, each=address    each of them has the rate by itself',
      'rate=N                     requests a second, at each member',
      'burst=N                    so many at once after a pause; without it as many as in a second',
      'keys=N, bytes=N, leases=N  so much may lie below the prefix, in the whole cluster',
      'history=N                  bytes of changes below the prefix since the last compaction',
      'watches=N                  so many watches of such keys, at each member',
      '',
      'For example,',
      '$ limit set everybody each=user rate=500',
      '$ limit set crawler user=crawler verb=read rate=100 burst=20',
      '$ limit set cells prefix=cells/ keys=10000 bytes=64MiB history=256MiB',
    ].join('\n'),
    flags: [],
    load: async () => (await limit()).set,
  },
  {
    path: 'role add',
    usage: 'role add <role name> [flags]',
    summary: 'Adds a new role',
    flags: [],
    load: async () => (await role()).add,
  },
  {
    path: 'role delete',
    usage: 'role delete <role name> [flags]',
    summary: 'Deletes a role',
    flags: [],
    load: async () => (await role()).remove,
  },
  {
    path: 'role get',
    usage: 'role get <role name> [flags]',
    summary: 'Gets detailed information of a role',
    flags: [],
    load: async () => (await role()).get,
  },
  {
    path: 'role grant-permission',
    usage: 'role grant-permission [options] <role name> <permission type> <key> [endkey] [flags]',
    summary: 'Grants a key to a role',
    flags: [switchFlag('from-key', FROM_KEY_HELP('grant')), switchFlag('prefix', 'grant a prefix permission')],
    load: async () => (await role()).grant,
  },
  {
    path: 'role list',
    usage: 'role list [flags]',
    summary: 'Lists all roles',
    flags: [],
    load: async () => (await role()).list,
  },
  {
    path: 'role revoke-permission',
    usage: 'role revoke-permission <role name> <key> [endkey] [flags]',
    summary: 'Revokes a key from a role',
    flags: [switchFlag('from-key', FROM_KEY_HELP('revoke')), switchFlag('prefix', 'revoke a prefix permission')],
    load: async () => (await role()).revoke,
  },
  {
    path: 'user add',
    usage: 'user add <user name or user:password> [options] [flags]',
    summary: 'Adds a new user',
    flags: [
      INTERACTIVE,
      new Flag('new-user-password', 'string', '', 'Supply password from the command line flag'),
      switchFlag('no-password', 'Create a user without password (CN based auth only)'),
    ],
    load: async () => (await user()).add,
  },
  {
    path: 'user delete',
    usage: 'user delete <user name> [flags]',
    summary: 'Deletes a user',
    flags: [],
    load: async () => (await user()).remove,
  },
  {
    path: 'user get',
    usage: 'user get <user name> [options] [flags]',
    summary: 'Gets detailed information of a user',
    flags: [switchFlag('detail', 'Show permissions of roles granted to the user')],
    load: async () => (await user()).get,
  },
  {
    path: 'user grant-role',
    usage: 'user grant-role <user name> <role name> [flags]',
    summary: 'Grants a role to a user',
    flags: [],
    load: async () => (await user()).grant,
  },
  {
    path: 'user list',
    usage: 'user list [flags]',
    summary: 'Lists all users',
    flags: [],
    load: async () => (await user()).list,
  },
  {
    path: 'user passwd',
    usage: 'user passwd <user name> [options] [flags]',
    summary: 'Changes password of user',
    flags: [
      new Flag('interactive', 'bool', 'true', 'If true, read password from stdin instead of interactive terminal'),
    ],
    load: async () => (await user()).passwd,
  },
  {
    path: 'user revoke-role',
    usage: 'user revoke-role <user name> <role name> [flags]',
    summary: 'Revokes a role from a user',
    flags: [],
    load: async () => (await user()).revoke,
  },
];
