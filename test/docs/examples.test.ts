// Compiles and runs every example of the guides and the reference, in a separate project that depends on this package.

import { spawn, spawnSync } from 'node:child_process';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { removeFolder, temporaryFolder, track } from '../support/harness/cleanup.js';
import { Cluster } from '../support/harness/cluster.js';
import { ROOT } from '../support/harness/paths.js';
import { LONG_WAIT } from '../support/harness/wait.js';
import { type Block, blocksIn } from './blocks.js';
import { CURRENT_MANUAL, MANUALS, type Manual } from './manuals.js';

const examplesOf = (manual: Manual): Block[] =>
  blocksIn(manual)
    .filter(({ language }) => language === 'ts')
    // dispatcher-guides.long.test.ts runs the examples that begin with the name of their file.
    .filter(({ code }) => !/^\/\/ \S+\.mts\n/.test(code));

/** Variables that the examples use without declaring them, because the surrounding text introduces them. */
const CONTEXT = `
import { readFileSync } from 'node:fs';
import { Client, op, when } from 'hexkeep';

export { Client, op, when };
export const token = 7;
export const endpoints = process.env.ENDPOINTS!.split(',');
export const client = new Client({ endpoints });
export const session = await client.lease.session(30);
export const lease = session.lease;
export const { revision } = await client.kv.put('seats', '10');
export const seen = revision;
export const [id, name, address, text] = ['7', 'Ada', '10.0.0.7', 'a report'];
export const drivers = [{ id: '1', cell: 'a' }, { id: '2', cell: 'b' }];
export const show = (...what: unknown[]): void => void what;
export const stop = (reason: unknown): void => void reason;
export const standDown = (): void => {};
const spanContext = () => ({ traceId: '1'.repeat(32), spanId: '1'.repeat(16), traceFlags: 0 });
export const tracer = { startSpan: () => ({ spanContext, setAttribute() {}, setStatus() {}, end() {} }) };
`;
const TAKEN =
  '{ client, session, lease, revision, seen, token, id, name, address, text, drivers, show, stop, standDown, tracer, endpoints }';

/** The examples' certificates and passwords do not exist. */
const FILES = `
export function readFileSync(file: string): Uint8Array;
export function readFileSync(file: string, encoding: 'utf8'): string;
export function readFileSync(file: string, encoding?: 'utf8'): unknown {
  return encoding && file;
}
`;

/** The IDs of the examples that never end. All others must finish. */
const ENDLESS: readonly string[] = [
  'docs/guide/client.md#locks-and-elections:2',
  'docs/guide/recipes/outbox.md#outbox',
  'docs/guide/recipes/ownership.md#a-dispatcher',
  'docs/guide/recipes/queue.md#work-queue',
  'docs/guide/recipes/queue.md#acknowledging-in-your-transaction',
  'docs/reference/library-details.md#watches',
];
/** An endless example passes if it runs for this long without an error. It goes on beside the following ones. */
const RUN_MS = 1_000;

/** With these options, the compiler refuses what Node.js cannot run by removing the types. */
const PLAIN_NODE = { erasableSyntaxOnly: true, verbatimModuleSyntax: true };
/** The checks that `tsc --init` turns on beside `strict`. */
const NEW_PROJECT = { noUncheckedIndexedAccess: true, exactOptionalPropertyTypes: true };

const MAIN = `
import { setTimeout } from 'node:timers/promises';
import { client } from './context.js';

let failed = false;
for (const [id, file, isEndless] of JSON.parse(process.env.EXAMPLES!) as [string, string, boolean][]) {
  const fail = (problem: unknown): void => {
    failed = true;
    console.error(id, problem);
  };
  const { run } = await import(file);
  const ended = run().then(() => isEndless && fail('has finished, but is listed in ENDLESS'), fail);
  const over = setTimeout(isEndless ? ${RUN_MS} : ${LONG_WAIT.timeout}, 'running');
  if ((await Promise.race([ended, over])) === 'running' && !isEndless) fail('hangs, or must be listed in ENDLESS');
}
client.close();
process.exit(failed ? 1 : 0);
`;

/** Wraps an example in a function, hoists its imports, and substitutes the test cluster's endpoints. */
function moduleOf({ code }: Block): string {
  const lines = code.split('\n');
  const isImport = (line: string): boolean => line.startsWith('import ');
  const own = lines.filter(isImport);
  const names = own.length > 0 ? own : ["import { Client, Fence, op, textOf, when } from 'hexkeep';"];
  const body = lines.filter((line) => !isImport(line)).join('\n');
  const reads = body.includes('readFileSync') ? ["import { readFileSync } from './files.js';"] : [];
  return `${[...names, ...reads].join('\n')}
import * as context from './context.js';
export async function run(): Promise<void> {
  const ${TAKEN} = context;
  {
${body.replace(/endpoints: \[[^\]]*\]/, 'endpoints')}
  }
}
`;
}

function testExamples(manual: Manual): void {
  let examples: Block[];
  let folder: string;
  let cluster: Cluster;

  beforeAll(async () => {
    examples = examplesOf(manual);
    folder = temporaryFolder('guide');
    const write = (file: string, text: string): void => writeFileSync(join(folder, file), text);
    mkdirSync(join(folder, 'node_modules'));
    for (const name of ['hexkeep', 'hexkeep-client']) symlinkSync(ROOT, join(folder, 'node_modules', name));
    for (const name of ['@types', 'zod'])
      symlinkSync(join(ROOT, 'node_modules', name), join(folder, 'node_modules', name));
    write('package.json', JSON.stringify({ type: 'module' }));
    const compilerOptions = { module: 'nodenext', target: 'es2022', lib: ['esnext'], types: ['node'], strict: true };
    const checks = { ...PLAIN_NODE, ...(manual === CURRENT_MANUAL && NEW_PROJECT) };
    write('tsconfig.json', JSON.stringify({ compilerOptions: { ...compilerOptions, ...checks, outDir: 'out' } }));
    write('context.ts', CONTEXT);
    write('files.ts', FILES);
    write('main.ts', MAIN);
    for (const [i, example] of examples.entries()) write(`example-${i}.ts`, moduleOf(example));
    cluster = await Cluster.start({ kind: 'hexkeep', size: 1, flags: ['--compact-before-quota'] });
  }, 40_000);

  afterAll(async () => {
    await cluster.close();
    removeFolder(folder);
  });

  it('compiles', { timeout: 60_000 }, () => {
    expect(examples.length).toBeGreaterThan(20);
    const tsc = join(ROOT, 'node_modules', '.bin', 'tsc');
    const { status, stdout } = spawnSync(tsc, ['-p', folder], { cwd: folder, encoding: 'utf8' });
    const places = stdout.replace(/example-(\d+)\.ts/g, (_, i: string) => examples[Number(i)]?.place ?? '');
    expect([places, status]).toEqual(['', 0]);
  });

  it('runs, and prints what the pages say', { timeout: 600_000 }, async () => {
    expect(examples.map(({ id }) => id)).toEqual(expect.arrayContaining([...ENDLESS]));
    const env = {
      ...process.env,
      // An example that is cut off may leave temporary files behind.
      TMPDIR: folder,
      ENDPOINTS: cluster.endpoints.join(','),
      KVCTL_ENDPOINTS: cluster.endpoints.join(','),
      EXAMPLES: JSON.stringify(examples.map(({ id }, i) => [id, `./example-${i}.js`, ENDLESS.includes(id)])),
    };
    const child = spawn(process.execPath, [join(folder, 'out', 'main.js')], { env, stdio: ['ignore', 'pipe', 'pipe'] });
    track(child);
    let [printed, problems] = ['', ''];
    child.stdout.on('data', (chunk: Buffer) => {
      printed += chunk;
    });
    child.stderr.on('data', (chunk: Buffer) => {
      problems += chunk;
    });
    const code = await new Promise((resolve) => child.once('close', resolve));
    expect([problems, code]).toEqual(['', 0]);
    const promised = examples.filter(({ output }) => output !== undefined);
    expect(promised).not.toEqual([]);
    for (const { place, output } of promised) expect(printed, place).toContain(output);
  });
}

for (const manual of MANUALS) describe.runIf(manual.exists())(manual.name, () => testExamples(manual));
