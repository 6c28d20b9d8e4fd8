import { expect, it } from 'vitest';
import { SimRandom } from '../jepsen-lite/runtime/random.js';
import { PassingMap } from './passing-map.js';

it.each([3, 40, 1_000])('has the same entries as a Map, in the same order: %i keys', (keys) => {
  const random = new SimRandom(keys);
  const [map, model] = [new PassingMap<number, number>(), new Map<number, number>()];
  for (let step = 0; step < 10_000; step++) {
    const key = random.below(keys);
    if (random.below(3) === 0) expect(map.delete(key)).toBe(model.delete(key));
    else for (const one of [map, model]) one.set(key, step);
    expect([map.size, map.has(key), map.get(key)]).toEqual([model.size, model.has(key), model.get(key)]);
    if (step % 100 === 0) expect(map.values()).toEqual([...model.values()]);
  }
});
