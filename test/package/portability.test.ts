// What the packages need from the machines on which they are built and installed. test/install runs them there.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { ROOT } from '../support/harness/paths.js';

const script = (path: string) => import(new URL(`../../scripts/${path}`, import.meta.url).href);
const { isPackage, withSlashes } = await script('module-ids.mjs');
const { packagesOfLibraries } = await script('release/linux/node.mjs');

interface Locked {
  readonly dev?: boolean;
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly engines?: { readonly node?: string };
  readonly peerDependencies?: Readonly<Record<string, string>>;
  readonly peerDependenciesMeta?: Readonly<Record<string, { readonly optional?: boolean }>>;
}

const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');
const lock: Readonly<Record<string, Locked>> = JSON.parse(read('package-lock.json')).packages;
const { dependencies, engines } = JSON.parse(read('package.json'));

/** Whether a range of alternatives such as `10.* || ^18.19.0 || >= 20` admits a version. Throws on other syntax. */
function admits(range: string, version: string): boolean {
  const rank = (text: string): number => [0, 1, 2].reduce((sum, i) => sum * 1000 + Number(text.split('.')[i] ?? 0), 0);
  return range.split('||').some((alternative) => {
    const [, operator, lowest] = /^(\^|>=|) ?v?([\d.]*?)(\.?[*x])*$/.exec(alternative.trim()) ?? [];
    if (lowest === undefined) throw new Error(`unknown range: ${range}`);
    const isSameMajor = Number.parseInt(lowest, 10) === Number.parseInt(version, 10);
    return rank(version) >= rank(lowest) && (operator === '>=' || lowest === '' || isSameMajor);
  });
}

describe('the run-time dependencies', () => {
  // Yarn refuses to install a package that declares another version.
  it.each<string>(engines.node.match(/[\d.]+/g))('all support Node.js %s', (version) => {
    expect(admits('^24.11.0 || >=26.99.0', version)).toBe(false);
    const refusing = Object.entries(lock).filter(
      ([, { dev, engines }]) => dev !== true && !admits(engines?.node ?? '*', version),
    );
    expect(refusing.map(([path]) => path)).toEqual([]);
  });

  it('include their own peer dependencies, which Yarn does not install', () => {
    const missing = Object.keys(dependencies).flatMap((name) => {
      const { peerDependencies = {}, peerDependenciesMeta = {} } = lock[`node_modules/${name}`] ?? {};
      return Object.keys(peerDependencies).filter(
        (peer) => peerDependenciesMeta[peer]?.optional !== true && !(peer in dependencies),
      );
    });
    expect(missing).toEqual([]);
  });
});

it("the build recognises Windows' paths", () => {
  const files = ['./a.js', '../a.js', '/build/dist/a.js', 'C:\\build\\dist\\a.js', '\\\\host\\share\\a.js'];
  const packages = ['yaml', '@grpc/grpc-js', 'protobufjs/minimal.js', 'node:fs'];
  expect([...files, ...packages].filter(isPackage)).toEqual(packages);
  expect(withSlashes('C:\\dist\\jepsen-lite\\a.js')).toBe('C:/dist/jepsen-lite/a.js');
});

it('an archive gets only a Node.js that needs nothing but system libraries', () => {
  const ldd = (...names: string[]): string => names.map((name) => `\t${name} => /lib/${name} (0x7f00)\n`).join('');
  expect(packagesOfLibraries(ldd('libstdc++.so.6', 'libm.so.6', 'libc.so.6'))).toEqual(['libc6', 'libstdc++6']);
  expect(packagesOfLibraries(ldd('libatomic.so.1'))).toEqual(['libatomic1']);
  for (const library of ['libnode.so.108', 'libcrypto.so.3', 'libc.musl-x86_64.so.1'])
    expect(() => packagesOfLibraries(ldd('libc.so.6', library))).toThrow(`needs /lib/${library}`);
});
