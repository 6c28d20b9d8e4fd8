// Steps for the user and role commands (see steps.ts). They leave no users or roles behind.

import type { Step } from './step.js';

const step = (line: string, stdin?: string): Step => ({
  args: line.split(' '),
  ...(stdin !== undefined && { stdin }),
});

const inFormats = (line: string): Step[] =>
  ['simple', 'json', 'fields', 'table'].map((format) => step(`${line} -w ${format}`));

const WRONG = [
  'user add',
  'user add a b',
  'user add :x',
  'user get',
  'user delete',
  'user passwd',
  'user list x',
  'user grant-role a',
  'user revoke-role a',
  'role add',
  'role get',
  'role delete',
  'role list x',
  'role grant-permission a read',
  'role grant-permission a odd b',
  'role grant-permission a read b c --prefix',
  'role grant-permission a read b --prefix --from-key',
  'role revoke-permission a',
  'role revoke-permission a b c --from-key',
  'auth enable x',
  'auth disable x',
];

export const accessSteps: readonly Step[] = [
  ...WRONG.map((line) => step(line)),
  ...['user', 'role', 'auth enable', 'user add', 'user passwd', 'role grant-permission'].map((line) =>
    step(`${line} --help`),
  ),
  ...inFormats('role add r').slice(0, 1),
  step('role add r'),
  { args: ['role', 'add', 'odd "<b>" \xc3\xbc'] },
  step('role grant-permission r readwrite a"b'),
  step('role grant-permission r read p --prefix'),
  step('role grant-permission r WRITE f --from-key'),
  step('role grant-permission r read b c'),
  ...inFormats('role get r'),
  ...inFormats('role list'),
  step('role revoke-permission r b c'),
  step('role revoke-permission r f --from-key'),
  step('role revoke-permission r p --prefix'),
  step('role revoke-permission r nothing'),
  step('user add u:p'),
  step('user add u --new-user-password=p'),
  step('user add typed --interactive=false', 'first\n'),
  step('user add cert --no-password'),
  ...inFormats('user list'),
  step('user grant-role u none'),
  ...inFormats('user grant-role u r').slice(0, 2),
  ...inFormats('user get u'),
  step('user get u --detail'),
  step('user get none'),
  step('user revoke-role u none'),
  step('auth enable'),
  step('user add root:r00t'),
  step('auth enable'),
  step('get a'),
  step('--user=root:wrong --dial-timeout=15s get a'),
  step('--user=root --password=r00t --dial-timeout=15s put a 1'),
  { ...step('--dial-timeout=15s get a'), env: { ETCDCTL_USER: 'root:r00t' } },
  step('--user=typed:first --dial-timeout=15s get a'),
  step('--user=root:r00t --dial-timeout=15s user passwd typed --interactive=false', 'other\n'),
  step('--user=typed:first --dial-timeout=15s get a'),
  step('--user=root:r00t --dial-timeout=15s user passwd root --interactive=false', 'p\xc3\xa4ss:#w@rd\n'),
  step('--user=root:päss:#w@rd --dial-timeout=15s user passwd root --interactive=false', 'r00t\n'),
  step('--user=u:p --dial-timeout=15s role get r'),
  step('--user=u:p --dial-timeout=15s role list'),
  step('--user=root:r00t --dial-timeout=15s role get root'),
  step('--user=root:r00t --dial-timeout=15s auth disable'),
  ...['root', 'u', 'typed', 'cert'].map((name) => step(`user delete ${name}`)),
  ...inFormats('role delete r').slice(0, 2),
];
