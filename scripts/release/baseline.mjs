// Where the description of the last release is stored, and which entry points a package has.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

export const BASELINE = join('test', 'release', 'baseline');

/** @param {string} file */
export const readJson = (file) => JSON.parse(readFileSync(file, 'utf8'));

/**
 * Maps the name of each entry point's file in the baseline, such as `hexkeep.server.d.mts`, to its built declarations.
 * @param {string} root The folder of a built package.
 * @returns {Map<string, string>}
 */
export function entryPoints(root) {
  const { name, exports } = readJson(join(root, 'package.json'));
  return new Map(
    Object.entries(exports)
      .filter(([, target]) => target.import !== undefined)
      .map(([path, target]) => [`${name}${path.slice(1).replaceAll('/', '.')}.d.mts`, join(root, target.import.types)]),
  );
}
