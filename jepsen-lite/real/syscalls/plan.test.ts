import { expect, it } from 'vitest';
import { Dice } from '../../search/model/profile.js';
import { CALLS, type CallFault, FILE_KINDS, SITES } from '../disk/call-sites.js';
import { FaultPlan } from './plan.js';

/** The injections into starts that make 20 calls at every site, in order, and end at the first failure. */
function injectionsOf(seed: number): CallFault[] {
  const [plan, dice] = [new FaultPlan(SITES), new Dice(seed)];
  const placeOf = (one: Pick<CallFault, 'call' | 'file'>): number =>
    CALLS.indexOf(one.call) * FILE_KINDS.length + FILE_KINDS.indexOf(one.file);
  return Array.from({ length: 300 }, () => {
    const first = plan.draw(dice, 'start').sort((a, b) => placeOf(a) - placeOf(b))[0] as CallFault;
    plan.learn('start', (site) =>
      placeOf(site) === placeOf(first)
        ? { seen: first.nth, failed: 1 }
        : { seen: placeOf(site) < placeOf(first) ? 20 : 0, failed: 0 },
    );
    return first;
  });
}

it('reaches the late calls of a start, although a failure ends it', () => {
  const injections = injectionsOf(1);
  expect(new Set(injections.map(({ call, file }) => `${call} ${file}`)).size).toBe(SITES.length);
  expect(Math.max(...injections.map(({ nth }) => nth))).toBeGreaterThan(15);
});

it('draws the same faults from the same seed', () => {
  expect(injectionsOf(2)).toEqual(injectionsOf(2));
  expect(injectionsOf(2)).not.toEqual(injectionsOf(3));
});
