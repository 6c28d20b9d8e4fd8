// Upgrades of default clusters under load. Run the scenarios with the last pre-release as the cluster's first build.

import { PartitionsService } from '../../proto/gen/hexkeep.js';
import { UpgradeService } from '../../proto/gen/upgrade.js';
import type { Member } from '../support/harness/member.js';
import { KVD } from '../support/harness/paths.js';
import { create, grow, loseEveryMinority } from './membership.js';
import { retry } from './retry.js';
import type { Procedure, Scenario } from './run.js';
import type { Pace } from './workload.js';

const LOAD: Pace = { writers: 4, pauseMs: 25 };
/** Number of acknowledged writes to wait for with each mix of releases. */
const PROGRESS = 50;

/** Restarts a member with another build. */
export async function install({ cluster }: Procedure, member: Member, kvd: string): Promise<void> {
  const exit = await member.stop();
  if (exit !== 0) throw new Error(`the old process exited with ${exit}`);
  member.kvd = kvd;
  await cluster.start([member]);
}

export async function upgrade(procedure: Procedure, progress = PROGRESS): Promise<void> {
  const { cluster, workload } = procedure;
  cluster.kvd = KVD;
  for (const member of cluster.running) {
    await procedure.step(`upgrade ${member.name}`, async () => {
      await install(procedure, member, KVD);
      const wanted = workload.acknowledged.size + progress;
      await retry('writing', async () => {
        if (workload.acknowledged.size < wanted) throw new Error(`fewer than ${progress} writes were acknowledged`);
      });
    });
  }
  const caller = cluster.caller(cluster.running[0] as Member);
  await procedure.step('finish the upgrade', () =>
    retry('upgrade finish', () => caller.unary(UpgradeService.finish, {})),
  );
}

/** A cluster below the oldest supported version is upgraded after a stop of all members. */
function upgradeAtOnce(procedure: Procedure): Promise<void> {
  const { cluster } = procedure;
  const members = [...cluster.running];
  cluster.kvd = KVD;
  return procedure.step('stop all members and upgrade them', async () => {
    await Promise.all(members.map((member) => member.stop()));
    for (const member of members) member.kvd = KVD;
    await cluster.start(members);
  });
}

function split(procedure: Procedure): Promise<void> {
  const { cluster } = procedure;
  const caller = cluster.caller(cluster.running[0] as Member);
  return procedure.step('split the partition', () =>
    retry('partition split', async () => {
      const { partitions, keyMove } = await caller.unary(PartitionsService.list, {});
      const second = partitions.find(({ number }) => number === 2);
      if (keyMove === undefined && (second?.slots ?? 0) === 0) {
        await caller.unary(PartitionsService.split, { from: 1, to: 2 });
      }
      if (keyMove !== undefined || Number(second?.keys ?? 0) === 0) throw new Error('the keys have not moved yet');
    }),
  );
}

const staticUpgrade: Scenario = {
  name: 'upgrade a static cluster of 3, then split it',
  pace: LOAD,
  async run(procedure) {
    await create(procedure, 'static', 3);
    await upgradeAtOnce(procedure);
    await split(procedure);
  },
};

/** In the pre-release only three of these five members vote. */
const grownUpgrade: Scenario = {
  name: 'upgrade a cluster grown from 3 to 5, then lose any two',
  pace: LOAD,
  async run(procedure) {
    await create(procedure, 'static', 3);
    await grow(procedure, 5);
    await upgradeAtOnce(procedure);
    await awaitVoters(procedure);
    await loseEveryMinority(procedure);
  },
};

/** Waits until every member is a voter. The replication factor rises in the background after the upgrade. */
function awaitVoters(procedure: Procedure): Promise<void> {
  const { cluster } = procedure;
  return procedure.step('every member becomes a voter', () =>
    retry('partition list', async () => {
      const { partitions } = await cluster.caller(cluster.running[0] as Member).unary(PartitionsService.list, {});
      const short = partitions.find(({ slots, voters }) => slots > 0 && voters.length < cluster.members.length);
      if (short !== undefined) throw new Error(`partition ${short.number} has ${short.voters.length} voters`);
    }),
  );
}

/**
 * In the pre-release the first member is the only voter of the empty partitions reserved for splits, so once it is
 * dead its removal never completes.
 */
const stuckUpgrade: Scenario = {
  name: 'upgrade a grown cluster that is stuck removing its dead first member',
  pace: LOAD,
  async run(procedure) {
    const { cluster } = procedure;
    await create(procedure, 'grown', 3);
    const first = cluster.members[0] as Member;
    await procedure.step(`kill ${first.name}`, () => first.kill());
    await procedure.step(`begin to remove ${first.name}`, () =>
      retry('member remove', async (attempt) => {
        const result = await cluster.requestRemoval(first, attempt).then(
          () => 'the removal completed, so this cluster is not stuck',
          (error: Error) => error.message,
        );
        if (!result.endsWith('request timed out')) throw new Error(result);
      }),
    );
    await upgradeAtOnce(procedure);
    await procedure.step(`the removal of ${first.name} completes without intervention`, () =>
      cluster.awaitRemoval(first),
    );
    await grow(procedure, 5);
    await loseEveryMinority(procedure);
    await split(procedure);
    await awaitVoters(procedure);
    await procedure.step('kill two members after the split', () => cluster.kill(cluster.members.slice(0, 2)));
  },
};

export const UPGRADE_SCENARIOS: readonly Scenario[] = [stuckUpgrade, grownUpgrade, staticUpgrade];
