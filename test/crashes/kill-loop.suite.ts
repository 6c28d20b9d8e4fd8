// Repeated kill -9 under load, of a follower, the leader, or all nodes at once. HEXKEEP_KILL_ROUNDS sets the number of
// rounds; long runs find bugs that short ones miss.

import { describe, expect, it } from 'vitest';
import { expectWritesDurable } from '../faults/checks.js';
import { Load } from '../faults/load.js';
import { Cluster } from '../support/harness/cluster.js';
import { sleep, until } from '../support/harness/wait.js';

const ROUNDS = Number(process.env['HEXKEEP_KILL_ROUNDS'] ?? 6);
const ROUND_MS_MAX = 40_000;
const WRITERS = 16;
/** Acknowledged writes between two kills. */
const PROGRESS = 40;

const victims = {
  follower: async (cluster: Cluster, round: number) => {
    const leader = await cluster.leader();
    const followers = cluster.members.filter((m) => m !== leader);
    return followers.slice(round % followers.length).slice(0, 1);
  },
  leader: async (cluster: Cluster) => [await cluster.leader()],
  all: async (cluster: Cluster) => [...cluster.members],
};

const KINDS = Object.keys(victims) as (keyof typeof victims)[];

async function progress(load: Load, what: string): Promise<void> {
  const start = load.acks.length;
  await until(`${PROGRESS} writes ${what}`, () => load.acks.length - start >= PROGRESS, 20_000);
}

describe('kill -9 under load', () => {
  it(
    `loses no acknowledged write in ${ROUNDS} rounds`,
    async () => {
      const cluster = await Cluster.start({ kind: 'hexkeep', flags: ['--partitions=8'] });
      const load = new Load(cluster, WRITERS);
      try {
        for (let round = 0; round < ROUNDS; round++) {
          const kind = KINDS[round % KINDS.length] ?? 'all';
          await progress(load, `before round ${round}`);
          const chosen = await victims[kind](cluster, round);
          await Promise.all(chosen.map((m) => m.kill()));
          // A quorum must make progress without the killed member, unless all members were killed.
          if (kind === 'all') await sleep(50);
          else await progress(load, `without the ${kind} in round ${round}`);
          await cluster.startAll();
        }
        await progress(load, 'after the last round');
        await load.stop();

        await expectWritesDurable(cluster, load);
        expect(load.acks.length).toBeGreaterThan(ROUNDS * PROGRESS);
      } catch (error) {
        throw new Error(`${(error as Error).message}\n${cluster.logs()}`, { cause: error });
      } finally {
        await load.stop();
        await cluster.close();
      }
    },
    60_000 + ROUNDS * ROUND_MS_MAX,
  );
});
