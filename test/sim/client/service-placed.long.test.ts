// Calls that set timers and send to cells, of which one has a placement rule that keeps its lane apart from its group.
//
// Invariant: without a fault, the method of a lone call runs once, after any pause. Each send and timer takes effect once.

import { expect } from 'vitest';
import { SimRandom } from '../../../jepsen-lite/runtime/random.js';
import { type Client, typed } from '../../../src/client/index.js';
import { FIVE, regionsTest } from '../../support/harness/regions-test.js';
import { seeds } from '../../support/seeds.js';
import { cellKeys } from '../../support/service-keys.js';

const CELLS = ['a', 'b', 'c'];
const CALLS = 6;
/** Idle cells leave the worker's memory after two minutes. */
const PAUSES_MS = [1_000, 1_000, 5_000, 130_000];

const cellsOf = (client: Client, onRun: () => void) =>
  client.ownership.group('cells').service({
    state: { counts: typed<number>() },
    methods: {
      count({ counts }) {
        counts.put('all', (counts.get('all') ?? 0) + 1);
      },
      countLater({ timers }) {
        onRun();
        timers.set('t', 100, this.count);
      },
      forward({ send }, to: string) {
        onRun();
        send(to, this.count);
      },
    },
    queries: { total: ({ counts }) => counts.get('all') ?? 0 },
  });

for (const seed of seeds(2))
  regionsTest(`a method runs once whichever cells are placed, seed ${seed}`, FIVE, async (scene) => {
    const random = new SimRandom(seed);
    const pick = <T>(choices: readonly T[]): T => choices[random.below(choices.length)] as T;
    const client = scene.client('eu');
    // A commit cannot span two placed lanes, so only one is placed, and it sends only to itself.
    const placed = pick(CELLS);
    const others = CELLS.filter((cell) => cell !== placed);
    await scene.wait(client.placement.set(cellKeys('cells', placed).lane.prefix, { regions: ['eu'] }));
    let runs = 0;
    const cells = cellsOf(client, () => runs++);
    const errors: unknown[] = [];
    const worker = await scene.wait(cells.serve({ onError: (error) => errors.push(error) }));
    const targets: string[] = [];
    for (let calls = 1; calls <= CALLS; calls++) {
      const cell = calls === 1 ? placed : pick(CELLS);
      const target = cell === placed ? placed : pick(others);
      const setsTimer = target === cell && pick([true, false]);
      await scene.wait(setsTimer ? cells.at(cell).countLater() : cells.at(cell).forward(target));
      targets.push(target);
      await scene.cluster.world.advance(pick(PAUSES_MS));
      expect(runs).toBe(calls);
    }
    await scene.cluster.world.advance(5_000);
    for (const cell of CELLS)
      expect(await scene.wait(cells.at(cell).total())).toBe(targets.filter((target) => target === cell).length);
    expect(errors).toEqual([]);
    await scene.wait(worker.close());
  });
