// Lays out the contents of the archive, from which the Debian package is made too.
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { readJson } from '../baseline.mjs';
import { readLockFile } from '../lock-file.mjs';
import { dependencyGraph } from '../sbom.mjs';
import { completions } from './completions.mjs';
import { copy, EXECUTABLE, filesIn, link, write, writeChecksums } from './files.mjs';
import { thirdParty } from './third-party.mjs';

/** The names under which each command may be started. */
const COMMANDS = { kvd: ['kvd', 'etcd'], kvctl: ['kvctl', 'etcdctl', 'etcdutl'] };
const BUILT = ['cli', 'examples', 'proto', 'src', 'ui'];
/** Source maps, types and test helpers. */
const UNUSED_BUILT = /\.(map|ts)$|(^|\/)(testing$|fixture\.)/;
/** Also sources of addons, and addons for other platforms. The nested packages that are needed are copied by themselves. */
const UNUSED_IN_PACKAGES = new RegExp(
  `\\.(map|[cm]?ts|md)$|\\.musl\\.node$|^(node_modules|deps|tests?|prebuilds/(?!linux-${process.arch}$)[^/]+)$`,
);

function stageProgram(lib, lock, node) {
  const { name, version, type, bin } = readJson('package.json');
  write(join(lib, 'package.json'), `${JSON.stringify({ name, version, type, private: true })}\n`);
  write(join(lib, 'node'), readFileSync(node.path), EXECUTABLE);
  for (const folder of BUILT) copy(join('dist', folder), join(lib, 'dist', folder), UNUSED_BUILT);
  for (const path of dependencyGraph(lock).keys()) {
    const isForOtherPlatform = lock.get(path).optional && !existsSync(path);
    if (path !== '' && !isForOtherPlatform) copy(path, join(lib, path), UNUSED_IN_PACKAGES);
  }
  for (const [command, names] of Object.entries(COMMANDS))
    for (const alias of names) link(join(lib, 'commands', alias), join('..', bin[command]));
}

export async function stage(folder, node) {
  const lock = readLockFile();
  stageProgram(join(folder, 'lib'), lock, node);
  const launcher = readFileSync(new URL('launcher.sh', import.meta.url));
  for (const command of Object.keys(COMMANDS)) write(join(folder, 'bin', command), launcher, EXECUTABLE);
  for (const [path, script] of await completions()) write(join(folder, 'completions', path), script);
  for (const path of ['deploy', 'LICENSE', 'README.md', 'CHANGELOG.md']) copy(path, join(folder, path));
  const { sbom, licenses } = thirdParty(lock, node);
  write(join(folder, 'sbom.cdx.json'), sbom);
  write(join(folder, 'THIRD-PARTY-LICENSES'), licenses);
  writeChecksums(folder, filesIn(folder));
}
