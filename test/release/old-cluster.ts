// Steps for a cluster whose version is too old for a rolling upgrade.

import { hash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { expect } from 'vitest';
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
/** The directory's lock, the reserve of disk space, and LevelDB's diagnostic messages, which taking its lock rotates. */
const NO_DATA = /^member\/(lock|reserve)\/|\/LOG(\.old)?$/;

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

/** A digest of each file in the data directory, by its path. */
function filesOf({ options: { dataDir } }: Member): Record<string, string> {
  const files = readdirSync(dataDir, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  const paths = files.map(({ parentPath, name }) => join(parentPath, name));
  return Object.fromEntries(paths.map((path) => [relative(dataDir, path), hash('sha256', readFileSync(path))]));
}

/**
 * Restarts a member with this build, which must exit with 1, name both routes, and leave every file of its data as it was.
 */
export async function expectRefused(member: Member): Promise<void> {
  if (member.isRunning) await member.stop();
  const data = () => Object.entries(filesOf(member)).filter(([path]) => !NO_DATA.test(path));
  const before = data();
  member.kvd = KVD;
  member.start();
  expect(await member.exited).toBe(1);
  expect(member.logOfLastRun).toMatch(/upgrade all members to 0.6.0 one at a time, .* stop all members/);
  expect(data()).toEqual(before);
}
