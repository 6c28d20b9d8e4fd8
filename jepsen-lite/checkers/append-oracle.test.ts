import { describe, expect, it } from 'vitest';
import { ALL_SEEDS, seeds } from '../../test/support/seeds.js';
import { pair } from '../history/pair.js';
import type { History, Operation } from '../history/types.js';
import { SimRandom } from '../runtime/random.js';
import { checkAppend } from './append.js';
import { done, failed, type Micros, unknown } from './testing/append.js';
import { played, type Step } from './testing/script.js';

const KEYS = ['x', 'y'];

/** Strict serializability by definition: some order consistent with real time explains all reads. */
function hasOrder(history: History): boolean {
  const operations = pair(history).filter(({ type }) => type !== 'fail');
  return extend(operations, new Map());
}

function extend(left: readonly Operation[], lists: ReadonlyMap<string, readonly number[]>): boolean {
  if (left.every(({ type }) => type === 'info')) return true;
  return left.some((next) => {
    if (left.some(({ endIndex }) => endIndex < next.index)) return false;
    const after = carriedOut(next, lists);
    return (
      after !== undefined &&
      extend(
        left.filter((other) => other !== next),
        after,
      )
    );
  });
}

function carriedOut({ type, output }: Operation, lists: ReadonlyMap<string, readonly number[]>) {
  const after = new Map(lists);
  for (const [f, key, value] of output as unknown as Micros) {
    const list = after.get(key) ?? [];
    if (f === 'append') after.set(key, [...list, value as number]);
    else if (type === 'ok' && JSON.stringify(list) !== JSON.stringify(value)) return undefined;
  }
  return after;
}

/** Generates transactions with plausible reads: mostly prefixes of one version order per key. */
function generate(random: SimRandom): Step[] {
  const lists = new Map(KEYS.map((key): [string, number[]] => [key, []]));
  let elements = 0;
  return Array.from({ length: 2 + random.below(4) }, (_, i) => {
    const parts = Array.from({ length: 1 + random.below(3) }, () => {
      const key = KEYS[random.below(KEYS.length)] as string;
      const list = lists.get(key) as number[];
      if (random.float() < 0.5) return `${key}=${list.slice(0, Math.max(0, list.length - random.below(3) + 1)).join()}`;
      const element = ++elements;
      if (random.float() < 0.2) list.splice(random.below(list.length + 1), 0, element);
      else if (random.float() < 0.9) list.push(element);
      return `${key}+${element}`;
    });
    const startMs = i * 10 + random.below(15);
    const span = [startMs, startMs + 1 + random.below(40)] as const;
    const kind = random.float() < 0.1 ? failed : random.float() < 0.2 ? unknown : done;
    return kind(span, parts.join(' '));
  });
}

describe('append, against a brute-force oracle', () => {
  it('agrees', () => {
    const selected = seeds(6_000, { first: 500 });
    let valid = 0;
    for (const seed of selected) {
      const history = played(generate(new SimRandom(seed)));
      const verdict = checkAppend(history);
      expect([seed, verdict.valid]).toEqual([seed, hasOrder(history)]);
      if (verdict.valid === true) valid++;
    }
    if (!ALL_SEEDS) return;
    expect(valid).toBeGreaterThan(selected.length / 20);
    expect(valid).toBeLessThan((selected.length * 19) / 20);
  });
});
