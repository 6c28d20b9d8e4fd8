// The layers of the client library (docs/design/client.md), and a checker that finds imports against their order.

import { posix } from 'node:path';
import { importsOf } from './scan.js';

const ROOT = 'src/client/';

/** From the bottom up. A folder may import itself and the folders of lower rows, but not the others of its own row. */
export const CLIENT_LAYERS: readonly (readonly string[])[] = [
  ['base'],
  ['connection'],
  ['kv'],
  ['watch', 'lease', 'admin'],
  ['locks', 'stm'],
  ['collection'],
  ['recipes/shared'],
  ['recipes/counters', 'recipes/registry', 'recipes/queue', 'recipes/outbox', 'recipes/ownership'],
  ['recipes/saga', 'recipes/service'],
  ['recipes/status'],
  ['keys.ts'],
  ['regions'],
  ['index.ts', 'grpc.ts'],
];

/** The files that may import a higher folder. */
export const CLIENT_EXCEPTIONS: Readonly<Record<string, string>> = {
  // `group.service()` creates a service.
  'recipes/ownership/ownership.ts': 'recipes/service',
};

/** `src/client/recipes/queue/job.ts` → `recipes/queue`; `src/client/keys.js` → `keys.ts`. */
export function clientLayerOf(path: string): string {
  const [first = '', second = ''] = path.slice(ROOT.length).split('/');
  return first === 'recipes' ? `recipes/${second}` : first.replace(/\.js$/, '.ts');
}

const rowOf = (layer: string): number => CLIENT_LAYERS.findIndex((row) => row.includes(layer));

/** Returns the violations in one file of the client library, as `path:line: message`. */
export function checkClientLayers(path: string, text: string, exceptions = CLIENT_EXCEPTIONS): string[] {
  const from = clientLayerOf(path);
  if (rowOf(from) < 0) return [`${path}:1: ${from} is no layer: add it to docs/design/client.md and to the rules`];
  return importsOf(text).flatMap(({ specifier, line }) => {
    const target = posix.join(posix.dirname(path), specifier);
    if (!specifier.startsWith('.') || !target.startsWith(ROOT)) return [];
    const to = clientLayerOf(target);
    const isAllowed = to === from || rowOf(to) < rowOf(from) || exceptions[path.slice(ROOT.length)] === to;
    return isAllowed ? [] : [`${path}:${line}: imports ${specifier}: ${to} is not below ${from}`];
  });
}
