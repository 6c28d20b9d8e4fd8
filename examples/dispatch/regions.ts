// Runs two cities in two regions. Each region has its own nodes, and a placement rule keeps each city's keys there.

import type { LocalCluster, LocalMember } from '../../cli/kvctl/commands/local/cluster/local-cluster.js';
import { type Client, textOf } from '../../src/client/index.js';
import type { CityRun } from './city-run.js';
import type { CityLines } from './lines.js';
import { retried, waitFor } from './waiting.js';

/** The delay between the regions in each direction. */
const DELAY_MS = 40;

export class Regions {
  readonly #cities: readonly CityRun[];
  readonly #nodes: readonly LocalMember[];

  /** The first half of the cluster's nodes is in the region of the first city. */
  constructor(cities: readonly CityRun[], { members }: LocalCluster) {
    this.#cities = cities;
    this.#nodes = members;
  }

  nodesOf(city: CityRun): LocalMember[] {
    return this.#nodes.filter(({ name }) => this.regionOf(name) === city.area.region);
  }

  regionOf(node: string): string | undefined {
    const index = this.#nodes.findIndex(({ name }) => name === node);
    return this.#cities[Math.floor((index * this.#cities.length) / this.#nodes.length)]?.area.region;
  }

  /** Delays the traffic between the regions, and resolves when the placement rules are in effect. */
  async place(client: Client, lines: CityLines, say: (line: string) => void): Promise<void> {
    for (const city of this.#cities) {
      const { name, region } = city.area;
      // `set` has no deadline, so the second wait is what ends a placement that is stuck.
      await Promise.all([
        retried(`placing the keys of ${name}`, () => client.placement.set(city.prefix, { regions: [region] })),
        waitFor(`the keys of ${name} are in region ${region}`, () => this.#stepsLeft(client, city)),
      ]);
      const near = this.nodesOf(city).map((node) => node.name);
      const far = this.#nodes.filter((node) => !near.includes(node.name));
      for (const from of [...near, ...city.fleet.names])
        for (const to of far) await lines.delay(from, to.name, DELAY_MS);
      say(`the keys of ${name} (${city.prefix}) stay in region ${region}: ${near.join(', ')}`);
    }
    say(`a round trip between the regions takes ${2 * DELAY_MS} ms`);
  }

  /** Falls when the city's rule is created, when its keys have moved, and when a replica enters its region or leaves the other. */
  async #stepsLeft(client: Client, { prefix, area }: CityRun): Promise<number> {
    const rule = (await client.placement.list()).find((one) => textOf(one.prefix) === prefix);
    if (rule === undefined || rule.state === 'unreachable') return Number.POSITIVE_INFINITY;
    if (rule.state === 'in effect') return 0;
    const inside = rule.replicas.filter(({ region }) => region === area.region).length;
    const outside = rule.replicas.length - inside;
    return this.#nodes.length - inside + outside + (rule.state === 'moving keys' ? 1 : 0);
  }

  /** Describes the replicas of the cities' keys that are outside their regions. */
  async violations(client: Client): Promise<string[]> {
    const rules = await retried('listing the placement rules', () => client.placement.list());
    return this.#cities.flatMap(({ prefix, area }) => {
      const replicas = rules.find((rule) => textOf(rule.prefix) === prefix)?.replicas ?? [];
      if (replicas.length === 0) return [`the cluster reports no replica of ${prefix}`];
      const outside = replicas.filter(({ name }) => this.regionOf(name) !== area.region);
      return outside.map(({ name }) => `${name} has a replica of ${prefix}, but is not in region ${area.region}`);
    });
  }
}
