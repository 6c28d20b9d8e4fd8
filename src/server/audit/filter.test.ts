import { describe, expect, it } from 'vitest';
import { prefixEnd } from '../../../proto/slots.js';
import type { KeyRange } from '../request-keys.js';
import { AuditFilter } from './filter.js';

const of = (key: string, rangeEnd: Uint8Array | string = ''): KeyRange => ({
  access: 'read',
  key: Buffer.from(key),
  rangeEnd: Buffer.from(rangeEnd),
});
const under = (prefix: string): KeyRange => of(prefix, prefixEnd(Buffer.from(prefix)));

describe('the filter', () => {
  it.each([
    ['', ['write', 'auth', 'admin']],
    ['verb=read,write', ['read', 'write']],
    ['verb=all', ['read', 'write', 'renew', 'auth', 'admin']],
    ['verb!=renew', ['read', 'write', 'auth', 'admin']],
    ['verb=all verb!=read,renew user=x', ['write', 'auth', 'admin']],
  ])('%s: verbs', (text, verbs) => {
    expect([...new AuditFilter(text).verbs].sort()).toEqual([...verbs].sort());
  });

  it.each<[text: string, user: string, keys: KeyRange[], matches: boolean]>([
    ['', '', [], true],
    ['user=anna,bob', 'bob', [], true],
    ['user=anna', '', [], false],
    ['user!=anna', 'anna', [], false],
    ['user!=anna', '', [], true],
    ['user="a b,\\"c"', 'a b,"c', [], true],
    ['prefix=cells/', '', [of('cells/1')], true],
    ['prefix=cells/', '', [of('cell')], false],
    ['prefix=cells/', '', [], false],
    ['prefix=cells/', '', [of('a', '\0')], true],
    ['prefix=cells/,x', '', [of('a'), of('x1')], true],
    ['prefix!=cells/', '', [of('cells/1'), under('cells/')], false],
    ['prefix!=cells/', '', [of('cells/1'), of('x')], true],
    ['prefix!=cells/', '', [of('cells/', '\0')], true],
    ['prefix!=cells/', '', [], true],
    // The form that a list in the configuration file produces.
    ['user=anna,verb=read,prefix=x', 'anna', [of('x')], true],
    ['user=anna,verb=read,prefix=x', 'anna', [of('y')], false],
  ])('%s: user "%s" %j', (text, user, keys, matches) => {
    expect(new AuditFilter(text).matches(user, keys)).toBe(matches);
  });

  it.each([
    ['anna', "'anna' is not part of a term"],
    ['user=a b', "'b' is not part of a term"],
    ['user=', "a value is missing after ''"],
    ['usr=anna', "unknown term 'usr' (expected user, verb, prefix"],
    ['verb=write,put', "there is no verb 'put' (expected read, write"],
    ['user="anna', 'a value is missing'],
    ['user="\\x"', 'is not a valid quoted string'],
  ])('%s is refused', (text, reason) => {
    expect(() => new AuditFilter(text)).toThrow(reason);
  });
});
