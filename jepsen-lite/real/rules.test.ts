import { describe, expect, it } from 'vitest';
import { PartitionsService, type RoutingRule, RoutingService } from '../../proto/gen/hexkeep.js';
import type { Client } from '../../src/client/index.js';
import { SimRandom } from '../runtime/random.js';
import { RuleChanges } from './rules.js';
import { becomes } from './wait.js';

/** A fake cluster in which a key move takes two polls. */
class Cluster {
  rules: RoutingRule[] = [];
  readonly log: string[] = [];
  #moving = 0;

  readonly client = {
    call: async (method: unknown, request: { rule?: RoutingRule; prefix?: Uint8Array }) => {
      if (method === RoutingService.list)
        return { rules: this.rules, version: this.log.length, pending: this.#moving-- > 0, keysMoved: 0 };
      if (this.#moving > 0) throw new Error('keys are moving');
      const prefix = Buffer.from(request.rule?.prefix ?? request.prefix ?? []);
      this.log.push(`${request.rule === undefined ? '-' : '+'}${prefix}`);
      this.rules = this.rules.filter((rule) => !prefix.equals(rule.prefix));
      if (request.rule !== undefined) this.rules.push(request.rule);
      this.#moving = 2;
      return {};
    },
  } as unknown as Client;
}

describe('routing changes as a fault', () => {
  it('add and remove rules until the fault ends, and leave none behind', async () => {
    const cluster = new Cluster();
    const changes = new RuleChanges(cluster.client);
    const { what, end } = changes.begin(new SimRandom(1));
    const went = () => cluster.log.some((line) => line.startsWith('-'));
    expect(await becomes(went, 10_000)).toBe(true);
    const told = await end();
    const { length } = cluster.log;
    expect(told).toBe(`: ${length} changes`);
    expect(new Set(cluster.log.map((line) => line.slice(1)))).toEqual(new Set(what.split(', ')));
    cluster.rules.push({ prefix: Buffer.from('a/'), segments: 1 });
    expect(await changes.clear()).toBe(false);
    expect(await becomes(() => changes.clear(), 1_000)).toBe(true);
    expect(cluster.rules).toEqual([]);
  });
  it('split and merge only partitions that own slots', async () => {
    const asked: string[] = [];
    const call = async (method: unknown, { from, to, into }: Record<string, number>) => {
      if (method === PartitionsService.ring)
        return { partitions: [0, 5, 0, 9].map((slots, i) => ({ number: i + 1, slots })) };
      asked.push(method === PartitionsService.split ? 'split' : 'merge');
      expect([from === 2 || from === 4, (to ?? into) !== from]).toEqual([true, true]);
      if (asked.length % 2 === 0) throw new Error('keys are moving');
      return {};
    };
    const { end } = new RuleChanges({ call } as unknown as Client).moveSlots(new SimRandom(2), 4);
    expect(await becomes(() => asked.length >= 4, 10_000)).toBe(true);
    const told = await end();
    const done = asked.filter((_, i) => i % 2 === 0);
    const count = (what: string) => done.filter((one) => one === what).length;
    expect(told.match(/\d+/g)?.map(Number)).toEqual([count('split'), count('merge')]);
  });
});
