// Scenarios that grow, shrink and repair a cluster, and the steps that they are made of.

import type { Member } from '../support/harness/member.js';
import type { Procedure, Scenario } from './run.js';

const ROUNDS = 3;

/**
 * `grown`: starts with one member and adds the rest, as kubeadm does. `static`: all members are bootstrapped together.
 */
export type Origin = 'grown' | 'static';
const ORIGINS: readonly Origin[] = ['grown', 'static'];

export const namesOf = (members: readonly Member[]): string => members.map(({ name }) => name).join(', ');

/** All subsets of `size` items, each in the order of `items`. */
export function subsetsOf<T>(items: readonly T[], size: number): T[][] {
  if (size === 0) return [[]];
  return items.flatMap((item, i) => subsetsOf(items.slice(i + 1), size - 1).map((rest) => [item, ...rest]));
}

export async function create(procedure: Procedure, origin: Origin, size: number): Promise<void> {
  const founders = origin === 'grown' ? 1 : size;
  await procedure.step(`bootstrap ${founders}`, () => procedure.cluster.bootstrap(founders));
  await grow(procedure, size);
}

export async function grow(procedure: Procedure, size: number, learner = false): Promise<void> {
  const { cluster } = procedure;
  while (cluster.members.length < size) {
    await procedure.step(`grow to ${cluster.members.length + 1}`, () => cluster.add({ learner }));
  }
}

/**
 * Kills and restarts every largest possible minority, one at a time. A cluster of one or two tolerates no failure, so
 * all its members restart instead.
 */
export async function loseEveryMinority(procedure: Procedure): Promise<void> {
  const { cluster } = procedure;
  const { members } = cluster;
  const size = Math.floor((members.length - 1) / 2);
  for (const lost of size === 0 ? [members] : subsetsOf(members, size)) {
    await procedure.step(`kill ${namesOf(lost)} of ${members.length}`, () => cluster.kill(lost));
    await procedure.step(`restart ${namesOf(lost)}`, () => cluster.start(lost));
  }
}

interface Replacement {
  readonly state: 'dead' | 'live';
  readonly address: 'same' | 'new';
}

export const REPLACEMENTS: readonly Replacement[] = (['dead', 'live'] as const).flatMap((state) =>
  (['same', 'new'] as const).map((address) => ({ state, address })),
);

export async function replace(procedure: Procedure, member: Member, { state, address }: Replacement): Promise<void> {
  const { cluster } = procedure;
  const at = address === 'same' ? member : undefined;
  const add = (): Promise<void> =>
    procedure.step(`add a successor of ${member.name}`, () => cluster.add({ at, flags: member.options.flags }));
  // The successor can be added first only if the old member is alive: additions are refused while a member is down.
  const addsFirst = state === 'live' && address === 'new';
  if (state === 'dead') await procedure.step(`kill ${member.name}`, () => member.kill());
  if (addsFirst) await add();
  await procedure.step(`remove ${member.name}`, () => cluster.remove(member));
  if (!addsFirst) await add();
}

const growAndShrink = (learner: boolean): Scenario => ({
  name: `grow 1-3-5 ${learner ? 'with' : 'without'} learners and shrink back`,
  async run(procedure) {
    const { cluster } = procedure;
    await create(procedure, 'grown', 1);
    await grow(procedure, 5, learner);
    // With learners only the first member remains; without learners only the newest member remains.
    const leaving = learner ? cluster.members.slice(1).reverse() : cluster.members.slice(0, -1);
    for (const member of leaving) await procedure.step(`remove ${member.name}`, () => cluster.remove(member));
    await loseEveryMinority(procedure);
  },
});

const replaceInTurn = (origin: Origin, how: Replacement): Scenario => ({
  name: `replace each member three times: ${origin} cluster, ${how.state} member, ${how.address} address`,
  async run(procedure) {
    await create(procedure, origin, 3);
    for (let round = 0; round < ROUNDS; round++) {
      for (const member of procedure.cluster.members) await replace(procedure, member, how);
    }
    await loseEveryMinority(procedure);
  },
});

const minoritiesWhileGrowing: Scenario = {
  name: 'lose any minority at every size while growing from 1 to 5',
  async run(procedure) {
    await create(procedure, 'grown', 1);
    for (let size = 1; size <= 5; size++) {
      await grow(procedure, size);
      await loseEveryMinority(procedure);
    }
  },
};

const minoritiesWhileShrinking: Scenario = {
  name: 'lose any minority at every size while shrinking from 5 to 1',
  async run(procedure) {
    const { cluster } = procedure;
    await create(procedure, 'static', 5);
    await loseEveryMinority(procedure);
    for (const member of cluster.members.slice(0, -1)) {
      await procedure.step(`remove ${member.name}`, () => cluster.remove(member));
      await loseEveryMinority(procedure);
    }
  },
};

const replaceDeadFounder: Scenario = {
  name: 'grow from one member and replace the dead first member',
  async run(procedure) {
    const { cluster } = procedure;
    await create(procedure, 'grown', 3);
    const [first, second] = cluster.members as [Member, Member];
    await replace(procedure, first, { state: 'dead', address: 'same' });
    await procedure.step(`kill ${second.name}, so that the quorum needs the successor`, () => second.kill());
  },
};

/** Ordered longest first. */
export const MEMBERSHIP_SCENARIOS: readonly Scenario[] = [
  minoritiesWhileGrowing,
  minoritiesWhileShrinking,
  ...ORIGINS.flatMap((origin) => REPLACEMENTS.map((how) => replaceInTurn(origin, how))),
  growAndShrink(false),
  growAndShrink(true),
  replaceDeadFounder,
];
