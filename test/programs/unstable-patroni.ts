// Patroni from Debian's unstable suite, because the stable release is too old to check the terms in responses.
// It is plain Python, so it is only unpacked, and runs with the system's interpreter and libraries.

import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const KEYRING = '/usr/share/keyrings/debian-archive-keyring.gpg';
const CACHE = fileURLToPath(new URL('../../node_modules/.cache/debian-unstable', import.meta.url));
const UNPACKED = join(CACHE, 'patroni');

/** The command that runs Patroni. */
export const PATRONI: readonly string[] = [
  ...['env', `PYTHONPATH=${join(UNPACKED, 'usr/lib/python3/dist-packages')}`],
  ...['/usr/bin/python3', '-m', 'patroni'],
];

/** The Debian mirror that the system uses. */
function mirror(): string {
  const query = ['indextargets', '--no-release-info', '--format', '$(REPO_URI)'];
  const uris = execFileSync('apt-get', query, { encoding: 'utf8' }).split('\n');
  const found = uris.find((uri) => uri.endsWith('/debian/'));
  if (found === undefined) throw new Error("Patroni comes from Debian, but apt's sources name no Debian mirror");
  return found;
}

/** apt gets its own sources and state, so that the system never sees the unstable suite. */
export function unpackPatroniIfMissing(): void {
  if (existsSync(UNPACKED)) return;
  const work = join(CACHE, 'apt');
  rmSync(work, { recursive: true, force: true });
  for (const folder of ['lists/partial', 'cache', 'parts']) mkdirSync(join(work, folder), { recursive: true });
  writeFileSync(join(work, 'sources.list'), `deb [signed-by=${KEYRING}] ${mirror()} unstable main\n`);
  const options = Object.entries({
    'Dir::Etc::SourceList': 'sources.list',
    'Dir::Etc::SourceParts': 'parts',
    'Dir::State::Lists': 'lists',
    'Dir::Cache': 'cache',
  }).flatMap(([name, path]) => ['-o', `${name}=${join(work, path)}`]);
  const run = (program: string, ...args: string[]): Buffer => execFileSync(program, args, { cwd: work, stdio: 'pipe' });
  run('apt-get', ...options, 'update', '--error-on=any');
  run('apt-get', ...options, 'download', 'patroni');
  run('dpkg-deb', '--extract', ...readdirSync(work).filter((name) => name.endsWith('.deb')), 'files');
  // An interrupted run must not leave a folder that looks complete.
  renameSync(join(work, 'files'), UNPACKED);
  rmSync(work, { recursive: true });
}
