// What a service says about the mistakes of a program.

import { afterEach, expect, it, vi } from 'vitest';
import { type Keys, op, typed } from '../../../src/client/index.js';
import { SEND_ATTEMPTS_MAX } from '../../../src/client/recipes/service/stored/failures.js';
import { cellKeys } from '../../support/service-keys.js';
import { inScene } from './recipe-scene.js';

afterEach(() => void vi.restoreAllMocks());

const onError = (): void => {};
const spyOnWarnings = () => vi.spyOn(process, 'emitWarning').mockImplementation(() => {});

const shopOf = (keys: Keys) =>
  keys.ownership.group('shop').service({
    state: { open: typed<boolean>() },
    stored: { paid: typed<boolean>() },
    methods: {
      isPaid: ({ paid }) => Boolean(paid.get('lot')),
      isPaidHere: ({ inCell, cell }) => Boolean(inCell(cell).open.get('lot')),
      isPaidAfterPut({ paid }) {
        paid.put('lot', false);
        return Boolean(paid.get('lot'));
      },
      async payLate({ paid }) {
        void paid.get('lot').then(() => paid.put('lot', true));
      },
      prefetch({ paid }) {
        void paid.get('lot');
        return 'soon';
      },
      race: ({ paid }) => Promise.race([paid.get('lot'), 'impatient']),
      read: ({ paid }) => paid.get('lot'),
    },
    queries: { total: () => 0, isPaidNow: ({ paid }) => Boolean(paid.get('lot')) },
  });

it('a method that writes after it has returned fails for its missing await', () =>
  inScene(async ({ client }) => {
    spyOnWarnings();
    const shop = shopOf(client);
    await using _worker = await shop.serve({ onError });
    await expect(shop.at('a').payLate()).rejects.toThrow(/^the method returned before .* is an await missing\?$/);
    expect(await shop.at('a').read()).toBeUndefined();
  }));

it.each(['prefetch', 'isPaid', 'isPaidAfterPut', 'isPaidHere', 'isPaidNow'] as const)(
  '%s does not await its read, and fails without effect',
  (method) =>
    inScene(async ({ client }) => {
      const shop = shopOf(client);
      await using _worker = await shop.serve({ onError });
      await expect(shop.at('a')[method]()).rejects.toThrow('is an await missing?');
      expect(await shop.at('a').read()).toBeUndefined();
    }),
);

it('a method may return during a read that has lost a race', () =>
  inScene(async ({ client }) => {
    const shop = shopOf(client);
    await using _worker = await shop.serve();
    expect(await shop.at('a').race()).toBe('impatient');
  }));

it('two tasks may not update the values that both have iterated over, but one task may do so twice', () =>
  inScene(async ({ client, sleep }) => {
    const service = client.ownership.group('fares').service({
      state: { fares: typed<number>() },
      methods: {
        async raiseTwice({ fares }, isAtOnce: boolean) {
          const raise = async (): Promise<void> => {
            const all = [...fares.entries()];
            await sleep(1);
            for (const [id, fare] of all) fares.put(id, fare + 1);
          };
          await (isAtOnce ? Promise.all([raise(), raise()]) : raise().then(raise));
        },
      },
    });
    await service.collections('a').fares.put('day', 0);
    await using _worker = await service.serve({ onError });
    await expect(service.at('a').raiseTwice(true)).rejects.toThrow('would be lost');
    await service.at('a').raiseTwice(false);
    expect(await service.collections('a').fares.get('day')).toBe(2);
  }));

it('every write throws after its method has returned', () =>
  inScene(async ({ client }) => {
    const writes: (() => unknown)[] = [];
    const service = client.ownership.group('late').service({
      state: { seats: typed<number>() },
      stored: { sales: typed<number>() },
      methods: {
        tick(): void {},
        leak({ seats, sales, tx, send, timers }): void {
          writes.push(
            () => seats.put('a', 1),
            () => seats.delete('a'),
            () => sales.put('a', 1),
            () => tx.delete('a'),
            () => send('b', this.tick),
            () => timers.set('t', 1, this.tick),
            () => timers.cancel('t'),
          );
        },
      },
    });
    await using _worker = await service.serve();
    await service.at('a').leak();
    for (const write of writes) expect(write).toThrow('too late for the commit');
  }));

it('a worker warns when a send becomes a dead letter, at most once a minute for each method', () =>
  inScene(async ({ client, sleep }) => {
    const shop = shopOf(client);
    await using _worker = await shop.serve({ onError });
    const warn = spyOnWarnings();
    await expect(shop.at('a').payLate()).rejects.toThrow();
    warn.mockClear();
    const warningsAfter = async (id: string, failures: number, waitMs: number): Promise<number> => {
      const [keys, retry] = [cellKeys('shop', 'a'), JSON.stringify({ failures, dueMs: 0 })];
      await client.kv
        .txn()
        .do(op.put(`${keys.retries}payLate/${id}`, retry), op.put(keys.due(0, id), ''))
        .commit();
      await sleep(waitMs);
      return warn.mock.calls.length;
    };
    expect(await warningsAfter('retrying', 0, 1_000)).toBe(0);
    expect(await warningsAfter('first', SEND_ATTEMPTS_MAX - 1, 1_000)).toBe(1);
    expect(await warningsAfter('second', SEND_ATTEMPTS_MAX - 1, 60_000)).toBe(1);
    expect(await warningsAfter('third', SEND_ATTEMPTS_MAX - 1, 1_000)).toBe(2);
    expect(warn.mock.calls[0]).toEqual([
      expect.stringContaining('a send of the method "payLate" has become a dead letter in the cell "a" of "shop"'),
      { code: 'HEXKEEP_DEAD_LETTER', detail: expect.stringContaining('is an await missing?') },
    ]);
  }));
