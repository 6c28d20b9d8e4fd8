import { describe, expect, test } from 'vitest';
import { CompareResult, CompareTarget, SortTarget } from '../../../../proto/gen/rpc.js';
import { argify } from './argify.js';
import { parseComparison, parseOperation } from './txn-input.js';

const bytes = (text: string): Buffer => Buffer.from(text, 'latin1');

describe('splitting a line into words', () => {
  test.each([
    ['put a b', ['put', 'a', 'b']],
    ['  put\ta   b  ', ['put', 'a', 'b']],
    ['put "a b" "c\\"d\\x00\\n"', ['put', 'a b', 'c"d\x00\n']],
    ["put 'a b' 'c\\n'", ['put', 'a b', 'c\\n']],
    ['""', ['']],
    ['', []],
  ])('splits %j', (line, words) => {
    expect(argify(line)).toEqual(words);
  });

  test('a bad escape is refused', () => {
    expect(() => argify('put "\\q"')).toThrow('invalid syntax');
  });
});

describe('comparisons', () => {
  test('parses every comparison target', () => {
    expect(parseComparison('val("k\\x00") != "v"')).toEqual({
      key: bytes('k\0'),
      result: CompareResult.NOT_EQUAL,
      target: CompareTarget.VALUE,
      value: bytes('v'),
    });
    expect(parseComparison('ver("k") > "3"')).toMatchObject({ target: CompareTarget.VERSION, version: 3 });
    expect(parseComparison('c("k") < "3"')).toMatchObject({ target: CompareTarget.CREATE, createRevision: 3 });
    expect(parseComparison('mod("k") = "3"')).toMatchObject({ target: CompareTarget.MOD, modRevision: 3 });
    // etcdctl 3.4 crashes on a lease comparison.
    expect(parseComparison('lease("k") = "1f"')).toMatchObject({ target: CompareTarget.LEASE, lease: 31n });
  });

  test.each([
    ['lease("k") = "xyz"', 'invalid txn compare request: lease("k") = "xyz"'],
    ['mod("k") ~ "1"', 'malformed comparison: mod("k") ~ "1" (unknown operator ~)'],
    ['mod("k', 'malformed comparison: mod("k; got mod("")  ""'],
  ])('%s is refused', (line, message) => {
    expect(() => parseComparison(line)).toThrow(message);
  });
});

test('operations accept flags in any position', () => {
  expect(() => parseOperation('get k --max-staleness=1s')).toThrow('--max-staleness is for whole requests');
  expect(parseOperation('get --limit=2 k --sort-by VERSION --prefix')).toMatchObject({
    requestRange: { key: bytes('k'), rangeEnd: bytes('l'), limit: 2, sortTarget: SortTarget.VERSION },
  });
  expect(parseOperation('put k v --lease=1f --prev-kv')).toMatchObject({
    requestPut: { key: bytes('k'), value: bytes('v'), lease: 31n, prevKv: true },
  });
  expect(parseOperation('del k --from-key')).toMatchObject({
    requestDeleteRange: { key: bytes('k'), rangeEnd: bytes('\0') },
  });
});

test('an error quotes only the start of a long line', () => {
  expect(() => parseOperation(`pot k ${'x'.repeat(100_000)}`)).toThrow(/^invalid txn request: pot k x{194}\.\.\.$/);
});

test('an empty bound of an add is refused', () => {
  expect(() => parseOperation('add seats --min= -- -2')).toThrow('--min is empty');
});
