// Writes the software bill of materials in CycloneDX 1.6. It has no timestamp, so equal builds have equal files.
//
// `npm sbom --omit dev` cannot replace this, because it omits the development dependencies that the build copies.
import { writeFileSync } from 'node:fs';
import { join, sep } from 'node:path';
import { hashesOf, purlOf, readLockFile } from './lock-file.mjs';

export const SBOM = join('dist', 'sbom.cdx.json');

/** The paths of the locked packages that the package at `path` loads, found as Node.js finds them. */
function dependenciesOf(lock, path) {
  const { dependencies, optionalDependencies, peerDependencies, peerDependenciesMeta } = lock.get(path);
  const peers = Object.keys(peerDependencies ?? {}).filter((name) => !peerDependenciesMeta?.[name]?.optional);
  const parents = [path];
  while (parents.at(-1) !== '') parents.push(parents.at(-1).replace(/\/?node_modules\/(@[^/]+\/)?[^/]+$/, ''));
  return [...Object.keys({ ...dependencies, ...optionalDependencies }), ...peers].flatMap(
    (name) => parents.map((parent) => `${parent}${parent && '/'}node_modules/${name}`).find((at) => lock.has(at)) ?? [],
  );
}

/** The path of the innermost locked package that contains a file, or undefined for a file of the project. */
function ownerOf(lock, file) {
  const path = file.replaceAll(sep, '/');
  return [...lock.keys()].filter((at) => at !== '' && path.includes(`/${at}/`)).sort((a, b) => b.length - a.length)[0];
}

function componentOf(entry, type) {
  const purl = purlOf(entry);
  return {
    type,
    'bom-ref': purl,
    name: entry.name,
    version: entry.version,
    purl,
    hashes: hashesOf(entry),
    licenses: entry.license === undefined ? [] : [{ expression: entry.license }],
  };
}

/** The paths of the project and of its run-time dependencies for all platforms, each with those that it loads. */
export function dependencyGraph(lock) {
  const graph = new Map([['', dependenciesOf(lock, '')]]);
  // Iteration over a Map also visits the entries that are added meanwhile.
  for (const paths of graph.values())
    for (const path of paths) if (!graph.has(path)) graph.set(path, dependenciesOf(lock, path));
  return graph;
}

/**
 * Lists the run-time dependencies, and the packages whose code is in a bundle.
 * @param {readonly string[]} bundledFiles The source files of all bundles in dist/.
 */
export function writeSbom(bundledFiles) {
  const lock = readLockFile();
  const graph = dependencyGraph(lock);
  for (const path of bundledFiles.map((file) => ownerOf(lock, file))) {
    if (path === undefined || graph.has(path)) continue;
    graph.get('').push(path);
    graph.set(path, []);
  }
  writeFileSync(SBOM, sbomOf(lock, graph));
}

/** The text of the SBOM of the packages in `graph`. */
export function sbomOf(lock, graph) {
  // The same version of a package can be installed at several paths.
  const refOf = (path) => purlOf(lock.get(path));
  const paths = new Map([...graph.keys()].map((path) => [refOf(path), path]));
  const refs = [...paths.keys()].sort();
  const dependsOn = (ref) => [...graph].flatMap(([path, others]) => (refOf(path) === ref ? others.map(refOf) : []));
  const sbom = {
    bomFormat: 'CycloneDX',
    specVersion: '1.6',
    version: 1,
    metadata: { component: componentOf(lock.get(''), 'application') },
    components: refs.filter((ref) => ref !== refOf('')).map((ref) => componentOf(lock.get(paths.get(ref)), 'library')),
    dependencies: refs.map((ref) => ({ ref, dependsOn: [...new Set(dependsOn(ref))].sort() })),
  };
  return `${JSON.stringify(sbom, undefined, 2)}\n`;
}
