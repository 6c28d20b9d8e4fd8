// The architecture rules (docs/design/structure.md), and a checker that finds violations in a source file.

import { posix } from 'node:path';
import { importsOf, scan } from './scan.js';

/** The layers of src/, from the bottom up. A layer may import itself and the layers listed before it. */
export const LAYERS = [
  'runtime',
  'rpc',
  'disk',
  'net',
  'raft',
  'storage',
  'mvcc',
  'multiraft',
  'placement',
  'membership',
  'divergence',
  'sequencer',
  'txn',
  'lease',
  'watch',
  'coordination',
  'auth',
  'kv',
  'data-directory',
  'migrations',
  'backup',
  'server',
  'observability',
  'node',
] as const;

/** Files outside the stack that every layer may import. They import only each other. */
export const COMMON = [
  'errors',
  'limits',
  'constants',
  'bytes',
  'checksum',
  'collections',
  'deadline-heap',
  'name-map',
  'passing-map',
  'range-tree',
  'replica-balancer',
  'features',
  'version',
  'config',
  'terminal-text',
  'text-file',
  'value-kinds',
] as const;

/** Outside the stack: the candidate queue for locks and elections, shared by the server and the client library. */
const QUEUE = 'lock-queue';

/** Outside the stack: PEM files and certificate verification, shared by net/ and the client library. */
const X509 = 'x509';

/** Above the stack: what kvd and kvctl use to follow or fence another cluster, through the client library. */
const REMOTE = 'remote-cluster';

/** The client library runs in the user's program, so it must not depend on the server. */
const CLIENT_MAY_IMPORT = ['proto', 'errors', 'collections', 'deadline-heap', 'replica-balancer', 'value-kinds', QUEUE];
/** The client library shares these files of the runtime. They import only common files. */
const SHARED_WITH_CLIENT = [
  'src/runtime/process-wide.js',
  'src/runtime/user-file.js',
  'src/runtime/test-links.js',
  'src/runtime/no-proxy.js',
];

/**
 * External modules without side effects, which any layer may import. Other modules must be allowed explicitly below.
 */
const PURE_MODULES = new Set(['node:zlib', 'node:util', 'node:buffer', 'node:assert']);
/** Exports without side effects from modules that otherwise have them. */
const PURE_NAMES: Readonly<Record<string, ReadonlySet<string>>> = {
  snappy: new Set(['compressSync', 'uncompressSync']),
  'node:crypto': new Set(['createHash', 'createHmac', 'timingSafeEqual']),
};
const LAYER_MODULES: Readonly<Record<string, ReadonlySet<string>>> = {
  proto: new Set(['long', 'protobufjs/minimal.js']),
  client: new Set([
    '@grpc/grpc-js',
    'croner',
    'node:async_hooks',
    'node:crypto',
    'node:events',
    'node:module',
    'node:net',
    'node:os',
    'node:tls',
  ]),
  [X509]: new Set(['node:crypto', 'node:fs', 'node:net', 'node:path', 'node:tls']),
  'text-file': new Set(['@exodus/bytes/encoding-lite.js']),
  server: new Set(['protobufjs', 'protobufjs/ext/descriptor.js']),
  observability: new Set(['@prometheus-io/client']),
};

/** src/timer.ts creates the timers of the layers in WITH_EFFECTS. No other layer may import it. */
const TIMER = 'timer';

/** The layers that implement the interfaces to the clock, disk and network. They may import any module. */
const PLATFORM = ['runtime', 'disk', 'net'];

/** Layers that may read clocks, set timers, draw random numbers, open sockets and files. */
const WITH_EFFECTS = new Set([...PLATFORM, 'client', REMOTE, X509]);

const EFFECTS: readonly (readonly [name: string, pattern: RegExp])[] = [
  ['the clock (Date)', /(?<![.\w$])(?:new\s+Date\b|Date\s*[.(])/g],
  ['the clock (performance)', /(?<![.\w$])performance\b(?!\s*\??:)/g],
  ['the clock (process)', /(?<![.\w$])process\s*\.\s*(?:hrtime|uptime)\b/g],
  ['a timer', /(?<![.\w$#])set(?:Timeout|Interval|Immediate)\b(?!\s*\??\s*:)/g],
  ['a timer (AbortSignal)', /\bAbortSignal\s*\.\s*timeout\b/g],
  ['randomness', /\bMath\s*\.\s*random\b/g],
  ['randomness (crypto)', /(?<![.\w$])crypto\s*\./g],
  ['the network', /(?<![.\w$#])(?:fetch\s*\(|new\s+(?:WebSocket|EventSource)\b)/g],
  ['a way around the ports (globalThis)', /\bglobalThis\b/g],
];

/** Node's own timers fire almost immediately if the delay exceeds 2³¹ − 1 ms, so src/timer.ts must be used instead. */
const EFFECTS_OF_TIMER: typeof EFFECTS = [['a timer of Node', /(?<![.\w$#])set(?:Timeout|Interval)\b(?!\s*\??\s*:)/g]];

/** Returns the side effects that are forbidden in `unit`, and the advice to print for a violation. */
function effectsFor(unit: string): readonly [effects: typeof EFFECTS, instead: string] {
  if (unit === TIMER) return [[], ''];
  if (WITH_EFFECTS.has(unit)) return [EFFECTS_OF_TIMER, 'only src/timer.ts may, use it instead'];
  return [EFFECTS, 'only runtime/, disk/ and net/ may, take the port instead'];
}

const EXTENSION = /\.[cm]?[jt]s$/;

/** `src/raft/log.ts` → `raft`; `src/errors.ts` → `errors`; `proto/wire.ts` → `proto`; `cli/…` → `outside`. */
export function unitOf(path: string): string {
  const [top = '', second = ''] = path.split('/');
  if (top === 'proto') return 'proto';
  if (top !== 'src') return 'outside';
  return second.replace(EXTENSION, '');
}

const isOneOf = (list: readonly string[], name: string): boolean => list.includes(name);

/** Returns the reason why `from` may not import `to`, or undefined if it may. */
export function forbidden(from: string, to: string): string | undefined {
  if (to === 'outside') return 'programs and tests import the sources, never the reverse';
  if (from === to) return undefined;
  if (from === X509) return to === 'text-file' ? undefined : 'x509/ imports nothing of ours but text-file.ts';
  if (to === X509) return from === 'net' || from === 'client' ? undefined : 'only net/ and client/ verify certificates';
  if (to === TIMER)
    return WITH_EFFECTS.has(from) ? undefined : 'only runtime/, disk/, net/ and client/ make timers: take the port';
  if (from === REMOTE) return undefined;
  if (to === 'client') return 'the client library is for users, not for the server';
  if (from === 'proto') return 'proto/ imports nothing of ours';
  if (from === 'client')
    return isOneOf(CLIENT_MAY_IMPORT, to)
      ? undefined
      : 'client/ imports collections, deadline-heap, replica-balancer, value-kinds, lock-queue, proto and errors only';
  if (from === QUEUE) return isOneOf(['proto', 'errors'], to) ? undefined : 'lock-queue/ imports proto and errors only';
  if (isOneOf(COMMON, from)) return isOneOf(COMMON, to) ? undefined : 'a common file imports common files only';
  if (to === 'proto' || isOneOf(COMMON, to)) return undefined;
  if (to === QUEUE && LAYERS.indexOf(from as never) >= LAYERS.indexOf('coordination')) return undefined;
  const [below, above] = [isOneOf(LAYERS, from), isOneOf(LAYERS, to)];
  if (!below) return `"${from}" is no layer of the design: add it to docs/design/README.md and to the rules`;
  if (!above) return `no layer imports "${to}"`;
  if (LAYERS.indexOf(to as never) < LAYERS.indexOf(from as never)) return undefined;
  return `${to}/ stands above ${from}/`;
}

function checkModule(unit: string, specifier: string, names: readonly string[]): string | undefined {
  if (PLATFORM.includes(unit)) return undefined;
  if (PURE_MODULES.has(specifier) || LAYER_MODULES[unit]?.has(specifier) === true) return undefined;
  const pure = PURE_NAMES[specifier];
  if (pure !== undefined && names.length > 0 && names.every((name) => pure.has(name))) return undefined;
  return 'only runtime/, disk/ and net/ import what has effects';
}

/** Reports each use of the RpcError constructor outside the error tables, as `path:line: what`. Applies to src/ and cli/. */
export function checkErrors(path: string, text: string): string[] {
  if (unitOf(path) === 'errors') return [];
  const { code } = scan(text);
  return [...code.matchAll(/\bnew\s+RpcError\b/g)].map(({ index }) => {
    const line = code.slice(0, index).split('\n').length;
    return `${path}:${line}: constructs an RpcError: add an entry to a table in src/errors/ instead`;
  });
}

/**
 * Returns all violations in one file, as `path:line: message`. `path` is relative to the repository root and uses `/`.
 */
export function check(path: string, text: string): string[] {
  const unit = unitOf(path);
  const { code } = scan(text);
  const imports = importsOf(text);
  const found: string[] = [];
  for (const { specifier, names, line } of imports) {
    const target = posix.join(posix.dirname(path), specifier);
    if (unit === 'client' && SHARED_WITH_CLIENT.includes(target)) continue;
    const why = specifier.startsWith('.') ? forbidden(unit, unitOf(target)) : checkModule(unit, specifier, names);
    if (why !== undefined) found.push(`${path}:${line}: imports ${specifier}: ${why}`);
  }
  const [effects, instead] = effectsFor(unit);
  for (const [name, pattern] of effects) {
    for (const { index } of code.matchAll(pattern)) {
      const line = code.slice(0, index).split('\n').length;
      found.push(`${path}:${line}: touches ${name}: ${instead}`);
    }
  }
  return found;
}
