// Shorthand for test transactions: `x+1 y=1,2 z=` appends 1 to x, reads [1 2] from y, and reads an empty z.

import { Recorder } from '../../history/recorder.js';
import type { HistoryEvent, Json } from '../../history/types.js';
import type { SimRandom } from '../../runtime/random.js';
import { fail, info, ok, type Step } from './script.js';

export type Micros = readonly (readonly [f: 'append' | 'r', key: string, value: number | null | readonly number[]])[];

export function micros(short: string): Micros {
  return short.split(' ').map((part) => {
    const [, key = '', sign, values = ''] = /^(\w+)([+=])([\d,]*)$/.exec(part) ?? [];
    if (sign === '+') return ['append', key, Number(values)];
    return ['r', key, values === '' ? [] : values.split(',').map(Number)];
  });
}

/** Derives the request from a response by replacing read results with null. */
export function asked(response: Micros): Micros {
  return response.map(([f, key, value]) => [f, key, f === 'r' ? null : value]);
}

type Span = readonly [startMs: number, endMs: number];

export const done = (span: Span, short: string): Step => {
  const response = micros(short);
  return ok('txn', ...span, asked(response) as Json, response as Json);
};

export const failed = (span: Span, short: string): Step =>
  fail('txn', ...span, asked(micros(short)) as Json, 'conflict');

export const unknown = (span: Span, short: string): Step => info('txn', ...span, asked(micros(short)) as Json);

// Short histories for the tests of the append checker.

/** Strictly serializable histories. */
export const GOOD: readonly [shows: string, steps: readonly Step[]][] = [
  ['nothing happens', []],
  ['one append', [done([0, 5], 'x+1')]],
  ['reads of empty lists', [done([0, 5], 'x= y='), done([10, 15], 'x=')]],
  ['append and read, one after another', [done([0, 5], 'x+1'), done([10, 15], 'x=1'), done([20, 25], 'x+2 x=1,2')]],
  ['a read during an append that sees the old list', [done([0, 10], 'x+1'), done([5, 15], 'x=')]],
  ['a read during an append that sees the new list', [done([0, 10], 'x+1'), done([5, 7], 'x=1')]],
  [
    'concurrent appends applied out of invocation order',
    [done([0, 10], 'x+1'), done([1, 9], 'x+2'), done([20, 25], 'x=2,1')],
  ],
  ['a failed append that nobody sees', [failed([0, 5], 'x+1'), done([10, 15], 'x=')]],
  ['an unknown append that nobody sees', [unknown([0, 5], 'x+1'), done([10, 15], 'x=')]],
  ['an unknown append that is seen late', [unknown([0, 5], 'x+1'), done([10, 15], 'x='), done([20, 25], 'x=1')]],
  ['an unknown append after a later one', [unknown([0, 5], 'x+1'), done([10, 15], 'x+2'), done([20, 25], 'x=2,1')]],
  ['several appends in one transaction', [done([0, 5], 'x+1 x+2 y+1'), done([10, 15], 'x=1,2 y=1')]],
  ['reads between its own appends', [done([0, 5], 'x+1 x=1 x+2 x=1,2'), done([10, 15], 'x=1,2')]],
  ['a read before and after its own append', [done([0, 5], 'x+1'), done([10, 15], 'x=1 x+2 x=1,2')]],
  ['an append, then a read that includes earlier elements', [done([0, 5], 'x+1'), done([10, 15], 'x+2 x=1,2')]],
  [
    'appends that nobody reads any more',
    [done([0, 5], 'x+1'), done([10, 15], 'x=1'), done([20, 25], 'x+2'), done([21, 26], 'x+3')],
  ],
  ['a reader that appends last, and nobody reads it', [done([0, 5], 'x+1'), done([10, 15], 'x=1 x+2')]],
  ['an append ordered after the last read', [done([0, 10], 'x=  y+1'), done([5, 15], 'x+1 y=1')]],
  ['several keys, read together', [done([0, 10], 'x+1 y+1'), done([2, 12], 'x+2 y+2'), done([20, 25], 'x=2,1 y=2,1')]],
  ['a chain through a long transaction', [done([0, 100], 'x=1 y+1'), done([5, 10], 'x+1'), done([110, 115], 'y=1')]],
];

const SKEW = [done([0, 10], 'x= y+1'), done([1, 11], 'y= x+1')];

/** Invalid histories, each with the expected anomalies and the steps that demonstrate them. */
export const BAD: readonly [shows: string, found: [string, number[]][], steps: readonly Step[]][] = [
  ['a failed append is read', [['G1a', [0, 1]]], [failed([0, 5], 'x+1'), done([10, 15], 'x=1')]],
  [
    'an append after a failed one',
    [
      ['G1a', [0, 2]],
      ['dirty-update', [0, 1]],
    ],
    [failed([0, 5], 'x+1'), done([10, 15], 'x+2'), done([20, 25], 'x=1,2')],
  ],
  [
    'half of a transaction',
    [
      ['G1b', [0, 1]],
      ['G-single', [0, 1]],
    ],
    [done([0, 10], 'x+1 x+2'), done([5, 15], 'x=1')],
  ],
  ['its own append missing', [['internal', [0]]], [done([0, 5], 'x+1 x=')]],
  ['its own append not last', [['internal', [0]]], [done([0, 10], 'x+1 x=1,2'), done([0, 10], 'x+2')]],
  ['two lists of one key', [['internal', [1]]], [done([0, 10], 'x+1'), done([1, 11], 'x= x=1')]],
  ['an element twice', [['duplicate-element', [1]]], [done([0, 5], 'x+1'), done([10, 15], 'x=1,1')]],
  ['an element that was never appended', [['phantom', [0]]], [done([0, 5], 'x=7')]],
  [
    'two orders',
    [['incompatible-order', [2, 3]]],
    [done([0, 10], 'x+1'), done([1, 11], 'x+2'), done([5, 12], 'x=1,2'), done([5, 13], 'x=2,1')],
  ],
  [
    'two orders, of different length',
    [['incompatible-order', [2, 3]]],
    [done([0, 10], 'x+1'), done([1, 11], 'x+2'), done([5, 12], 'x=1'), done([5, 13], 'x=2,1')],
  ],
  [
    'the appends of one transaction in reverse order',
    [['incompatible-order', [0, 1]]],
    [done([0, 5], 'x+1 x+2'), done([10, 15], 'x+3 x=2,1,3')],
  ],
  [
    'interleaved appends',
    [['G0', [0, 1]]],
    [done([0, 10], 'x+1 y+1'), done([1, 11], 'x+2 y+2'), done([20, 25], 'x=1,2 y=2,1')],
  ],
  ['each reads what the other appends', [['G1c', [0, 1]]], [done([0, 10], 'x+1 y=1'), done([1, 11], 'y+1 x=1')]],
  [
    'a torn read',
    [['G-single', [0, 1]]],
    [done([0, 10], 'x+1 y+1'), done([1, 11], 'x=1 y='), done([20, 25], 'x=1 y=1')],
  ],
  [
    'a torn read of appends that nobody reads whole',
    [['G-single', [0, 1]]],
    [done([0, 10], 'x+1 y+1'), done([1, 11], 'x=1 y=')],
  ],
  [
    'a lost update',
    [['G-single', [0, 1]]],
    [done([0, 10], 'x= x+1'), done([1, 11], 'x= x+2'), done([20, 25], 'x=1,2')],
  ],
  ['write skew', [['G2', [0, 1]]], [...SKEW, done([20, 25], 'x=1 y=1')]],
  ['write skew that nobody reads', [['G2', [0, 1]]], SKEW],
  [
    'two appends to what both read, that nobody reads',
    [['G2', [0, 1]]],
    [done([0, 10], 'x= x+1'), done([1, 11], 'x= x+2')],
  ],
  [
    'a long fork',
    [['G2', [0, 1, 2, 3]]],
    [done([0, 30], 'x+1'), done([0, 31], 'y+1'), done([1, 32], 'x=1 y='), done([2, 33], 'x= y=1')],
  ],
  [
    'an append ordered before one that had already completed',
    [['G0-realtime', [0, 1]]],
    [done([0, 5], 'x+1'), done([10, 15], 'x+2'), done([20, 25], 'x=2,1')],
  ],
  ['a read of the future', [['G1c-realtime', [0, 1]]], [done([0, 5], 'x=1'), done([10, 15], 'x+1')]],
  [
    'a read of the future, of an unknown append',
    [['G1c-realtime', [0, 1]]],
    [done([0, 5], 'x=1'), unknown([10, 15], 'x+1')],
  ],
  [
    'a stale read',
    [['G-single-realtime', [1, 2]]],
    [done([0, 5], 'x+1'), done([10, 15], 'x+2'), done([20, 25], 'x=1'), done([30, 35], 'x=1,2')],
  ],
  [
    'an acknowledged append missing from all reads',
    [['G-single-realtime', [0, 1]]],
    [done([0, 5], 'x+1'), done([10, 15], 'x=')],
  ],
  [
    'an acknowledged append missing after others',
    [['G-single-realtime', [1, 3]]],
    [done([0, 5], 'x+1'), done([10, 15], 'x+2'), done([10, 16], 'x+3'), done([20, 25], 'x=1,3')],
  ],
  [
    'an acknowledged append missing from a read in a transaction that also appends',
    [['G-single-realtime', [0, 1]]],
    [done([0, 5], 'x+1'), done([10, 15], 'x= x+2')],
  ],
  ['half of an unknown transaction', [['G-single', [0, 1]]], [unknown([0, 5], 'x+1 y+1'), done([10, 15], 'x=1 y=')]],
  [
    'three transactions that only real-time order forbids',
    [['G2-realtime', [0, 1, 2]]],
    [done([10, 60], 'y= x+1'), done([20, 30], 'y+1'), done([40, 70], 'x=')],
  ],
];

// Generated test histories: concurrent clients of a store that executes transactions serially.

/** A bug that the store exhibits once, at the first opportunity. */
export type Mistake = 'aborted' | 'lost' | 'stale' | 'twice' | 'swapped' | 'forgetful';

interface GeneratorOptions {
  readonly workers: number;
  readonly txns: number;
  readonly mistake?: Mistake;
}

const KEYS = 4;
/** A key is replaced by a fresh one after this many appends. */
const APPENDS_MAX = 24;
/** A list of this length certainly contains elements of completed transactions. */
const LONG = 12;

interface Call {
  readonly process: number;
  /** The request, with null in place of read results. */
  readonly micros: Micros;
  outcome: { readonly type: 'ok' | 'fail' | 'info'; readonly value: Micros } | undefined;
}

/**
 * Generates a history deterministically. `mistaken` says whether the bug was triggered, so that an anomaly must be
 * found.
 */
export function generate(random: SimRandom, options: GeneratorOptions): { history: HistoryEvent[]; mistaken: boolean } {
  let now = 0;
  const recorder = new Recorder(() => ++now);
  const store = new Store(random);
  const next = generator(random);
  const calls: (Call | undefined)[] = [];
  let begun = 0;
  const advance = (worker: number): void => {
    const call = calls[worker];
    if (call === undefined) {
      if (begun >= options.txns) return;
      const micros = next();
      calls[worker] = { process: begun, micros, outcome: undefined };
      recorder.add('invoke', begun++, 'txn', micros as Json);
    } else if (call.outcome === undefined) {
      call.outcome = store.outcome(call.micros);
    } else {
      recorder.add(call.outcome.type, call.process, 'txn', call.outcome.value as Json);
      calls[worker] = undefined;
    }
  };
  while (begun < options.txns || calls.some((call) => call !== undefined)) {
    if (begun === options.txns >> 1) store.mistake = options.mistake;
    if (random.float() < 0.02) store.carryOutLate();
    advance(random.below(options.workers));
  }
  for (const micros of [store.readAll(), store.readAll()]) {
    recorder.add('invoke', begun, 'txn', asked(micros) as Json);
    recorder.add('ok', begun++, 'txn', micros as Json);
  }
  return { history: recorder.events, mistaken: store.mistaken };
}

function generator(random: SimRandom): () => Micros {
  const counts = new Map<string, number>();
  const keys = Array.from({ length: KEYS }, (_, i) => `k${i}`);
  let keysUsed = KEYS;
  return () =>
    Array.from({ length: 1 + random.below(4) }, () => {
      const slot = random.below(KEYS);
      const key = keys[slot] as string;
      if (random.float() < 0.5) return ['r', key, null] as const;
      const count = (counts.get(key) ?? 0) + 1;
      counts.set(key, count);
      if (count >= APPENDS_MAX) keys[slot] = `k${keysUsed++}`;
      return ['append', key, count] as const;
    });
}

class Store {
  readonly #random: SimRandom;
  readonly #lists = new Map<string, readonly number[]>();
  readonly #late: Micros[] = [];
  mistake: Mistake | undefined;
  mistaken = false;

  constructor(random: SimRandom) {
    this.#random = random;
  }

  outcome(micros: Micros): NonNullable<Call['outcome']> {
    const chance = this.#random.float();
    if (chance < 0.1) {
      if (writes(micros) && this.#takes('aborted')) this.#execute(micros);
      return { type: 'fail', value: micros };
    }
    if (chance < 0.2) {
      if (chance < 0.13) this.#execute(micros);
      else this.#late.push(micros);
      return { type: 'info', value: micros };
    }
    return { type: 'ok', value: this.#respond(micros) };
  }

  /** Belatedly executes one transaction whose outcome was reported as unknown. */
  carryOutLate(): void {
    const micros = this.#late.pop();
    if (micros !== undefined) this.#execute(micros);
  }

  readAll(): Micros {
    return [...this.#lists].map(([key, list]) => ['r', key, list] as const);
  }

  #respond(micros: Micros): Micros {
    const before = new Map(this.#lists);
    const response = this.#execute(micros);
    const [only] = response.length === 1 ? response : [];
    if (only === undefined) return response;
    const [f, key, value] = only;
    const list = before.get(key) ?? [];
    if (f === 'append') {
      if (this.#takes('lost')) this.#lists.set(key, list);
      else if (this.#takes('twice')) this.#lists.set(key, [...list, value as number, value as number]);
      return response;
    }
    if (list.length >= LONG && this.#takes('stale')) return [[f, key, []]];
    if (list.length >= LONG && this.#takes('swapped')) return [[f, key, [list[1] as number, list[0] as number]]];
    if (list.length >= LONG && this.#takes('forgetful')) this.#lists.set(key, list.slice(0, 1));
    return response;
  }

  #execute(micros: Micros): Micros {
    return micros.map(([f, key, value]) => {
      const list = this.#lists.get(key) ?? [];
      if (f === 'r') return [f, key, list] as const;
      this.#lists.set(key, [...list, value as number]);
      return [f, key, value] as const;
    });
  }

  #takes(mistake: Mistake): boolean {
    if (this.mistake !== mistake || this.mistaken) return false;
    this.mistaken = true;
    return true;
  }
}

const writes = (micros: Micros): boolean => micros.some(([f]) => f === 'append');
