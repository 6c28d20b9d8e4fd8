// Under Jest, the package runs in another realm than Node's own modules (docs/design/structure.md).

import { expect, it } from 'vitest';
import { productSources } from './product-sources.js';
import { scan } from './scan.js';

/** The classes of the language, of which each realm has its own. */
const BUILT_IN = String.raw`(?:Aggregate|Eval|Range|Reference|Syntax|Type|URI)?Error|(?:Big)?(?:Uint|Int|Float)\w+Array|(?:Shared)?ArrayBuffer|(?:Weak)?(?:Map|Set)|Array|DataView|Date|Function|Object|Promise|RegExp`;
const CLASS_CHECK = new RegExp(
  String.raw`(?:\binstanceof|\.constructor\s*[!=]==)\s*(?:${BUILT_IN})\b|[!=]==\s*(?:${BUILT_IN})\.prototype\b(?!\.)`,
  'g',
);

const EXEMPT = [
  // The gateway's own parser creates these maps.
  'src/server/gateway/message-reader.ts: instanceof Map',
  // It only adds to Error.isError.
  'src/value-kinds.ts: instanceof Error',
];

const classChecksIn = (text: string): string[] => scan(text).code.match(CLASS_CHECK) ?? [];

// The commands in cli/ have a process of their own.
const sources = productSources().filter(({ path }) => path.startsWith('src/'));

it('recognises built-in values with Error.isError or src/value-kinds.ts, and not by their class', () => {
  const found = sources
    .filter(({ text }) => text.match(CLASS_CHECK) !== null)
    .flatMap(({ path, text }) => classChecksIn(text).map((check) => `${path}: ${check}`));
  expect(new Set(found)).toEqual(new Set(EXEMPT));
});

it('keeps state that a process needs only once with src/runtime/process-wide.ts, and not on globalThis', () => {
  const users = sources.filter(({ text }) => text.includes('globalThis') && /\bglobalThis\b/.test(scan(text).code));
  expect(users.map(({ path }) => path)).toEqual([
    // It removes its function as soon as grpc-js has loaded.
    'src/client/connection/global-require.ts',
    // A test file's clients need to find only that file's clusters.
    'src/runtime/test-links.ts',
  ]);
});

it.each([
  ['error instanceof Error', 1],
  ['error instanceof SyntaxError', 1],
  ['value instanceof Uint8Array', 1],
  ['value.constructor === Object', 1],
  ['Object.getPrototypeOf(value) !== Object.prototype', 1],
  ['error instanceof RpcError', 0],
  ['value instanceof MapSource', 0],
  ['tag === Object.prototype.toString.call(value)', 0],
  ['// error instanceof Error', 0],
])('counts the class checks in %s', (text, count) => {
  expect(classChecksIn(text)).toHaveLength(count);
});
