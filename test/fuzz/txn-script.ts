// Random input lines for `kvctl txn`.

import * as fc from 'fast-check';
import { expect } from 'vitest';
import { parseComparison, parseOperation } from '../../cli/kvctl/commands/keys/txn-input.js';
import { ExitError } from '../../cli/kvctl/exit.js';
import { Compare, RequestOp } from '../../proto/gen/rpc.js';
import { damaged, holds, orRefusal } from './property.js';

const TARGETS = ['ver', 'version', 'c', 'create', 'm', 'mod', 'val', 'value', 'lease'];
const ODD = ['', 'constructor', '__proto__', 'toString', 'Value', 'é'];
const PIECES = ['"', "'", '\\', '(', ')', ' ', '\t', '=', '\0', '\\x', '\\u12', '-', '--', '\n'];

const isRefusal = (error: unknown): boolean => error instanceof ExitError;
const quoted = fc
  .oneof(fc.constantFrom('a', '0', '-1', '7', '0x1f', '9223372036854775808', '\\x00', '\\"'), fc.string())
  .map((all) => `"${all}"`);

const comparison = fc
  .tuple(
    fc.oneof({ weight: 5, arbitrary: fc.constantFrom(...TARGETS) }, fc.constantFrom(...ODD)),
    quoted,
    fc.oneof({ weight: 5, arbitrary: fc.constantFrom('=', '!=', '<', '>') }, fc.constantFrom('==', ...ODD)),
    quoted,
  )
  .map(([target, key, operator, value]) => `${target}(${key}) ${operator} ${value}`);

/** An accepted line yields a comparison of the target that it names, and can be encoded. */
export const readComparisons = holds(damaged(comparison, PIECES), (line) => {
  const compare = orRefusal(() => parseComparison(line), isRefusal);
  if (compare === undefined) return;
  expect(TARGETS).toContain(line.slice(0, line.indexOf('(')));
  const sent = Compare.decode(Compare.encode(compare));
  expect([sent.result, sent.target]).toEqual([compare.result, compare.target]);
});

const word = fc.oneof(
  fc.constantFrom('--prefix', '--from-key', '--lease=1f', '--lease', '--limit=x', '--limit=3', '--order=constructor'),
  fc.constantFrom('--sort-by=VALUE', '--rev=-1', '--prev-kv', '--consistency=s', '--max-staleness=1x', '--', '-w', 'b'),
  quoted,
  fc.string(),
);
const operation = fc
  .tuple(
    fc.constantFrom('get', 'put', 'del', 'get', 'put', 'del', 'txn', 'constructor', ''),
    fc.array(word, { maxLength: 4 }),
  )
  .map(([name, words]) => [name, ...words].join(' '));

export const readOperations = holds(damaged(operation, PIECES), (line) => {
  const request = orRefusal(() => parseOperation(line), isRefusal);
  if (request !== undefined) expect(Object.keys(RequestOp.decode(RequestOp.encode(request)))).not.toEqual([]);
});
