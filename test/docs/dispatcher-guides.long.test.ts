// Runs the first cell service, the complete dispatcher and its tests as the guides show them. The project has its own copy of
// the library as `hexkeep-client`, so it shares no class with `hexkeep/embedded`.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { get } from 'node:http';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { latLngToCell } from 'h3-js';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Client } from '../../src/client/index.js';
import { freePorts } from '../../src/net/free-ports.js';
import { startCluster } from '../../src/node/embedded.js';
import { compile } from '../package/dispatcher.js';
import { removeFolder, temporaryFolder, track } from '../support/harness/cleanup.js';
import { ROOT } from '../support/harness/paths.js';
import { LONG_WAIT } from '../support/harness/wait.js';
import { CURRENT_MANUAL, MANUALS, type Manual } from './manuals.js';

/** The site wraps longer lines. The dispatcher's service is exempt, because it is a file of the repository. */
const COLUMNS_MAX = 85;

/** The checks that `tsc --init` turns on beside `strict`. */
const NEW_PROJECT = ['--noUncheckedIndexedAccess', '--exactOptionalPropertyTypes', '--verbatimModuleSyntax'];

const filesOf = (manual: Manual): { name: string; code: string }[] =>
  ['getting-started.md', 'recipes/dispatcher.md', 'testing.md']
    .flatMap((page) => [...manual.read(`docs/guide/${page}`).matchAll(/^```ts\n\/\/ (\S+\.mts)\n(.*?)^```$/gms)])
    .map(([, name = '', code = '']) => ({ name, code }));

/** Node.js runs the files as they are. The manual of 0.6.0 used tsx, so its imports name the compiler's output. */
const extensionOf = (manual: Manual): string => (manual === CURRENT_MANUAL ? 'mts' : 'mjs');

let project: string;

async function createProject(manual: Manual): Promise<void> {
  const files = filesOf(manual);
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
  if (manual === CURRENT_MANUAL) options.push('--noEmit', '--rewriteRelativeImportExtensions', ...NEW_PROJECT);
  expect(await compile(project, ...options, ...files.map(({ name }) => name))).toBe('');
}

function start(args: readonly string[], env: Record<string, string> = {}) {
  const child = spawn(process.execPath, args, { cwd: project, env: { TMPDIR: project, ...env } });
  track(child);
  return { child, exited: once(child, 'close').then(([code]) => code) };
}

/** One process runs all the tests, because loading the server takes longer than they do. */
async function runTests(...files: string[]): Promise<[code: number, output: string]> {
  const imports = files.map((file) => `import './${file}';`);
  const { child, exited } = start(['--test-reporter=tap', '--input-type=module', '-e', imports.join('')]);
  const output = await Promise.all([text(child.stdout), text(child.stderr)]);
  return [await exited, output.join('')];
}

it('the lines fit on the site', () => {
  const lines = filesOf(CURRENT_MANUAL).flatMap(({ name, code }) => (name === 'dispatch.mts' ? [] : code.split('\n')));
  expect(lines.filter(({ length }) => length > COLUMNS_MAX)).toEqual([]);
});

function testPrograms(manual: Manual): void {
  const extension = extensionOf(manual);
  const tests = [`dispatch.test.${extension}`, `failover.test.${extension}`];
  beforeAll(() => createProject(manual), 60_000);
  afterAll(() => removeFolder(project));

  it('the first service keeps its driver when the owner is killed, and ends on SIGINT', {
    timeout: 60_000,
  }, async () => {
    await using cluster = await startCluster({ nodes: 1 });
    const env = { KVCTL_ENDPOINTS: cluster.endpoints.join() };
    const serve = async () => {
      const worker = start([`worker.${extension}`], env);
      expect(String(await once(worker.child.stdout, 'data'))).toBe(`worker-${worker.child.pid} is serving\n`);
      return worker;
    };
    const call = async (...args: string[]): Promise<string> => {
      const { child, exited } = start([`call.${extension}`, ...args], env);
      const [output, errors, code] = await Promise.all([text(child.stdout), text(child.stderr), exited]);
      expect([errors, code]).toEqual(['', 0]);
      return output;
    };
    const owner = await serve();
    await call('ada');
    const other = await serve();
    owner.child.kill('SIGKILL');
    await owner.exited;
    expect([await call(), await call('ada'), await call()]).toEqual(['ada\n', '', 'no driver\n']);
    other.child.kill('SIGINT');
    expect(await Promise.all([other.exited, text(other.child.stderr)])).toEqual([0, '']);
  });

  it('the program takes a ride from its request to its invoice, and ends on SIGTERM', { timeout: 60_000 }, async () => {
    await using cluster = await startCluster({ nodes: 1 });
    using client = new Client({ endpoints: cluster.endpoints });
    const [port] = await freePorts(1);
    const { child, exited } = start([`main.${extension}`], {
      KVCTL_ENDPOINTS: cluster.endpoints.join(),
      PORT: String(port),
    });
    const request = async (line: string): Promise<string> => {
      const [method = '', path] = line.split(' ');
      const response = await fetch(`http://127.0.0.1:${port}${path}`, { method });
      return `${response.status} ${await response.text()}`.trim();
    };
    /** Resolves to a list that grows with the server's events. */
    const follow = async (path: string): Promise<unknown[]> => {
      const events: unknown[] = [];
      const [response] = await once(get(`http://127.0.0.1:${port}${path}`), 'response');
      expect(response.headers['content-type']).toBe('text/event-stream');
      createInterface(response)
        .on('line', (line) => line === '' || events.push(JSON.parse(line.replace(/^data: /, ''))))
        // The server's end cuts the stream off.
        .on('error', () => {});
      return events;
    };
    await expect.poll(() => request('GET /ready'), { timeout: 30_000 }).toBe('200 true');
    const [at, cell] = ['lat=48.21&lng=16.37', latLngToCell(48.21, 16.37, 8)];
    expect(manual.read('docs/guide/recipes/dispatcher.md')).toContain(`&cell=${cell}`);
    const [ride, driver] = [await follow(`/ride?id=1&cell=${cell}`), await follow('/driver?id=ada')];
    for (const [line, response] of [
      [`POST /report?id=ada&${at}`, '200'],
      [`POST /request?id=1&${at}`, `200 "${cell}"`],
      [`POST /request?id=1&${at}`, `200 "${cell}"`],
      [`POST /accept?id=1&cell=${cell}&driver=bob`, '200 false'],
      [`POST /accept?id=1&cell=${cell}&driver=ada`, '200 true'],
      [`POST /request?id=2&${at}`, `200 "${cell}"`],
      [`GET /waiting?cell=${cell}`, '200 ["2"]'],
      [`POST /cancel?id=2&cell=${cell}`, '200 true'],
      [`POST /finish?id=1&cell=${cell}&driver=ada&cents=950`, '200'],
      [`POST /report?${at}`, '400'],
      [`POST /request?${at}`, '400'],
      ['POST /request?id=3&lat=north', expect.stringMatching(/^400 /)],
      ['GET /ride?id=1', expect.stringMatching(/^400 /)],
      ['GET /report', '404'],
    ] as const)
      expect(await request(line), line).toEqual(response);
    // An HTTP client repeats a request after a 503, and this one can never succeed.
    if (manual === CURRENT_MANUAL)
      expect(await request('POST /request?id=1&lat=48.2101&lng=16.37')).toMatch(/^400 .*with another input/);
    await expect.poll(() => client.kv.getText('invoices/1'), LONG_WAIT).toBe('950');
    const statuses = ['offered', 'driving', 'finished'].map((status) => ({ status, driver: 'ada' }));
    await expect.poll(() => ride, LONG_WAIT).toMatchObject([null, ...statuses]);
    await expect.poll(() => driver, LONG_WAIT).toContainEqual({ cell, job: { cell, ride: '1' } });
    child.kill('SIGTERM');
    expect(await Promise.all([exited, text(child.stderr)])).toEqual([0, '']);
  });

  it('the tests pass, and each fails without the line that it is about', { timeout: 180_000 }, async () => {
    expect(await runTests(...tests)).toEqual([0, expect.stringContaining('# pass 5')]);
    const file = join(project, `dispatch.${extension}`);
    let code = readFileSync(file, 'utf8');
    for (const [right, wrong] of [
      ['driver ? OFFER_MS', 'driver ? 100 * OFFER_MS'],
      ['SILENCE_MS, this', '100 * SILENCE_MS, this'],
      ['inCell(previous).cars.delete(id)', ''],
      ["{ ...ride, status: 'finished' }", 'ride'],
      ['{ ...car, isFree: !job }', 'car'],
    ] as const) {
      expect(code).toContain(right);
      code = code.replace(right, wrong);
    }
    writeFileSync(file, code);
    const [exitCode, output] = await runTests(...tests);
    expect([exitCode, output.match(/code: 'ERR_ASSERTION'/g)?.length]).toEqual([1, 5]);
  });
}

for (const manual of MANUALS) describe.runIf(manual.exists())(manual.name, () => testPrograms(manual));
