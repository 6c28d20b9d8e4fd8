// The mutations that `npm run mutate` makes, and the code that switches between them.

import { expect, it } from 'vitest';

const { instrument, mutationsOf } = await import(new URL('../../scripts/mutate/mutations.mjs', import.meta.url).href);
const { MutationSwitch } = await import(new URL('../../scripts/mutate/switch.mjs', import.meta.url).href);

interface Mutation {
  readonly key: string;
  readonly before: string;
  readonly after: string;
  readonly span: { readonly start: number; readonly end: number };
}

const listed = (text: string): Mutation[] => mutationsOf('a.ts', text);

it.each([
  ['return a < b;', ['a < b: true', 'a < b: false', 'a < b: a <= b']],
  ['if (a && b) return;', ['a && b: true', 'a && b: false', 'a: true', 'b: true']],
  ['while (a || b) {}', ['a || b: false', 'a: false', 'b: false']],
  ['return Math.min(a, b - 1);', ['Math.min(a, b - 1): Math.max(a, b - 1)', 'b - 1: b + 1']],
  ['/* µ → 😀 */ a.close(true);', ['a.close(true);: (removed)', 'true: false']],
  ["invariant(a > 0, 'x'); this.logger.warn(a + b);", []],
  ["switch (a) { case b: return ('x' + a + b || a) as true; }", []],
])('mutates %s', (body, expected) => {
  const found = listed(`const limit = 2 * 3; function f(a, b) { ${body} }`);
  expect(found.map(({ before, after }) => `${before}: ${after}`)).toEqual(expected);
});

const SOURCE = `(a, b) => {
  const out = [];
  if (a < b && (a + 1 >= b || !a)) out.push(Math.max(a, ...[b * 2]));
  else out.push((a - b) * 3);
  out.push([a, b].map((x) => x > 1 ? false : x / 2));
  if (a === 2) out.reverse();
  if (a === 2) out.reverse();
  return JSON.stringify(out);
}`;

it('an active mutation behaves like the edit that is printed, and only if it is reached does it change the result', () => {
  const mutations = listed(SOURCE).map((mutation, id) => ({ ...mutation, id }));
  const mutationSwitch = new MutationSwitch();
  const compile = (text: string): ((a: number, b: number) => string) =>
    new Function('__mutation', `return ${text}`)(mutationSwitch);
  const [original, switched] = [compile(SOURCE), compile(instrument(SOURCE, mutations))];
  expect(mutations.length).toBeGreaterThan(25);
  for (const { id, span, after } of mutations) {
    const replacement = after === '(removed)' ? ';' : `(${after})`;
    const edited = compile(SOURCE.slice(0, span.start) + replacement + SOURCE.slice(span.end));
    for (let i = 0; i < 16; i++) {
      const [a, b] = [i >> 2, i & 3];
      mutationSwitch.active = id;
      expect(switched(a, b)).toBe(edited(a, b));
      mutationSwitch.active = undefined;
      mutationSwitch.takeReached();
      expect(switched(a, b)).toBe(original(a, b));
      if (!mutationSwitch.takeReached().includes(id)) expect(edited(a, b)).toBe(original(a, b));
    }
  }
});

it('keys are distinct, and do not depend on other lines', () => {
  const keysOf = (text: string): string[] => listed(text).map(({ key }) => key);
  expect(new Set(keysOf(SOURCE)).size).toBe(keysOf(SOURCE).length);
  expect(keysOf(`// A new line.\n${SOURCE}`)).toEqual(keysOf(SOURCE));
});
