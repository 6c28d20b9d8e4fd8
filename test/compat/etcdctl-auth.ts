// Every etcdctl command for users, roles, permissions and tokens, run in sequence on one cluster.

import { ctl, type RunOptions } from './etcdctl.js';
import { type Step, since } from './session.js';

/** Runs `command` once in each output format. */
const formats = (command: string): readonly Step[] =>
  ['simple', 'json', 'fields'].map((format) => ctl(`${command} -w ${format}`));

/**
 * Runs a command as `user`. Both servers hash the password first, which on a busy machine can exceed the default 2 s
 * timeout.
 */
const as = (user: string, command: string, options?: RunOptions, name = `${user} ${command}`): Step =>
  ctl(`--user=${user} --dial-timeout=15s --command-timeout=15s ${command}`, options, name);
const asRoot = (command: string, options?: RunOptions, name?: string): Step => as('root:r00t', command, options, name);
const asBob = (command: string, options?: RunOptions, name?: string): Step => as('bob:b0b', command, options, name);

/** Steps before authentication is enabled. */
const before: readonly Step[] = [
  ctl('user list', {}, 'no users'),
  ctl('role list', {}, 'no roles'),
  ctl('auth enable', {}, 'enable without root'),
  as('bob:b0b', 'get none', {}, 'a user of whom nobody has heard, while users do not count'),
  ctl('user add bob --interactive=false', { stdin: 'b0b\n' }),
  ctl('user add bob:again'),
  ctl('user add :nobody'),
  ctl('user add cert --no-password'),
  ctl('user add'),
  ctl('user add a b'),
  ...formats('user list'),
  ...formats('user get bob'),
  ctl('user get none'),
  ctl('user delete none'),
  ctl('user passwd none --interactive=false', { stdin: 'x\n' }),
  ctl('role add r'),
  ctl('role add r', {}, 'role add r, again'),
  ctl('role add odd"<b>'),
  ctl('role add ü'),
  ...formats('role list'),
  ctl('role get none'),
  ctl('role delete none'),
  ctl('role grant-permission r read a'),
  ctl('role grant-permission r write b c'),
  ctl('role grant-permission r readwrite dir/ --prefix'),
  ctl('role grant-permission r read from --from-key'),
  ctl('role grant-permission r write a', {}, 'another kind for the same key'),
  ctl('role grant-permission none read a'),
  ctl('role grant-permission r odd a'),
  ctl('role grant-permission r'),
  ...formats('role get r'),
  ctl('role revoke-permission r from --from-key'),
  ctl('role revoke-permission r from'),
  ctl('role revoke-permission none a'),
  ctl('role revoke-permission r b c'),
  ctl('role grant-permission r read b c'),
  ctl('role get r', {}, 'role get r, later'),
  ctl('user grant-role bob none'),
  ctl('user grant-role none r'),
  ctl('user grant-role bob r'),
  ctl('user grant-role bob r', {}, 'user grant-role bob r, again'),
  ctl('user get bob --detail'),
  ctl('user revoke-role bob odd'),
  ctl('user add root:r00t'),
  ctl('user get root', {}, 'root without a role'),
  ctl('auth enable'),
];

const enabled: readonly Step[] = [
  ctl('get a', {}, 'nobody reads'),
  ctl('put a 1', {}, 'nobody writes'),
  ctl('user list', {}, 'nobody lists users'),
  as('bob:wrong', 'get a'),
  as('none:b0b', 'get a'),
  as('cert:', 'get a'),
  ctl('--user=bob --password=b0b put a 1'),
  asRoot('auth enable'),
  asRoot('user get root'),
  since(5, asRoot('role get root')),
  asRoot('role list'),
  asRoot('put a root'),
  asRoot('put b/x root'),
  asRoot('put z root'),
  asBob('get a'),
  asBob('put a bob'),
  asBob('put a bob --prev-kv'),
  asBob('get b c'),
  asBob('get b d'),
  asBob('get b --prefix'),
  asBob('get --from-key b'),
  asBob('put b/x bob'),
  asBob('put dir/1 bob'),
  asBob('get dir/ --prefix'),
  asBob('get dir/ dir/z'),
  asBob('del dir/ --prefix --prev-kv'),
  asBob('del z'),
  asBob('del b/x'),
  asBob('txn', { stdin: 'value("z") = "root"\n\nput dir/1 x\n\n\n' }, 'a compare of what he may not read'),
  asBob('txn', { stdin: 'value("b/x") = "root"\n\nput dir/1 x\n\nput z x\n\n' }, 'a branch that is not taken'),
  asBob('txn', { stdin: 'value("b/x") = "root"\n\nput dir/1 x\n\nget b/x\n\n' }, 'a transaction that he may make'),
  asBob('user get bob'),
  asBob('user get root'),
  asBob('user list'),
  asBob('role get r'),
  asBob('role get odd"<b>'),
  asBob('user passwd bob --interactive=false', { stdin: 'new\n' }),
  asBob('auth disable'),
  asBob('member add n4 --peer-urls=http://127.0.0.1:1'),
  asBob('watch z', {}, 'a watch of what he may not read'),
  asBob('get a', { member: 1 }, 'he is known to every member'),
  asRoot('user delete root'),
  asRoot('role delete root'),
  asRoot('user revoke-role root root'),
  asRoot('role revoke-permission r a'),
  asBob('get a', {}, 'a right that was taken away'),
  asRoot('user passwd bob --interactive=false', { stdin: 'new\n' }),
  asBob('get dir/1', {}, 'an old password'),
  as('bob:new', 'get dir/1'),
  asRoot('role delete r'),
  asRoot('user get bob', {}, 'his role is gone'),
  as('bob:new', 'get dir/1', {}, 'without a role'),
  asRoot('user grant-role bob root'),
  as('bob:new', 'get z', {}, 'with the role root'),
  asRoot('user delete bob'),
  as('bob:new', 'get z', {}, 'deleted'),
  asRoot('auth disable'),
  ctl('get z', {}, 'nobody reads again'),
  asRoot('get z', {}, 'a user, while users do not count'),
  ctl('auth disable'),
  ctl('user delete root'),
  ctl('auth enable', {}, 'enable without root, again'),
];

export const authSteps: readonly Step[] = [...before, ...enabled];
