// No name that a caller may use can stop a service.

import { expect, it } from 'vitest';
import { type Keys, typed } from '../../../src/client/index.js';
import { inScene } from './recipe-scene.js';

const TOO_LONG = 'x'.repeat(1_025);
const REFUSAL = 'up to 1024 characters';

const serviceOf = (keys: Keys) =>
  keys.ownership.group('cells').service({
    state: { counts: typed<number>() },
    methods: {
      count({ counts }) {
        counts.put('all', (counts.get('all') ?? 0) + 1);
        return counts.get('all');
      },
      countLater({ timers }, name: string) {
        timers.set(name, 1_000, this.count);
      },
      forward({ send }, to: string) {
        send(to, this.count);
      },
      look: async ({ peek }, cell: string) => (await peek(cell)).counts.get('all'),
    },
    queries: { total: ({ counts }) => counts.get('all') ?? 0 },
  });

it.each([
  ['1,024 characters of one byte', 'x'.repeat(1_024)],
  ['1,024 characters of three bytes', '€'.repeat(1_024)],
  ['characters outside the basic plane', '🚕'.repeat(512)],
  ['almost the name of a lane', '.lane-64'],
  ['a segment of the keys', 'owner'],
  ['the form of a generated ID', 're.abcdefgh.1'],
  ['control characters', '\0\n\x7f'],
  ['the last code point', '\u{10ffff}'],
  ['a byte order mark', '\ufeffa'],
  ['a property of every object', '__proto__'],
])('a cell, an ID and a timer may have a name with %s', (_, name) =>
  inScene(async ({ client, sleep }) => {
    const service = serviceOf(client);
    const errors: unknown[] = [];
    const options = { onError: (error: unknown) => errors.push(error) };
    await service.send(name).countLater(name, { id: name });
    const first = await service.serve(options);
    const count = () => service.at(name).count(undefined, { id: name });
    expect([await count(), await count(), await first.handle(name, 'count', undefined, { id: name })]).toEqual([
      1, 1, 1,
    ]);
    await service.at('other').forward(name);
    await first.close();
    await using _next = await service.serve(options);
    await sleep(3_000);
    expect([await service.at(name).total(), await service.at('other').look(name), errors]).toEqual([3, 3, []]);
  }),
);

it('a longer name of a cell is refused before anything is stored, and can still be read', () =>
  inScene(async ({ client, sleep }) => {
    const service = serviceOf(client);
    await using worker = await service.serve({ onError: () => {} });
    await service.at('a').count();
    const uses = [
      () => service.at(TOO_LONG).count(),
      () => service.send(TOO_LONG).count(),
      () => client.atomically((tx) => service.sendIn(tx, TOO_LONG).count()),
      () => worker.handle(TOO_LONG, 'count', undefined, { id: 'a' }),
      () => service.at('a').forward(TOO_LONG),
    ];
    for (const use of uses) await expect(Promise.try<unknown, []>(use)).rejects.toThrow(REFUSAL);
    await sleep(1_000);
    expect((await client.kv.prefix('')).kvs.filter(({ key }) => key.length > TOO_LONG.length)).toEqual([]);
    await service.collections(TOO_LONG).counts.put('all', 7);
    expect([await service.at(TOO_LONG).total(), await service.at('a').count()]).toEqual([7, 2]);
  }));

it('the name of a lane is refused, because the group would take the cell for that lane', () =>
  inScene(async ({ client }) => {
    await expect(Promise.try(() => serviceOf(client).at('.lane-00').count())).rejects.toThrow('no lane');
  }));

it.each(['\ud800', 'a\udfff'])('a name with half a surrogate pair (%j) is refused', (name) =>
  inScene(async ({ client }) => {
    const service = serviceOf(client);
    await using _ = await service.serve();
    await expect(Promise.try(() => service.at(name).count())).rejects.toThrow(TypeError);
    await expect(service.at('a').count(undefined, { id: name })).rejects.toThrow(TypeError);
  }),
);
