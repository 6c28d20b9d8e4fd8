import { expect, test } from 'vitest';
import { COMMANDS, GROUPS } from '../../commands.js';
import { parseFlags } from '../../syntax/cobra.js';
import { findGroup } from '../../syntax/command-spec.js';
import { GLOBAL_FLAGS } from '../../syntax/flag.js';
import { commandHelp, rootHelp } from './help.js';
import { HELP_SECTIONS, standsFor } from './help-sections.js';

const CHECK_FLAGS = 'auto-compact auto-defrag load prefix';

/** The commands of etcdctl 3.6 and their flags. */
const ETCDCTL: Readonly<Record<string, string>> = {
  'alarm disarm': '',
  'alarm list': '',
  'auth disable': '',
  'auth enable': '',
  'auth status': '',
  'check datascale': CHECK_FLAGS,
  'check perf': CHECK_FLAGS,
  compaction: 'physical',
  'completion bash': '',
  'completion fish': '',
  'completion zsh': '',
  defrag: 'cluster',
  del: 'from-key prefix prev-kv range',
  'downgrade cancel': '',
  'downgrade enable': '',
  'downgrade validate': '',
  elect: 'listen',
  'endpoint hashkv': 'cluster rev',
  'endpoint health': 'cluster',
  'endpoint status': 'cluster',
  get: 'consistency count-only from-key keys-only limit max-create-rev max-mod-rev min-create-rev min-mod-rev order prefix print-value-only rev sort-by',
  'lease grant': '',
  'lease keep-alive': 'once',
  'lease list': '',
  'lease revoke': '',
  'lease timetolive': 'keys',
  lock: 'ttl',
  'make-mirror':
    'dest-cacert dest-cert dest-insecure-transport dest-key dest-password dest-prefix dest-user max-txn-ops no-dest-prefix prefix rev',
  'member add': 'learner peer-urls',
  'member list': 'consistency',
  'member promote': '',
  'member remove': '',
  'member update': 'peer-urls',
  'move-leader': '',
  put: 'ignore-lease ignore-value lease prev-kv',
  'role add': '',
  'role delete': '',
  'role get': '',
  'role grant-permission': 'from-key prefix',
  'role list': '',
  'role revoke-permission': 'from-key prefix',
  'snapshot save': '',
  txn: 'interactive',
  'user add': 'interactive new-user-password no-password',
  'user delete': '',
  'user get': 'detail',
  'user grant-role': '',
  'user list': '',
  'user passwd': 'interactive',
  'user revoke-role': '',
  version: '',
  watch: 'interactive prefix prev-kv progress-notify rev',
};
const ETCDCTL_GLOBAL =
  'auth-jwt-token cacert cert command-timeout debug dial-timeout discovery-srv discovery-srv-name endpoints hex ' +
  'insecure-discovery insecure-skip-tls-verify insecure-transport keepalive-time keepalive-timeout key max-recv-bytes ' +
  'max-request-bytes password user write-out';

test.each(Object.entries(ETCDCTL))('%s takes and documents the flags of etcdctl 3.6', (path, own) => {
  const spec = COMMANDS.find((each) => each.path === path);
  if (spec === undefined) throw new Error(`kvctl has no command ${path}`);
  const group = findGroup(GROUPS, spec);
  const names = `${own} ${ETCDCTL_GLOBAL}`.trim().split(' ');
  expect([...spec.flags, ...(group?.flags ?? []), ...GLOBAL_FLAGS].map(({ title }) => title)).toEqual(
    expect.arrayContaining(names),
  );
  for (const name of names) expect(commandHelp(spec, group)).toMatch(new RegExp(`--${name}[=[]`));
});

/** The commands that --help lists in `text`. */
const listed = (text: string): string[] => [...text.matchAll(/^\t([a-z][a-z -]*)\t/gm)].map(([, path = '']) => path);

test('--help lists every command in exactly one section', () => {
  const paths = [...COMMANDS.map(({ path }) => path), 'help'];
  expect(listed(rootHelp()).sort()).toEqual(paths.sort());
  const names = HELP_SECTIONS.flatMap((section) => section.names);
  expect(names.filter((name) => !paths.some((path) => standsFor(name, path)))).toEqual([]);
});

test('--help starts with the commands of etcdctl', () => {
  const sections = rootHelp().split('\n\n');
  const ofEtcdctl = listed(sections.filter((text) => text.includes('(as in etcdctl):')).join('\n'));
  // etcdctl had these two until 3.5.
  const expected = [...Object.keys(ETCDCTL), 'snapshot restore', 'snapshot status'];
  expect(listed(rootHelp()).slice(0, ofEtcdctl.length)).toEqual(ofEtcdctl);
  expect(ofEtcdctl.sort()).toEqual(expected.filter((path) => !/^(version|completion)/.test(path)).sort());
});

test('every example uses its command, and only flags that exist', () => {
  for (const spec of COMMANDS) {
    const group = findGroup(GROUPS, spec);
    const flags = [...spec.flags, ...(group?.flags ?? []), ...(group?.isLocal === true ? [] : GLOBAL_FLAGS)];
    for (const example of spec.examples ?? []) {
      const [, args] = example.split(`kvctl ${spec.path}`);
      expect(args, example).toBeDefined();
      expect(() => parseFlags(flags, args?.split(' ') ?? []), example).not.toThrow();
    }
  }
});

test('no description has a placeholder that was not filled in', () => {
  expect(COMMANDS.filter(({ description = '' }) => /^\$[A-Z{]/m.test(description)).map(({ path }) => path)).toEqual([]);
});
