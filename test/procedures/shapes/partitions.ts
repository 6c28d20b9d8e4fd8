// The procedures of "Partitions", and those of "Regions" that need only one cluster.

import { expect } from 'vitest';
import { grow } from '../membership.js';
import { retry } from '../retry.js';
import type { GuideProcedure } from './on-shape.js';
import { REPLICAS, ZONES } from './shape.js';
import { type Site, zoneOf } from './site.js';

const CELLS = [...'01234567'];

async function putCells(site: Site, prefix: string): Promise<void> {
  for (const cell of CELLS) await site.kvctl(`put ${prefix}${cell}/owner ${cell}`);
}

async function expectCells(site: Site, prefix: string, ...flags: string[]): Promise<void> {
  expect(await site.kvctl(`get --prefix ${prefix} --print-value-only`, ...flags)).toBe(`${CELLS.join('\n')}\n`);
}

const splitAndMerge: GuideProcedure = {
  name: 'partitions: split and merge',
  async run(site) {
    const { cluster, shape } = site;
    // Moved keys are stored twice for a while, for which a zone of two small volumes has no space.
    await grow(site, ZONES.length * Math.ceil(shape.members / ZONES.length));
    await site.settle();
    const before = (await site.ring()).partitions.map(({ number }) => number);
    const added = Math.max(...before) + 1;
    await site.step('split', () => site.kvctl(`partition split 1 --to=${added}`));
    expect((await site.ring()).partitions.map(({ number }) => number)).toContain(added);
    // The old copies of moved keys are history, which takes space until it is compacted.
    await site.freeSpace();
    await site.settle();
    await site.step('merge', () => site.kvctl(`partition merge ${added} --into=1`));
    expect((await site.ring()).partitions.map(({ number }) => number)).not.toContain(added);
    await site.freeSpace();
    for (const member of cluster.members.slice(shape.members))
      await site.step(`remove ${member.name}`, () => cluster.remove(member));
  },
};

const routingRule: GuideProcedure = {
  name: "partitions: add a routing rule, and read from a member's own state",
  async run(site) {
    await putCells(site, 'cells/');
    await site.kvctl('routing check', 'cells/ +1');
    await site.step('add the rule', () => site.kvctl('routing add', 'cells/ +1'));
    expect(await site.kvctl('routing check cells/7/owner')).toContain('cells/ +1');
    await expectCells(site, 'cells/');
    await expectCells(site, 'cells/', '--consistency=s');
    await expectCells(site, 'cells/', '--max-staleness=500ms');
  },
};

/** Five replicas of the large shape's data would fill every member's quota. */
export const tooManyReplicas: GuideProcedure = {
  name: 'partitions: ask for more replicas than fit',
  async run(site) {
    expect((await site.run('partition balance --replication-factor=5')).stderr).toContain('there is no space for');
    expect((await site.ring()).replicationFactor).toBe(REPLICAS);
  },
};

const residency: GuideProcedure = {
  name: 'regions: keep a prefix in a region, and pin the sequencer',
  async run(site) {
    await site.restartAll((member) => [`--region=${zoneOf(member)}`]);
    const isFirstEnough = site.cluster.members.filter((member) => zoneOf(member) === 'a').length >= REPLICAS;
    const regions = isFirstEnough ? ['a'] : ZONES;
    await putCells(site, 'vienna/');
    await site.step('set the rule', () => site.kvctl(`placement set vienna/ --regions=${regions}`));
    const rule = await site.kvctl('placement list');
    expect(rule).toContain('in effect');
    expect(new Set(rule.match(/(?<=@)\w+/g))).toEqual(new Set(regions));
    await site.step('pin the sequencer', async () => {
      await site.kvctl('placement sequencer b');
      await retry('moving the sequencer', async () => expect(await site.kvctl('placement sequencer')).toMatch(/, b$/m));
    });
    await expectCells(site, 'vienna/');
    await site.step('remove the rule', () => site.kvctl('placement remove vienna/'));
    await expectCells(site, 'vienna/');
  },
};

export const PARTITIONS: readonly GuideProcedure[] = [routingRule, splitAndMerge, residency];
