// A cell with a timer must be in its group: see idle.ts.

import { expect, it } from 'vitest';
import type { KeyValue } from '../../../../../proto/gen/kv.js';
import type { Kv } from '../../../kv/kv.js';
import { internalsOf } from '../../../stm/internals.js';
import { StmAttempt } from '../../../stm/stm.js';
import { Layout } from '../../ownership/layout.js';
import { Call, type Origin } from '../call.js';
import { Memory } from '../memory.js';
import { keysOf } from '../protocol.js';
import type { Serving } from '../serving.js';
import { Outgoing } from './outgoing.js';
import { decodeSend } from './records.js';

const layout = new Layout('cells');
const keys = keysOf(layout, 'a');
const STORED: Origin = { kind: 'stored', createRevision: 1 };

const kvOf = (key: string): KeyValue => ({
  key: Buffer.from(key),
  value: Buffer.from('{}'),
  createRevision: 1,
  modRevision: 1,
  version: 1,
  lease: 0n,
});

/** What the commit of one call adds to the group and to its comparisons. */
function commitOf(origin: Origin, kvs: readonly KeyValue[], setsTimer = true) {
  const method = (): void => {};
  const serving = { layout, methodNames: new Map([[method, 'method']]) };
  const outgoing = new Outgoing(serving as unknown as Serving, new Memory(keys, kvs, 1));
  const tx = new StmAttempt({} as Kv, {});
  const call = new Call(Buffer.from('method/id'), Buffer.from('{}'), origin, 0);
  const { timers, keep } = outgoing.open({ call, tx, now: 0, trace: {} });
  if (setsTimer) timers.set('new', 1_000, method);
  keep();
  const woken = outgoing.cellsToWake(tx, [call]).map(({ cell }) => cell);
  return { woken, compared: [...internalsOf(tx).reads.entries.keys()] };
}

it('the first timer of a cell adds the cell', () => {
  expect(commitOf(STORED, [])).toEqual({ woken: ['a'], compared: [] });
});

it('another timer compares an existing one instead', () => {
  const existing = `${keys.timers}old`;
  expect(commitOf(STORED, [kvOf(existing)])).toEqual({ woken: [], compared: [existing] });
  expect(commitOf(STORED, [kvOf(existing)], false)).toEqual({ woken: [], compared: [] });
});

it('the timer of a send needs neither, because the commit compares the send', () => {
  const send = decodeSend('send', kvOf(`${keys.sends}method/id`), keys.sends.length);
  expect(commitOf({ kind: 'sent', send }, [])).toEqual({ woken: [], compared: [] });
});
