// Manages the external programs that tests need, such as etcd and nft: installs missing ones where possible, and finds
// the test files that cannot run without them. A test file declares its needs in a line such as `// Needs: etcd,
// etcdctl`.
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { delimiter, isAbsolute, join } from 'node:path';

const FOLDERS = ['src', 'proto', 'cli', 'examples', 'bench', 'jepsen-lite', 'test'];

/** The Debian packages of each program. */
const PACKAGES = {
  etcd: 'etcd-server',
  etcdctl: 'etcd-client',
  h2load: 'nghttp2-client',
  chromium: 'chromium',
  openssl: 'openssl',
  curl: 'curl',
  cc: 'gcc libc6-dev',
};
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
/** Programs and folders that only suites need. */
const SUITE_PACKAGES = {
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

/** The suites that `npm test` does not run, by their folder in test/, and what each needs from Debian. */
export const SUITES = {
  workflows: [],
  site: ['chromium'],
  runner: ['ip', 'nft'],
  release: ['ip'],
  install: ['mmdebstrap', 'zsh'],
  crashes: ['cc', 'ip', 'nft'],
  go: ['etcd', 'go', GO_CLIENT, PYTHON_CLIENT],
  procedures: ['etcd', 'etcdctl', 'ip', 'nft', 'cc', 'openssl'],
  recovery: ['etcd', 'etcdctl'],
  observability: ['prometheus', 'promtool', 'cc'],
  kubernetes: ['etcd', 'etcdctl', 'ip', 'curl', 'openssl'],
  programs: ['ip', ...Object.keys(PATRONI_PACKAGES)],
  dispatch: ['etcd'],
  memory: [],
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
export function preparePrograms(path, programs = Object.keys(PACKAGES)) {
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

export const packagesOf = (programs) => [
  ...new Set(programs.flatMap((program) => (PACKAGES[program] ?? SUITE_PACKAGES[program]).split(' '))),
];

/** Test files that need one of `programs`. */
export function filesThatNeed(programs) {
  if (programs.length === 0) return [];
  const files = FOLDERS.flatMap((folder) => readdirSync(folder, { recursive: true }).map((name) => join(folder, name)));
  return files.filter((file) => {
    if (!file.endsWith('.test.ts')) return false;
    const [, needs = ''] = /^\/\/ Needs: (.*)$/m.exec(readFileSync(file, 'utf8')) ?? [];
    return needs.split(', ').some((program) => programs.includes(program));
  });
}
