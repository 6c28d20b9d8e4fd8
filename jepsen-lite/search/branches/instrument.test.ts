import { readdirSync, readFileSync } from 'node:fs';
import { transformSync } from 'rolldown/utils';
import { expect, it } from 'vitest';
import { instrument, marksIn } from './instrument.js';
import { REACHED } from './loader.js';

it.each<[body: string, result: unknown, unreached: string[]]>([
  ['if (x) return "é😀"; return x ? 1 : 2;', 'é😀', ['never false', 'never true', 'never false']],
  ['if (x > 1) return 1; else if (x) return 2;', 2, ['never true', 'never false']],
  ['return (x && 0) || (x ?? 5) ? "a" : "b";', 'a', ['never false', 'right side of ?? never evaluated']],
  ['x ||= 2; x &&= 3; return x;', 3, ['right side of ||= never evaluated']],
  ['switch (x) { case 0: case 1: return 4; default: return 5; }', 4, ['case never taken']],
  [
    'try { if (x.a.b) return 1; } catch {} try { return 2; } catch {}',
    2,
    ['never true', 'never false', 'nothing caught'],
  ],
  [
    'const g = () => x ? 1 : 2; return (() => () => ({ x }))()();',
    { x: 1 },
    ['never called', 'never true', 'never false'],
  ],
  ['// Rare branch: first\nif (x) return 1;\n// Rare branch: second\nreturn 2;', 1, ['never false', 'second']],
])('keeps the result of %j and finds what did not run', (body, result, unreached) => {
  const { code, probes } = instrument(`function f(x) { ${body} }`, 3);
  const reached: number[] = [];
  expect(new Function(REACHED, `${code}; return f(1);`)(reached)).toEqual(result);
  expect(probes.filter((_, i) => reached[3 + i] !== 1).map(({ label }) => label)).toEqual(unreached);
});

it('finds a statement for every mark in the sources', () => {
  const marked = readdirSync('src', { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.ts'))
    .map((path) => ({ path, text: readFileSync(`src/${path}`, 'utf8') }))
    .filter(({ text }) => marksIn(text).length > 0);
  expect(marked.length).toBeGreaterThan(0);
  for (const { path, text } of marked) {
    const { probes } = instrument(transformSync(path, text).code, 0);
    expect(
      probes.filter(({ kind }) => kind === 'mark').map(({ label }) => label),
      path,
    ).toEqual(marksIn(text));
  }
});
