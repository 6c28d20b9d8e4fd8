// Names functions by source file and name, so that the names agree between builds, whether they are bundled or not.

import { existsSync, readFileSync } from 'node:fs';
import { SourceMap, type SourceMapping } from 'node:module';
import type { Count, Counts } from './counts.js';
import type { FunctionCount, RawCount, Reading } from './member/reading.js';

/** Where a full build has the bundled server, and where earlier releases had it. */
const BUNDLE = /\/cli\/kvd\/(bundle|main)\.js$/;

interface Bundle {
  readonly map: SourceMap;
  /** The offset at which each line starts. */
  readonly starts: readonly number[];
}

function loadBundle(url: string): Bundle | undefined {
  if (!BUNDLE.test(url) || !existsSync(new URL(`${url}.map`))) return undefined;
  const map = new SourceMap(JSON.parse(readFileSync(new URL(`${url}.map`), 'utf8')));
  const ends = readFileSync(new URL(url), 'utf8').matchAll(/\n/g);
  return { map, starts: [0, ...Array.from(ends, ({ index }) => index + 1)] };
}

function lineAt(starts: readonly number[], offset: number): number {
  let [low, high] = [0, starts.length - 1];
  while (low < high) {
    const middle = Math.ceil((low + high) / 2);
    if ((starts[middle] as number) <= offset) low = middle;
    else high = middle - 1;
  }
  return low;
}

/** The URL of the module from which the bundler took a function. */
function sourceUrl({ map, starts }: Bundle, { url, position }: FunctionCount): string {
  const line = 'line' in position ? position.line : lineAt(starts, position.offset);
  // The last mapping of the line, because one before the function's first token can belong to the previous module.
  const { originalSource = '' } = map.findEntry(line, Number.MAX_SAFE_INTEGER) as Partial<SourceMapping>;
  return new URL(originalSource, url).href;
}

/** Leaves out the build's folder, the file's extension, and the suffix with which the bundler makes a name unique. */
export function functionName(url: string, name: string): string {
  const file = url.replace(/^.*\/(dist|node_modules)\//, '').replace(/\.[cm]?js$/, '');
  return `${file} ${name.replace(/\$\d+$/, '') || '(anonymous)'}`.trim();
}

export class FunctionNames {
  readonly #bundles = new Map<string, Bundle | undefined>();

  countsOf({ blocks, heap, buffers, io }: Reading): Counts {
    return { blocks: this.#named(blocks), heap: this.#named(heap), buffers: this.#named(buffers), io: this.#named(io) };
  }

  #named({ total, functions }: RawCount): Count {
    const byFunction = new Map<string, number>();
    for (const one of functions) {
      if (!this.#bundles.has(one.url)) this.#bundles.set(one.url, loadBundle(one.url));
      const bundle = this.#bundles.get(one.url);
      const name = functionName(bundle === undefined ? one.url : sourceUrl(bundle, one), one.name);
      byFunction.set(name, (byFunction.get(name) ?? 0) + one.count);
    }
    return { total, byFunction };
  }
}
