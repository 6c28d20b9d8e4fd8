import { expect, it } from 'vitest';
import { COMMANDS } from '../commands.js';
import { Exit } from '../exit.js';
import { type Arguments, between, checkArguments, usingOnly } from './arguments.js';

const check = (count: number, declared?: Arguments) => () =>
  checkArguments('lease x', Array(count).fill('a'), declared);
const refusal = (message: string): unknown => expect.objectContaining({ exit: Exit.badArguments, message });

it('refuses a number of arguments outside the declared range', () => {
  const declared = between(1, 2, 'give one or two');
  for (const count of [0, 3]) expect(check(count, declared)).toThrow(refusal('give one or two') as Error);
  for (const count of [1, 2]) expect(check(count, declared)).not.toThrow();
});

it('refuses the arguments that etcdctl ignores, unless they are empty', () => {
  expect(check(2, usingOnly(1))).toThrow('1 extra argument would be ignored');
  expect(() => checkArguments('member list', [''], usingOnly(0))).not.toThrow();
});

it('takes no arguments by default', () => {
  expect(check(0)).not.toThrow();
  expect(check(1)).toThrow(refusal('lease x command accepts no arguments') as Error);
});

it('declares arguments for exactly the commands whose usage shows some', () => {
  const shown = COMMANDS.filter(({ path, usage }) => /^ (<|\[(?!flags|-))/.test(usage.slice(path.length)));
  const declared = COMMANDS.filter(({ args }) => args === 'any' || (args !== undefined && (args.used ?? args.max) > 0));
  expect(declared.map(({ path }) => path)).toEqual(shown.map(({ path }) => path));
});
