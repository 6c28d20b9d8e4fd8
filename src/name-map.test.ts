import { expect, it } from 'vitest';
import { SimWorld } from '../jepsen-lite/runtime/sim-world.js';
import { hashOfName, NameMap } from './name-map.js';

/** Pairs of names that have one place in the map. */
function collidingNames(pairs: number): string[] {
  const seen = new Map<number, string>();
  const names: string[] = [];
  for (let i = 0; names.length < 2 * pairs; i++) {
    const name = `key/${i.toString(36)}/${i}`;
    const other = seen.getOrInsert(hashOfName(name) >> 1, name);
    if (other !== name) names.push(other, name);
  }
  return names;
}

it.each([1, 2, 3])('agrees with a Map, also for names whose hashes collide (seed %i)', (seed) => {
  const { random } = new SimWorld(seed);
  const names = ['', 'a', ...collidingNames(2)];
  const [map, model] = [new NameMap<number>(), new Map<string, number>()];
  for (let step = 0; step < 1_000; step++) {
    const name = names[random.below(names.length)] as string;
    const isSet = random.below(2) === 0;
    for (const one of [map, model]) isSet ? one.set(name, step) : one.delete(name);
    expect([map.size, names.map((one) => map.get(one))]).toEqual([model.size, names.map((one) => model.get(one))]);
    expect(new Map(map)).toEqual(model);
  }
});
