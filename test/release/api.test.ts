import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { removeFolder, temporaryFolder } from '../support/harness/cleanup.js';
import { type Outcome, PASSED, runScript, writeFiles } from './checks.js';

const folder = temporaryFolder('api');
afterAll(() => removeFolder(folder));

/** The released declarations, the current ones, and the problem that the check must report. */
type Change = readonly [released: string, current: string, problem?: string];

const BREAKING: readonly Change[] = [
  ['function gone(): void', '', 'gone: is no longer exported'],
  ['class Value {}', 'interface Value {}', 'Value: is no longer exported'],
  ['function more(): void', 'function more(a: 1): void', 'more(a): became required'],
  ['function less(a: 1): void', 'function less(): void', 'less(a): was removed'],
  ['function rest(...a: 1[]): void', 'function rest(...a: 2[]): void', 'rest(a): changed from 1 to 2'],
  ['function late(): Promise<1>', 'function late(): Promise<1 | 2>', 'late(): can now be 2'],
  ['function list(): 1[]', 'function list(): readonly 1[]', 'list(): changed from 1[] to readonly 1[]'],
  ['function fewer(a: 1): 1; function fewer(a: 2): 1', 'function fewer(a: 1): 1', 'fewer(a): changed from 2 to 1'],
  ['function bound<T>(a: T): T', 'function bound<T extends 1>(a: T): T', 'bound<T>: changed from unknown to 1'],
  ['function swap<A, B>(a: A, b: B): A', 'function swap<A, B>(a: A, b: B): B', 'swap(): changed from A to B'],
  ['function option(o: { a?: 1 }): void', 'function option(o: {}): void', 'option(o).a: was removed'],
  ['function need(o: {}): void', 'function need(o: { a: 1 }): void', 'need(o).a: became required'],
  ['function on(f: (a: 1) => void): void', 'function on(f: (a: 1 | 2) => void): void', 'on(f)(a): can now be 2'],
  ['class Narrow { m(a: 1 | 2): void }', 'class Narrow { m(a: 1): void }', 'Narrow.m(a): no longer accepts 2'],
  ['class Hidden { m(): void }', 'class Hidden { private m }', 'Hidden.m: was removed'],
  ['interface Tagged { a: 1 }', 'type Tagged = any', 'Tagged: became internal'],
  [
    'class Inner {}',
    'class Inner { constructor(internal: { notPublic: never }); }',
    'new Inner: can no longer be called',
  ],
  ['class Static { static m(): void }', 'class Static {}', 'Static.m: was removed'],
  ['class Closed {}', 'class Closed { private constructor() }', 'new Closed: can no longer be called'],
  ['class Fixed { a: 1 }', 'class Fixed { readonly a: 1 }', 'Fixed.a: became read-only'],
  ['interface Maybe { a: 1 }', 'interface Maybe { a?: 1 }', 'Maybe.a: became optional'],
  ['interface Table { [k: string]: 1 }', 'interface Table { [k: string]: 2 }', 'Table[]: changed from 1 to 2'],
  ['interface Tree { next?: Tree; a: 1 }', 'interface Tree { next?: Tree }', 'Tree.a: was removed'],
  ['interface Box<T> { a: T }', 'interface Box<T, U> { a: T }', 'Box<U>: became required'],
  [
    'interface Port { a(): void }; function open(o: { port: () => Promise<Port> }): void',
    'interface Port { a(): void; b(): void }; function open(o: { port: () => Promise<Port> }): void',
    'Port.b: became required',
  ],
  [
    'interface Both { a: 1 }; function both(a: Both): Both',
    'interface Both { a: 1; b: 1 }; function both(a: Both): Both',
    'Both.b: became required',
  ],
];

const COMPATIBLE: readonly Change[] = [
  ['', 'function added(): void'],
  ['function quoted(o: { "~a": 1 }): void', "function quoted(o: { '~a': 1 }): void"],
  ['function optional(): void', 'function optional(a?: 1): 1'],
  ['function wide(a: 1): 1 | 2', 'function wide(a: 1 | 2): 1'],
  ['function result(o: { a: 1 }): { a: 1 }', 'function result(o: { a?: 1; b?: 1 }): { a: 1; b: 1 }'],
  ['function each(f: (a: 1) => void): void', 'function each(f: (a: 1, b: 1) => void): void'],
  ['function overload(a: 1): 1', 'function overload(a: 2): 2; function overload(a: 1): 1'],
  ['function renamed<T>(a: T[]): T', 'function renamed<U>(b: readonly U[]): U'],
  ['class Own { #private; m(a: Own): void }', 'class Own { #private; m(a: Own): void; added(): void }'],
];

let projects = 0;

function check(changes: readonly Change[], files: Record<string, string | object> = {}): Outcome {
  const project = join(folder, String(projects++));
  const moduleOf = (version: 0 | 1): string =>
    changes
      .flatMap((change) => change[version].split(/; (?=function)/))
      .map((declaration) => declaration && `export declare ${declaration}\n`)
      .join('');
  writeFiles(project, {
    'package.json': { name: 'p', exports: { '.': { import: { types: './index.d.mts' } } } },
    'tsconfig.json': { compilerOptions: { strict: true, target: 'es2023', lib: ['es2023'], types: [] } },
    'index.d.mts': moduleOf(1),
    'test/release/baseline/api/p.d.mts': moduleOf(0),
    'test/release/accepted-breaks.json': [],
    ...files,
  });
  return runScript('check-api', project);
}

describe('the API check', () => {
  it('accepts this checkout', { timeout: 60_000 }, () => {
    expect(runScript('check-api')).toEqual(PASSED);
  });

  it('rejects each kind of breaking change', () => {
    const { status, problems } = check(BREAKING);
    expect([status, problems.toSorted()]).toEqual([1, BREAKING.map(([, , problem]) => problem).sort()]);
  });

  it('accepts compatible changes', () => {
    expect(check(COMPATIBLE)).toEqual(PASSED);
  });

  it('accepts a break only if it is listed, has happened, and has an entry in the newest changes', () => {
    const names = ['listed', 'unlisted', 'unexplained', 'explainedBefore'];
    const gone = (name: string): string => `${name}: is no longer exported`;
    const files = {
      'CHANGELOG.md': '# Changelog\n\n## 2\n\n### Breaks\n\n- Call `other`\n  instead.\n\n## 1\n\n- Use `older`.\n',
      'test/release/accepted-breaks.json': [
        { changelog: 'Call `other` instead.', api: [gone('listed'), gone('kept')] },
        { changelog: '', api: [gone('unexplained')] },
        { changelog: 'Use `older`.', api: [gone('explainedBefore')] },
        { changelog: 'Call `other` instead.', names: [gone('unlisted')] },
      ],
    };
    const removals = names.map((name): Change => [`function ${name}(): void`, '']);
    expect(check([...removals, ['const kept: 1', 'const kept: 1']], files).problems).toEqual([
      gone('unlisted'),
      `${gone('kept')}: is accepted, but has not happened`,
      `${gone('unexplained')}: is accepted, but the changelog's newest section lacks its entry`,
      `${gone('explainedBefore')}: is accepted, but the changelog's newest section lacks its entry`,
    ]);
  });

  it('rejects a baseline of the server that reaches an unexported class', () => {
    const server = 'declare class Store {}\nexport declare class Node { store: Store }\nexport {};';
    const entry = (types: string): object => ({ import: { types } });
    const files = {
      'package.json': { name: 'p', exports: { '.': entry('./index.d.mts'), './server': entry('./server.d.mts') } },
      'server.d.mts': server,
      'test/release/baseline/api/p.server.d.mts': server,
    };
    expect(check(COMPATIBLE, files).problems).toEqual([
      'p.server.d.mts: reaches the unexported class Store; tag the member that exposes it @internal',
    ]);
  });

  it('rejects a removed entry point, and a baseline that does not compile', () => {
    const files = { 'test/release/baseline/api/p.server.d.mts': 'export {};' };
    expect(check([['const a: Unknown', 'const a: 1']], files).problems).toEqual([
      "p.d.mts: Cannot find name 'Unknown'.",
      'p.server.d.mts: the entry point was removed',
    ]);
  });
});
