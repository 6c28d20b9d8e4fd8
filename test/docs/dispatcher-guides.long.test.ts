// Runs the first cell service, the complete dispatcher and its tests as the guides show them. The project has its own copy of
// the library as `hexkeep-client`, so it shares no class with `hexkeep/embedded`.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { freePorts } from '../../src/net/free-ports.js';
import { startCluster } from '../../src/node/embedded.js';
import { compile } from '../package/dispatcher.js';
import { removeFolder, temporaryFolder, track } from '../support/harness/cleanup.js';
import { ROOT } from '../support/harness/paths.js';

/** The site cuts off longer lines. */
const COLUMNS_MAX = 85;

const filesOf = (page: string) =>
  [...readFileSync(join(ROOT, 'docs/guide', page), 'utf8').matchAll(/^```ts\n\/\/ (\S+\.mts)\n(.*?)^```$/gms)].map(
    ([, name = '', code = '']) => ({ name, code }),
  );

const files = ['getting-started.md', 'recipes/dispatcher.md', 'testing.md'].flatMap(filesOf);

let project: string;

beforeAll(async () => {
  project = temporaryFolder('dispatcher');
  const library = join(project, 'node_modules', 'hexkeep-client');
  mkdirSync(library, { recursive: true });
  symlinkSync(ROOT, join(project, 'node_modules', 'hexkeep'));
  symlinkSync(join(ROOT, 'node_modules'), join(library, 'node_modules'));
  symlinkSync(join(ROOT, 'node_modules', 'h3-js'), join(project, 'node_modules', 'h3-js'));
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

it('the first service keeps its driver when the owner is killed, and ends on SIGINT', { timeout: 60_000 }, async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const env = { KVCTL_ENDPOINTS: cluster.endpoints.join() };
  const serve = async () => {
    const worker = start(['worker.mjs'], env);
    expect(String(await once(worker.child.stdout, 'data'))).toBe(`worker-${worker.child.pid} is serving\n`);
    return worker;
  };
  const call = async (...args: string[]): Promise<string> => {
    const { child, exited } = start(['call.mjs', ...args], env);
    const [output, errors, code] = await Promise.all([text(child.stdout), text(child.stderr), exited]);
    expect([errors, code]).toEqual(['', 0]);
    return output;
  };
  const owner = await serve();
  await call('ada');
  const other = await serve();
  owner.child.kill('SIGKILL');
  await owner.exited;
  expect([await call(), await call()]).toEqual(['ada\n', 'no driver\n']);
  other.child.kill('SIGINT');
  expect(await Promise.all([other.exited, text(other.child.stderr)])).toEqual([0, '']);
});

it('the program has at most 40 lines, and leaves failures to the library', () => {
  const program = filesOf('recipes/dispatcher.md').flatMap(({ name, code }) =>
    name.includes('.test.') ? [] : code.split('\n'),
  );
  expect(program.length).toBeLessThanOrEqual(40);
  expect(program.filter((line) => /session|guard|token|cache|retry/i.test(line))).toEqual([]);
});

it('the program assigns a ride, and ends on SIGTERM', { timeout: 60_000 }, async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const [port] = await freePorts(1);
  const { child, exited } = start(['main.mjs'], { KVCTL_ENDPOINTS: cluster.endpoints.join(), PORT: String(port) });
  const request = async (path: string, method = 'POST'): Promise<string> => {
    const response = await fetch(`http://127.0.0.1:${port}/${path}`, { method });
    return `${response.status} ${await response.text()}`.trim();
  };
  await expect.poll(() => request('ready', 'GET'), { timeout: 30_000 }).toBe('200');
  for (const [path, response] of [
    ['drivers/ada/48.21,16.37', '200'],
    ['rides/0/-99.9,999.9', '200 no driver'],
    ['rides/1/48.21,16.37', '200 ada'],
    ['rides/1/48.21,16.37', '200 ada'],
    ['rides/2/48.21,16.37', '200 no driver'],
    ['rides/3/north', '404'],
  ] as const)
    expect(await request(path), path).toBe(response);
  child.kill('SIGTERM');
  expect(await Promise.all([exited, text(child.stderr)])).toEqual([0, '']);
});

it('the tests pass, and one fails if the driver stays free', { timeout: 60_000 }, async () => {
  expect(await runTests('deploy', 'failover')).toEqual([0, expect.stringContaining('# pass 2')]);
  const file = join(project, 'dispatch.mjs');
  writeFileSync(file, readFileSync(file, 'utf8').replace('free.delete(driver);', ''));
  expect(await runTests('failover')).toEqual([1, expect.stringContaining("actual: 'ada'")]);
});
