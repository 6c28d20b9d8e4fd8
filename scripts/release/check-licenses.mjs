// Fails if a package in the lock file has a licence that is not allowed for its use.
import satisfies from 'spdx-satisfies';
import { readJson } from './baseline.mjs';
import { purlOf, readLockFile } from './lock-file.mjs';
import { report } from './report.mjs';
import { SBOM } from './sbom.mjs';

/** For code that users receive: permissive licences that require no more than a notice. */
const SHIPPED = ['0BSD', 'Apache-2.0', 'BlueOak-1.0.0', 'BSD-2-Clause', 'BSD-3-Clause', 'CC0-1.0', 'ISC', 'MIT'];
/** For tools that only build and test the project. */
const TOOLS = [...SHIPPED, 'CC-BY-3.0', 'MPL-2.0'];

/** False also for a missing licence, and for text that is not an SPDX expression. */
function isAllowed(license, allowed) {
  try {
    return satisfies(license, allowed);
  } catch {
    return false;
  }
}

const shipped = new Set(readJson(SBOM).components.map(({ purl }) => purl));
const problems = [...readLockFile().values()].flatMap((entry) => {
  const isShipped = !entry.dev || shipped.has(purlOf(entry));
  if (isAllowed(entry.license, isShipped ? SHIPPED : TOOLS)) return [];
  return `${purlOf(entry)}: ${entry.license ?? 'no licence'} is not allowed for ${isShipped ? 'shipped code' : 'a tool'}`;
});
report([...new Set(problems)], 'Replace these packages, or review their licences.');
