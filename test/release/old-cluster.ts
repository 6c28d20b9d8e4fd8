// Steps for a cluster whose release is too old for a rolling upgrade.

import { readFileSync } from 'node:fs';
import { expect } from 'vitest';
import { identityFileIn } from '../../src/data-directory/member-identity.js';
import { expectWritesDurable } from '../faults/checks.js';
import { Load } from '../faults/load.js';
import type { Cluster } from '../support/harness/cluster.js';
import type { Member } from '../support/harness/member.js';
import { KVD } from '../support/harness/paths.js';
import { until } from '../support/harness/wait.js';

/** Number of acknowledged writes to wait for with each mix of releases. */
const PROGRESS = 40;
const WRITE_PAUSE_MS = 25;
const READY_MS = 30_000;

/** Runs `steps` while clients write, and then checks that every acknowledged write is there. */
export async function underLoad(
  cluster: Cluster,
  steps: (progress: (when: string) => Promise<unknown>) => Promise<void>,
): Promise<void> {
  const load = new Load(cluster, 4, WRITE_PAUSE_MS);
  const progress = (when: string): Promise<unknown> => {
    const wanted = load.acks.length + PROGRESS;
    return until(`writes ${when}`, () => load.acks.length >= wanted, READY_MS);
  };
  try {
    await progress('at first');
    await steps(progress);
  } catch (error) {
    throw new Error(`${(error as Error).message}\n${cluster.logs()}`, { cause: error });
  } finally {
    await load.stop();
  }
  await expectWritesDurable(cluster, load);
}

/** Stops those of the members that run, and then starts all of them with the build `kvd`. */
export async function restartWith(kvd: string, ...members: Member[]): Promise<void> {
  await Promise.all(members.filter(({ isRunning }) => isRunning).map((member) => member.stop()));
  for (const member of members) {
    member.kvd = kvd;
    member.start();
  }
  await Promise.all(members.map((member) => member.ready(READY_MS)));
}

/** Restarts a member with this build, which must exit, name both routes, and leave the identity file as it was. */
export async function expectRefused(member: Member): Promise<void> {
  await member.stop();
  const identity = (): string => readFileSync(identityFileIn(member.options.dataDir), 'utf8');
  const before = identity();
  member.kvd = KVD;
  member.start();
  expect(await member.exited).not.toBe(0);
  expect(member.logOfLastRun).toMatch(/Either upgrade the members to 0.3.0 one at a time .*, or stop all members/);
  expect(identity()).toBe(before);
}
