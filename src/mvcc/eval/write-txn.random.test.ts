// Each replica decides for itself whether it defers a range deletion. A sweep can change that decision at any moment.

import { expect, it } from 'vitest';
import { KeyValue } from '../../../proto/gen/kv.js';
import { type RequestOpInit, TxnRequest } from '../../../proto/gen/rpc.js';
import { seeded } from '../../../test/support/fakes/scheduler.js';
import { seeds } from '../../../test/support/seeds.js';
import { rangeContains } from '../format/key-range.js';
import type { Current } from '../format/state-records.js';
import { ResponseReads } from './response-reads.js';
import type { Scan } from './scan.js';
import { WriteTxn } from './write-txn.js';

const KEYS = [...'abcdefgh'].map((name) => Buffer.from(name));
const STORED = KEYS.map((key): Current => ({ kv: { ...KeyValue.empty(), key, value: key, version: 1 }, sub: 0 }));

function serve(scan: Scan): void {
  const found = STORED.filter(({ kv }) => rangeContains(scan.key, scan.end, kv.key));
  if (scan.kind === 'count') scan.counted(found.length);
  else found.every((one) => (scan.kind === 'visit' ? scan.visit(one.kv) : scan.consume(String(one.kv.key), one)));
}

function outcomeOf(request: TxnRequest, shouldDefer: () => boolean): unknown {
  const current = (name: string) => STORED.find(({ kv }) => String(kv.key) === name) ?? null;
  const txn = new WriteTxn({ revision: 1, compactRevision: 0, current, acceptsLease: () => true });
  txn.reads = new ResponseReads();
  txn.shouldDefer = shouldDefer;
  const evaluation = txn.evaluate(request);
  let step = evaluation.next();
  for (; step.done !== true; step = evaluation.next()) serve(step.value);
  return { response: step.value, kvs: KEYS.map((key) => txn.get(String(key))) };
}

it.each([
  ['stays', (calls: number, at: number) => calls >= at],
  ['is taken back', (calls: number, at: number) => calls === at],
])('a transaction has the same outcome whenever the decision to defer comes, if it %s', (_, isLarge) => {
  for (const seed of seeds(500)) {
    const random = seeded(seed);
    const success = Array.from({ length: 4 }, (): RequestOpInit => {
      const [key, rangeEnd] = [KEYS[random.below(8)], KEYS[random.below(12)]];
      const kind = random.below(4);
      if (kind === 0) return { requestPut: { key, prevKv: true } };
      return kind === 1 ? { requestRange: { key, rangeEnd } } : { requestDeleteRange: { key, rangeEnd, prevKv: true } };
    });
    const request = TxnRequest.decode(TxnRequest.encode({ success }));
    const at = random.below(6);
    let calls = 0;
    const outcome = outcomeOf(request, () => isLarge(calls++, at));
    expect(outcome, `seed ${seed}`).toEqual(outcomeOf(request, () => false));
  }
});
