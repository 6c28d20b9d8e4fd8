// Finds import cycles. Type-only and dynamic imports count.

import { posix } from 'node:path';
import { importsOf } from './scan.js';

/** `files` maps paths to their text. Returns one cycle for each import that closes one, as `a -> b -> a`. */
export function importCycles(files: ReadonlyMap<string, string>): string[] {
  const cycles: string[] = [];
  const visited = new Set<string>();
  const stack: string[] = [];
  const visit = (path: string): void => {
    const text = files.get(path);
    if (stack.includes(path)) cycles.push([...stack.slice(stack.indexOf(path)), path].join(' -> '));
    if (text === undefined || visited.has(path)) return;
    visited.add(path);
    stack.push(path);
    const specifiers = new Set(importsOf(text).map(({ specifier }) => specifier));
    for (const specifier of specifiers)
      if (specifier.startsWith('.')) visit(posix.join(posix.dirname(path), specifier).replace(/\.js$/, '.ts'));
    stack.pop();
  };
  for (const path of files.keys()) visit(path);
  return cycles;
}
