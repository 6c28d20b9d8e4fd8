// Fails if the SBOM, the lock file, package.json and the installed packages disagree.
//
// The build finds the run-time dependencies by following the dependency graph. This check uses npm's `dev` marks
// instead, so that it also detects a mistake of the build.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { readJson } from './baseline.mjs';
import { hashesOf, purlOf, readLockFile } from './lock-file.mjs';
import { report } from './report.mjs';
import { SBOM } from './sbom.mjs';

const lock = readLockFile();
const { metadata, components } = readJson(SBOM);
const manifest = readJson('package.json');
const problems = [];

for (const field of ['name', 'version', 'license', 'dependencies', 'optionalDependencies'])
  if (!isDeepStrictEqual(manifest[field], lock.get('')[field]))
    problems.push(`package.json: "${field}" differs from the lock file`);
if (metadata.component.purl !== purlOf(manifest)) problems.push(`${metadata.component.purl}: is not this package`);

const listed = new Map(components.map((component) => [component.purl, component]));
const locked = new Set([...lock.values()].map(purlOf));
for (const purl of listed.keys()) if (!locked.has(purl)) problems.push(`${purl}: is not in the lock file`);

for (const [path, entry] of lock) {
  if (path === '') continue;
  const purl = purlOf(entry);
  const fail = (problem) => problems.push(`${purl}: ${problem}`);
  const component = listed.get(purl);
  if (component === undefined) {
    if (!entry.dev) fail('is missing from the SBOM');
    continue;
  }
  if (purlOf(component) !== purl) fail('has another name or version in the SBOM');
  if (component.hashes.length === 0) fail('has no hash');
  else if (!isDeepStrictEqual(component.hashes, hashesOf(entry))) fail('has another hash in the lock file');
  if (component.licenses[0]?.expression !== entry.license) fail('has another licence in the lock file');
  // npm warns every user who installs a package with an install script, unless that package is bundled.
  if (entry.hasInstallScript && !entry.dev && !entry.inBundle) fail('has an install script but is not bundled');
  const installed = join(path, 'package.json');
  if (!existsSync(installed)) {
    if (!entry.optional) fail('is not installed');
  } else if (readJson(installed).version !== entry.version) fail('is installed in another version');
}

report([...new Set(problems)], 'The dependencies are inconsistent. If the lock file is right, run "npm ci".');
