// The procedures of "Operating a cluster" and "Upgrading", and the failures that a cluster repairs by itself.

import { writeFileSync } from 'node:fs';
import { expect } from 'vitest';
import type { Member } from '../../support/harness/member.js';
import { KVD } from '../../support/harness/paths.js';
import { hasRelease, kvdOf, RELEASE_0_6 } from '../../support/harness/release.js';
import { sleep } from '../../support/harness/wait.js';
import { peerUrlOf } from '../deployment.js';
import { grow, namesOf, REPLACEMENTS, replace } from '../membership.js';
import { retry, retryWhileCopying } from '../retry.js';
import { install, upgrade } from '../upgrades.js';
import type { GuideProcedure } from './on-shape.js';
import { REPLACE_AFTER_MS, REPLICAS } from './shape.js';
import { type Site, zoneOf } from './site.js';

export const rollingUpgrade: GuideProcedure = {
  name: 'upgrading: upgrade a member from the last release, roll it back, and upgrade all',
  isSkipped: !hasRelease(RELEASE_0_6),
  async prepare(site) {
    site.cluster.kvd = await kvdOf(RELEASE_0_6);
  },
  async run(site) {
    const member = await site.fullest();
    await site.step(`upgrade ${member.name}`, () => install(site, member, KVD));
    await site.step(`roll ${member.name} back`, () => install(site, member, site.cluster.kvd));
    await upgrade(site, site.shape.members);
    expect(await site.kvctl('upgrade status')).toContain('no upgrade in progress');
  },
};

const addAndRemove = (learner: boolean): GuideProcedure => ({
  name: `operating: add a ${learner ? 'learner' : 'voter'}, and shrink again`,
  async run(site) {
    const { cluster, shape } = site;
    await grow(site, shape.members + 1, learner);
    await site.settle();
    const zone = zoneOf(cluster.members.at(-1) as Member);
    const leaving = (await site.fullestFirst()).find((member) => zoneOf(member) === zone) as Member;
    await site.step(`remove ${leaving.name}`, () => cluster.remove(leaving));
  },
});

const replacements = REPLACEMENTS.map(
  (how): GuideProcedure => ({
    name: `operating: replace a ${how.state} member, ${how.address} address`,
    run: async (site) => replace(site, await site.fullest(), how),
  }),
);

/** Keeps members down until the cluster has given them up, and has had as long again to copy their replicas. */
async function lose(site: Site, lost: readonly Member[]): Promise<void> {
  await site.step(`kill ${namesOf(lost)}`, () => site.cluster.kill(lost));
  await site.step('outlast --replace-after', async () => {
    await retry('waiting until they count as down', async () => {
      expect((await site.ring()).members.filter(({ down }) => down)).toHaveLength(lost.length);
    });
    await sleep(REPLACE_AFTER_MS);
  });
  await site.data.verify(site.callers);
}

const loseMember: GuideProcedure = {
  name: 'operating: lose a member for longer than --replace-after',
  async run(site) {
    const member = await site.fullest();
    await lose(site, [member]);
    if (site.shape.members > REPLICAS) {
      await retryWhileCopying('waiting for the repair', async () => {
        const { members, partitions } = await site.ring();
        expect(partitions.flatMap(({ voters }) => voters)).not.toContain(members.find(({ down }) => down)?.memberId);
      });
    }
    await site.step(`restart ${member.name}`, () => site.cluster.start([member]));
  },
};

const loseZone = (zone: string): GuideProcedure => ({
  name: `operating: lose zone ${zone} for longer than --replace-after`,
  async run(site) {
    const lost = site.cluster.members.filter((member) => zoneOf(member) === zone);
    await lose(site, lost);
    await site.step(`restart ${namesOf(lost)}`, () => site.cluster.start(lost));
  },
});

const freeSpace: GuideProcedure = {
  name: 'operating: compact, defragment and check the health',
  async run(site) {
    await site.step('compact and defragment', () => site.freeSpace());
    await site.kvctl('endpoint health --cluster');
    for (const { endpoint } of site.cluster.members) {
      for (const path of ['livez', 'readyz'])
        expect(await (await fetch(`http://${endpoint}/${path}`)).text()).toMatch(/^ok/);
    }
  },
};

const automaticReplacement: GuideProcedure = {
  name: 'operating: restart all members with --join, and let an emptied one replace itself',
  async run(site) {
    const { cluster } = site;
    const tokenFile = site.path('join-token');
    writeFileSync(tokenFile, 'the-secret-of-this-cluster', { mode: 0o600 });
    const seeds = cluster.members.map(({ options }) => peerUrlOf(options));
    await site.restartAll(() => ['--initial-cluster=', `--join=${seeds}`, `--join-token-file=${tokenFile}`]);
    const member = await site.fullest();
    await site.step(`empty ${member.name}`, async () => {
      await member.kill();
      cluster.detachVolume(member);
      await cluster.start([member]);
    });
    expect(member.log).toContain('joining the cluster as a learner');
  },
};

export const OPERATING: readonly GuideProcedure[] = [
  addAndRemove(false),
  addAndRemove(true),
  ...replacements,
  loseMember,
  // In the large shape, these have three members and two.
  loseZone('a'),
  loseZone('b'),
  freeSpace,
  automaticReplacement,
];
