// `kvctl partition recover`, which needs more members than replicas.

import { expect, onTestFinished } from 'vitest';
import { PartitionsService } from '../../../proto/gen/hexkeep.js';
import { retry } from '../../procedures/retry.js';
import type { GuideProcedure } from '../../procedures/shapes/on-shape.js';
import { withLogin } from '../../procedures/shapes/security.js';
import type { Site } from '../../procedures/shapes/site.js';
import type { Member } from '../../support/harness/member.js';
import { startKvctl } from '../backup-programs.js';
import { backedUp } from './restores.js';

async function votersOfAPartition(site: Site): Promise<Member[]> {
  const { members, partitions } = await site.ring();
  const names = members.filter(({ memberId }) => partitions[0]?.voters.includes(memberId)).map(({ name }) => name);
  return site.cluster.members.filter(({ name }) => names.includes(name));
}

const recoverWithout = (lost: readonly Member[]): string => `partition recover --lost=${lost.map(({ name }) => name)}`;

/** Until a leader without a quorum steps down, it appends the clients' writes, and each of them changes the plan. */
const awaitLeaderless = (site: Site): Promise<void> =>
  retry('waiting for leaders to step down', async () => {
    const lists = await Promise.all(site.callers.map((caller) => caller.unary(PartitionsService.list, {})));
    const running = lists.map(({ header }) => header?.memberId);
    for (const { voters, leaderMemberId } of lists.flatMap(({ partitions }) => partitions)) {
      const hasQuorum = 2 * voters.filter((id) => running.includes(id)).length > voters.length;
      if (!hasQuorum) expect(running).not.toContain(leaderMemberId);
    }
  });

async function addAgain(site: Site, lost: readonly Member[]): Promise<void> {
  for (const member of lost) await site.cluster.awaitRemoval(member);
  for (const at of lost) await site.step(`add ${at.name} again`, () => site.cluster.add({ at }));
}

export const oneReplicaSurvives: GuideProcedure = {
  name: 'recovery: recover partitions that have lost their quorum, with a login',
  async run(site) {
    const lost = (await votersOfAPartition(site)).slice(0, 2);
    const recover = recoverWithout(lost);
    await withLogin(site, async () => {
      expect((await site.run(recover)).stderr).toContain('is reachable');
      const writes = await site.replicatedWrites();
      await site.cluster.kill(lost);
      await awaitLeaderless(site);
      const preview = await retry('the preview', () => site.kvctl(recover));
      site.workload.require(writes);
      expect(preview).toMatch(/writes after revision \d+ may be missing/);
      const confirm = `--confirm=${JSON.parse(await site.kvctl(`${recover} -w json`)).recovery[0].plan}`;
      expect(preview).toContain(confirm);
      expect((await site.run(recover, confirm, '--user=app:secret')).stderr).toContain('permission denied');
      await site.step('recover', async () => {
        const recovered = await site.kvctl(recover, confirm);
        expect(recovered).toContain('Recovered without');
        expect(await site.kvctl(recover, confirm)).toBe(recovered);
      });
    });
    // With the large shape's data, the remaining members have no space for that.
    if (site.shape.volumeBytes === undefined) {
      await retry('waiting for three voters', async () => {
        for (const { voters } of (await site.ring()).partitions) expect(voters).toHaveLength(3);
      });
    }
    for (const member of lost) {
      member.start();
      await member.exited;
      expect(member.log).toContain('removed from the cluster');
    }
    await addAgain(site, lost);
  },
};

/** Waits until spare voters have taken the places of stopped members in the system group. */
const awaitSystemVoters = (site: Site): Promise<void> =>
  retry('waiting for the system group', async () => {
    const running = site.cluster.running.map(({ name }) => name);
    const stopped = (await site.ring()).members.filter(({ name }) => !running.includes(name));
    const { partitions } = await site.caller.unary(PartitionsService.list, {});
    for (const { memberId } of stopped) expect(partitions[0]?.voters).not.toContain(memberId);
  });

export const noReplicaSurvives: GuideProcedure = {
  name: 'recovery: restore partitions without a replica from the backup of kvctl',
  async run(site) {
    const { cluster } = site;
    const lost = await votersOfAPartition(site);
    const survivor = cluster.members.find((member) => !lost.includes(member)) as Member;
    const target = site.path('backup-of-kvctl');
    const backup = startKvctl(['backup', 'run', target, `--endpoints=${survivor.endpoint}`]);
    onTestFinished(() => void backup.child.kill('SIGKILL'));
    const writes = await backedUp(site, target);
    await site.replicatedWrites();
    // Losing all three at once could cost the system group its quorum, which calls for another procedure.
    await cluster.kill(lost.slice(0, 2));
    await awaitSystemVoters(site);
    await cluster.kill(lost);
    await awaitLeaderless(site);
    const recover = [recoverWithout(lost), `--from-backup=${target}`] as const;
    const preview = await retry('the preview', () => site.kvctl(...recover));
    site.workload.require(writes);
    expect(preview).toMatch(/restore [\d,]+ keys from the backup/);
    await site.step('recover', () => site.kvctl(...recover, /--confirm=\S+/.exec(preview)?.[0] ?? ''));
    backup.child.kill('SIGKILL');
    await addAgain(site, lost);
  },
};
