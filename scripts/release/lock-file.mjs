// Reads package-lock.json, which identifies each package by its path, such as `node_modules/a/node_modules/b`.
import { readJson } from './baseline.mjs';

/** @returns {Map<string, object>} The entries by path, with their names. The project itself has the path ''. */
export function readLockFile() {
  const entries = Object.entries(readJson('package-lock.json').packages);
  return new Map(entries.map(([path, entry]) => [path, { name: path.split('node_modules/').at(-1), ...entry }]));
}

/** The package URL that identifies a package in the SBOM. */
export const purlOf = ({ name, version }) => `pkg:npm/${name.replace('@', '%40')}@${encodeURIComponent(version)}`;

/** The hashes of a package's tarball in the form of CycloneDX. */
export function hashesOf({ integrity = '' }) {
  return [...integrity.matchAll(/sha(\d+)-(\S+)/g)].map(([, bits, digest]) => ({
    alg: `SHA-${bits}`,
    content: Buffer.from(digest, 'base64').toString('hex'),
  }));
}
