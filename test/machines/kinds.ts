// The machines on which a new user's first commands must work. Most of the differences have broken other Node.js programs.

import { STOCK_HOSTS, type Traits } from './machine.js';

export interface Kind extends Traits {
  readonly name: string;
  /** A shell command that succeeds only if the machine has the difference. */
  readonly proof: string;
}

const node = (condition: string): string => `node -e "(async () => process.exit((${condition}) ? 0 : 1))()"`;

const readOnly = (path: string): string => `mount --bind ${path} ${path}; mount -o remount,bind,ro ${path}`;

/** Nothing listens at this port of the machine, so a connection through the proxy fails. */
const PROXY = 'http://127.0.0.1:3128';
const PROXY_VARIABLES = ['http_proxy', 'https_proxy', 'all_proxy', 'grpc_proxy'].flatMap((name) => [
  name,
  name.toUpperCase(),
]);

/** It is longer than the path of a Unix socket may be. */
const LONG_TMPDIR = `/run/${'temporary-'.repeat(12)}files`;

export const KINDS: readonly Kind[] = [
  {
    name: 'localhost as ::1 first, and a host name that does not resolve',
    hosts: STOCK_HOSTS,
    proof: `${node("(await dns.promises.lookup('localhost')).address === '::1'")} && ! getent hosts "$(uname -n)"`,
  },
  {
    name: 'a kernel without IPv6, and ::1 in the hosts file',
    stack: 'ipv4',
    proof: node("(await events.once(net.createServer().listen(0, '::'), 'error'))[0].code === 'EAFNOSUPPORT'"),
  },
  {
    name: 'an IPv6-only network, and localhost as 127.0.0.1 alone',
    stack: 'ipv6',
    hosts: '127.0.0.1 localhost\n::1 ip6-localhost\n',
    proof: 'test -z "$(ip -4 address show eth0)"',
  },
  {
    name: 'a user who is not root, a read-only home, and a strict umask',
    uid: 1000,
    setUp: `chmod -R go-rwx .; ${readOnly('/run/home')}`,
    profile: 'umask 077',
    proof: 'test "$(id -un)" = ada && ! touch ~/file && test "$(umask)" = 0077',
  },
  {
    name: 'a path with spaces, quotes and other scripts, behind a symbolic link',
    uid: 1000,
    folder: "/run/Zoë's projects (100%) & 日本語/first steps",
    setUp: 'ln -s "$PWD" /run/link; mv node_modules/hexkeep "the package"; ln -s "../the package" node_modules/hexkeep',
    profile: 'cd /run/link',
    proof: 'test "$PWD" != "$(pwd -P)" && test -L node_modules/hexkeep',
  },
  {
    name: 'proxy variables without exceptions',
    profile: `export NODE_USE_ENV_PROXY=1 ${PROXY_VARIABLES.map((name) => `${name}=${PROXY}`).join(' ')}`,
    proof: 'test -n "$HTTPS_PROXY" && test -z "$no_proxy$NO_PROXY"',
  },
  {
    name: 'a Turkish locale, and a time zone at +12:45',
    profile: 'export LANG=tr_TR.UTF-8 LANGUAGE=tr TZ=Pacific/Chatham',
    proof: node("(0.5).toLocaleString() === '0,5' && new Date().getTimezoneOffset() % 60 !== 0"),
  },
  {
    name: 'a container: an unknown user without HOME, a read-only package, an empty hosts file, and closed stdin',
    uid: 1_000_650_000,
    hosts: '',
    setUp: `${readOnly('node_modules')}; mount -t tmpfs -o ro tmpfs /dev/shm`,
    // npm itself needs a home.
    profile: 'unset HOME; exec <&-; npx() { PATH="$PWD/node_modules/.bin:$PATH" "$@"; }',
    proof: '! id -un && ! getent hosts localhost && ! touch node_modules/file',
  },
  {
    name: 'a hardened server: 256 open files, and a long TMPDIR without the right to execute',
    uid: 1000,
    setUp: `mkdir ${LONG_TMPDIR}; for path in ${LONG_TMPDIR} /dev/shm; do mount -t tmpfs -o noexec tmpfs $path; done`,
    profile: `ulimit -n 256; export TMPDIR=${LONG_TMPDIR}`,
    proof: 'test "$(ulimit -Hn)" = 256 && cp /bin/true "$TMPDIR" && ! "$TMPDIR/true"',
  },
];
