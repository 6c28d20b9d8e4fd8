// Tests the package as users get it: it installs from a tarball or a git URL without warnings, and works from ES
// modules, CommonJS and strict TypeScript.

import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { VERSION } from '../../src/version.js';
import { expectDispatcherWorks } from '../package/dispatcher.js';
import { expectCompiles, install, output, pack, RELEASED_IMPORTS } from '../package/project.js';
import { removeFolder, temporaryFolder } from '../support/harness/cleanup.js';
import { Collector } from '../support/harness/collector.js';
import { ROOT } from '../support/harness/paths.js';
import { loadsSdk } from '../support/harness/sdk-loading.js';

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

let folder: string;
beforeAll(() => {
  folder = temporaryFolder('package');
});
afterAll(() => removeFolder(folder));

async function expectUsable(project: string): Promise<void> {
  for (const [file, text] of Object.entries(FILES)) {
    writeFileSync(join(project, file), text);
    expect([file, await output(project, process.execPath, file)]).toEqual([file, '{"b":1} true\nundefined\nfirst\n']);
  }
  await expectDispatcherWorks(project, 'hexkeep');
}

/** Commits the working tree to a new repository, and returns its path. */
async function newRepository(name: string): Promise<string> {
  const repository = join(folder, name);
  const files = await output(ROOT, 'git', 'ls-files', '-z', '--cached', '--others', '--exclude-standard');
  for (const file of files.split('\0').filter(Boolean)) cpSync(join(ROOT, file), join(repository, file));
  await output(repository, 'git', 'init', '-q');
  await output(repository, 'git', 'add', '-A');
  const author = ['-c', 'user.name=test', '-c', 'user.email=test@localhost'];
  await output(repository, 'git', ...author, 'commit', '-q', '-m', 'Snapshot of the working tree');
  return repository;
}

/** Calls the map geometry of `kvctl dispatch demo`, which must work although h3-js is not installed. */
const CITY =
  "import { cityCells } from './node_modules/hexkeep/dist/examples/dispatch/city.js'; console.log(cityCells(3).length)";

/** Benchmarks, tests and test helpers. */
const NOT_SHIPPED = /(^|\/)(bench|test|testing|harness|fakes|fixture)([/.]|$)|\.test\./;

describe('the package', () => {
  it('installs and works from a tarball, which has no benchmarks or test helpers', async () => {
    const project = join(folder, 'tarball');
    expect(await install(project, await pack('hexkeep', folder))).not.toMatch(/warn/i);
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

  it('installs and works from a git URL', async () => {
    const project = join(folder, 'git');
    const url = `git+file://${await newRepository('source')}`;
    // npm 12 refuses a git URL without this flag.
    expect(await install(project, url, '--allow-git=all')).not.toMatch(/warn/i);
    await expectUsable(project);
  });

  // npm does not build a package that it installs globally from a git URL, and runs no script that could report that.
  it("installs globally from a git URL with the guide's command", async () => {
    const guide = readFileSync(join(ROOT, 'docs', 'guide', 'deploying.md'), 'utf8');
    const [command = 'false'] = /^npm install --global .*git\+URL.*$/m.exec(guide) ?? [];
    const url = `git+file://${await newRepository('global-source')}`;
    const prefix = join(folder, 'global');
    mkdirSync(prefix);
    await output(prefix, 'sh', '-c', `${command.replace('git+URL', url)} --prefix ${prefix} --prefer-offline`);
    expect(await output(prefix, join(prefix, 'bin', 'kvd'), '--version')).toContain(`kvd Version: ${VERSION}`);
  });

  it('builds on the oldest Node.js that it supports, and issues certificates there after Yarn has installed it', async () => {
    const [oldest] = /[\d.]+/.exec(JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')).engines.node) ?? [];
    const tools = [`node-linux-${process.arch}@${oldest}`, 'yarn@1'].map((name) => `--package=${name}`);
    const registry = (await output(folder, 'npm', 'config', 'get', 'registry')).trim();
    const checkout = await newRepository('oldest');
    const project = join(folder, 'yarn');
    mkdirSync(project);
    writeFileSync(join(project, 'package.json'), '{ "private": true }');
    const script = `set -e
      cd ${checkout}; npm ci --prefer-offline; git diff --exit-code; npm pack --ignore-scripts --loglevel=error
      cd ${project}; export TMPDIR=${project}
      yarn add --cache-folder=cache --registry=${registry} ${checkout}/hexkeep-${VERSION}.tgz
      node_modules/.bin/kvctl certs ca
      node -p "typeof require('./node_modules/hexkeep/dist/cjs/src/net/tls/issue.js').issue + process.version"`;
    expect(await output(folder, 'npx', '--yes', ...tools, '--call', script)).toContain(`functionv${oldest}\n`);
    expect(existsSync(join(project, 'certs', 'ca.pem'))).toBe(true);
  });
});
