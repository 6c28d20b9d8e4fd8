// Runs the complete dispatcher and its tests as the guides show them. The project has its own copy of the library as
// `hexkeep-client`, so it shares no class with `hexkeep/embedded`.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Client } from '../../src/client/index.js';
import { startCluster } from '../../src/node/embedded.js';
import { compile } from '../package/dispatcher.js';
import { removeFolder, temporaryFolder, track } from '../support/harness/cleanup.js';
import { ROOT } from '../support/harness/paths.js';

/** The site cuts off longer lines. */
const COLUMNS_MAX = 85;

const files = ['docs/guide/recipes/dispatcher.md', 'docs/guide/testing.md'].flatMap((page) =>
  [...readFileSync(join(ROOT, page), 'utf8').matchAll(/^```ts\n\/\/ (\S+\.mts)\n(.*?)^```$/gms)].map(
    ([, name = '', code = '']) => ({ name, code }),
  ),
);

let project: string;

beforeAll(async () => {
  project = temporaryFolder('dispatcher');
  const library = join(project, 'node_modules', 'hexkeep-client');
  mkdirSync(library, { recursive: true });
  symlinkSync(ROOT, join(project, 'node_modules', 'hexkeep'));
  symlinkSync(join(ROOT, 'node_modules'), join(library, 'node_modules'));
  for (const path of ['package.json', 'dist/src', 'dist/proto'])
    cpSync(join(ROOT, path), join(library, path), { recursive: true, filter: (file) => !file.endsWith('.map') });
  const manifest = JSON.parse(readFileSync(join(library, 'package.json'), 'utf8'));
  writeFileSync(join(library, 'package.json'), JSON.stringify({ ...manifest, name: 'hexkeep-client' }));
  for (const { name, code } of files) writeFileSync(join(project, name), code);
  const options = ['--module', 'nodenext', '--lib', 'esnext', '--skipLibCheck'];
  expect(await compile(project, ...options, ...files.map(({ name }) => name))).toBe('');
}, 60_000);

afterAll(() => removeFolder(project));

function start(args: readonly string[], env: Record<string, string> = {}) {
  const child = spawn(process.execPath, args, { cwd: project, env: { TMPDIR: project, ...env } });
  track(child);
  return { child, exited: once(child, 'close').then(([code]) => code) };
}

/** One process runs all the tests, because loading the server takes longer than they do. */
async function runTests(...names: string[]): Promise<[code: number, output: string]> {
  const imports = names.map((name) => `import './${name}.test.mjs';`);
  const { child, exited } = start(['--test-reporter=tap', '--input-type=module', '-e', imports.join('')]);
  const output = await Promise.all([text(child.stdout), text(child.stderr)]);
  return [await exited, output.join('')];
}

it('the lines fit on the site', () => {
  expect(files.flatMap(({ code }) => code.split('\n')).filter(({ length }) => length > COLUMNS_MAX)).toEqual([]);
});

it('the program assigns a ride, and ends on SIGTERM', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  using client = new Client({ endpoints: cluster.endpoints });
  await client.kv.put('cells/north/free/ada', 'ada');
  const { child, exited } = start(['main.mjs'], { KVCTL_ENDPOINTS: cluster.endpoints.join() });
  const [address] = await once(createInterface(child.stdout), 'line');
  const post = async (path: string) => (await fetch(`${address}/rides/${path}`, { method: 'POST' })).text();
  const responses = [await post('north/1'), await post('north/2'), await post('west/1')];
  expect(responses).toEqual(['ada', 'no driver', 'not found']);
  child.kill('SIGTERM');
  expect(await Promise.all([exited, text(child.stderr)])).toEqual([0, '']);
});

it('the tests pass with the guard, and one fails without it', { timeout: 60_000 }, async () => {
  expect(await runTests('deploy', 'guard')).toEqual([0, expect.stringContaining('# pass 2')]);
  const file = join(project, 'dispatcher.mjs');
  writeFileSync(file, readFileSync(file, 'utf8').replace('cell.guard(),', ''));
  expect(await runTests('guard')).toEqual([1, expect.stringContaining('the old owner assigned bob')]);
});
