// Tests the packages as users get them: they install from a tarball or a git URL without warnings, and work from ES
// modules, CommonJS and strict TypeScript.

import { execFile } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { VERSION } from '../../src/version.js';
import { removeFolder, temporaryFolder } from '../harness/cleanup.js';
import { Collector } from '../harness/collector.js';
import { ROOT } from '../harness/paths.js';
import { loadsSdk } from '../harness/sdk-loading.js';
import { compile, expectDispatcherWorks } from './dispatcher.js';
import { namesIn, RELEASED } from './released.js';

const run = promisify(execFile);
/** Runs a command and returns both stdout and stderr, where warnings appear. */
async function output(cwd: string, command: string, ...args: string[]): Promise<string> {
  const { stdout, stderr } = await run(command, args, { cwd, maxBuffer: 64 * 1024 * 1024 });
  return stdout + stderr;
}

const USE = `
async function use({ Client, RpcError }, { startCluster }, { KV, grpc }) {
  const cluster = await startCluster({ nodes: 1 });
  const client = new Client({ endpoints: cluster.endpoints });
  await client.kv.putJson('a', { b: 1 });
  const kv = new KV(cluster.endpoints[0], grpc.credentials.createInsecure());
  const { kvs } = await new Promise((resolve, reject) =>
    kv.range({ key: Buffer.from('a') }, (error, answer) => (error ? reject(error) : resolve(answer))));
  console.log(String(kvs[0].value), (await client.kv.compact(99).catch((error) => error)) instanceof RpcError);
  kv.close();
  client.close();
  await cluster.close();
}

// Starts a member twice on the same data directory. Each run prints what the previous one wrote.
async function serve({ Client }, { createFront, createNodeConfig, openRuntime, startNode }, dataDir) {
  const urls = ['http://127.0.0.1:0'];
  const config = createNodeConfig({ dataDir, listenClientUrls: urls, listenPeerUrls: urls });
  for (const run of ['first', 'second']) {
    const runtime = await openRuntime(config, { logLevel: 'error', logDestination: 'stderr' });
    const node = await startNode(config, runtime, { createFront });
    await node.ready;
    const client = new Client({ endpoints: node.clientAddresses });
    console.log(String((await client.kv.get('run'))?.value));
    await client.kv.put('run', run);
    client.close();
    await node.stop();
  }
}
`;

const FILES = {
  'use.mjs': `
import * as library from 'hexkeep';
import * as embedded from 'hexkeep/embedded';
import * as bare from 'hexkeep/grpc';
import * as server from 'hexkeep/server';
${USE}
await use(library, embedded, bare);
await serve(library, server, 'esm-data');
`,
  'use.cjs': `${USE}
use(require('hexkeep'), require('hexkeep/embedded'), require('hexkeep/grpc'))
  .then(() => serve(require('hexkeep'), require('hexkeep/server'), 'cjs-data'));
`,
};

const TYPED = `
import { Client, type KeyValue, op, when } from 'hexkeep';
import { type EmbeddedCluster, startCluster } from 'hexkeep/embedded';
import { grpc, KV } from 'hexkeep/grpc';
import { createFront, createNodeConfig, type Node, openRuntime, startNode } from 'hexkeep/server';

export async function use(cluster: EmbeddedCluster): Promise<KeyValue | undefined> {
  const client = new Client({ endpoints: cluster.endpoints });
  const limits = await client.kv.getJson<{ perDriver: number }>('limits');
  await client.kv.txn().if(when.missing('a')).do(op.put('a', String(limits?.perDriver))).commit();
  new KV('a:1', grpc.credentials.createInsecure()).range({ key: Buffer.from('a') }, (_, answer) => answer?.kvs[0]?.value);
  // @ts-expect-error A number is not a valid value.
  await client.kv.put('a', 20);
  return client.kv.get('a');
}
export const start: () => Promise<EmbeddedCluster> = startCluster;

export async function serve(dataDir: string, urls: string[]): Promise<Node> {
  // @ts-expect-error The listen URLs are required.
  createNodeConfig({ dataDir });
  const config = createNodeConfig({ dataDir, listenClientUrls: urls, listenPeerUrls: urls, electionMs: 500 });
  return startNode(config, await openRuntime(config, { logLevel: 'warn', logDestination: 'stderr' }), { createFront });
}
`;

/** Imports every released export under an alias, so that the compiler reports any that is missing. */
const RELEASED_IMPORTS = Object.entries(RELEASED.exports).map(([entry, { values, types }], i) => {
  const names = namesIn(`${values} ${types}`).map((name) => `${name} as ${name}${i}`);
  return `import type { ${names.join(', ')} } from '${entry}';\n`;
});

/** Prints what the two entry points of the client library export, as ES modules and as CommonJS. */
const exportsOf = (name: string): string => `
import { createRequire } from 'node:module';
const require = createRequire(process.cwd() + '/');
for (const entry of ['${name}', '${name}/grpc'])
  for (const module of [await import(entry), require(entry)]) console.log(Object.keys(module).sort().join());
`;

const CLIENT_BYTES_MAX = 15_000_000;
const BLOCK_BYTES = 4_096;

const RESOLUTIONS = [
  ['node16', 'node16', 'use.mts', 'use.cts'],
  ['nodenext', 'nodenext', 'use.mts', 'use.cts'],
  ['esnext', 'bundler', 'use.mts'],
] as const;

let folder: string;
beforeAll(() => {
  folder = temporaryFolder('package');
});
// The long timeout is for deleting three installations with tens of thousands of files.
afterAll(() => removeFolder(folder), 120_000);

/** Creates a project and installs the package in it. Resolves to the project's path and npm's output. */
async function install(name: string, source: string): Promise<[project: string, log: string]> {
  const project = join(folder, name);
  mkdirSync(project);
  writeFileSync(join(project, 'package.json'), '{ "private": true }');
  return [project, await output(project, 'npm', 'install', '--prefer-offline', '--no-audit', '--no-fund', source)];
}

async function expectUsable(project: string): Promise<void> {
  for (const [file, text] of Object.entries(FILES)) {
    writeFileSync(join(project, file), text);
    expect([file, await output(project, process.execPath, file)]).toEqual([file, '{"b":1} true\nundefined\nfirst\n']);
  }
  await expectDispatcherWorks(project, 'hexkeep');
}

async function expectCompiles(project: string, code: string): Promise<void> {
  for (const file of ['use.mts', 'use.cts']) writeFileSync(join(project, file), code);
  for (const [module, resolution, ...files] of RESOLUTIONS) {
    const log = await compile(project, '--noEmit', '--module', module, '--moduleResolution', resolution, ...files);
    expect([resolution, log]).toEqual([resolution, '']);
  }
}

/** Calls the map geometry of `kvctl dispatch demo`, which must work although h3-js is not installed. */
const CITY =
  "import { cityCells } from './node_modules/hexkeep/dist/examples/dispatch/city.js'; console.log(cityCells(3).length)";

/** Benchmarks, tests and test helpers. */
const NOT_SHIPPED = /(^|\/)(bench|test|testing|harness|fakes|fixture)([/.]|$)|\.test\./;

describe('the package', () => {
  it('installs and works from a tarball, which has no benchmarks or test helpers', { timeout: 300_000 }, async () => {
    // The test run has already built the package, so skip the build script.
    await output(ROOT, 'npm', 'pack', '--ignore-scripts', '--pack-destination', folder);
    const [project, log] = await install('tarball', join(folder, `hexkeep-${VERSION}.tgz`));
    expect(log).not.toMatch(/warn/i);
    await expectUsable(project);
    const shipped = readdirSync(join(project, 'node_modules', 'hexkeep', 'dist'), {
      recursive: true,
      encoding: 'utf8',
    });
    expect(shipped.filter((path) => NOT_SHIPPED.test(path))).toEqual([]);
    expect(shipped).toContain('sbom.cdx.json');
    using collector = await Collector.start();
    const kvd = join(project, 'node_modules', '.bin', 'kvd');
    expect([await loadsSdk(kvd, []), await loadsSdk(kvd, collector.flags)]).toEqual([false, true]);
    const jepsenLite = join(project, 'node_modules', '.bin', 'jepsen-lite');
    for (const world of [[], ['--world', 'core'], ['--world', 'quiet']])
      await output(project, jepsenLite, 'sim', '--first', '1', '--seeds', '1', ...world);
    writeFileSync(join(project, 'city.mjs'), CITY);
    expect(await output(project, process.execPath, 'city.mjs')).toBe('3\n');
    expect(existsSync(join(project, 'node_modules', 'h3-js'))).toBe(false);
    await expectCompiles(project, RELEASED_IMPORTS.join('') + TYPED);
  });

  // Only in CI: npm installs the development dependencies and builds, which takes minutes with a cold cache.
  if (process.env['CI'])
    it('installs and works from a git URL', { timeout: 600_000 }, async () => {
      const repository = join(folder, 'repository');
      const { stdout } = await run('git', ['ls-files', '-z', '--cached', '--others', '--exclude-standard'], {
        cwd: ROOT,
      });
      for (const file of stdout.split('\0').filter(Boolean)) cpSync(join(ROOT, file), join(repository, file));
      await output(repository, 'git', 'init', '-q');
      await output(repository, 'git', 'add', '-A');
      const author = ['-c', 'user.name=test', '-c', 'user.email=test@localhost'];
      await output(repository, 'git', ...author, 'commit', '-q', '-m', 'Snapshot of the working tree');
      const [project, log] = await install('git', `git+file://${repository}`);
      expect(log).not.toMatch(/warn/i);
      await expectUsable(project);
    });
});

describe('the client package', () => {
  it('installs from a tarball, is small, has no native code, and exports the whole library', {
    timeout: 300_000,
  }, async () => {
    await output(ROOT, process.execPath, 'scripts/release/pack-client.mjs', folder);
    const [project, log] = await install('client', join(folder, `hexkeep-client-${VERSION}.tgz`));
    expect(log).not.toMatch(/warn/i);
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
    expect(new Set(listed)).toEqual(new Set(installed.slice(1)));

    const exported = (cwd: string, name: string) =>
      output(cwd, process.execPath, '--input-type=module', '-e', exportsOf(name));
    expect(await exported(project, 'hexkeep-client')).toBe(await exported(ROOT, 'hexkeep'));
    const imports = RELEASED_IMPORTS.filter((line) => /from 'hexkeep(\/grpc)?'/.test(line));
    expect(imports).toHaveLength(2);
    await expectCompiles(project, imports.join('').replaceAll("from 'hexkeep", "from 'hexkeep-client"));
    await expectDispatcherWorks(project, 'hexkeep-client');
  });
});
