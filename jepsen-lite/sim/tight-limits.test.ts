import { describe, expect, it } from 'vitest';
import { declaredLimits, type LimitName, limits } from '../../src/limits.js';
import { SimNetwork } from '../runtime/sim-network.js';
import { SimNode } from '../runtime/sim-node.js';
import { SimWorld } from '../runtime/sim-world.js';
import { makePlan, parsePlan } from './plan.js';
import { drawLimits, restoreCatchUpSpeed, withDrawnLimits } from './tight-limits.js';

const seeds = Array.from({ length: 100 }, (_, seed) => seed);

describe('drawn limits', () => {
  it('cover every declared range in its scope, and stay between it and the production value', () => {
    const drawn = seeds.map((seed) => drawLimits(seed, { members: 2, effects: ['slows', 'rejects'] }));
    for (const name of Object.keys(declaredLimits) as LimitName[]) {
      const limit = declaredLimits[name];
      const shared = drawn.flatMap((one) => one.shared[name] ?? []);
      const local = drawn.flatMap(({ members }) => members.flatMap((member) => member[name] ?? []));
      expect([shared.length > 0, local.length > 0], name).toEqual([limit.scope === 'shared', limit.scope === 'local']);
      if (limit.scope === 'fixed') continue;
      expect(Math.min(...shared, ...local), name).toBeGreaterThanOrEqual(Math.min(limit.range[0], limit.value));
      expect(Math.max(...shared, ...local), name).toBeLessThanOrEqual(Math.max(limit.range[1], limit.value));
      expect(
        drawn.some(({ members: [a, b] }) => a?.[name] !== b?.[name]),
        name,
      ).toBe(limit.scope === 'local');
    }
  });

  it('reject requests only if asked to, and include those that a world always wants', () => {
    for (const seed of seeds) {
      const [member] = drawLimits(seed, { always: ['rangeBatchKeys'] }).members;
      expect(member?.proposalsPendingMax).toBeUndefined();
      expect(member?.rangeBatchKeys).toBeLessThanOrEqual(10);
    }
  });

  it('are stored with a plan', () => {
    const plan = makePlan(6, { allLimits: true });
    expect(plan.memberLimits).toHaveLength(plan.nodes);
    expect(parsePlan(JSON.parse(JSON.stringify(plan)))).toEqual(plan);
    expect(() => parsePlan({ ...plan, memberLimits: [{ txnOpsMax: 1 }] })).toThrow('no limit "txnOpsMax"');
  });

  it('apply to the events of their machine and to the promise callbacks of those', async () => {
    const before = { ...limits };
    const members = [{ rangeBatchKeys: 1, historyRevisionEventsMax: 7 }, { rangeBatchKeys: 2 }];
    const seen: string[] = [];
    await withDrawnLimits({ shared: { historyRevisionEventsMax: 8 }, members }, async () => {
      const world = new SimWorld(1);
      const network = new SimNetwork(world);
      for (const name of ['a', 'b']) {
        new SimNode(name, world, network).runtime().timers.every(10, async () => {
          await Promise.resolve();
          seen.push(`${name} ${limits.rangeBatchKeys} ${limits.historyRevisionEventsMax}`);
        });
      }
      await world.advance(15);
      restoreCatchUpSpeed();
      await world.advance(10);
    });
    expect(seen).toEqual(['a 1 7', 'b 2 8', 'a 1 2000', 'b 2 2000']);
    expect(limits).toEqual(before);
  });
});
