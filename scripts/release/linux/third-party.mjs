// The SBOM and the licence texts of an archive: Node.js, and the packages of the build's SBOM that suit this platform.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { readJson } from '../baseline.mjs';
import { purlOf } from '../lock-file.mjs';
import { SBOM } from '../sbom.mjs';
import { hashOf } from './files.mjs';

/** Includes the licences of the libraries inside an addon, such as LevelDB's. */
const LICENSE_FILE = /(^|\/)(licen[sc]e|copying|notice)[\w-]*(\.(md|txt|bsd|mit|apache2))?$/i;

const section = (title, text) => `${'='.repeat(80)}\n${title}\n${'='.repeat(80)}\n\n${text.trim()}\n\n`;

function licenseOf(folder, expression) {
  const files = readdirSync(folder, { recursive: true })
    .filter((path) => LICENSE_FILE.test(path) && !path.includes('node_modules'))
    .sort();
  if (files.length === 0) return `This package declares the licence ${expression}, and includes no licence file.`;
  return files.map((file) => `--- ${file}\n\n${readFileSync(join(folder, file), 'utf8').trim()}`).join('\n\n');
}

/** Returns the texts of both files. */
export function thirdParty(lock, node) {
  const folders = new Map([...lock].flatMap(([path, entry]) => (existsSync(path) ? [[purlOf(entry), path]] : [])));
  const sbom = readJson(SBOM);
  const own = sbom.metadata.component.purl;
  const packages = sbom.components.filter(({ purl }) => folders.has(purl));
  const purl = `pkg:generic/node@${node.version}`;
  const runtime = {
    type: 'platform',
    'bom-ref': purl,
    name: 'node',
    version: node.version,
    purl,
    hashes: [{ alg: 'SHA-256', content: hashOf(node.path) }],
    licenses: [{ expression: 'MIT' }],
  };
  const dependencies = sbom.dependencies
    .filter(({ ref }) => ref === own || folders.has(ref))
    .map(({ ref, dependsOn }) => ({
      ref,
      dependsOn: [...(ref === own ? [purl] : []), ...dependsOn.filter((other) => folders.has(other))],
    }));
  const sections = packages.map(({ name, version, purl, licenses: [{ expression }] }) =>
    section(`${name} ${version} (${expression})`, licenseOf(folders.get(purl), expression)),
  );
  return {
    sbom: `${JSON.stringify({ ...sbom, components: [runtime, ...packages], dependencies }, undefined, 2)}\n`,
    licenses: [section(`Node.js ${node.version}`, readFileSync(node.license, 'utf8')), ...sections].join(''),
  };
}
