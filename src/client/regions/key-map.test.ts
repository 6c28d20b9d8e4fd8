import { expect, it } from 'vitest';
import { KVService, type TxnRequestInit } from '../../../proto/gen/rpc.js';
import { FROM_KEY } from '../base/bytes.js';
import { op, when } from '../kv/txn.js';
import { accessesOf, KeyMap } from './key-map.js';
import { checkRegionalOptions, type RegionalOptions } from './options.js';

const region = (...prefixes: string[]) => ({ endpoints: ['a:1'], prefixes });
const LAYOUT: RegionalOptions = {
  local: 'us',
  regions: { eu: region('cells/graz/', 'cells/linz/'), us: region('cells/boston/') },
  mirrored: { 'config/': 'eu' },
  counters: ['drivers'],
};

function routeOf(request: TxnRequestInit): string {
  try {
    return new KeyMap(LAYOUT).route(accessesOf(KVService.txn.path, request));
  } catch (error) {
    return (error as Error).message;
  }
}

it.each<[string, TxnRequestInit]>([
  ['eu', { success: [op.put('cells/graz/a', ''), op.get('cells/linz/a')] }],
  ['eu', { success: [op.range('cells/graz/', 'cells/m')] }],
  ['us', { success: [op.range('cells/boston/', 'cells/graz/')] }],
  ['us', { success: [op.prefix('config/')] }],
  ['eu', { success: [op.deletePrefix('config/')] }],
  ['eu', { compare: [when.exists('config/a')], success: [op.put('cells/graz/a', '')] }],
  ['us', { compare: [when.exists('config/a')], success: [op.put('cells/boston/a', '')] }],
  ['us', { success: [op.put('drivers/a', '')] }],
  [
    '"cells/boston/" is in us, but "cells/graz/" is in eu',
    { success: [op.get('cells/boston/'), op.get('cells/graz/')] },
  ],
  ['is read-only outside eu', { success: [op.get('cells/boston/a'), op.add('config/a', 1)] }],
  ['spans', { compare: [when.exists('cells/boston/a')], failure: [op.txn({ failure: [op.delete('cells/graz/a')] })] }],
  ['spans', { success: [op.prefix('cells/')] }],
  ['spans', { success: [op.range('a', FROM_KEY)] }],
  ['no region has the key "cells/graz"', { success: [op.get('cells/graz')] }],
  ['no region has the key "cells/graz0"', { success: [op.get('cells/graz0')] }],
  ['has no key', {}],
])('routes a transaction (%#): %s', (expected, request) => {
  if (expected.length === 2) expect(routeOf(request)).toBe(expected);
  else expect(routeOf(request)).toContain(expected);
});

it.each<[string, object]>([
  ["options.local is 'ap': give one of the regions (eu, us)", { local: 'ap' }],
  ['options.mirrored["a/"] is', { mirrored: { 'a/': 'ap' } }],
  ['options.regions.us.prefixes is undefined', { regions: { us: { endpoints: ['a:1'] } } }],
  ['options.regions.us.standbys is not known', { regions: { us: { ...region(), standbys: [] } } }],
  ['options.counters[0] is', { counters: ['a/'] }],
  ['the prefixes "cells/" and "cells/graz/" overlap', { mirrored: { 'cells/': 'eu' } }],
  ['overlap', { counters: ['config'] }],
  ['a prefix is empty', { mirrored: { '': 'eu' } }],
])('refuses a layout: %s', (message, change) => {
  const options = { ...LAYOUT, ...change };
  expect(() => {
    checkRegionalOptions(options);
    new KeyMap(options);
  }).toThrow(message);
});
