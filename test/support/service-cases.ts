// What a cell service must do on any server. The simulation and the suite with etcd both run these cases.

import { expect, expectTypeOf } from 'vitest';
import { z } from 'zod';
import { Code, type Keys, MethodError, op, textOf, typed } from '../../src/client/index.js';
import { cellKeys } from './service-keys.js';
import { SEND_CASES } from './service-send-cases.js';

const NORTH = cellKeys('cells', 'north');
const Driver = z.object({ id: z.string() });

export function dispatchOf(keys: Keys) {
  const events = keys.outbox.open<string>('events');
  return keys.ownership.group('cells').service({
    state: { free: Driver, counts: typed<number>() },
    stored: { rides: typed<string>() },
    methods: {
      addDriver: ({ free }, id: string) => free.put(id, { id }),
      drivers: ({ free }) => [...free.values()].map(({ id }) => id),
      async requestRide(cell, { id, from }: { id: string; from?: string }) {
        const { free } = cell.inCell(from ?? cell.cell);
        const seen = from === undefined ? cell : await cell.peek(from);
        let driver: { id: string } | undefined;
        for (const candidate of seen.free.values()) {
          driver = await free.get(candidate.id);
          if (driver !== undefined) break;
        }
        if (driver === undefined) throw Object.assign(new RangeError('no driver'), { code: 'NO_DRIVER' });
        free.delete(driver.id);
        cell.rides.put(id, driver.id);
        events.addIn(cell.tx, id);
        return driver.id;
      },
      driverOf: ({ rides }, id: string) => rides.get(id),
      async count({ counts, tx }, defect?: 'throws' | 'hangs' | 'many keys' | 'large' | 'no JSON') {
        const count = (counts.get('calls') ?? 0) + 1;
        counts.put('calls', count);
        if (defect === 'throws') throw new Error('thrown');
        if (defect === 'hangs') await new Promise(() => {});
        if (defect === 'many keys') await Promise.all(upTo(200).map((i) => tx.get(`other/${i}`)));
        if (defect === 'large') tx.put('large', 'x'.repeat(1_900_000));
        return defect === 'no JSON' ? Number.NaN : count;
      },
      async countWithPart({ tx }) {
        const count = Number(textOf((await tx.get('count')) ?? Buffer.of())) + 1;
        tx.include(() => ({ op: op.put('count', String(count)) }));
        return count;
      },
    },
  });
}

const upTo = (length: number): number[] => Array.from({ length }, (_, i) => i + 1);
const ascending = (numbers: number[]): number[] => numbers.sort((a, b) => a - b);

/** Each gets the same empty namespace of two clients. */
export const SERVICE_CASES: Record<string, (owner: Keys, caller: Keys) => Promise<void>> = {
  ...SEND_CASES,

  async 'runs a call once for each ID and method, and again after an error'(owner, caller) {
    await using _ = await dispatchOf(owner).serve();
    const north = dispatchOf(caller).at('nörth');
    const request = () => north.requestRide({ id: '1' }, { id: 'ü/1' });
    const error = await request().catch((thrown: unknown) => thrown);
    expect(error).toBeInstanceOf(MethodError);
    expect(error).toMatchObject({ name: 'RangeError', message: 'no driver', code: 'NO_DRIVER' });
    await north.addDriver('zoë', { id: 'ü/1' });
    await north.addDriver('ada');
    expect([...(await Promise.all([request(), request()])), await request()]).toEqual(['zoë', 'zoë', 'zoë']);
    expect([await north.drivers(), await north.driverOf('1'), await north.driverOf('2')]).toEqual([
      ['ada'],
      'zoë',
      undefined,
    ]);
    expect((await caller.kv.prefix('events/messages/')).count).toBe(1);
    expectTypeOf(north.driverOf).returns.resolves.toEqualTypeOf<string | undefined>();
    expectTypeOf(north.addDriver).parameter(0).toEqualTypeOf<string>();
  },

  async 'shares commits among concurrent calls'(owner, caller) {
    await using _ = await dispatchOf(owner).serve();
    const north = dispatchOf(caller).at('north');
    expect(ascending(await Promise.all(upTo(200).map(() => north.count())))).toEqual(upTo(200));
    expect((await caller.kv.get(`${NORTH.state}counts/calls`))?.version).toBeLessThan(50);
    expect(ascending(await Promise.all(upTo(4).map(() => north.countWithPart())))).toEqual(upTo(4));
  },

  async 'fails only the bad calls of a commit, which change nothing'(owner, caller) {
    await using _ = await dispatchOf(owner).serve({ timeoutMs: 1_000 });
    const north = dispatchOf(caller).at('north');
    const messages = {
      throws: 'thrown',
      hangs: 'did not return within 1000 ms',
      'many keys': /"count" of "north" exceeds the 110 keys.*too many operations/,
      large: /"count" of "north" writes too many bytes.*too large/,
      'no JSON': 'cannot be stored as JSON',
    };
    const counts = Object.entries(messages).map(async ([defect, message]) => {
      const [bad, good] = [north.count(defect as keyof typeof messages), north.count()];
      await expect(bad).rejects.toThrow(message);
      return good;
    });
    expect(ascending(await Promise.all(counts))).toEqual(upTo(5));
  },

  async 'gives each driver to one ride when neighbours compete'(owner, caller) {
    const dispatch = dispatchOf(caller);
    await using _first = await dispatchOf(owner).serve();
    await using _second = await dispatch.serve();
    await Promise.all(upTo(40).map((i) => dispatch.at('0').addDriver(String(i))));
    const rides = upTo(45).map((i) => dispatch.at(String(i % 3)).requestRide({ id: String(i), from: '0' }));
    const drivers = await Promise.all(rides.map((ride) => ride.catch(({ code }: MethodError) => code)));
    expect(ascending(drivers.filter((driver) => driver !== 'NO_DRIVER').map(Number))).toEqual(upTo(40));
  },

  async 'sees the writes of others, and fails only the calls that need an invalid one'(owner, caller) {
    const errors: unknown[] = [];
    await using _ = await dispatchOf(owner).serve({ onError: (error) => errors.push(error) });
    const dispatch = dispatchOf(caller);
    const { free } = dispatch.collections('north');
    await dispatch.at('north').addDriver('ada');
    await Promise.all([free.delete('ada'), free.put('bob', { id: 'bob' }), caller.kv.put(`${free.prefix}bad`, '7')]);
    await expect(dispatch.at('north').drivers()).rejects.toMatchObject({ name: 'InvalidValueError' });
    expect(errors).toMatchObject([{ key: `${NORTH.state}free/bad` }]);
    await dispatch.at('north').addDriver('bad');
    expect((await dispatch.at('north').drivers()).sort()).toEqual(['bad', 'bob']);
  },

  async 'lets one call read all of a full state, and change thousands of values'(owner, caller) {
    const ids = (from: number, to: number): string[] => upTo(to - from).map((i) => String(from + i));
    const serviceOf = (keys: Keys) =>
      keys.ownership.group('cells').service({
        state: { free: typed<number>() },
        methods: {
          put({ free }, [from, to]: [number, number]) {
            for (const id of ids(from, to)) free.put(id, (free.get(id) ?? 0) + 1);
          },
          sum: ({ free }) => ids(0, 10_001).reduce((sum, id) => sum + (free.get(id) ?? 0), 0),
          deleteFirst({ free, tx }, count: number) {
            for (const [id] of [...free.entries()].slice(0, count)) free.delete(id);
            keys.queue.open('jobs').enqueueIn(tx, count, { id: 'first' });
            return free.size;
          },
        },
      });
    await using _ = await serviceOf(owner).serve({ timeoutMs: 60_000 });
    const north = serviceOf(caller).at('north');
    const options = { timeoutMs: 60_000 };
    const { free } = serviceOf(caller).collections('north');
    await free.put('2000', 0, { ttlSeconds: 600 });
    const { lease } = (await caller.kv.get(`${free.prefix}2000`)) ?? {};
    await north.put([0, 5_000], options);
    await expect(north.put([4_000, 10_001], options)).rejects.toThrow('"north" would exceed 10000 values');
    await north.put([4_000, 10_000], options);
    expect(await north.sum(undefined, options)).toBe(11_000);
    expect((await caller.kv.get(`${free.prefix}2000`))?.lease).toBe(lease);
    expect(await north.deleteFirst(3_000, options)).toBe(7_000);
    expect((await caller.kv.prefix(free.prefix, { countOnly: true })).count).toBe(7_001);
  },

  async 'refuses a second service, and accepts the next version of the first'(owner, caller) {
    const group = caller.ownership.group('cells');
    await using first = await dispatchOf(owner).serve({ name: 'rides' });
    await expect(group.service({ methods: { quote: () => 7 } }).serve()).rejects.toMatchObject({
      code: Code.failedPrecondition,
      message: expect.stringMatching(/another service, with addDriver\(\).* on the worker "rides"/),
    });
    await using _ = await group.service({ state: { free: Driver }, methods: { quote: () => 7 } }).serve();
    expect([(await group.workers()).length, first.sync.state]).toEqual([2, 'current']);
  },

  async 'withdraws a call at its deadline'(owner, caller) {
    const north = dispatchOf(caller).at('north');
    const timedOut = north.count(undefined, { id: 'a', timeoutMs: 300 });
    await expect(timedOut).rejects.toMatchObject({ code: Code.deadlineExceeded, retryable: true });
    await using _ = await dispatchOf(owner).serve();
    expect([await north.count(), await north.count(undefined, { id: 'a' })]).toEqual([1, 2]);
  },

  async 'keeps state, order and results through a deploy that adds a method'(owner, caller) {
    const methods = { drivers: () => [] };
    const old = await owner.ownership.group('cells').service({ methods }).serve();
    const north = dispatchOf(caller).at('north');
    await expect(north.count(undefined, { id: 'a' })).rejects.toMatchObject({
      code: Code.unimplemented,
      retryable: true,
    });
    const next = await dispatchOf(owner).serve();
    await old.close();
    expect(await north.count(undefined, { id: 'a' })).toBe(1);
    for (const driver of ['zoe', 'ada']) await north.addDriver(driver);
    await using last = await dispatchOf(caller).serve();
    const [counts] = await Promise.all([Promise.all(upTo(9).map(() => north.count())), next.close()]);
    expect([await north.count(undefined, { id: 'a' }), ...ascending(counts)]).toEqual(upTo(10));
    expect([await north.drivers(), last.owned, next.sync.state]).toEqual([['zoe', 'ada'], ['north'], 'closed']);
  },

  async 'runs direct calls and stored calls with the same IDs'(owner, caller) {
    await using worker = await dispatchOf(owner).serve();
    const north = dispatchOf(caller).at('north');
    const direct = (id: string) => worker.handle('north', 'count', undefined, { id });
    await expect(direct('a')).rejects.toMatchObject({ code: Code.unavailable, retryable: false });
    expect(await north.count(undefined, { id: 'a' })).toBe(1);
    expect(await Promise.all([direct('a'), direct('b'), direct('b'), north.count(undefined, { id: 'b' })])).toEqual([
      1, 2, 2, 2,
    ]);
    for (const [id, json] of Object.entries({ a: '{}', c: '{}', d: 'null' }))
      await caller.kv.put(`${NORTH.calls}count/${id}`, json);
    expect(await north.count()).toBe(4);
    const results = await Promise.all(['a', 'c', 'd'].map((id) => caller.kv.getJson(NORTH.result('count', id))));
    expect(results).toMatchObject([{ value: 1 }, { value: 3 }, { error: { code: Code.invalidArgument } }]);
    expect((await caller.kv.prefix(NORTH.calls)).count).toBe(0);
  },
};
