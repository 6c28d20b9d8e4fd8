// Packs the built checkout and the running Node.js for this machine's platform: an archive, a Debian package, and their
// checksums. It downloads nothing.
//
//   node scripts/release/pack-linux.mjs [FOLDER]      writes them into FOLDER, by default release/
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { readJson } from './baseline.mjs';
import { packDebian } from './linux/debian.mjs';
import { writeChecksums } from './linux/files.mjs';
import { runningNode } from './linux/node.mjs';
import { stage } from './linux/stage.mjs';

const manifest = readJson('package.json');
const name = `hexkeep-${manifest.version}-linux-${process.arch}`;
const output = resolve(process.argv[2] ?? 'release');
const node = runningNode();
// Another version of Node.js may have run the build.
await import('../write-code-cache.mjs');

process.umask(0o022);
const work = mkdtempSync(join(tmpdir(), 'hexkeep-linux-'));
try {
  mkdirSync(output, { recursive: true });
  await stage(join(work, name), node);
  const files = [`${name}.tar.gz`];
  const owner = ['--owner=0', '--group=0', '--numeric-owner'];
  execFileSync('tar', ['-czf', join(output, files[0]), '--sort=name', ...owner, '-C', work, name]);
  if (spawnSync('dpkg-deb', ['--version']).error === undefined)
    files.push(packDebian({ staged: join(work, name), root: join(work, 'debian'), output, manifest, node }));
  else process.stderr.write('The Debian package was not built, because dpkg-deb is not installed.\n');
  writeChecksums(output, files);
  for (const file of files) process.stdout.write(`${join(output, file)}\n`);
} finally {
  rmSync(work, { recursive: true, force: true });
}
