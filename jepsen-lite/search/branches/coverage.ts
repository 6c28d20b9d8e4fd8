// The branches of src/, and which of them the seeds of a search have reached.

import { readdirSync, readFileSync } from 'node:fs';
import { SourceMap, type SourceMapping } from 'node:module';
import { sep } from 'node:path';
import { columns } from '../columns.js';
import { instrument, marksIn, type Probe } from './instrument.js';
import type { Instrumented } from './loader.js';

interface Place extends Probe {
  readonly folder: string;
  readonly file: string;
  readonly line: number;
  readonly text: string;
  seeds: number;
}

const FIRST_FOLDERS = ['src/mvcc', 'src/txn', 'src/lease', 'src/watch', 'src/multiraft'];
const NOT_PRODUCT = /\.(test|suite|d)\.ts$|\/testing\/|\/fixture\.ts$/;
const COUNTED = `Branches are both outcomes of each "if" and "?:", the right side of each "&&", "||" and "??" (also with "="), each "case"
with statements, and each "catch", also in functions and files that never ran. Loops, "?." and default values are not counted.`;

const isReached = ({ seeds }: Place): boolean => seeds > 0;

function share(places: readonly Place[], kind: Probe['kind']): string[] {
  const all = places.filter((place) => place.kind === kind);
  const reached = all.filter(isReached).length;
  return [
    `${reached}/${all.length}`,
    all.length === 0 ? '-' : `${(Math.floor((1_000 * reached) / all.length) / 10).toFixed(1)}%`,
  ];
}

export class Coverage {
  readonly instrumented: Instrumented;
  /** By the number of the probe. */
  readonly #places: Place[] = [];

  /** `root` holds src/ and its build in dist/. Throws if one is missing, or if a mark is misplaced. */
  constructor(root: URL) {
    const files = readdirSync(new URL('src', root), { recursive: true, encoding: 'utf8' })
      .map((path) => `src/${path.split(sep).join('/')}`)
      .filter((file) => file.endsWith('.ts') && !NOT_PRODUCT.test(file));
    const modules = Object.fromEntries(files.sort().map((file) => this.#instrument(root, file)));
    this.instrumented = { modules, probes: this.#places.length };
  }

  #instrument(root: URL, file: string): [url: string, code: string] {
    const url = new URL(`dist/${file.replace(/ts$/, 'js')}`, root);
    const [built, source] = [readFileSync(url, 'utf8'), readFileSync(new URL(file, root), 'utf8')];
    // The build replaces one module with a bundle of a dependency, which has no source map.
    if (!built.includes('//# sourceMappingURL=')) return [url.href, built];
    const map = new SourceMap(JSON.parse(readFileSync(new URL(`${url}.map`), 'utf8')));
    const { code, probes } = instrument(built, this.#places.length);
    const lost = marksIn(source).find((name) => !probes.some(({ kind, label }) => kind === 'mark' && label === name));
    if (lost !== undefined) throw new Error(`${file}: the mark "${lost}" must precede a statement in a block`);
    const folder = file.split('/').slice(0, -1).slice(0, 2).join('/');
    const lines = source.split('\n');
    const starts = [0, ...[...built.matchAll(/\n/g)].map(({ index }) => index + 1)];
    for (const probe of probes) {
      const row = starts.findLastIndex((start) => start <= probe.offset);
      const { originalLine = 0 } = map.findEntry(row, probe.offset - (starts[row] ?? 0)) as Partial<SourceMapping>;
      this.#places.push({
        ...probe,
        folder,
        file,
        line: originalLine + 1,
        text: lines[originalLine]?.trim() ?? '',
        seeds: 0,
      });
    }
    return [url.href, code];
  }

  /** Records the probes that one seed reached. */
  add(reached: readonly number[]): void {
    for (const id of reached) (this.#places[id] as Place).seeds++;
  }

  get hasUnreachedMarks(): boolean {
    return this.#places.some((place) => place.kind === 'mark' && !isReached(place));
  }

  /** The shares of each folder, and how many seeds reached each mark. */
  summary(): string {
    const rows = this.#byFolder().map(([folder, places]) => [
      folder,
      ...share(places, 'branch'),
      ...share(places, 'function'),
    ]);
    const marks = this.#places
      .filter(({ kind }) => kind === 'mark')
      .map(({ file, line, label, seeds }) => [`${file}:${line}: ${label}`, String(seeds || 'NOT REACHED')]);
    return [
      columns([['folder', 'branches', '', 'functions', ''], ...rows]),
      COUNTED,
      columns([['rare branch', 'seeds'], ...marks]),
    ].join('\n\n');
  }

  /** One line for each branch and function that no seed reached. */
  unreached(): string[] {
    return this.#byFolder().flatMap(([, places]) =>
      places
        .filter((place) => place.kind !== 'mark' && !isReached(place))
        .map(({ file, line, label, text }) => `${file}:${line}: ${label}: ${text}`),
    );
  }

  #byFolder(): [folder: string, places: Place[]][] {
    const folders = new Map<string, Place[]>(
      [...FIRST_FOLDERS, ...new Set(this.#places.map(({ folder }) => folder))].map((folder) => [folder, []]),
    );
    for (const place of this.#places) folders.get(place.folder)?.push(place);
    return [...folders].filter(([, places]) => places.length > 0);
  }
}
