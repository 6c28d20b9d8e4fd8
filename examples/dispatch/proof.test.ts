import { describe, expect, it } from 'vitest';
import { type Event, EventType } from '../../src/client/index.js';
import { cityCells } from './city.js';
import { type Proof, Replay } from './proof.js';
import { type Ride, rideStream } from './rides.js';

const cells = cityCells(500);
const ride = rideStream(7, new Set(cells)).next().value;
const { cell } = ride;
const asked = `rides/${cell}/${ride.id}`;
const assigned = `cells/${cell}/stored/assigned/${ride.id}`;
const finished = `cells/${cell}/stored/finished/${ride.id}`;

/** Builds a history. Each call gets its own revision, with versions as the cluster would assign them. */
class History {
  readonly events: Event[] = [];
  readonly #keys = new Map<string, { createRevision: number; version: number }>();
  #revision = 1;
  #together = false;

  put(key: string, value: object | string): this {
    const modRevision = this.#next();
    const before = this.#keys.get(key);
    const now = { createRevision: before?.createRevision ?? modRevision, version: (before?.version ?? 0) + 1 };
    this.#keys.set(key, now);
    const text = typeof value === 'string' ? value : JSON.stringify(value);
    const kv = { key: Buffer.from(key), value: Buffer.from(text), lease: 0n, modRevision, ...now };
    this.events.push({ type: EventType.PUT, kv, prevKv: undefined });
    return this;
  }

  delete(key: string): this {
    this.#keys.delete(key);
    const kv = {
      key: Buffer.from(key),
      value: Buffer.alloc(0),
      lease: 0n,
      modRevision: this.#next(),
      createRevision: 0,
      version: 0,
    };
    this.events.push({ type: EventType.DELETE, kv, prevKv: undefined });
    return this;
  }

  ask(changes: Partial<Ride> = {}): this {
    return this.put(asked, { ...ride, ...changes });
  }

  assign(token: number): this {
    return this.together(() => this.put(assigned, { dispatcher: 'd', token, driver: 'v' }).put('drivers/v', ride.id));
  }

  finish(token: number): this {
    return this.together(() => this.put(finished, { dispatcher: 'd', token }).delete('drivers/v'));
  }

  /** Gives all writes made by `write` the same revision, like a transaction. */
  together(write: () => void): this {
    this.#together = true;
    write();
    this.#together = false;
    this.#revision++;
    return this;
  }

  #next(): number {
    return this.#together ? this.#revision + 1 : ++this.#revision;
  }

  get result(): Proof {
    return this.resultWith([]);
  }

  /** `stored` lists the ride requests that the cluster has acknowledged. */
  resultWith(stored: readonly string[]): Proof {
    const replay = new Replay();
    for (const event of this.events) replay.apply(event);
    return replay.result(stored);
  }

  get violations(): readonly string[] {
    return this.result.violations;
  }
}

/** A history in which A leads from revision 2, and B is a standby from revision 3. */
const led = (): History => new History().put(`cells/${cell}/leader/a`, 'A').put(`cells/${cell}/leader/b`, 'B');

describe('the proof', () => {
  it('accepts a ride assigned by the leader', () => {
    expect(led().ask().assign(2).finish(2).violations).toEqual([]);
  });

  it('accepts a ride assigned by the next leader', () => {
    expect(led().ask().delete(`cells/${cell}/leader/a`).assign(3).finish(3).violations).toEqual([]);
  });

  it('accepts a ride that starts under one leader and ends under the next', () => {
    const history = led().ask().assign(2).delete(`cells/${cell}/leader/a`).finish(3);
    expect(history.violations).toEqual([]);
    expect(history.result.handedOver).toBe(1);
  });

  it("follows a cell's owner key, and ignores the keys of the ownership group", () => {
    const owner = `cells/${cell}/owner`;
    const moved = (): History =>
      new History().put(owner, 'A').delete(owner).put(owner, 'B').put(`cells/.group/assigned/b/${cell}`, '').ask();
    expect(moved().assign(4).finish(4).violations).toEqual([]);
    expect(moved().assign(2).finish(4).violations).toEqual([expect.stringContaining('token 2 while 4 led')]);
  });

  it('accepts a leader that proclaims another value', () => {
    expect(led().ask().put(`cells/${cell}/leader/a`, 'A2').assign(2).finish(2).violations).toEqual([]);
  });

  it.each([
    ['a write by a former leader', led().ask().delete(`cells/${cell}/leader/a`).assign(2), 'token 2 while 3 led'],
    ['a write by a candidate', led().ask().assign(3), 'token 3 while 2 led'],
    [
      'a write while nobody leads',
      new History().ask().put(`cells/${cell}/leader/a`, 'A').delete(`cells/${cell}/leader/a`).assign(3),
      'while Infinity led',
    ],
    [
      'a write under the token of another cell',
      led()
        .put(`cells/${cells.find((c) => c !== cell)}/leader/c`, 'C')
        .ask()
        .assign(4),
      'token 4 while 2 led',
    ],
    ['a second assignment', led().ask().assign(2).assign(2), 'assigned twice'],
    ['a second assignment after the first was deleted', led().ask().assign(2).delete(assigned).assign(2), 'deleted'],
    ['a ride that nobody assigned', led().ask(), 'never assigned'],
    ['a ride that never ends', led().ask().assign(2), 'never ended'],
    ['an end without an assignment', led().ask().finish(2), 'was never assigned'],
    ['an end that is written twice', led().ask().assign(2).finish(2).finish(2), 'its end was changed'],
    [
      'an end written by a former leader',
      led().ask().assign(2).delete(`cells/${cell}/leader/a`).finish(2),
      'token 2 while 3 led',
    ],
    ['a driver with two rides', led().put('drivers/v', 'another').ask().assign(2), 'while it had another'],
    [
      'a driver taken before the assignment',
      led().ask().put('drivers/v', ride.id).put(assigned, { dispatcher: 'd', token: 2, driver: 'v' }).finish(2),
      'its driver records v from 5 to 7',
    ],
    ['an assignment without a request', led().assign(2), 'never requested'],
    ['a request that was changed', led().ask().ask().assign(2), 'the request was changed'],
    [
      'a pickup elsewhere',
      led()
        .ask({ pickup: { latitude: 0, longitude: 0 } })
        .assign(2),
      'in another cell',
    ],
    ['a history out of order', reversed(led().ask().assign(2)), 'revision 2 after 3'],
  ])('finds %s', (_, history, expected) => {
    expect(history.violations.join('\n')).toContain(expected);
  });
});

it('finds an acknowledged request that is missing from the history', () => {
  const name = `${cell}/${ride.id}`;
  expect(led().resultWith([name]).violations).toEqual([
    `${name}: its request was acknowledged, but is not in the history`,
  ]);
  expect(led().ask().assign(2).finish(2).resultWith([name]).violations).toEqual([]);
});

function reversed(history: History): History {
  const [first, second] = history.events.splice(0, 2) as [Event, Event];
  history.events.unshift(second, first);
  return history;
}
