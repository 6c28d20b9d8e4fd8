import { expect, test } from 'vitest';
import { Layout } from '../../ownership/layout.js';
import { wrapped } from '../deploy/forms.js';
import { keysOf } from '../stored/keys.js';
import { eventsOf, type KeyChange, withTime } from './events.js';
import { type HistoryReader, readHistory } from './history.js';

const keys = keysOf(new Layout('shop'), 'north');
const bytes = (value: unknown): Uint8Array | undefined =>
  value === undefined ? undefined : Buffer.from(JSON.stringify(value));
const change = (key: string, previous: unknown, value: unknown): KeyChange => ({
  key: Buffer.from(key),
  previous: bytes(previous),
  value: bytes(value),
});

const [timer, deadTimer, retry] = [`${keys.timers}t`, `${keys.dead}timers/t`, `${keys.retries}m/1`];
const at = (dueMs: number, more: object = {}): object => ({ method: 'm', dueMs, ...more });
const failed = (dueMs: number, failures: number): object => at(dueMs, { failures, error: 'no' });
const NOW_MS = 100_000;

test.each<[string, KeyChange[]]>([
  ['timer ran', [change(timer, at(NOW_MS, { repeat: {}, order: 1 }), at(160_000, { repeat: {}, order: 1 }))]],
  ['timer set again', [change(timer, at(NOW_MS, { repeat: {}, order: 1 }), at(160_000, { repeat: {}, order: 2 }))]],
  ['timer postponed', [change(timer, at(130_000, { repeat: {}, order: 1 }), at(160_000, { repeat: {}, order: 1 }))]],
  ['timer replaced', [change(timer, at(160_000), at(NOW_MS))]],
  ['timer ended', [change(timer, at(NOW_MS + 1_000), undefined)]],
  ['timer failed', [change(timer, at(NOW_MS), failed(101_000, 1))]],
  ['timer failed', [change(timer, failed(NOW_MS, 11), failed(300_000, 11))]],
  ['timer replaced', [change(timer, failed(300_000, 3), failed(NOW_MS, 3))]],
  ['dead letter', [change(timer, failed(NOW_MS, 11), undefined), change(deadTimer, undefined, failed(0, 12))]],
  ['send rescheduled', [change(retry, undefined, at(NOW_MS))]],
  ['send ended', [change(retry, failed(NOW_MS, 1), undefined)]],
  ['send cancelled', [change(retry, failed(130_000, 1), undefined)]],
  [
    'converted',
    [
      change(
        timer,
        at(NOW_MS, { order: 1, input: 1 }),
        at(NOW_MS, { order: 1, input: wrapped([{ version: 2, value: [1] }]) }),
      ),
    ],
  ],
  ['timer set again', [change(timer, at(NOW_MS, { order: 1, input: 1 }), at(NOW_MS, { order: 1, input: 2 }))]],
  ['timer set again', [change(timer, at(NOW_MS, { order: 1, input: 1 }), at(NOW_MS, { order: 2, input: 2 }))]],
  ['converted', [change(retry, failed(130_000, 1), { ...failed(130_000, 1), aliases: ['n'] })]],
  ['converted', [change(deadTimer, failed(0, 12), { ...failed(0, 12), aliases: ['n'] })]],
  ['dead letter', [change(deadTimer, { ...failed(0, 12), made: 'a' }, { ...failed(0, 12), made: 'b', input: 1 })]],
  ['call removed', [change(`${keys.calls}m/1`, {}, undefined)]],
  ['call withdrawn', [change(keys.result('m', '1'), undefined, { error: {}, withdrawn: true })]],
])('case %#: %s', (kind, changes) => {
  expect(eventsOf(keys, 1, changes).map((event) => withTime(event, NOW_MS).kind)).toEqual([kind]);
});

test('the deletion of a cell lists its timers and sends, one of which may have caused it', () => {
  const deleted = [timer, retry, `${keys.sends}stamp/m`, deadTimer, `${keys.state}items/1`];
  const changes = [...deleted.map((key) => change(key, at(900_000), undefined)), change(keys.state, undefined, '')];
  const kinds = eventsOf(keys, 1, changes).map((event) => withTime(event, NOW_MS).kind);
  expect(kinds).toEqual(['send removed', 'send removed', 'timer removed', 'cell deleted']);
});

test.each<[string[], object[]]>([
  [[], [{ name: 'new', aliases: ['old'] }]],
  [[`${keys.calls}old/1`], [{ name: 'old', aliases: ['new'] }]],
  [[`${keys.sends}stamp/old/1`], [{ name: 'old', aliases: ['new'] }]],
  [
    [`${keys.calls}new/1`, `${keys.retries}old/1`],
    [{ name: 'new' }, { name: 'old' }],
  ],
])('equal results under two names are one event for each request in %j', (requests, expected) => {
  const results = ['new', 'old'].map((name) => change(keys.result(name, '1'), undefined, { value: 5 }));
  expect(eventsOf(keys, 1, [...results, ...requests.map((key) => change(key, {}, undefined))])).toMatchObject(expected);
});

test('an error has its code and its causes', () => {
  const error = { name: 'TypeError', message: 'fetch failed', cause: { name: 'Error', message: 'no', code: 'EPIPE' } };
  expect(eventsOf(keys, 1, [change(keys.result('m', '1'), undefined, { error })])).toMatchObject([
    { error: 'TypeError: fetch failed; caused by Error (EPIPE): no' },
  ]);
});

test('any value under any key gives fields of the declared types', () => {
  const odd = [null, 1, 'text', [], {}];
  const fields = ['method', 'input', 'error', 'failures', 'dueMs', 'malformed', 'value'];
  const values = [...odd, ...fields.flatMap((field) => odd.map((value) => ({ [field]: value })))];
  for (const key of [timer, deadTimer, retry, keys.calls, keys.sends, keys.results, keys.dead])
    for (const value of values)
      for (const event of eventsOf(keys, 1, [change(key, value, value), change(key, value, undefined)])) {
        const { name, id, value = '', error = '', failures = 0, dueMs = 0 } = event;
        expect([name, id, value, error, failures, dueMs].map((field) => typeof field).join()).toBe(
          'string,string,string,string,number,number',
        );
      }
});

test('keeps the newest events, and asks for few of their times', async () => {
  const timeOf = (revision: number): number => Math.ceil(revision / 500) * 1_000;
  let requests = 0;
  const reader: HistoryReader = {
    async timeOf(revision) {
      requests++;
      return timeOf(revision);
    },
    async *replay(_, { first, last }) {
      for (let revision = first; revision <= last; revision++)
        yield { revision, changes: [change(`${keys.state}items/1`, undefined, revision)] };
    },
  };
  const { events, omitted } = await readHistory(reader, keys, { first: 1, last: 5_200 }, 1_000);
  const revisions = Array.from({ length: 1_000 }, (_, i) => 4_201 + i);
  expect(events.map(({ revision, timeMs }) => [revision, timeMs])).toEqual(revisions.map((one) => [one, timeOf(one)]));
  expect(omitted).toBe(4_200);
  expect(requests).toBeLessThan(25);
});
