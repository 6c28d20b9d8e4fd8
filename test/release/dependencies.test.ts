// The SBOM and licence checks. Violations are made in copies of this checkout's files.

import { mkdirSync, readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { removeFolder, temporaryFolder } from '../support/harness/cleanup.js';
import { ROOT } from '../support/harness/paths.js';
import { type Outcome, PASSED, runScript, writeFiles } from './checks.js';

interface Component {
  readonly name: string;
  readonly purl: string;
}

interface Sbom {
  readonly metadata: { readonly component: Component };
  components: Component[];
  readonly dependencies: readonly { readonly ref: string; readonly dependsOn: readonly string[] }[];
}

const folder = temporaryFolder('dependencies');
afterAll(() => removeFolder(folder));

const readJson = <T>(path: string): T => JSON.parse(readFileSync(join(ROOT, path), 'utf8'));
const readSbom = (): Sbom => readJson('dist/sbom.cdx.json');

interface Edits {
  /** Fields to overwrite in the lock file, by package name. */
  readonly lock?: Readonly<Record<string, object>>;
  readonly manifest?: object;
  readonly sbom?: (sbom: Sbom) => void;
}

let projects = 0;

function check(script: string, edits: Edits): Outcome {
  const project = join(folder, String(projects++));
  mkdirSync(project);
  symlinkSync(join(ROOT, 'node_modules'), join(project, 'node_modules'));
  const { packages } = readJson<{ packages: Record<string, object> }>('package-lock.json');
  for (const [name, fields] of Object.entries(edits.lock ?? {}))
    packages[`node_modules/${name}`] = { ...packages[`node_modules/${name}`], ...fields };
  const sbom = readSbom();
  edits.sbom?.(sbom);
  writeFiles(project, {
    'package.json': { ...readJson<object>('package.json'), ...edits.manifest },
    'package-lock.json': { packages },
    'dist/sbom.cdx.json': sbom,
  });
  return runScript(script, project);
}

const rejection = (problem: RegExp): object => ({
  status: 1,
  problems: expect.arrayContaining([expect.stringMatching(problem)]),
});

describe('the SBOM', () => {
  it('lists the development dependencies that the build copies, and the addons of all platforms, but no tools', () => {
    const names = readSbom().components.map(({ name }) => name);
    expect(names).toEqual(
      expect.arrayContaining(['uplot', 'diff', 'h3-js', '@exodus/bytes', '@node-rs/bcrypt-darwin-arm64']),
    );
    expect(names.filter((name) => ['typescript', 'vitest', 'etcd3'].includes(name))).toEqual([]);
  });

  it('has a dependency graph that reaches exactly its components', () => {
    const { metadata, components, dependencies } = readSbom();
    const reached = new Set([metadata.component.purl]);
    for (const purl of reached)
      for (const other of dependencies.find(({ ref }) => ref === purl)?.dependsOn ?? []) reached.add(other);
    expect([...reached].slice(1).sort()).toEqual(components.map(({ purl }) => purl));
  });
});

describe('the SBOM check', () => {
  it('accepts this checkout', () => {
    expect(runScript('check-sbom')).toEqual(PASSED);
  });

  const withoutYaml = (sbom: Sbom): void => {
    sbom.components = sbom.components.filter(({ name }) => name !== 'yaml');
  };
  const olderYaml = (sbom: Sbom): void => {
    const yaml = sbom.components.find(({ name }) => name === 'yaml');
    Object.assign(yaml ?? {}, { version: '1.0.0', purl: 'pkg:npm/yaml@1.0.0' });
  };

  it.each<[RegExp, Edits]>([
    [/yaml@.*: is missing from the SBOM/, { sbom: withoutYaml }],
    [/yaml@1.0.0: is not in the lock file/, { sbom: olderYaml }],
    [/yaml@1.0.0: is installed in another version/, { sbom: olderYaml, lock: { yaml: { version: '1.0.0' } } }],
    [/yaml@.*: has another hash/, { lock: { yaml: { integrity: 'sha512-AAAA' } } }],
    [/yaml@.*: has another licence/, { lock: { yaml: { license: 'MIT' } } }],
    [/yaml@.*: has an install script/, { lock: { yaml: { hasInstallScript: true } } }],
    [/"dependencies" differs from the lock file/, { manifest: { dependencies: { yaml: '1' } } }],
    [/hexkeep@.*: is not this package/, { manifest: { version: '99.0.0' } }],
  ])('reports %s', (problem, edits) => {
    expect(check('check-sbom', edits)).toEqual(rejection(problem));
  });
});

describe('the licence check', () => {
  it('accepts this checkout', () => {
    expect(runScript('check-licenses')).toEqual(PASSED);
  });

  it.each([
    ['yaml', 'GPL-3.0-only'],
    ['yaml', 'MIT AND GPL-3.0-only'],
    ['yaml', 'MPL-2.0'],
    ['yaml', 'SEE LICENSE IN LICENSE'],
    ['yaml', undefined],
    // A development dependency whose code is in the dashboard.
    ['uplot', 'MPL-2.0'],
    ['vitest', 'BUSL-1.1'],
  ])('rejects %s under %s', (name, license) => {
    const outcome = check('check-licenses', { lock: { [name]: { license } } });
    expect(outcome).toEqual(rejection(new RegExp(`/${name}@.*: ${license ?? 'no licence'} is not allowed`)));
  });

  it('accepts a choice that includes an allowed licence, and a tool under MPL-2.0', () => {
    const lock = { yaml: { license: '(MIT OR GPL-3.0-only)' }, vitest: { license: 'MPL-2.0' } };
    expect(check('check-licenses', { lock })).toEqual(PASSED);
  });
});
