// A call or send whose ID is in use with another input is refused, and the first one takes effect once.

import { describe, expect, it } from 'vitest';
import { type Client, Code, op, typed } from '../../../src/client/index.js';
import { cellKeys } from '../../support/service-keys.js';
import { collect, inScene } from './recipe-scene.js';

const ID = { id: 'payment 1' };
const FIRST = { cents: 5, to: { name: 'ada', cards: [1, 2] } };
const REORDERED = { to: { cards: [1, 2], name: 'ada' }, cents: 5 };
const OTHER = { cents: 5, to: { name: 'ada', cards: [2, 1] } };
const REUSED = { code: Code.invalidArgument, retryable: false, message: expect.stringContaining('with another input') };
const KEYS = cellKeys('bank', 'a');
const RESULT_KEY = KEYS.result('pay', ID.id);
const onError = (): void => {};

/** `pay` throws while `outage.isOn`. */
const bankOf = (client: Client, outage = { isOn: false }) =>
  client.ownership.group('bank').service({
    state: { log: typed<unknown[]>() },
    methods: {
      pay({ log }, payment: unknown) {
        if (outage.isOn) throw new Error('declined');
        log.put('all', [...(log.get('all') ?? []), payment ?? null]);
        return payment;
      },
      echo: (_, input: unknown) => input,
    },
    queries: { paid: ({ log }) => log.get('all') ?? [] },
  });

const BY = ['at', 'send'] as const;

describe.each(BY)('an ID that `%s` has used', (first) => {
  it('is refused with another input after its success', () =>
    inScene(async ({ client, sleep }) => {
      const bank = bankOf(client);
      await using worker = await bank.serve();
      await bank[first]('a').pay(FIRST, ID);
      await sleep(3_000);
      for (const other of [OTHER, undefined, null]) {
        for (const by of BY) await expect(bank[by]('a').pay(other, ID)).rejects.toMatchObject(REUSED);
        await expect(worker.handle('a', 'pay', other, ID)).rejects.toMatchObject(REUSED);
      }
      await bank.send('a').pay(REORDERED, ID);
      expect([await bank.at('a').pay(REORDERED, ID), await worker.handle('a', 'pay', REORDERED, ID)]).toEqual([
        FIRST,
        FIRST,
      ]);
      // An ID belongs to one cell and method.
      expect([await bank.at('a').echo(OTHER, ID), await bank.at('b').pay(OTHER, ID)]).toEqual([OTHER, OTHER]);
      expect(await bank.at('a').paid()).toEqual([FIRST]);
    }));

  it('is refused with another input while it waits for an owner', () =>
    inScene(async ({ client, cluster, sleep }) => {
      const [bank, second] = [bankOf(client), bankOf(cluster.client('second'))];
      const waiting = bank[first]('a').pay(FIRST, ID);
      await sleep(100);
      await expect(second[first]('a').pay(OTHER, ID)).rejects.toMatchObject(REUSED);
      const repeated = second[first]('a').pay(REORDERED, ID);
      await using _ = await bank.serve();
      await Promise.all([waiting, repeated, sleep(3_000)]);
      expect(await bank.at('a').paid()).toEqual([FIRST]);
    }));
});

it('refuses the ID of a dead letter with another input, until the letter is discarded', () =>
  inScene(async ({ client, sleep }) => {
    const bank = bankOf(client);
    await bank.send('a').pay(FIRST, ID);
    // The send is moved as if it had used up its attempts.
    const [{ key, value } = expect.fail('no send')] = (await client.kv.prefix(KEYS.sends)).kvs;
    await client.kv
      .txn()
      .do(op.delete(key), op.put(`${KEYS.dead}sends/pay/${ID.id}`, value))
      .commit();
    await using worker = await bank.serve({ onError });
    for (const by of BY) await expect(bank[by]('a').pay(OTHER, ID)).rejects.toMatchObject(REUSED);
    await expect(worker.handle('a', 'pay', OTHER, ID)).rejects.toMatchObject(REUSED);
    await bank.send('a').pay(REORDERED, ID);
    await sleep(1_000);
    expect(await bank.discard('a', 'sends/pay/payment 1')).toBe(true);
    expect([await bank.at('a').pay(OTHER, ID), await bank.at('a').paid()]).toEqual([OTHER, [OTHER]]);
  }));

it('refuses a call whose ID has a send that is being retried', () =>
  inScene(async ({ client, sleep }) => {
    const outage = { isOn: true };
    const bank = bankOf(client, outage);
    await using _ = await bank.serve({ onError });
    await bank.send('a').pay(FIRST, ID);
    await sleep(5_000);
    outage.isOn = false;
    await expect(bank.at('a').pay(OTHER, ID)).rejects.toMatchObject(REUSED);
    await sleep(30_000);
    expect(await bank.at('a').paid()).toEqual([FIRST]);
  }));

it('keeps a send as a dead letter if a call with another input has succeeded at the same time', () =>
  inScene(async ({ client, sleep }) => {
    const bank = bankOf(client);
    await bank.send('a').pay(FIRST, ID);
    await client.kv.putJson(RESULT_KEY, { value: OTHER, inputHash: 'of another input' });
    await using _ = await bank.serve({ onError });
    await sleep(3_000);
    expect(await collect(bank.deadLetters('a'))).toMatchObject([{ error: REUSED.message }]);
  }));

it('frees the ID of a call that has failed', () =>
  inScene(async ({ client }) => {
    const outage = { isOn: true };
    const bank = bankOf(client, outage);
    await using _ = await bank.serve();
    await expect(bank.at('a').pay(FIRST, ID)).rejects.toThrow('declined');
    outage.isOn = false;
    expect(await bank.at('a').pay(OTHER, ID)).toEqual(OTHER);
  }));

it('opens a result without a hash, and adds nothing else to the records', () =>
  inScene(async ({ client }) => {
    const bank = bankOf(client);
    await using _ = await bank.serve();
    await bank.at('a').pay(FIRST, ID);
    expect(await client.kv.getJson(RESULT_KEY)).toEqual({ value: FIRST, inputHash: expect.any(String) });
    await client.kv.putJson(RESULT_KEY, { value: { inputHash: 'part of the value' } });
    expect(await bank.at('a').pay(FIRST, ID)).toEqual({ inputHash: 'part of the value' });
    await bank.send('a').pay(FIRST, ID);
  }));
