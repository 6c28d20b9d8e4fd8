// Tests the client package as users get it. test/release/package.suite.ts tests the package that also has the server.

import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { expectDispatcherWorks } from '../package/dispatcher.js';
import { expectCompiles, install, output, pack, RELEASED_IMPORTS } from '../package/project.js';
import { removeFolder, temporaryFolder } from '../support/harness/cleanup.js';
import { ROOT } from '../support/harness/paths.js';

/** Prints what the two entry points of the client library export, as ES modules and as CommonJS. */
const exportsOf = (name: string): string => `
import { createRequire } from 'node:module';
const require = createRequire(process.cwd() + '/');
for (const entry of ['${name}', '${name}/grpc'])
  for (const module of [await import(entry), require(entry)]) console.log(Object.keys(module).sort().join());
`;

/** grpc-js loads proto-loader, with its protobufjs and definitions, only when a program asks for such a service. */
const LOADS_CHANNELZ = `
const grpc = require('node:module').createRequire(require.resolve('hexkeep-client'))('@grpc/grpc-js');
console.log(grpc.getChannelzServiceDefinition().GetChannel.path);
`;

const CLIENT_BYTES_MAX = 15_000_000;
const BLOCK_BYTES = 4_096;

let folder: string;
beforeAll(() => {
  folder = temporaryFolder('package');
});
afterAll(() => removeFolder(folder));

describe('the client package', () => {
  it('installs from a tarball, is small, has no native code, and exports the whole library', {
    timeout: 300_000,
  }, async () => {
    const project = join(folder, 'client');
    expect(await install(project, await pack('hexkeep-client', folder))).not.toMatch(/warn/i);
    const modules = join(project, 'node_modules');
    const paths = readdirSync(modules, { recursive: true, encoding: 'utf8' });
    expect(paths.filter((path) => /\.(node|wasm|so|gyp)$|dist\/(cli|src\/(node|raft))\b/.test(path))).toEqual([]);
    // Space on a usual file system, which is more than the sum of the sizes.
    const blocks = paths.reduce((sum, path) => sum + Math.ceil(statSync(join(modules, path)).size / BLOCK_BYTES), 0);
    expect(blocks * BLOCK_BYTES).toBeLessThan(CLIENT_BYTES_MAX);

    const read = (path: string) => JSON.parse(readFileSync(join(project, path), 'utf8'));
    const installed = Object.keys(read('package-lock.json').packages).map((path) => path.split('node_modules/').at(-1));
    const { metadata, components } = read('node_modules/hexkeep-client/dist/sbom.cdx.json');
    const listed = [metadata.component, ...components].map(({ name }) => name);
    expect(new Set(listed)).toEqual(new Set([...installed.slice(1), '@exodus/bytes']));

    const exported = (cwd: string, name: string) =>
      output(cwd, process.execPath, '--input-type=module', '-e', exportsOf(name));
    expect(await exported(project, 'hexkeep-client')).toBe(await exported(ROOT, 'hexkeep'));
    expect(await output(project, process.execPath, '-e', LOADS_CHANNELZ)).toContain('Channelz/GetChannel');
    const imports = RELEASED_IMPORTS.filter((line) => /from 'hexkeep(\/grpc)?'/.test(line));
    expect(imports).toHaveLength(2);
    await expectCompiles(project, imports.join('').replaceAll("from 'hexkeep", "from 'hexkeep-client"));
    await expectDispatcherWorks(project, 'hexkeep-client');
  });
});
