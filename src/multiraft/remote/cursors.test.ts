import { describe, expect, it } from 'vitest';
import { SimNetwork } from '../../../jepsen-lite/runtime/sim-network.js';
import { SimNode } from '../../../jepsen-lite/runtime/sim-node.js';
import { SimWorld } from '../../../jepsen-lite/runtime/sim-world.js';
import { Cursors } from './read-server.js';

const world = new SimWorld(1);
const machine = new SimNode('n', world, new SimNetwork(world));
const open = (life: string): Cursors<string> =>
  new Cursors({ timers: machine.runtime().timers, random: world.randomOf(life) });

describe('a cursor', () => {
  it('is valid once, and only on the process that issued it', () => {
    const [before, after] = [open('before'), open('after')];
    const rests = ['a', 'b', 'c', 'd'];
    const cursors = rests.map((rest) => before.keep(rest));
    for (const rest of rests) after.keep(`another ${rest}`);
    // The restarted process, or other leader, holds the same number of cursors.
    expect(cursors.map((cursor) => after.take(cursor))).toEqual(rests.map(() => undefined));
    expect(cursors.map((cursor) => before.take(cursor))).toEqual(rests);
    expect(cursors.map((cursor) => before.take(cursor))).toEqual(rests.map(() => undefined));
  });

  it('is a positive safe integer', () => {
    const cursors = open('numbers');
    for (let i = 0; i < 100; i++) {
      const cursor = cursors.keep('x');
      expect(Number.isSafeInteger(cursor) && cursor > 0 && cursors.has(cursor)).toBe(true);
    }
  });
});
