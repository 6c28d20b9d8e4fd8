// Scenarios in which members restart with their usual flags on empty volumes, older snapshots or clones.

import { once } from 'node:events';
import { connect } from 'node:net';
import type { Member } from '../support/harness/member.js';
import { sleep, until } from '../support/harness/wait.js';
import { create, grow, namesOf, type Origin, subsetsOf } from './membership.js';
import { COMMAND_MS } from './retry.js';
import type { Procedure, Scenario } from './run.js';
import { divergences, lostWrites, type View } from './safety.js';

/** Members are watched for this long after they start: several election timeouts. */
const OBSERVE_MS = 5_000;
const POLL_MS = 500;

/** What the members that keep their data do while the members with emptied volumes restart. */
type Others = 'keep running' | 'restart too' | 'restart later';
const OTHERS: readonly Others[] = ['keep running', 'restart too', 'restart later'];

interface Case {
  readonly origin: Origin;
  readonly size: number;
  /**
   * Positions of the members whose volumes are emptied. 0 is the leader of a static cluster, or the first member of a
   * grown cluster.
   */
  readonly emptied: readonly number[];
  readonly others: Others;
}

function acceptsPeers({ options }: Member): Promise<boolean> {
  const socket = connect(options.peerPort, '127.0.0.1');
  return once(socket, 'connect')
    .then(Boolean, () => false)
    .finally(() => socket.destroy());
}

/** Starts members that may refuse to run. Resolves when each listens for its peers or has exited. */
async function launch(members: readonly Member[]): Promise<void> {
  for (const member of members) member.start();
  for (const member of members) {
    const hasStarted = async (): Promise<boolean> => member.pid === undefined || acceptsPeers(member);
    await until(`${member.name} to listen or exit`, hasStarted, COMMAND_MS, POLL_MS);
  }
}

/**
 * Writes to every running member for `OBSERVE_MS`, then returns the keys and revision read from each member that serves
 * a read.
 */
async function observe({ cluster, workload }: Procedure): Promise<View[]> {
  for (const end = performance.now() + OBSERVE_MS; performance.now() < end; await sleep(POLL_MS)) {
    await Promise.allSettled(cluster.running.map((member) => workload.putUnrecorded(member)));
  }
  const reads = await Promise.allSettled(cluster.running.map((member) => workload.read(member)));
  return reads.flatMap((read) => (read.status === 'fulfilled' ? [read.value] : []));
}

/** Restarts `emptied` on empty volumes, and returns the members that serve afterwards. */
async function restartEmptied(procedure: Procedure, emptied: readonly Member[], others: Others): Promise<Member[]> {
  const { cluster, violations, notes } = procedure;
  const survivors = cluster.members.filter((member) => !emptied.includes(member));
  await cluster.kill(others === 'keep running' ? emptied : cluster.members);
  for (const member of emptied) cluster.detachVolume(member);
  await launch(others === 'restart too' ? cluster.members : emptied);
  if (others === 'restart later') {
    await observe(procedure);
    await launch(survivors);
  }
  const views = await observe(procedure);
  violations.push(...divergences(views));
  // An emptied majority that reaches no peer cannot distinguish this start from its first start, so it bootstraps a new
  // cluster.
  const mayBootstrap = others !== 'keep running' && emptied.length > survivors.length;
  if (!mayBootstrap) violations.push(...lostWrites(views));
  const serving = cluster.members.filter(({ name }) => views.some(({ member }) => member === name));
  const count = (members: readonly Member[]): string =>
    `${members.filter((member) => serving.includes(member)).length} of ${members.length}`;
  notes.push(`serving: ${count(emptied)} emptied, ${count(survivors)} others`);
  return serving;
}

/**
 * Empties the volumes of a minority, so quorum is kept. Emptied members that do not serve are removed and added again.
 */
export async function emptyMinority(procedure: Procedure, emptied: readonly Member[], others: Others): Promise<void> {
  const { cluster } = procedure;
  const survivors = cluster.members.filter((member) => !emptied.includes(member));
  let serving: readonly Member[] = [];
  const restart = async (): Promise<void> => {
    serving = await restartEmptied(procedure, emptied, others);
  };
  await procedure.step(`restart ${namesOf(emptied)} on empty volumes`, restart, survivors);
  // A member that serves an empty store has already been recorded as a violation, and needs the same repair.
  const broken = procedure.violations.length > 0 ? emptied : emptied.filter((member) => !serving.includes(member));
  await cluster.kill(broken);
  for (const member of broken) await procedure.step(`remove ${member.name}`, () => cluster.remove(member));
  for (const at of broken) await procedure.step(`add ${at.name} again`, () => cluster.add({ at }));
}

/**
 * Empties the volumes of a majority: quorum is lost, and the survivors' data must stay intact. To verify that, some of
 * the emptied members stop early and miss writes. Only their volumes are restored, so the missed writes can only come
 * from a survivor.
 */
async function emptyMajority(procedure: Procedure, emptied: readonly Member[], others: Others): Promise<void> {
  const { cluster } = procedure;
  const survivors = cluster.members.filter((member) => !emptied.includes(member));
  const quorum = Math.floor(cluster.members.length / 2) + 1;
  const stale = emptied.slice(survivors.length - quorum);
  await procedure.step(`kill ${namesOf(stale)}`, () => cluster.kill(stale));
  const restart = (): Promise<unknown> => restartEmptied(procedure, emptied, others);
  await procedure.step(`restart ${namesOf(emptied)} on empty volumes`, restart, []);
  const recover = async (): Promise<void> => {
    await cluster.kill(cluster.members);
    for (const member of stale) cluster.reattachVolume(member);
    await cluster.start([...survivors, ...stale]);
  };
  await procedure.step(`restart with the original volumes of ${namesOf(stale)}`, recover);
}

/** Empties all volumes, so the members bootstrap a new cluster. */
function emptyAll(procedure: Procedure): Promise<void> {
  const { cluster, workload } = procedure;
  return procedure.step('restart all members on empty volumes', async () => {
    await cluster.kill(cluster.members);
    for (const member of cluster.members) cluster.detachVolume(member);
    workload.acknowledged.clear();
    await cluster.start(cluster.members);
  });
}

function scenarioOf({ origin, size, emptied: positions, others }: Case): Scenario {
  const first = origin === 'grown' ? 'the founder' : 'the leader';
  const names = positions.map((position) => (position === 0 ? first : `member ${position + 1}`)).join(', ');
  const what = positions.length === size ? 'all members' : `${names}; the others ${others}`;
  return {
    name: `empty volumes in a ${origin} cluster of ${size}: ${what}`,
    async run(procedure) {
      const { cluster, workload } = procedure;
      await create(procedure, origin, size);
      // A write to a newly bootstrapped cluster must not count as acknowledged by the old one.
      await workload.stop();
      const ordered = origin === 'grown' ? cluster.members : await cluster.leaderFirst();
      const emptied = ordered.filter((_, position) => positions.includes(position));
      if (emptied.length === size) await emptyAll(procedure);
      else await (2 * emptied.length < size ? emptyMinority : emptyMajority)(procedure, emptied, others);
    },
  };
}

const casesOf = (origin: Origin, size: number, sets: readonly number[][], modes = OTHERS): Case[] =>
  sets.flatMap((emptied) => modes.map((others) => ({ origin, size, emptied, others })));

const SUBSETS_OF_THREE = [1, 2].flatMap((size) => subsetsOf([0, 1, 2], size));
/** Followers are interchangeable, so one set of each size is enough. */
const SUBSETS_OF_FIVE = [
  [0, 1],
  [0, 1, 2],
  [0, 1, 2, 3],
];

/** Starts a member on an older snapshot of its volume. Unless it catches up, it must exit, and is then replaced. */
export async function rollBack(procedure: Procedure, member: Member, snapshot: string): Promise<void> {
  const { cluster, workload, violations, notes } = procedure;
  const others = cluster.members.filter((other) => other !== member);
  await procedure.step(`write through ${member.name}`, () => workload.put(member));
  await procedure.step(`kill ${member.name}`, () => cluster.kill([member]));
  let serves = false;
  const restart = async (): Promise<void> => {
    cluster.restoreVolume(member, snapshot);
    await launch([member]);
    // The member can be checked only once a peer has reconnected, which takes long on a busy machine.
    const deadline = performance.now() + COMMAND_MS;
    do {
      const views = await observe(procedure);
      violations.push(...lostWrites(views), ...divergences(views));
      serves = views.some((view) => view.member === member.name);
    } while (!serves && member.pid !== undefined && performance.now() < deadline);
    if (!serves && member.pid !== undefined) violations.push(`${member.name} neither serves nor exits`);
    notes.push(`on the snapshot it ${serves ? 'serves' : member.pid === undefined ? 'exits' : 'waits'}`);
  };
  await procedure.step(`restart ${member.name} on the snapshot`, restart, others);
  if (serves && violations.length === 0) return;
  await cluster.kill([member]);
  await procedure.step(`remove ${member.name}`, () => cluster.remove(member));
  await procedure.step(`add ${member.name} again`, () => cluster.add({ at: member }));
}

const olderSnapshot = (role: 'leader' | 'follower'): Scenario => ({
  name: `an older snapshot of the volume of a ${role}`,
  async run(procedure) {
    await create(procedure, 'static', 3);
    const member = (await procedure.cluster.leaderFirst())[role === 'leader' ? 0 : 1] as Member;
    await rollBack(procedure, member, procedure.cluster.snapshotVolume(member));
  },
});

const SNAPSHOT_OF_FOUNDER: Scenario = {
  name: 'an older snapshot of the volume of the founder, from when it was alone',
  async run(procedure) {
    await create(procedure, 'grown', 1);
    const founder = procedure.cluster.members[0] as Member;
    const snapshot = procedure.cluster.snapshotVolume(founder);
    await grow(procedure, 3);
    // On its snapshot, the founder accepts writes alone until a peer contacts it.
    await procedure.workload.stop();
    await rollBack(procedure, founder, snapshot);
  },
};

/** The clone must not serve, and must not keep its original out. */
const clonedVolume = (original: 'running' | 'down'): Scenario => ({
  name: `a cloned volume under a new name and address, while the original is ${original}`,
  async run(procedure) {
    const { cluster, workload, violations, notes } = procedure;
    await create(procedure, 'static', 3);
    const member = (await cluster.leaderFirst())[1] as Member;
    const clone = await cluster.cloneOf(member);
    if (original === 'down') await cluster.kill([member]);
    await procedure.step(`start ${clone.name} on a clone of ${member.name}`, async () => {
      await launch([clone]);
      await observe(procedure);
      const serves = await workload.read(clone).then(Boolean, () => false);
      if (serves) violations.push(`${clone.name} serves as ${member.name}`);
      notes.push(`the clone ${serves ? 'serves' : 'does not serve'}`);
    });
    await procedure.step(`restart ${member.name}`, async () => {
      await cluster.kill([member]);
      await cluster.start([member]);
    });
  },
});

const EMPTY_VOLUME_SCENARIOS: readonly Scenario[] = [
  ...casesOf('static', 3, SUBSETS_OF_THREE),
  ...casesOf('grown', 3, [[0], [1], [0, 1], [1, 2]], ['keep running', 'restart later']),
  ...casesOf('static', 5, SUBSETS_OF_FIVE, ['keep running', 'restart later']),
  ...casesOf('static', 3, [[0, 1, 2]], ['restart too']),
  ...casesOf('static', 1, [[0]], ['restart too']),
].map(scenarioOf);

export const VOLUME_SCENARIOS: readonly Scenario[] = [
  ...EMPTY_VOLUME_SCENARIOS,
  olderSnapshot('follower'),
  olderSnapshot('leader'),
  SNAPSHOT_OF_FOUNDER,
  clonedVolume('running'),
  clonedVolume('down'),
];
