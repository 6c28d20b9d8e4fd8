import { expect, it } from 'vitest';
import { checkOutbox } from './outbox.js';
import { info, judge, type Step, seen } from './testing/script.js';

/** Even messages are transactional. */
const deliver = (...messages: number[]): Step[] =>
  messages.map((message, i) => seen('deliver', 10 + i, { message, isTransactional: message % 2 === 0 }));
const final = (committed: number[], effects: number[] = []): Step => seen('final', 99, { committed, effects });

it.each<[shows: string, steps: Step[], anomalies: string[]]>([
  ['deliveries in commit order', [...deliver(3, 1, 2), final([3, 1, 2], [2])], []],
  ['a late repeat by a former consumer', [...deliver(1, 3, 1), final([1, 3])], []],
  ['an unknown add without effect', [info('add', 0, 1, { message: 1 }), final([])], []],
  ['a missing change', [seen('add', 0, { message: 1 }), final([])], ['lost-write']],
  ['a skipped message', [...deliver(3), final([1, 3])], ['lost-message']],
  ['a message without its change', [...deliver(1), final([])], ['phantom-message']],
  ['deliveries in another order', [...deliver(1, 3), final([3, 1])], ['out-of-order']],
  ['two effects', [...deliver(2, 2), final([2], [2, 2])], ['duplicate-effect']],
  ['no effect', [...deliver(2), final([2])], ['lost-effect']],
  ['no final read', deliver(1), ['no-final-read']],
])('judges %s', (_, steps, anomalies) => {
  expect(judge(checkOutbox, steps).found.map(([name]) => name)).toEqual(anomalies);
});
