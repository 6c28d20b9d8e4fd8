import { afterEach, expect, it, vi } from 'vitest';
import type { Context } from '../../context.js';
import { add, check, list } from './routing.js';

afterEach(() => vi.restoreAllMocks());

it.each([
  [true, 'Keys are moving between partitions: 7 so far\n'],
  [false, ''],
])('"routing list" reports whether keys are moving: %s', async (pending, warning) => {
  const written: string[] = [];
  vi.spyOn(process.stderr, 'write').mockImplementation((chunk) => written.push(String(chunk)) > 0);
  const ask = async () => ({ header: undefined, rules: [], version: 1, pending, keysMoved: 7 });
  await list({ ask, printer: async () => ({ report: () => undefined }) } as unknown as Context, []);
  expect(written.join('')).toBe(warning);
});

it.each([
  [false, 'moves 7 keys', ''],
  [
    true,
    'moves at least 7 keys',
    'The check timed out before it saw all keys; raise --command-timeout for a full count\n',
  ],
])('"routing check" reports whether its count is incomplete: %s', async (more, counted, warning) => {
  const written: string[] = [];
  vi.spyOn(process.stderr, 'write').mockImplementation((chunk) => written.push(String(chunk)) > 0);
  const report = vi.fn();
  const ask = async () => ({ header: undefined, refused: '', keys: 7, example: Buffer.from('a/b'), more });
  const checked = check({ ask, printer: async () => ({ report }) } as unknown as Context, ['a/ +1']);
  expect(await checked.catch(({ exit }) => exit)).toBe(more ? 1 : undefined);
  expect(report.mock.calls[0]?.[0].picture.show()).toContain(counted);
  expect(written.join('')).toBe(warning);
});

it.each([true, false])('"routing add --wait=false" reports whether the rule is still pending: %s', async (pending) => {
  const written = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  const ask = async () => ({ header: undefined, rules: [], pending });
  const printer = async () => ({ report: vi.fn() });
  const context = { ask, printer, options: () => ({ wait: false }) };
  await add(context as unknown as Context, ['a/ +1']);
  expect(written.mock.calls.join('')).toMatch(pending ? /^The change has begun/ : /^$/);
});

it('"routing add" does not report a later pending change as its own after waiting', async () => {
  const written = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  const pendings = [true, false, true];
  const ask = async () => ({ header: undefined, rules: [], pending: pendings.shift() });
  const context = { ask, printer: async () => ({ report: vi.fn() }), options: () => ({ wait: true }) };
  await add(context as unknown as Context, ['a/ +1']);
  expect(pendings).toEqual([]);
  expect(written).not.toHaveBeenCalled();
});

it.each([add, check])('a comma-separated list of rules is rejected', async (run) => {
  await expect(run({} as Context, ['a/ +1,b/ +1'])).rejects.toThrow('one rule at a time');
  await expect(run({} as Context, ['a/', '+1,', 'b/', '+2'])).rejects.toThrow('one rule at a time');
});

it('"routing check" warns when it treats a mistyped rule as a key', async () => {
  const written = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  const ask = async () => ({ extent: Buffer.alloc(0), routingPart: Buffer.alloc(0) });
  await check({ ask, printer: async () => ({ report: vi.fn() }) } as unknown as Context, ['cells/+1']);
  expect(String(written.mock.calls[0]?.[0])).toContain('treated as a key');
});
