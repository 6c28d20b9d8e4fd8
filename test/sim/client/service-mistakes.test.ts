// What a service says about the mistakes of a program.

import { afterEach, expect, it, vi } from 'vitest';
import { type Keys, typed } from '../../../src/client/index.js';
import { inScene } from './recipe-scene.js';

afterEach(() => void vi.restoreAllMocks());

const onError = (): void => {};
const spyOnWarnings = () => vi.spyOn(process, 'emitWarning').mockImplementation(() => {});

const shopOf = (keys: Keys) =>
  keys.ownership.group('shop').service({
    stored: { paid: typed<boolean>() },
    methods: {
      isPaid: ({ paid }) => Boolean(paid.get('lot')),
      isPaidAfterPut({ paid }) {
        paid.put('lot', false);
        return Boolean(paid.get('lot'));
      },
      async payLate({ paid }) {
        void paid.get('lot').then(() => paid.put('lot', true));
      },
      race: ({ paid }) => Promise.race([paid.get('lot'), 'impatient']),
      read: ({ paid }) => paid.get('lot'),
    },
    queries: { total: () => 0 },
  });

it.each(['isPaid', 'isPaidAfterPut', 'payLate'] as const)('the method %s fails for its missing await', (method) =>
  inScene(async ({ client }) => {
    spyOnWarnings();
    const shop = shopOf(client);
    await using _worker = await shop.serve({ onError });
    await expect(shop.at('a')[method]()).rejects.toThrow(/^the method returned before .* is an await missing\?$/);
    expect(await shop.at('a').read()).toBeUndefined();
  }),
);

it('a method whose read loses a race succeeds, with one warning', () =>
  inScene(async ({ client }) => {
    const shop = shopOf(client);
    await using _worker = await shop.serve();
    await shop.at('a').read();
    const warn = spyOnWarnings();
    await shop.at('a').read();
    for (const _ of [1, 2]) expect(await shop.at('a').race()).toBe('impatient');
    expect(warn.mock.calls).toEqual([[expect.stringContaining('"race"'), { code: 'HEXKEEP_UNAWAITED_READ' }]]);
  }));

it('atomically may return during a read that no write follows', () =>
  inScene(async ({ client }) => {
    expect(await client.atomically((tx) => Boolean(tx.get('missing')))).toBe(true);
  }));
