// The verification of direct reads must not stop a program that has no lost update.

import { expect, it } from 'vitest';
import { z } from 'zod';
import { type Client, type StmAttempt, typed } from '../../../src/client/index.js';
import { inScene } from './recipe-scene.js';
import { finish } from './saga-steps.js';

const idsUpTo = (count: number): string[] => Array.from({ length: count }, (_, i) => `r${i}`);

it('a call replaces hundreds of values of a neighbour', () =>
  inScene(async ({ client }) => {
    const service = client.ownership.group('cells').service({
      state: { riders: typed<number>() },
      methods: {
        fill({ inCell }, value: number) {
          const { riders } = inCell('b');
          for (const id of idsUpTo(200)) riders.put(id, value);
        },
      },
    });
    await service.serve({ onError: () => {} });
    for (const value of [1, 2]) await service.at('a').fill(value);
    expect(await service.collections('b').riders.get('r199')).toBe(2);
  }));

it('calls that share a commit put a value of a cell that they have peeked at', () =>
  inScene(async ({ client, sleep }) => {
    const service = client.ownership.group('cells').service({
      state: { riders: typed<number>() },
      methods: {
        async mark({ peek, inCell }, looks: boolean) {
          if (looks) await peek('b');
          await inCell('b').riders.put('r0', 1);
        },
      },
    });
    await service.collections('b').riders.put('r0', 0);
    const calls = [false, false, true].map((looks, i) => service.at('a').mark(looks, { id: `${i}` }));
    await sleep(100);
    await service.serve({ onError: () => {} });
    await Promise.all(calls);
    expect(await service.collections('b').riders.get('r0')).toBe(1);
  }));

const OWN_WRITES: Record<string, (client: Client, tx: StmAttempt) => Promise<void>> = {
  'puts it': async (client, tx) => {
    await client.collection('orders/', z.object({ state: z.string() })).put('1', { state: 'charging' });
    tx.put('orders/1', 'charged');
  },
  'deletes its prefix': async (client, tx) => {
    await client.namespace('orders/').kv.deleteAll();
    tx.put('orders/1', 'charged');
  },
  'puts it last': async (client, tx) => {
    tx.put('orders/1', 'charged');
    await client.kv.put('orders/1', 'charging');
  },
};

it.each(Object.entries(OWN_WRITES))('a step that reads a key and %s directly commits its first run', (_, write) =>
  inScene(async ({ client, session }) => {
    await client.kv.put('orders/1', '{"state":"new"}');
    let runs = 0;
    const run = async ({ tx }: { tx: StmAttempt }): Promise<void> => {
      runs++;
      await client.kv.get('orders/1');
      await write(client, tx);
    };
    const saga = client.saga.define('b', [{ name: 'charge', run }], { attemptsMax: 1 });
    await saga.start('s', null);
    const { state } = await finish(saga, session);
    expect([state, runs, await client.kv.getText('orders/1')]).toEqual(['completed', 1, 'charged']);
  }),
);

it('competing transactions update 128 objects that they have scanned', () =>
  inScene(async ({ client }) => {
    const riders = client.collection('riders/', z.object({ trips: z.number() }));
    for (const id of idsUpTo(128)) await client.kv.put(`riders/${id}`, '{"trips":0,"name":"Ann"}');
    const addTrips = (): Promise<void> =>
      client.atomically(async (tx) => {
        for await (const { id, value } of riders.scan()) riders.in(tx).put(id, { trips: value.trips + 1 });
      });
    await Promise.all([addTrips(), addTrips()]);
    expect(await client.kv.getJson('riders/r127')).toEqual({ trips: 2, name: 'Ann' });
  }));

it('a method updates hundreds of values that it has scanned, and loses no concurrent write', () =>
  inScene(async ({ client, sleep }) => {
    const riders = client.collection('riders/', typed<number>());
    const service = client.ownership.group('cells').service({
      methods: {
        async addTrips({ tx }) {
          for await (const { id, value } of riders.scan()) riders.in(tx).put(id, value + 1);
          await sleep(1_000);
        },
      },
    });
    await service.serve({ onError: () => {} });
    for (const id of idsUpTo(200)) await riders.put(id, 0);
    for (const id of ['r0', 'r99']) {
      const adding = service.at('a').addTrips();
      await sleep(500);
      await riders.put(id, 10);
      await adding;
    }
    expect(await Promise.all(['r0', 'r5', 'r99'].map((id) => riders.get(id)))).toEqual([12, 2, 11]);
  }));
