import { expect, it } from 'vitest';
import { SimRandom } from '../../../jepsen-lite/runtime/random.js';
import { seeds } from '../../../test/support/seeds.js';
import { KeySet } from './key-set.js';

/** Returns a random name. The names have long, short or no common prefixes, and cover every length encoding. */
function nameFrom(random: SimRandom): string {
  const dice = random.float();
  const number = (below: number): string => String(random.below(below)).padStart(4, '0');
  if (dice < 0.6) return `jobs/${number(3_000)}`;
  if (dice < 0.7) return `jobs/${number(50)}/${'x'.repeat(random.below(4))}`;
  if (dice < 0.8) return 'l'.repeat(random.below(600)) + number(20);
  if (dice < 0.82) return `${'big'.repeat(1_000 + random.below(800))}${number(5)}`;
  return String.fromCharCode(...Array.from({ length: random.below(4) }, () => [0, 1, 47, 254, 255][random.below(5)]!));
}

it('matches a sorted array under random additions and deletions', () => {
  for (const seed of seeds(4)) {
    const random = new SimRandom(seed);
    const keys = new KeySet();
    const model = new Set<string>();
    for (let step = 0; step < 5_000; step++) {
      const name = nameFrom(random);
      // The set grows, shrinks to a few keys, and grows again.
      const adds = step % 2_500 < 1_500 ? 0.8 : 0.1;
      if (random.float() < adds) {
        keys.add(name);
        model.add(name);
      } else {
        const gone = random.float() < 0.5 ? name : (keys.names(name, undefined, 1)[0] ?? name);
        keys.delete(gone);
        model.delete(gone);
      }
      // An `expect` at each step would take most of the time.
      if (keys.has(name) !== model.has(name)) expect.fail(`seed ${seed}, step ${step}: ${name}`);
      if (step % 100 !== 0) continue;
      const [from, other] = [nameFrom(random), nameFrom(random)];
      const end = random.float() < 0.2 ? undefined : other;
      const inside = [...model].filter((key) => key >= from && (end === undefined || key < end)).sort();
      const context = `seed ${seed}, step ${step}`;
      expect(keys.size, context).toBe(model.size);
      expect(keys.count(from, end), context).toBe(inside.length);
      expect(keys.names(from, end, Number.POSITIVE_INFINITY), context).toEqual(inside);
      expect(keys.names(from, end, 3), context).toEqual(inside.slice(0, 3));
    }
    for (const name of model) keys.delete(name);
    expect([keys.size, keys.names('', undefined, 1), keys.count('', undefined)]).toEqual([0, [], 0]);
    expect(keys.bytes).toBeLessThan(10_000);
  }
});

it('deletes ranges like a set, within one block and across many', () => {
  const random = new SimRandom(1);
  const keys = new KeySet();
  const model = new Set<string>();
  for (let round = 0; round < 120; round++) {
    while (model.size < 1_500) {
      const name = nameFrom(random);
      keys.add(name);
      model.add(name);
    }
    // Bounds are keys of the set or others, and some ranges are short, unbounded or reversed.
    const from = round % 10 === 0 ? '' : nameFrom(random);
    const near = keys.names(from, undefined, 1 + random.below(200)).at(-1);
    const end = round % 15 === 0 ? undefined : round % 2 === 0 ? near : nameFrom(random);
    keys.deleteRange(from, end);
    for (const name of model) if (name >= from && (end === undefined || name < end)) model.delete(name);
    const [names, expected] = [keys.names('', undefined, Number.POSITIVE_INFINITY), [...model].sort()];
    expect(names.join() === expected.join(), `round ${round}`).toBe(true);
    expect([keys.size, keys.count('', undefined), keys.count(from, end)]).toEqual([model.size, model.size, 0]);
    expect(expected.find((name) => !keys.has(name))).toBeUndefined();
  }
  keys.deleteRange('', undefined);
  expect([keys.size, keys.bytes]).toEqual([0, 0]);
});

it('uses a few bytes per key in any insertion order, and frees them on deletion', () => {
  const names = Array.from({ length: 20_000 }, (_, i) => `million/${String(i).padStart(9, '0')}`);
  const random = new SimRandom(1);
  const shuffled = names.map((name) => ({ name, at: random.float() })).sort((a, b) => a.at - b.at);
  const [inOrder, mixed] = [new KeySet(), new KeySet()];
  for (const name of names) inOrder.add(name);
  for (const { name } of shuffled) mixed.add(name);
  expect(inOrder.bytes / names.length).toBeLessThan(10);
  expect(mixed.bytes / names.length).toBeLessThan(12);
  // Keep one key out of every hundred.
  for (const [i, name] of names.entries()) if (i % 100 > 0) inOrder.delete(name);
  expect(inOrder.count('', undefined)).toBe(200);
  expect(inOrder.bytes).toBeLessThan(20_000);
});

it('does not merge and split blocks while a short key comes and goes beside long ones', () => {
  const keys = new KeySet();
  for (const name of ['a'.repeat(5_000), 'z'.repeat(5_000), 'lock/1', 'lock/2', 'lock/4', 'lock/5']) keys.add(name);
  const sizes = Array.from({ length: 10 }, (_, i) => {
    if (i % 2 === 0) keys.add('lock/3');
    else keys.delete('lock/3');
    return keys.bytes;
  });
  expect(new Set(sizes.slice(4)).size).toBe(1);
});
