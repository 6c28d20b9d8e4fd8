// The routing and partition commands print keys that are not UTF-8 in the same way as "get".

import { afterEach, expect, it, vi } from 'vitest';
import type { Context } from '../../context.js';
import { createPrinter } from '../../output/create-printer.js';
import { where } from '../partitions/partition.js';
import { check, list } from '../partitions/routing.js';

afterEach(() => vi.restoreAllMocks());

const KEY = 'bin\xff/x';
const rule = { prefix: Buffer.from('bin\xff/', 'latin1'), segments: 1 };
const routingPart = Buffer.from(KEY, 'latin1');
const answer = { rules: [rule], rule, extent: routingPart, routingPart, slot: 7, partition: 2, leaderMemberId: 10n };

/** Returns the command's output as a byte string. */
async function printed(run: typeof list, args: readonly string[], format: string, hex = false): Promise<string> {
  let out = '';
  vi.spyOn(process.stdout, 'write').mockImplementation((chunk) => {
    out += Buffer.from(chunk as Uint8Array).toString('latin1');
    return true;
  });
  const context = { ask: async () => answer, printer: () => createPrinter(format, { hex, version: '3.4' }) };
  await run(context as unknown as Context, args);
  return out;
}

const HEX = '\\x62\\x69\\x6e\\xff\\x2f';

it('binary keys are printed unchanged, or in hexadecimal with --hex', async () => {
  expect(await printed(check, [KEY], 'simple')).toBe(`${KEY}, ${KEY}, bin\xff/ +1, ${KEY}, 7, 2\n`);
  expect(await printed(check, [KEY], 'simple', true)).toBe(`${HEX}\\x78, ${HEX}\\x78, ${HEX} +1, ${HEX}\\x78, 7, 2\n`);
  expect(await printed(list, [], 'simple')).toBe('bin\xff/ +1\n');
  expect(await printed(list, [], 'simple', true)).toBe(`${HEX} +1\n`);
  expect(await printed(where, [KEY], 'simple', true)).toBe(`${HEX}\\x78, 2, 7, ${HEX}\\x78, a\n`);
});

it('binary keys are quoted with -w fields and base64-encoded with -w json', async () => {
  expect(await printed(list, [], 'fields')).toContain('"Prefix" : "bin\\xff/"\n');
  expect(JSON.parse(await printed(check, [KEY], 'json')).keys[0]).toMatchObject({
    key_base64: routingPart.toString('base64'),
    partition: 2,
  });
  expect(await printed(where, [KEY], 'table')).toContain(`${HEX}\\x78`);
});
