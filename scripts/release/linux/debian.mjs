// Makes the Debian package from the contents of the archive.
//
// The package has no configuration file, so it never asks about the one of an earlier installation.
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, renameSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { checksumsOf, EXECUTABLE, filesIn, link, write } from './files.mjs';

/** Where the archive's entries are installed. */
const PLACES = {
  bin: 'usr/lib/hexkeep/bin',
  lib: 'usr/lib/hexkeep/lib',
  deploy: 'usr/share/hexkeep/deploy',
  'sbom.cdx.json': 'usr/share/hexkeep/sbom.cdx.json',
  'completions/bash': 'usr/share/bash-completion/completions',
  'completions/zsh': 'usr/share/zsh/vendor-completions',
  'completions/fish': 'usr/share/fish/vendor_completions.d',
  LICENSE: 'usr/share/doc/hexkeep/copyright',
  'THIRD-PARTY-LICENSES': 'usr/share/doc/hexkeep/THIRD-PARTY-LICENSES',
  'README.md': 'usr/share/doc/hexkeep/README.md',
  'CHANGELOG.md': 'usr/share/doc/hexkeep/CHANGELOG.md',
};
const ARCHITECTURES = { x64: 'amd64', arm64: 'arm64' };

/** Moves the entries of `staged` into `root`, and writes the package into `output`. Returns the name of its file. */
export function packDebian({ staged, root, output, manifest, node }) {
  for (const [entry, place] of Object.entries(PLACES)) {
    mkdirSync(dirname(join(root, place)), { recursive: true });
    renameSync(join(staged, entry), join(root, place));
  }
  mkdirSync(join(root, 'etc/hexkeep'), { recursive: true });
  // With the full path, the service never runs a copy that npm installed in /usr/local.
  const unit = readFileSync('deploy/hexkeep.service', 'utf8').replace('=/usr/bin/env kvd ', '=/usr/bin/kvd ');
  write(join(root, 'lib/systemd/system/hexkeep.service'), unit);
  for (const command of ['kvd', 'kvctl']) link(join(root, 'usr/bin', command), `../lib/hexkeep/bin/${command}`);

  const files = filesIn(root);
  const libraries = node.packages.map((name) => (name === 'libc6' ? `libc6 (>= ${node.glibc})` : name));
  const control = {
    Package: 'hexkeep',
    // A tilde sorts a pre-release before its release.
    Version: manifest.version.replace('-', '~'),
    Architecture: ARCHITECTURES[process.arch],
    Maintainer: 'The Hexkeep authors',
    'Installed-Size': files.reduce((sum, file) => sum + Math.ceil(statSync(join(root, file)).size / 1024), 0),
    Depends: [...libraries, 'passwd'].join(', '),
    Section: 'database',
    Priority: 'optional',
    Description: `key-value store that speaks the etcd v3 API\n ${manifest.description}.\n It includes Node.js ${node.version}.`,
  };
  const fields = Object.entries(control).map(([field, value]) => `${field}: ${value}\n`);
  write(join(root, 'DEBIAN/control'), fields.join(''));
  write(join(root, 'DEBIAN/md5sums'), checksumsOf(root, files, 'md5'));
  for (const script of ['postinst', 'prerm', 'postrm'])
    write(join(root, 'DEBIAN', script), readFileSync(new URL(`${script}.sh`, import.meta.url)), EXECUTABLE);

  const name = `hexkeep_${manifest.version}_${control.Architecture}.deb`;
  const options = ['--root-owner-group', '-Zgzip', '-z6'];
  execFileSync('dpkg-deb', [...options, '--build', root, join(output, name)], { stdio: ['ignore', 'ignore', 'pipe'] });
  return name;
}
