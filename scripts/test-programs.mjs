// Manages the external programs that tests need, such as etcd and nft: installs missing ones where possible, and finds
// the test files that cannot run without them. A test file declares its needs in a line such as `// Needs: etcd,
// etcdctl`, and a suite file in test/suites.yml.
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { delimiter, isAbsolute, join } from 'node:path';

/** Debian's source of etcd's Go client. */
const GO_CLIENT = '/usr/share/gocode/src/go.etcd.io/etcd/clientv3';
/** Debian's etcd client for Python. */
const PYTHON_CLIENT = '/usr/lib/python3/dist-packages/etcd3';
/** The suite unpacks Patroni itself. It needs the keys that sign Debian's packages, and Patroni's libraries. */
const PATRONI_PACKAGES = {
  '/usr/share/keyrings/debian-archive-keyring.gpg': 'debian-archive-keyring',
  ...Object.fromEntries(
    ['dateutil', 'etcd', 'psutil', 'psycopg2', 'urllib3', 'yaml'].map((name) => [
      `/usr/lib/python3/dist-packages/${name}`,
      `python3-${name}`,
    ]),
  ),
};
/** The Debian packages of each program or path. */
const PACKAGES = {
  etcd: 'etcd-server',
  etcdctl: 'etcd-client',
  h2load: 'nghttp2-client',
  chromium: 'chromium',
  openssl: 'openssl',
  curl: 'curl',
  cc: 'gcc libc6-dev',
  ip: 'iproute2',
  nft: 'nftables',
  prometheus: 'prometheus',
  promtool: 'prometheus',
  go: 'golang-go',
  mmdebstrap: 'mmdebstrap',
  zsh: 'zsh',
  ...PATRONI_PACKAGES,
  [GO_CLIENT]: 'golang-etcd-server-dev',
  [PYTHON_CLIENT]: 'python3-etcd3',
};

/** The needs that are not programs, and the paths that show that they are installed. */
const LIBRARIES = {
  'go-client': [GO_CLIENT],
  'python-client': [PYTHON_CLIENT],
  'patroni-libraries': Object.keys(PATRONI_PACKAGES),
};

const has = (program, path) =>
  isAbsolute(program) ? existsSync(program) : path.split(delimiter).some((folder) => existsSync(join(folder, program)));
const works = (command, ...args) => spawnSync(command, args, { stdio: 'ignore' }).status === 0;

/** The command that runs apt-get as root without prompting; undefined if that is not possible. */
function aptGet(path) {
  if (!has('apt-get', path)) return undefined;
  if (process.getuid?.() === 0) return ['env', 'DEBIAN_FRONTEND=noninteractive', 'apt-get'];
  return works('sudo', '-n', 'true') ? ['sudo', '-n', 'env', 'DEBIAN_FRONTEND=noninteractive', 'apt-get'] : undefined;
}

/** Installs missing programs. Returns those that are still missing. */
export function preparePrograms(path, needs) {
  const programs = needs.flatMap((name) => LIBRARIES[name] ?? name);
  const missing = () => programs.filter((program) => !has(program, path));
  const before = missing();
  if (before.length === 0) return [];
  const [command, ...args] = aptGet(path) ?? [];
  if (command === undefined) return before;
  const packages = packagesOf(before);
  process.stdout.write(`\n== installing ${packages.join(', ')}\n`);
  const run = (...rest) => spawnSync(command, [...args, ...rest], { stdio: 'inherit' }).status === 0;
  run('update', '-qq');
  run('install', '-y', '-qq', '--no-install-recommends', ...packages);
  return missing();
}

export const packagesOf = (programs) => [...new Set(programs.flatMap((program) => PACKAGES[program].split(' ')))];

/** @returns {string[]} The programs that a *.test.ts file declares. */
export const needsOf = (file) => /^\/\/ Needs: (.*)$/m.exec(readFileSync(file, 'utf8'))?.[1].split(', ') ?? [];
