import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { importCycles } from './architecture/cycles.js';
import { checkRpcPaths } from './architecture/rpc-paths.js';
import { check, checkErrors, forbidden, LAYERS } from './architecture/rules.js';
import { importsOf } from './architecture/scan.js';

const ROOT = join(dirname(fileURLToPath(import.meta.url)), '..');
const FOLDERS = ['src', 'proto', 'cli', 'examples', 'bench', 'test', 'scripts', 'jepsen-lite'];

/** Only a backstop: a file is split when it has two jobs. Tests are exempt, so that no expectation is shortened to fit. */
const LINES_MAX = 800;

function filesOf(folder: string): string[] {
  return readdirSync(join(ROOT, folder), { withFileTypes: true, recursive: true })
    .filter((entry) => entry.isFile() && /\.(ts|mjs)$/.test(entry.name))
    .map((entry) => relative(ROOT, join(entry.parentPath, entry.name)).split(sep).join('/'));
}

const existing = new Set(readdirSync(ROOT));
const files = FOLDERS.filter((folder) => existing.has(folder)).flatMap(filesOf);
const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');
const isTest = (path: string): boolean => path.endsWith('.test.ts');

// The first rule reads the syntax tree of every source file, which takes 20 s on a busy machine.
describe('the sources', { timeout: 120_000 }, () => {
  const sources = files.filter((path) => /^(src|proto)\//.test(path) && !isTest(path));

  it('are found', () => {
    expect(sources.length).toBeGreaterThan(100);
    expect(sources.flatMap((path) => importsOf(read(path))).length).toBeGreaterThan(300);
  });

  it('respect the layer order and use side effects only where allowed', () => {
    expect(sources.flatMap((path) => check(path, read(path)))).toEqual([]);
  });

  it('take every RpcError from the error tables', () => {
    const programs = files.filter((path) => /^(src|cli)\//.test(path) && !isTest(path));
    expect(programs.flatMap((path) => checkErrors(path, read(path)))).toEqual([]);
  });

  it('tell RPCs apart only in the method table', () => {
    const server = sources.filter((path) => path.startsWith('src/'));
    expect(server.flatMap((path) => checkRpcPaths(path, read(path)))).toEqual([]);
  });

  it('have no import cycles', () => {
    expect(importCycles(new Map(files.map((path) => [path, read(path)])))).toEqual([]);
  });

  it(`have at most ${LINES_MAX} lines a file, except for tests`, () => {
    const long = files
      .filter((path) => !path.startsWith('proto/gen/') && !isTest(path) && !path.endsWith('.suite.ts'))
      .map((path) => ({ path, lines: read(path).split('\n').length - 1 }))
      .filter(({ lines }) => lines > LINES_MAX);
    expect(long).toEqual([]);
  });
});

describe('the rules', () => {
  it('let a layer import only itself and the layers below it', () => {
    for (const [i, from] of LAYERS.entries()) {
      for (const [j, to] of LAYERS.entries())
        expect([from, to, forbidden(from, to) === undefined]).toEqual([from, to, j <= i]);
    }
  });

  it.each([
    ['src/raft/log.ts', "import { Store } from '../storage/types.js';", 'storage/ stands above raft/'],
    ['src/raft/log.ts', "import type { Store } from '../storage/types.js';", 'storage/ stands above raft/'],
    ['src/raft/log.ts', "export type { Store } from '../storage/types.js';", 'storage/ stands above raft/'],
    ['src/raft/log.ts', "export * from '../storage/types.js';", 'storage/ stands above raft/'],
    ['src/raft/log.ts', "const s = await import('../storage/log.js');", 'storage/ stands above raft/'],
    ['src/raft/a/b.ts', "import {\n  type A,\n  b,\n} from '../../watch/hub.js';", 'watch/ stands above raft/'],
    ['src/watch/hub.ts', "import { Client } from '../client/index.js';", 'not for the server'],
    ['src/node/node.ts', "import { rejoin } from '../remote-cluster/rejoin.js';", 'no layer imports "remote-cluster"'],
    ['src/client/keys.ts', "import { limits } from '../limits.js';", 'proto and errors only'],
    [
      'src/lock-queue/turn.ts',
      "import type { Router } from '../placement/types.js';",
      'lock-queue/ imports proto and errors only',
    ],
    ['src/watch/hub.ts', "import { takeTurn } from '../lock-queue/turn.js';", 'no layer imports "lock-queue"'],
    ['src/errors.ts', "import { x } from './raft/raft.js';", 'common files only'],
    ['src/lease/a.ts', "import { startTimer } from '../timer.js';", 'take the port'],
    ['src/disk/a.ts', 'setTimeout(f, 1);', 'only src/timer.ts'],
    ['src/client/a.ts', 'setInterval(f, 1);', 'only src/timer.ts'],
    ['src/server/kv.ts', "import { x } from '../node/node.js';", 'node/ stands above server/'],
    ['src/server/kv.ts', "import { x } from '../../cli/kvd.js';", 'never the reverse'],
    ['src/runtime/a.ts', "import { x } from '../disk/real-disk.js';", 'disk/ stands above runtime/'],
    ['src/rpc/a.ts', "import { connect } from 'node:net';", 'only runtime/'],
    ['src/raft/a.ts', "import { x } from '../../jepsen-lite/runtime/clock.js';", 'never the reverse'],
    ['src/helpers/a.ts', "import { x } from '../raft/raft.js';", 'no layer of the design'],
    ['proto/wire.ts', "import { x } from '../src/errors.js';", 'imports nothing of ours'],
    ['src/storage/a.ts', "import { open } from 'node:fs/promises';", 'only runtime/'],
    ['src/storage/a.ts', "import { ClassicLevel } from 'classic-level';", 'only runtime/'],
    ['src/server/a.ts', "import { Server } from '@grpc/grpc-js';", 'only runtime/'],
    ['src/server/a.ts', "import { createHash, randomBytes } from 'node:crypto';", 'only runtime/'],
    ['src/server/a.ts', "import crypto from 'node:crypto';", 'only runtime/'],
    ['src/lease/a.ts', 'const now = Date.now();', 'the clock'],
    ['src/lease/a.ts', 'const now = new Date();', 'the clock'],
    ['src/lease/a.ts', 'const now = performance.now();', 'the clock'],
    ['src/lease/a.ts', 'const now = process.hrtime.bigint();', 'the clock'],
    ['src/lease/a.ts', 'setTimeout(() => {}, 1);', 'a timer'],
    ['src/lease/a.ts', 'const later = setImmediate;', 'a timer'],
    ['src/lease/a.ts', 'const s = AbortSignal.timeout(5);', 'a timer'],
    ['src/raft/a.ts', 'const r = Math.random();', 'randomness'],
    ['src/raft/a.ts', 'const r = crypto.randomUUID();', 'randomness'],
    ['src/raft/a.ts', 'globalThis.setTimeout(f, 1);', 'way around'],
    ['src/raft/a.ts', "await fetch('http://localhost');", 'the network'],
    ['src/raft/a.ts', 'const text = `took $' + '{Date.now() - begin} ms`;', 'the clock'],
    ['src/raft/a.ts', 'const odd = /[\'"]/.test(x); const now = Date.now();', 'the clock'],
    ['src/raft/a.ts', 'const half = a / 2; const now = Date.now(); const b = c / d;', 'the clock'],
  ])('report a violation in %s: %s', (path, text, expected) => {
    const found = check(path, text);
    expect(found).toHaveLength(1);
    expect(found[0]).toContain(expected);
  });

  it.each([
    ['src/raft/log.ts', '// Date.now() and setTimeout are for others'],
    ['src/raft/log.ts', '/* import { x } from "../api/kv.js"; Math.random() */'],
    ['src/raft/log.ts', 'throw new Error(\'setTimeout(Date.now()) from "../api/kv.js"\');'],
    ['src/raft/log.ts', 'const text = `performance.now() { $' + '{value} } Math.random()`;'],
    ['src/raft/log.ts', 'const pattern = /Date.now\\(\\)[/]setTimeout/;'],
    ['src/lease/a.ts', 'this.#timers.setTimeout(f, 1); clock.performance; interface A { setTimeout: F }'],
    ['src/server/a.ts', "import { createHash } from 'node:crypto';\nimport { Raft } from '../raft/raft.js';"],
    ['src/disk/a.ts', "import { open } from 'node:fs/promises'; const now = Date.now();"],
    ['src/timer.ts', 'setTimeout(f, 1);'],
    [
      'src/client/a.ts',
      "import { startTimer } from '../timer.js'; import { status } from '@grpc/grpc-js'; setImmediate(f);",
    ],
    ['src/node/node.ts', "import { Hub } from '../watch/hub.js';"],
  ])('accept in %s: %s', (path, text) => {
    expect(check(path, text)).toEqual([]);
  });

  it('allow the RpcError constructor only in the error tables', () => {
    const text = "// new RpcError()\nthrow new RpcError(Code.internal, 'failed');";
    for (const path of ['src/kv/a.ts', 'src/client/a.ts', 'cli/kvctl/a.ts'])
      expect(checkErrors(path, text)).toEqual([expect.stringContaining(`${path}:2: constructs an RpcError`)]);
    expect(checkErrors('src/errors/peer.ts', text)).toEqual([]);
  });

  it('report the line of a violation', () => {
    expect(check('src/raft/a.ts', '/*\n\n*/\nconst x = `\n`;\nMath.random();')[0]).toMatch(/^src\/raft\/a\.ts:6: /);
    expect(check('src/raft/a.ts', "\n\nimport 'node:fs';")[0]).toMatch(/^src\/raft\/a\.ts:3: /);
  });
});

describe('the rule on RPC paths', () => {
  it.each([
    ['src/server/a.ts', "const isPut = path === '/etcdserverpb.KV/Put';", 'spells out'],
    ['src/server/a.ts', "const isPut = path.endsWith('KV/Put');", 'spells out'],
    ['src/server/a.ts', 'const path = `/etcdserverpb.$' + '{name}`;', 'spells out'],
    ['src/observability/a.ts', 'const SLOW = /^\\/hexkeep\\.(diagnostics|usage)\\./;', 'spells out'],
    ['src/client/a.ts', "call('/grpc.health.v1.Health/Check');", 'spells out'],
    ['src/server/a.ts', "import { KVService as kv } from '../../proto/gen/rpc.js';", 'imports RPC descriptors'],
    ['src/server/a.ts', "import { RPCS } from '../../proto/gen/rpcs.js';", 'imports RPC descriptors'],
    ['src/server/a.ts', "const isPut = method.path.endsWith('Put');", 'selects by RPC'],
    ['src/server/a.ts', 'if (STATUS.test(method.path)) skip();', 'selects by RPC'],
    ['src/server/services/a.ts', 'const WRITES = [KVService.put.path];', 'selects by RPC'],
    ['src/server/services/a.ts', 'const isPut = descriptor === KVService.put;', 'selects by RPC'],
  ])('reports in %s: %s', (path, text, expected) => {
    expect(checkRpcPaths(path, `\n${text}`)).toEqual([expect.stringContaining(`${path}:2: ${expected}`)]);
  });

  it.each([
    ['src/server/a.ts', '// Such as /etcdserverpb.KV/Put.\nlogger.warn({ method: method.path });'],
    ['src/server/services/a.ts', "import { KVService } from '../../../proto/gen/rpc.js'; unary(KVService.put, put);"],
    ['src/client/a.ts', "import { KVService } from '../../proto/gen/rpc.js'; call(KVService.put.path);"],
  ])('accepts in %s: %s', (path, text) => {
    expect(checkRpcPaths(path, text)).toEqual([]);
  });
});

describe('the cycle check', () => {
  const cyclesOf = (...texts: string[]): string[] => importCycles(new Map(texts.map((text, i) => [`${i}.ts`, text])));

  it.each([
    "import { x } from './0.js';",
    "import type { X } from './0.js';",
    "export * from './0.js';",
    "export {} from './0.js';",
    "await import('./0.js');",
    "type X = import('./0.js').X;",
  ])('finds a cycle that is closed by %s', (last) => {
    expect(cyclesOf("import './1.js';", "import './2.js';", last)).toEqual(['0.ts -> 1.ts -> 2.ts -> 0.ts']);
  });

  it('accepts two paths to the same file', () => {
    expect(cyclesOf("import './1.js'; import './2.js';", "import './2.js';", '')).toEqual([]);
  });
});
