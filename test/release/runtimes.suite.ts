// The client package works with TLS under Deno, and in an ES module bundle made by esbuild.

import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { freePorts } from '../../src/net/free-ports.js';
import { VERSION } from '../../src/version.js';
import { install, output } from '../package/project.js';
import { removeFolder, temporaryFolder } from '../support/harness/cleanup.js';
import { Cluster } from '../support/harness/cluster.js';
import { ROOT } from '../support/harness/paths.js';

const program = (endpoint: string): string => `
import { readFileSync } from 'node:fs';
import { Client, textOf } from 'hexkeep-client';
import { KV } from 'hexkeep-client/grpc';

for (const ca of ['root', 'foreign']) {
  const tls = { ca: readFileSync(ca + '.crt'), cert: readFileSync('leaf.crt'), key: readFileSync('leaf.key') };
  const client = new Client({ endpoints: ['${endpoint}'], tls, connectTimeoutMs: 3000 });
  try {
    const { revision } = await client.kv.put('a', 'watched');
    const { value } = await client.watch.key('a', { startRevision: revision })[Symbol.asyncIterator]().next();
    console.log(textOf(value.events[0].kv.value));
  } catch (error) {
    console.log(/not trusted/.test(error.message) ? 'not trusted' : error.message);
  }
  client.close();
}
console.log(typeof KV, 'require' in globalThis);
`;
const EXPECTED = 'watched\nnot trusted\nfunction false\n';

const folder = temporaryFolder('runtimes');
const project = join(folder, 'project');
const run = (tool: string, ...args: string[]): Promise<string> =>
  output(project, 'env', 'DENO_NO_UPDATE_CHECK=1', `DENO_DIR=${folder}/deno`, `node_modules/.bin/${tool}`, ...args);
let cluster: Cluster | undefined;

function certify(name: string, issuer?: string, ...extensions: string[]): Promise<string> {
  const key = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes', '-keyout', `${name}.key`];
  const signed = issuer === undefined ? [] : ['-CA', `${issuer}.crt`, '-CAkey', `${issuer}.key`];
  const rest = ['-days', '2', '-out', `${name}.crt`, '-subj', `/CN=${name}`];
  return output(
    project,
    'openssl',
    'req',
    '-x509',
    ...key,
    ...signed,
    ...rest,
    ...extensions.flatMap((one) => ['-addext', one]),
  );
}

beforeAll(async () => {
  await output(ROOT, process.execPath, 'scripts/release/pack-client.mjs', folder);
  await install(project, join(folder, `hexkeep-client-${VERSION}.tgz`));
  await output(
    project,
    'npm',
    'install',
    '--prefer-offline',
    '--no-audit',
    '--no-fund',
    'deno@2.9.6',
    'esbuild@0.28.2',
  );
  for (const name of ['root', 'foreign']) await certify(name);
  await certify('intermediate', 'root');
  await certify('leaf', 'intermediate', 'subjectAltName=IP:127.0.0.1', 'basicConstraints=critical,CA:FALSE');
  appendFileSync(join(project, 'leaf.crt'), readFileSync(join(project, 'intermediate.crt')));
  const url = `https://127.0.0.1:${(await freePorts(1))[0]}`;
  const flags = [
    `--listen-client-urls=${url}`,
    `--advertise-client-urls=${url}`,
    `--cert-file=${project}/leaf.crt`,
    `--key-file=${project}/leaf.key`,
    `--trusted-ca-file=${project}/root.crt`,
    '--client-cert-auth',
  ];
  cluster = await Cluster.start({ kind: 'hexkeep', size: 1, flags });
  writeFileSync(join(project, 'use.mjs'), program(url));
}, 300_000);

afterAll(async () => {
  await cluster?.close();
  removeFolder(folder);
});

it('works under Deno', async () => {
  expect(await run('deno', 'run', '--allow-all', 'use.mjs')).toBe(EXPECTED);
});

it.each([
  ['a bundle', []],
  ['a minified bundle', ['--minify']],
])('works in %s by esbuild', async (_, flags) => {
  const options = ['--bundle', '--format=esm', '--platform=node', '--log-level=warning', '--outfile=../bundle.mjs'];
  expect(await run('esbuild', 'use.mjs', ...options, ...flags)).toBe('');
  expect(await output(project, process.execPath, '../bundle.mjs')).toBe(EXPECTED);
});
