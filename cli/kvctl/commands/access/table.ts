// Help and flags of the commands for authentication, users, roles and limits.

import { atLeast, exactly, none, usingOnly } from '../../syntax/arguments.js';
import type { CommandSpec, GroupSpec } from '../../syntax/command-spec.js';
import { Flag, switchFlag } from '../../syntax/flag.js';

export const ACCESS_GROUPS: readonly GroupSpec[] = [
  { path: 'auth', summary: 'Turns logins and permission checks on or off', flags: [] },
  { path: 'limit', summary: 'Manages rate limits and prefix quotas', flags: [] },
  { path: 'role', summary: 'Manages roles, which are named sets of permissions', flags: [] },
  { path: 'user', summary: 'Manages users, their passwords and their roles', flags: [] },
];

const RANGE_FLAGS = [
  switchFlag('from-key', 'the permission covers <key> and every key that sorts after it'),
  switchFlag('prefix', 'the permission covers every key that starts with <key>'),
];
const INTERACTIVE = new Flag(
  'interactive',
  'bool',
  'true',
  'false: do not prompt; standard input is the password, which must be one word',
);

const auth = async () => import('./auth.js');
const limit = async () => import('./limit.js');
const role = async () => import('./role.js');
const user = async () => import('./user.js');

export const ACCESS_COMMANDS: readonly CommandSpec[] = [
  {
    path: 'auth disable',
    usage: 'auth disable [flags]',
    args: none('auth disable command does not accept any arguments'),
    summary: 'Lets every client do everything without a login',
    examples: ['kvctl auth disable --user=root'],
    flags: [],
    load: async () => (await auth()).disable,
  },
  {
    path: 'auth enable',
    usage: 'auth enable [flags]',
    args: none('auth enable command does not accept any arguments'),
    summary: 'Starts checking logins and permissions; the user root must exist',
    examples: ['kvctl user add root && kvctl auth enable'],
    flags: [],
    load: async () => (await auth()).enable,
  },
  {
    path: 'auth status',
    usage: 'auth status [flags]',
    args: none('auth status command does not accept any arguments'),
    summary: 'Shows whether logins are required',
    flags: [],
    load: async () => (await auth()).status,
  },
  {
    path: 'limit delete',
    usage: 'limit delete <name> [flags]',
    args: exactly(1, 'limit delete needs one argument: the name of the limit'),
    summary: 'Deletes a limit',
    flags: [],
    load: async () => (await limit()).remove,
  },
  {
    path: 'limit get',
    usage: 'limit get <name> [flags]',
    args: exactly(1, 'limit get needs one argument: the name of the limit'),
    summary: 'Shows a limit and its usage',
    flags: [],
    load: async () => (await limit()).get,
  },
  {
    path: 'limit list',
    usage: 'limit list [flags]',
    args: none('limit list accepts no arguments'),
    summary: 'Lists all limits and their usage',
    flags: [],
    load: async () => (await limit()).list,
  },
  {
    path: 'limit set',
    usage: 'limit set <name> <term=value> ... [flags]',
    args: atLeast(2, "limit set needs a name and terms, as in 'limit set crawler user=crawler verb=read rate=100'"),
    summary: 'Creates a limit, or replaces the one with that name',
    examples: [
      'kvctl limit set everybody each=user rate=500',
      'kvctl limit set crawler user=crawler verb=read rate=100 burst=20',
      'kvctl limit set cells prefix=cells/ keys=10000 bytes=64MiB history=256MiB',
    ],
    description: [
      'These terms select the requests that the limit applies to:',
      '',
      'user=NAME, address=IP      requests from this caller',
      'verb=VERB                  read, write, renew (leases) or auth; the default is reads and writes',
      'prefix=KEY                 requests for keys with this prefix',
      '',
      'These terms set what it allows:',
      '',
      'rate=N                     requests per second, on each member',
      'burst=N                    requests at once after a pause; the default equals the rate',
      'each=user, each=address    a separate rate for each user or address',
      'keys=N, bytes=N, leases=N  quotas for the prefix, in the whole cluster',
      'history=N                  bytes of changes below the prefix since the last compaction',
      'watches=N                  watches on the prefix, on each member',
    ].join('\n'),
    flags: [],
    load: async () => (await limit()).set,
  },
  {
    path: 'role add',
    usage: 'role add <role> [flags]',
    args: exactly(1, 'role add command requires role name as its argument'),
    summary: 'Creates a role without permissions',
    examples: ['kvctl role add workers'],
    flags: [],
    load: async () => (await role()).add,
  },
  {
    path: 'role delete',
    usage: 'role delete <role> [flags]',
    args: exactly(1, 'role delete command requires role name as its argument'),
    summary: 'Removes a role, also from the users who have it',
    flags: [],
    load: async () => (await role()).remove,
  },
  {
    path: 'role get',
    usage: 'role get <role> [flags]',
    args: exactly(1, 'role get command requires role name as its argument'),
    summary: 'Shows the keys that a role may read and write',
    flags: [],
    load: async () => (await role()).get,
  },
  {
    path: 'role grant-permission',
    usage: 'role grant-permission <role> read|write|readwrite <key> [<range end>] [flags]',
    args: usingOnly(
      4,
      atLeast(3, 'role grant command requires role name, permission type, and key [endkey] as its argument'),
    ),
    summary: 'Allows a role to read or write a key or a range of keys',
    examples: ['kvctl role grant-permission workers readwrite jobs/ --prefix'],
    flags: RANGE_FLAGS,
    load: async () => (await role()).grant,
  },
  {
    path: 'role list',
    usage: 'role list [flags]',
    args: none('role list command requires no arguments'),
    summary: 'Prints the name of each role',
    flags: [],
    load: async () => (await role()).list,
  },
  {
    path: 'role revoke-permission',
    usage: 'role revoke-permission <role> <key> [<range end>] [flags]',
    args: usingOnly(
      3,
      atLeast(2, 'role revoke-permission command requires role name and key [endkey] as its argument'),
    ),
    summary: 'Takes a permission away from a role; name the keys as they were granted',
    examples: ['kvctl role revoke-permission workers jobs/ --prefix'],
    flags: RANGE_FLAGS,
    load: async () => (await role()).revoke,
  },
  {
    path: 'user add',
    usage: 'user add <user>[:<password>] [flags]',
    args: exactly(1, 'user add command requires user name as its argument'),
    summary: 'Creates a user without roles',
    examples: ['kvctl user add alice', 'kvctl user add alice --interactive=false < password.txt'],
    flags: [
      INTERACTIVE,
      new Flag('new-user-password', 'string', '', 'the password; the whole argument is then the name'),
      switchFlag('no-password', 'the user can log in only with a client certificate'),
    ],
    load: async () => (await user()).add,
  },
  {
    path: 'user delete',
    usage: 'user delete <user> [flags]',
    args: exactly(1, 'user delete command requires user name as its argument'),
    summary: 'Removes a user, who can then no longer log in',
    flags: [],
    load: async () => (await user()).remove,
  },
  {
    path: 'user get',
    usage: 'user get <user> [flags]',
    args: exactly(1, 'user get command requires user name as its argument'),
    summary: 'Shows the roles of a user',
    examples: ['kvctl user get alice --detail'],
    flags: [switchFlag('detail', 'also show what each role allows')],
    load: async () => (await user()).get,
  },
  {
    path: 'user grant-role',
    usage: 'user grant-role <user> <role> [flags]',
    args: exactly(2, 'user grant command requires user name and role name as its argument'),
    summary: "Gives a user a role's permissions",
    examples: ['kvctl user grant-role alice workers'],
    flags: [],
    load: async () => (await user()).grant,
  },
  {
    path: 'user list',
    usage: 'user list [flags]',
    args: none('user list command requires no arguments'),
    summary: 'Prints the name of each user',
    flags: [],
    load: async () => (await user()).list,
  },
  {
    path: 'user passwd',
    usage: 'user passwd <user> [flags]',
    args: exactly(1, 'user passwd command requires user name as its argument'),
    summary: 'Sets a new password for a user',
    examples: ['kvctl user passwd alice'],
    flags: [INTERACTIVE],
    load: async () => (await user()).passwd,
  },
  {
    path: 'user revoke-role',
    usage: 'user revoke-role <user> <role> [flags]',
    args: exactly(2, 'user revoke-role requires user name and role name as its argument'),
    summary: 'Takes a role away from a user',
    examples: ['kvctl user revoke-role alice workers'],
    flags: [],
    load: async () => (await user()).revoke,
  },
  {
    path: 'reset-root-password',
    usage: 'reset-root-password --data-dir <dir> --root-password-file <file> [flags]',
    args: none('reset-root-password takes no arguments'),
    summary: "Replaces root's forgotten password, using the data directory of one stopped member",
    description: [
      'The member sets the password for the whole cluster when it next starts and has a quorum. No data is lost, and the',
      'other members keep running. Run this as the user that owns the data directory.',
    ].join('\n'),
    examples: ['kvctl reset-root-password --data-dir=/var/lib/hexkeep --root-password-file=password.txt'],
    flags: [
      new Flag('data-dir', 'string', '', "the member's data directory"),
      new Flag('data-encryption-key-file', 'string', '', 'the keys of an encrypted data directory'),
      new Flag('root-password-file', 'string', '', 'a file whose first line is the new password'),
    ],
    load: async () => (await import('./reset-root-password.js')).resetRootPassword,
  },
];
