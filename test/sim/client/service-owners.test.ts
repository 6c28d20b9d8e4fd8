// How programs find the owner of a cell, which is that of its lane.

import { expect, it } from 'vitest';
import { LANES, laneOf } from '../../../src/client/recipes/ownership/lanes.js';
import { inScene, type Scene } from './recipe-scene.js';

const CELLS = Array.from({ length: 20 }, (_, i) => `c${i}`);

const serve = ({ cluster }: Scene, name: string) =>
  cluster
    .client(name)
    .ownership.group('g')
    .service({ methods: { who: () => name } })
    .serve({ name, address: `${name}:80` });

it('gives every cell the owner of its lane, also while the cell itself is a resource', () =>
  inScene(async (scene) => {
    const group = scene.client.ownership.group('g');
    using directory = await group.directory();
    const changed = new Set<string>();
    directory.onChange((ids) => {
      for (const id of ids) changed.add(id);
    });
    const early = directory.waitFor('c0');
    expect(await group.ownerOf('c0')).toBeUndefined();
    await using _anna = await serve(scene, 'anna');
    expect(await early).toMatchObject({ name: 'anna', address: 'anna:80' });
    await using _bert = await serve(scene, 'bert');
    await scene.sleep(30_000);
    expect([...changed].sort()).toEqual(LANES);
    expect((await group.resources()).map(({ id }) => id)).toEqual(LANES);

    const { resources } = await group.status();
    const expected = CELLS.map((cell) => resources.find(({ id }) => id === laneOf(cell))?.owner);
    expect(new Set(expected.map((owner) => owner?.name))).toEqual(new Set(['anna', 'bert']));
    await group.add(CELLS);
    for (let round = 0; round < 10; round++) {
      expect(CELLS.map((cell) => directory.lookup(cell))).toEqual(expected);
      expect(expected).toMatchObject(await Promise.all(CELLS.map((cell) => group.ownerOf(cell))));
    }
    expect(directory.lookup(laneOf('c0'))).toEqual(expected[0]);
  }));

it('wakes the requests for a cell when its lane gets an owner, and when a drain replaces that one', () =>
  inScene(async (scene) => {
    const group = scene.client.ownership.group('g');
    using router = await group.router();
    const tried: string[] = [];
    const response = router.send('c0', ({ name }) => {
      tried.push(name);
      return name === 'anna' ? new Promise<never>(() => {}) : name;
    });
    await using _anna = await serve(scene, 'anna');
    await scene.sleep(2_000);
    expect(tried).toEqual(['anna']);
    await using bert = await serve(scene, 'bert');
    await group.drain('anna');
    expect([await response, tried]).toEqual(['bert', ['anna', 'bert']]);
    expect(await router.send('c0', () => bert.handle('c0', 'who', undefined, { id: '1' }))).toBe('bert');
  }));

it('does not take a resource of a group without a service for a lane', () =>
  inScene(async ({ client, sleep }) => {
    const group = client.ownership.group('g');
    await group.add([laneOf('c0')]);
    await using _ = await group.join(
      { name: 'anna', session: () => client.lease.session(10) },
      ({ signal }) => new Promise((resolve) => signal.addEventListener('abort', resolve)),
    );
    await sleep(1_000);
    using directory = await group.directory();
    expect([directory.lookup('c0'), await group.ownerOf('c0')]).toEqual([undefined, undefined]);
    expect(directory.lookup(laneOf('c0'))).toMatchObject({ name: 'anna' });
  }));
