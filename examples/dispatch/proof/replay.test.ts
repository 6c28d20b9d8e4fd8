import { describe, expect, it } from 'vitest';
import { type Event, EventType, type KeyValue } from '../../../src/client/index.js';
import { laneOf } from '../../../src/client/recipes/ownership/lanes.js';
import { stampOf } from '../../../src/client/recipes/service/stored/stamps.js';
import { cellKeys } from '../../../test/support/service-keys.js';
import { CENTRE, cellAt, cityCells } from '../city.js';
import type { Ride } from '../city-service.js';
import { acceptanceId, CLOCK, type LedgerEntryKind, ledgerKey, signatureKey } from '../keys.js';
import { positionOf } from '../place.js';
import { type Proof, Replay } from './replay.js';

const HERE = cellAt(CENTRE, new Set(cityCells(7))) as string;
const THERE = cityCells(7).find((cell) => laneOf(cell) !== laneOf(HERE)) as string;
/** Another cell in the lane of `HERE`. */
const BESIDE = cityCells(1_000).find((cell) => cell !== HERE && laneOf(cell) === laneOf(HERE)) as string;
const [RIDE, OTHER, REFUSED] = ['ride-1', 'ride-2', 'ride-3'];
/** The tokens of the first owners of the two lanes. */
const [FIRST, NEIGHBOUR] = [1, 2];

const STAMP = stampOf(1, 0, 'unique');

/** The values by key. Undefined deletes a key. */
type Writes = Record<string, unknown>;

// The library's own keys are used here, so that a change of them cannot leave the proof without events.
const keysOf = (cell: string) => cellKeys('cells', cell);
const ownerKey = (cell: string): string => keysOf(cell).lane.owner;
const carKey = (cell: string, driver: string): string => `${keysOf(cell).state}cars/${driver}`;
const rideKey = (ride: string): string => `${keysOf(HERE).state}rides/${ride}`;
const timerKey = (cell: string, name: string): string => keysOf(cell).timers + name;
const reportKey = (cell: string): string => `${keysOf(cell).sends}${STAMP}/report`;
const RETRY_KEY = `${keysOf(HERE).retries}report/${STAMP}`;
const DEAD_KEY = `${keysOf(HERE).dead}sends/report/${STAMP}`;
const told = (driver: string, value: boolean): Writes => ({
  [keysOf(HERE).result('accept', acceptanceId(RIDE, driver))]: { value },
});

/** Builds the history that the service would write. Each step takes further writes, which replace its own. */
class History {
  readonly events: Event[] = [];
  readonly #tokens = new Map<string, number>();
  readonly #rides = new Map<string, Ride>();
  readonly #cells = new Map<string, string>();
  #revision = 0;
  #nowMs = 1_000_000;

  constructor() {
    this.lead(HERE).lead(THERE).wait(0).report('ada', HERE).report('bob', HERE);
  }

  commit(writes: Writes): this {
    const modRevision = ++this.#revision;
    for (const [key, value] of Object.entries(writes)) {
      const kv = { key: Buffer.from(key), value: Buffer.from(JSON.stringify(value) ?? ''), modRevision } as unknown;
      const type = value === undefined ? EventType.DELETE : EventType.PUT;
      this.events.push({ type, kv: kv as KeyValue, prevKv: undefined });
    }
    return this;
  }

  /** A commit by the latest owner of a cell's lane. */
  method(writes: Writes, cell = HERE): this {
    return this.commit({
      [signatureKey(cell)]: { dispatcher: 'anna', token: this.#tokens.get(laneOf(cell)) },
      ...writes,
    });
  }

  lead(cell: string): this {
    this.#tokens.set(laneOf(cell), this.#revision + 1);
    return this.commit({ [ownerKey(cell)]: 'anna' });
  }

  vacate(): this {
    return this.commit({ [ownerKey(HERE)]: undefined });
  }

  /** Gives the last two commits one revision, as a shared request does. */
  shared(): this {
    const revision = this.#revision--;
    for (const { kv } of this.events)
      if (kv?.modRevision === revision) Object.assign(kv, { modRevision: revision - 1 });
    return this;
  }

  /** Stores a report of Ada, whose attempt then fails and moves it to `key`. */
  failReport(key: string): this {
    const record = { input: { id: 'ada' } };
    return this.commit({ [reportKey(HERE)]: record }).commit({ [reportKey(HERE)]: undefined, [key]: record });
  }

  /** Reads the clock, and again after `ms`. */
  wait(ms: number): this {
    for (const step of [0, ms]) {
      this.#nowMs += step;
      this.commit({ [CLOCK]: { revision: this.#revision, ms: this.#nowMs } });
    }
    return this;
  }

  report(driver: string, cell: string, writes: Writes = {}, silenceMs = 30_000): this {
    const previous = this.#cells.get(driver);
    this.#cells.set(driver, cell);
    const own = {
      ...(previous && { [carKey(previous, driver)]: undefined }),
      [reportKey(cell)]: undefined,
      [carKey(cell, driver)]: {},
      [`drivers/${driver}`]: { cell },
      [timerKey(cell, `driver/${driver}`)]: { dueMs: this.#nowMs + silenceMs },
    };
    return this.commit({ [reportKey(cell)]: { input: { id: driver } } }).method({ ...own, ...writes }, cell);
  }

  goOffline(driver: string, cell = HERE): this {
    const timer = timerKey(cell, `driver/${driver}`);
    return this.method({ [carKey(cell, driver)]: undefined, [`drivers/${driver}`]: {}, [timer]: undefined }, cell);
  }

  /** Changes a ride, and the jobs of its drivers. */
  set(id: string, status: Ride['status'], driver: string | undefined, writes: Writes = {}): this {
    const before = this.#rides.get(id);
    const ride = { at: positionOf(CENTRE), requestedMs: this.#nowMs, asked: [], ...before, status, driver };
    this.#rides.set(id, ride);
    const own: Writes = { [rideKey(id)]: ride };
    if (before?.driver) own[`drivers/${before.driver}`] = { cell: this.#cells.get(before.driver) };
    if (driver && (status === 'offered' || status === 'driving'))
      own[`drivers/${driver}`] = { cell: this.#cells.get(driver), job: { cell: HERE, ride: id } };
    return this.method({ ...own, ...writes });
  }

  /** Without a driver, the ride waits. */
  offer(driver: string | undefined, id = RIDE, delayMs = driver ? 15_000 : 2_000): this {
    const timer = { [timerKey(HERE, `ride/${id}`)]: { dueMs: this.#nowMs + delayMs } };
    return this.set(id, driver ? 'offered' : 'waiting', driver, timer);
  }

  accept(driver: string, id = RIDE): this {
    return this.set(id, 'driving', driver, id === RIDE ? told(driver, true) : {});
  }

  cancel(id = RIDE, writes: Writes = {}): this {
    return this.set(id, 'cancelled', this.#rides.get(id)?.driver, writes);
  }

  finish(driver: string, id = RIDE): this {
    return this.set(id, 'finished', driver, this.fare(id));
  }

  fare(ride = RIDE): Writes {
    return { [`fares/messages/${this.#revision}`]: { ride, driver: 'ada', cents: 500 } };
  }

  book(entries: readonly LedgerEntryKind[], id = RIDE, cents = 500): this {
    for (const entry of entries) this.commit({ [ledgerKey(id, entry)]: cents });
    return this;
  }

  drive(id = RIDE): this {
    return this.offer('ada', id).accept('ada', id).finish('ada', id);
  }

  replay(acknowledged: readonly string[] = []): Replay {
    const replay = new Replay(acknowledged);
    for (const event of this.events) replay.apply(event);
    return replay;
  }

  prove(acknowledged?: readonly string[]): Proof {
    return this.wait(0).replay(acknowledged).end();
  }
}

const city = (): History => new History();
const signedBy = (token: number): Writes => ({ [signatureKey(HERE)]: { dispatcher: 'bert', token } });

it('accepts a day with a move, a takeover, an expiry, a cancellation, a refund and a silent driver', () => {
  const history = city().report('ada', THERE).offer(undefined).wait(2_000).offer('ada').wait(15_000).offer('bob');
  history.method(told('ada', false)).vacate().lead(HERE).accept('bob').finish('bob').book(['charge', 'payout']);
  history.offer('bob', OTHER).accept('bob', OTHER).cancel(OTHER).drive(REFUSED).book(['charge', 'refund'], REFUSED);
  history.wait(13_000).goOffline('bob');
  history.method({ [rideKey(RIDE)]: undefined });
  expect(history.prove([RIDE, OTHER, REFUSED])).toEqual({
    violations: [],
    counts: {
      ...{ events: history.events.length, rides: 3, finished: 2, cancelled: 1, offers: 4, expired: 1, paid: 1 },
      ...{ refusedAcceptances: 1, moves: 1, offline: 1, handedOver: 1, ownerChanges: 3, refunded: 1 },
    },
  });
});

it.each([
  ['a request and its cancellation in one commit', city().cancel()],
  ['an offer that its rider cancels early', city().offer('ada').wait(1_000).cancel()],
  ['an expiry and a cancellation in one commit', city().offer('ada').wait(15_000).set(RIDE, 'cancelled', 'bob')],
  ['an acceptance and a cancellation in one commit', city().offer('ada').cancel(RIDE, told('ada', true))],
  ['an acceptance that comes before an overdue expiry', city().offer('ada').wait(16_000).accept('ada').cancel()],
  ["a commit in another cell of the owner's lane", city().report('ada', BESIDE).cancel()],
  ['the commits of two lanes in one revision', city().report('ada', THERE).cancel().shared()],
  [
    'a silence despite a report that waits for a retry',
    city().wait(30_000).failReport(RETRY_KEY).goOffline('ada').cancel(),
  ],
  [
    'a silence despite a report that is a dead letter',
    city().wait(30_000).failReport(DEAD_KEY).goOffline('ada').cancel(),
  ],
])('accepts %s', (_, history) => {
  expect(history.prove([RIDE]).violations).toEqual([]);
});

/** Each history breaks one rule once, and the texts are its violations. */
const BROKEN: Record<string, readonly (readonly [string, History, ...string[]])[]> = {
  cells: [
    ['a driver in two cells', city().report('ada', THERE, { [carKey(HERE, 'ada')]: {} }), 'ada: in two cells'],
    [
      'a driver who is in two cells for one revision',
      city()
        .method({ [carKey(THERE, 'ada')]: {} }, THERE)
        .report('ada', THERE),
      'ada: in two cells',
    ],
    ['a driver whose car is lost', city().method({ [carKey(HERE, 'ada')]: undefined }), 'ada: in no cell, but'],
  ],
  jobs: [
    [
      'a driver with two offers',
      city()
        .offer('ada')
        .offer('ada', OTHER)
        .cancel(RIDE, { 'drivers/ada': { cell: HERE, job: { cell: HERE, ride: OTHER } } })
        .cancel(OTHER),
      'ada: has two offers or rides, ride-1 and ride-2',
    ],
    [
      'a driver who gets two offers in one revision',
      city()
        .offer('ada')
        .offer('ada', OTHER)
        .shared()
        .cancel(RIDE, { 'drivers/ada': { cell: HERE, job: { cell: HERE, ride: OTHER } } })
        .cancel(OTHER),
      'ada: has two offers or rides, ride-1 and ride-2',
    ],
    [
      'an offer to a driver on a ride',
      city().offer('ada').accept('ada').offer('ada', OTHER).cancel(OTHER).cancel(),
      'ada: has two offers or rides, ride-1 and ride-2',
      'ada: has ride-1, but her entry has none',
    ],
    [
      'an offer of which its driver cannot learn',
      city()
        .set(RIDE, 'offered', 'ada', { 'drivers/ada': { cell: HERE } })
        .cancel(),
      'ada: has ride-1, but her entry has none',
    ],
  ],
  leaders: [
    [
      'a change while nobody leads',
      city().offer('ada').vacate().cancel(),
      'wrote with token 1 while nobody led',
      'ride-1: changed while its cell had no leader',
    ],
    ['a change by a former leader', city().vacate().lead(HERE).cancel(RIDE, signedBy(FIRST)), 'token 1 while 10 led'],
    ["a change with another lane's token", city().cancel(RIDE, signedBy(NEIGHBOUR)), 'token 2 while 1 led'],
    ['a change without a signature', city().cancel(RIDE, { [signatureKey(HERE)]: undefined }), 'by no method'],
    [
      'a change that only another cell of the lane has signed',
      city()
        .method({}, BESIDE)
        .cancel(RIDE, { [signatureKey(HERE)]: undefined })
        .shared(),
      'by no method',
    ],
    [
      "a former leader's commit that shares a revision with a valid one",
      city().vacate().lead(HERE).method({}, THERE).cancel(RIDE, signedBy(FIRST)).shared(),
      'token 1 while 10 led',
    ],
    [
      'a cell that has keys in another lane',
      city().commit({ [signatureKey(HERE).replace(laneOf(HERE), laneOf(THERE))]: { token: NEIGHBOUR } }),
      `${HERE}: has a key in ${laneOf(THERE)}`,
    ],
  ],
  offers: [
    ['a timer that runs early', city().offer('ada').wait(14_999).offer('bob').cancel(), 'ada expired at least 1 ms'],
    [
      'a timer that is too short',
      city().offer('ada', RIDE, 10_000).wait(10_000).offer(undefined).cancel(),
      'ada expired at least 5000 ms early',
    ],
    [
      'a second offer that is too short',
      city().offer('ada').wait(15_000).offer('bob', RIDE, 2_000).wait(2_000).offer(undefined).cancel(),
      'bob expired at least 13000 ms early',
    ],
    [
      'an early end of an offer that was made late',
      city().offer(undefined).wait(9_000).offer('ada').wait(14_000).offer('bob').cancel(),
      'ada expired at least 1000 ms early',
    ],
    [
      'an acceptance of an offer that was taken back',
      city().offer('ada').wait(15_000).offer(undefined).accept('ada').cancel(),
      'ada was told that it is hers while it was waiting',
      'went from waiting to driving (ada)',
    ],
    [
      "an acceptance of the next driver's offer",
      city().offer('ada').wait(15_000).offer('bob').wait(15_000).set(RIDE, 'driving', 'ada').cancel(),
      'went from offered (bob) to driving (ada)',
    ],
    [
      'a driver who is told that a cancelled ride is hers',
      city().offer('ada').cancel().method(told('ada', true)),
      'ada was told that it is hers while it was cancelled',
    ],
  ],
  silence: [
    ['a timer that runs early', city().wait(29_999).goOffline('ada'), 'ada: went offline at least 1 ms early'],
    [
      'a timer that is too short',
      city().report('ada', HERE, {}, 20_000).wait(20_000).goOffline('ada'),
      'ada: went offline at least 10000 ms early',
    ],
    [
      'a timer that a later report has not replaced',
      city().wait(4_000).report('ada', HERE, {}, 26_000).wait(26_000).goOffline('ada'),
      'ada: went offline at least 4000 ms early',
    ],
    [
      'a timer that the retry of a report has not replaced',
      city()
        .wait(4_000)
        .failReport(RETRY_KEY)
        .wait(1_000)
        .method({ [RETRY_KEY]: undefined })
        .wait(25_000)
        .goOffline('ada'),
      'ada: went offline at least 4000 ms early',
    ],
    [
      'a driver who never reported',
      city().method({ [carKey(HERE, 'eve')]: {}, 'drivers/eve': { cell: HERE } }),
      'eve: is online without a report',
    ],
  ],
  rides: [
    ['a ride that never ends', city().offer('ada').accept('ada'), 'ride-1: never ended'],
    [
      'a ride that disappears',
      city()
        .offer(undefined)
        .method({ [rideKey(RIDE)]: undefined }),
      'went from waiting to absent',
      'never ended',
    ],
    [
      'a ride that begins again',
      city()
        .cancel()
        .method({ [rideKey(RIDE)]: undefined })
        .offer('ada')
        .cancel(),
      'ride-1: began twice',
      'its billing was "cancelled, cancelled"',
    ],
    [
      'a ride in the wrong cell',
      city().cancel(RIDE, { [rideKey(RIDE)]: { at: [0, 0], status: 'cancelled' } }),
      'pickup',
    ],
    [
      'a trip that nobody has accepted',
      city().offer('ada').finish('ada').book(['charge', 'payout']),
      'went from offered (ada) to finished (ada)',
    ],
  ],
  billing: [
    ['a trip that is not billed', city().drive(), '"finished, fare" instead of'],
    ['a second charge', city().drive().book(['charge', 'charge', 'payout']), 'charge, charge, payout" instead of'],
    ['a second fare', city().drive().commit(city().fare()).book(['charge', 'payout']), 'fare, fare, charge'],
    ['a payout before the charge', city().drive().book(['payout', 'charge']), 'payout, charge" instead of'],
    ['a payout and a refund', city().drive().book(['charge', 'payout', 'refund']), 'payout, refund" instead of'],
    ['a refused payout without a refund', city().drive(REFUSED).book(['charge'], REFUSED), 'charge, refund"'],
    ['a wrong amount', city().drive().book(['charge', 'payout'], RIDE, 501), 'its amounts differ: 500 and 501'],
    ['a fare of a cancelled ride', city().cancel(RIDE, city().fare()), '"cancelled, fare" instead of "cancelled"'],
    ['a charge of a cancelled ride', city().cancel().book(['charge']), '"cancelled, charge" instead of "cancelled"'],
    ['a charge without a ride', city().book(['charge', 'payout']), '"charge, payout" instead of'],
  ],
};

describe.each(Object.entries(BROKEN))('%s', (_, cases) => {
  for (const [name, history, ...texts] of cases)
    it(`finds ${name}`, () => {
      expect(history.prove().violations).toEqual(texts.map((text) => expect.stringContaining(text)));
    });
});

it('finds an acknowledged request that is missing from the history', () => {
  expect(city().cancel().prove([RIDE, OTHER]).violations).toEqual([
    'ride-2: its request was acknowledged, but is not in the history',
  ]);
});

it('does not pass a deadline that no reading of the clock covers', () => {
  const { violations } = city().wait(30_000).goOffline('ada').replay().end();
  expect(violations).toEqual([expect.stringContaining('ada: went offline after the last reading of the clock')]);
});

it('finds a history that is out of order', () => {
  const history = city();
  history.events.unshift(...history.events.splice(1, 1));
  expect(history.prove().violations).toEqual(['the history: revision 1 after 2']);
});

it('finds a history that does not lead to the keys in the store', () => {
  const replay = new Replay([]);
  const [first, second] = city().events as [Event, Event];
  replay.apply(first);
  replay.compareWith([second.kv as KeyValue]);
  expect(replay.end().violations).toEqual([
    `${ownerKey(THERE)}: its revision is 2 in the store, and none in the history`,
    `${ownerKey(HERE)}: its revision is none in the store, and 1 in the history`,
  ]);
});
