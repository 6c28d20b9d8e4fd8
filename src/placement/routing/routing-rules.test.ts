import { describe, expect, it } from 'vitest';
import { RoutingTable, type RoutingTableInit } from '../../../proto/gen/routing.js';
import { limits } from '../../limits.js';
import { differing, formatRule, formatRules, isRule, mismatch, parseRule, parseRules } from './routing-rules.js';

describe('a rule as text', () => {
  it.each([
    ['cells/ +1', 'cells/', 1],
    ['  /registry/pods/ +2 ', '/registry/pods/', 2],
    ['a b/ +9', 'a b/', 9],
    ['/ +2', '/', 2],
  ])('"%s"', (text, prefix, segments) => {
    const rule = parseRule(text);
    expect([Buffer.from(rule.prefix).toString(), rule.segments]).toEqual([prefix, segments]);
    expect(parseRule(formatRule(rule))).toEqual(rule);
    expect(isRule(text)).toBe(true);
  });

  it.each([
    ['cells', 'write PREFIX/ +N'],
    ['cells/', 'write PREFIX/ +N'],
    ['cells +1', 'write PREFIX/ +N'],
    ['cells/ 1', 'write PREFIX/ +N'],
    ['cells/ +10', '+10 is too large: the maximum is +9'],
    ['cells/ +0', 'the minimum is +1'],
    [`${'x'.repeat(limits.routingPrefixBytesMax)}/ +1`, 'bytes'],
  ])('"%.20s" is refused', (text, why) => {
    expect(() => parseRule(text)).toThrow(why);
  });

  it('is recognized as a rule even if its number is too large', () => {
    expect(['cells/ +10', 'cells/+1'].map(isRule)).toEqual([true, false]);
  });

  it('can be listed with others in any order', () => {
    expect(formatRules(parseRules('b/ +1, a/ +2,c,d/ +1'))).toBe('"a/ +2", "b/ +1", "c,d/ +1"');
    expect(formatRules(parseRules(''))).toBe('none');
    expect(() => parseRules('a/ +1,a/ +2')).toThrow('duplicate prefix a/: keep one rule');
    const many = Array.from({ length: limits.routingRulesMax + 1 }, (_, i) => `r${i}/ +1`);
    expect(() => parseRules(many.join())).toThrow('exceed the maximum');
  });

  it('differs from another by its prefix or its number', () => {
    const [old, next] = [parseRules('a/ +1,b/ +1'), parseRules('a/ +1,b/ +2,c/ +1')];
    expect(differing(old, next).map(formatRule)).toEqual(['b/ +1', 'b/ +2', 'c/ +1']);
  });
});

describe('the startup rules of a node', () => {
  const table = (init: RoutingTableInit): RoutingTable => ({ ...RoutingTable.empty(), ...init }) as RoutingTable;
  const [one, two] = [parseRules('cells/ +1'), parseRules('cells/ +1,x/ +1')];

  it.each([
    ['are those of the cluster', ['cells/ +1', 'x/ +1']],
    ['are the initial rules of the cluster', ['cells/ +1']],
  ])('match when they %s', (_, given) => {
    expect(mismatch(table({ rules: two, first: one }), given)).toBeUndefined();
  });

  it('may lack the rules that a cluster with --partitions auto can derive', () => {
    const grown = (rules: string): RoutingTable => table({ rules: parseRules(rules), first: one, leaseHomes: 1 });
    expect(mismatch(grown('a/ +2,/registry/ +1'), ['a/ +2'])).toBeUndefined();
    expect(mismatch(grown('a/ +2,/registry/ +2'), ['a/ +2'])).toBeDefined();
    expect(mismatch(grown('/registry/ +1'), ['a/ +1'])).toBeDefined();
  });

  it.each<[string, RoutingTableInit, string[], string]>([
    ['others', { rules: one, first: one }, ['x/ +1'], 'of the cluster are "cells/ +1", not "x/ +1"'],
    ['set and the cluster has none', {}, ['x/ +1'], 'are none, not "x/ +1": start this node without --routing-rules'],
    ['empty and the cluster has rules', { rules: one, first: one }, [], 'are "cells/ +1", not none'],
  ])('do not match when they are %s', (_, init, given, why) => {
    expect(mismatch(table(init), given)).toContain(why);
  });
});
