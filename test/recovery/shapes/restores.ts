// The procedures of "Backup and recovery" that use snapshots and continuous backups.

import { expect } from 'vitest';
import { outputOf } from '../../kvctl/run.js';
import { retryWhileCopying } from '../../procedures/retry.js';
import type { GuideProcedure } from '../../procedures/shapes/on-shape.js';
import { QUOTA_BYTES, REPLICAS } from '../../procedures/shapes/shape.js';
import { type Site, zoneOf } from '../../procedures/shapes/site.js';
import type { Member } from '../../support/harness/member.js';

/** The flags with which a restore names a member and its cluster. */
export const identityOf = (member: Member): string[] =>
  member.args().filter((flag) => /^--(name|data-dir|initial-(cluster|cluster-token|advertise-peer-urls))=/.test(flag));

interface Restore {
  /** The arguments that follow `kvctl`. */
  readonly command: readonly [string, ...string[]];
  /** The writes that the new cluster must have. */
  readonly writes: ReadonlyMap<string, number>;
  /** Whether the source records neither the zones nor the quota. */
  readonly isForeign?: boolean;
}

/** Stops the old cluster, and restores each member of a new one with the flags that a backup's first attempt prints. */
export async function restore(old: Site, { command, writes, isForeign }: Restore): Promise<Site> {
  await old.cluster.kill(old.cluster.members);
  const site = old.successor();
  const members = await site.cluster.prepare(site.shape.members);
  const zonesOf = (all: readonly Member[]): string =>
    all
      .map((member) => `${member.name}=${zoneOf(member)}`)
      .sort()
      .join();
  const flags = [
    ...(zonesOf(members) === zonesOf(old.cluster.members) ? [] : [`--member-zones=${zonesOf(members)}`]),
    ...(isForeign ? [`--quota-backend-bytes=${QUOTA_BYTES}`] : []),
  ];
  if (command[0] === 'backup restore') {
    const { stderr } = await site.run(...command, ...flags, ...identityOf(members[0] as Member));
    flags.push(...(/--from-snapshot=\S+ \S+/.exec(stderr)?.[0] ?? expect.unreachable(stderr)).split(' '));
  }
  for (const member of members) await site.kvctl(...command, ...flags, ...identityOf(member));
  site.workload.require(writes);
  await site.step('start the restored members', () => site.cluster.start(members));
  await site.kvctl('endpoint health --cluster');
  expect(await site.revision()).toBeGreaterThan(1_000_000_000);
  return site;
}

/** Waits until the backup can restore every write so far, and resolves to those writes. */
export async function backedUp(site: Site, target: string): Promise<ReadonlyMap<string, number>> {
  const writes = new Map(site.workload.acknowledged);
  const revision = await site.revision();
  await retryWhileCopying('waiting for the backup', async () => {
    const { histories } = JSON.parse(await site.kvctl('backup list -w json', target));
    expect(histories[0]?.restorable.at(-1)?.to.revision ?? 0).toBeGreaterThanOrEqual(revision);
  });
  return writes;
}

const GET = 'get config/limit --print-value-only';

/** Resolves to the revision of the write. */
const setLimit = async (site: Site, value: number): Promise<number> =>
  JSON.parse(await site.kvctl(`put config/limit ${value} -w json`)).header.revision;

async function undoMistake(site: Site, ...source: string[]): Promise<void> {
  await setLimit(site, 0);
  await site.kvctl('undo --prefix=config/ --yes', ...source);
  expect(await site.kvctl(GET)).toBe('20\n');
}

const undoFromHistory: GuideProcedure = {
  name: 'recovery: undo a mistake from history',
  async run(site) {
    await undoMistake(site, `--to=${await setLimit(site, 20)}`);
    expect(await site.kvctl('history config/limit')).toMatch(/PUT +20\n.*PUT +0\n.*PUT +20/);
  },
};

const fromSnapshot: GuideProcedure = {
  name: 'recovery: save a snapshot, undo from it, and restore it',
  async run(site) {
    const file = site.path('backup.db');
    await setLimit(site, 20);
    await site.kvctl('routing add', 'cells/ +1');
    await site.kvctl('limit set plans prefix=plans/ keys=10');
    const writes = new Map(site.workload.acknowledged);
    await site.step('save', async () => outputOf(await site.runAt(await site.fullest(), 'snapshot save', file)));
    await site.kvctl('snapshot status', file);
    await undoMistake(site, `--from-snapshot=${file}`);
    const restored = await restore(site, { command: ['snapshot restore', file], writes });
    expect(await restored.kvctl('routing list')).toContain('cells/ +1');
    expect(await restored.kvctl('limit list')).toContain('plans/');
    return restored;
  },
};

const fromBackup: GuideProcedure = {
  name: 'recovery: start a continuous backup, undo from it, and restore it to a revision',
  async run(site) {
    const target = site.path('backup');
    await site.restartAll(() => [`--backup-target=${target}`]);
    const writes = await backedUp(site, target);
    const revision = await setLimit(site, 20);
    await setLimit(site, 0);
    await backedUp(site, target);
    await undoMistake(site, `--from-backup=${target}`, `--to=${revision}`);
    await setLimit(site, 0);
    await backedUp(site, target);
    expect(await site.kvctl('backup verify', target)).toContain('intact');
    const restored = await restore(site, { command: ['backup restore', target, `--to-revision=${revision}`], writes });
    expect(await restored.kvctl(GET)).toBe('20\n');
    return restored;
  },
};

const fromSurvivors: GuideProcedure = {
  name: 'recovery: lose the quorum, and restore from the directories of one zone',
  async run(site) {
    const { cluster } = site;
    const writes = await site.replicatedWrites();
    await cluster.kill(cluster.members);
    const survivors = cluster.members.filter((member) => zoneOf(member) === 'b');
    const file = site.path('rescue.db');
    const directories = survivors.map(({ options }) => `--data-dir=${options.dataDir}`);
    await site.kvctl('snapshot save --dry-run', file, ...directories);
    await site.kvctl('snapshot save', file, ...directories);
    return restore(site, { command: ['snapshot restore', file], writes });
  },
};

const FORCE = ['--force-new-cluster'];

const forced: GuideProcedure = {
  name: 'recovery: lose the quorum, and force a new cluster if one survivor has every partition',
  async run(site) {
    const { cluster, shape } = site;
    const survivor = await site.fullest();
    const lost = cluster.members.filter((member) => member !== survivor);
    const writes = await site.replicatedWrites();
    await cluster.kill(cluster.members);
    survivor.addedFlags.push(...FORCE);
    survivor.start();
    survivor.addedFlags.splice(-FORCE.length);
    if (shape.members > REPLICAS) {
      await survivor.exited;
      expect(survivor.logOfLastRun).toMatch(/has no replica of partition .* Nothing was changed/);
      return site.step('start the members again', () => cluster.start(cluster.members));
    }
    site.workload.require(writes);
    cluster.members = [survivor];
    await survivor.ready();
    await site.restart(survivor);
    expect(await site.revision()).toBeGreaterThan(1_000_000_000);
    for (const at of lost) await site.step(`add ${at.name} again`, () => cluster.add({ at }));
  },
};

export const RESTORES: readonly GuideProcedure[] = [undoFromHistory, fromSnapshot, fromBackup, forced, fromSurvivors];
