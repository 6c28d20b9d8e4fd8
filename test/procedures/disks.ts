// Scenarios in which a disk hangs or fills up. They mount file systems, so they need root.

import { randomBytes } from 'node:crypto';
import { KVService, LeaseService } from '../../proto/gen/rpc.js';
import type { Member } from '../support/harness/member.js';
import { canMountVolumes } from '../support/harness/volume.js';
import { sleep } from '../support/harness/wait.js';
import { retry } from './retry.js';
import type { Procedure, Scenario } from './run.js';

const TTL_SECONDS = 10;
const REQUEST_MS = 2_000;
const PAUSE_MS = 200;

/** Grants a lease, calls `fault`, and renews the lease at `member` for longer than its TTL, under a light write load. */
async function holdLease({ cluster, notes }: Procedure, member: Member, fault: () => void): Promise<void> {
  const caller = cluster.caller(member);
  const { ID } = await caller.unary(LeaseService.leaseGrant, { TTL: TTL_SECONDS });
  fault();
  const beganMs = performance.now();
  let renewedMs = beganMs;
  let gapMs = 0;
  while (renewedMs - beganMs < 1_200 * TTL_SECONDS) {
    caller.unary(KVService.put, { key: Buffer.from('load'), value: randomBytes(20_000) }, REQUEST_MS).catch(() => {});
    // A stream with one message is a unary call on the wire.
    const response = await caller.unary(LeaseService.leaseKeepAlive, { ID }, REQUEST_MS).catch(() => undefined);
    gapMs = Math.max(gapMs, performance.now() - renewedMs);
    if (gapMs > 1_000 * TTL_SECONDS) throw new Error(`a lease was not renewed for ${TTL_SECONDS} s`);
    if (Number(response?.TTL) > 0) renewedMs = performance.now();
    await sleep(PAUSE_MS);
  }
  notes.push(`longest wait for a renewal: ${(gapMs / 1_000).toFixed(1)} s`);
}

async function create(procedure: Procedure, size: number): Promise<Member[]> {
  const { cluster } = procedure;
  cluster.usesVolumes = true;
  await procedure.step(`start ${size} members`, () => cluster.bootstrap(size));
  return cluster.leaderFirst();
}

const oneOfThree = (who: 'the leader' | 'a follower', fault: 'hangs' | 'fills up'): Scenario => ({
  name: `disks: the disk of ${who} ${fault}`,
  async run(procedure) {
    const { cluster } = procedure;
    const members = await create(procedure, 3);
    const [victim] = members.splice(who === 'the leader' ? 0 : 1, 1) as [Member];
    const volume = cluster.volumeOf(victim);
    const begin = (): void => (fault === 'hangs' ? volume.hang() : volume.fill());
    await procedure.step(`the disk ${fault}`, () => holdLease(procedure, members[1] as Member, begin), members);
    const repair = async (): Promise<void> => (fault === 'hangs' ? volume.resume() : volume.free());
    await procedure.step('the disk recovers', repair, cluster.members);
  },
});

const onlyDiskFillsUp: Scenario = {
  name: 'disks: the disk of a single member fills up, and the member restarts',
  async run(procedure) {
    const { cluster, workload } = procedure;
    const [member] = (await create(procedure, 1)) as [Member];
    const volume = cluster.volumeOf(member);
    const fill = async (): Promise<void> => {
      await holdLease(procedure, member, () => volume.fill());
      await workload.read(member);
    };
    await procedure.step('the disk fills up', fill, []);
    const restart = async (): Promise<void> => {
      await cluster.kill([member]);
      await cluster.start([member]);
      await retry('reading', () => workload.read(member));
    };
    await procedure.step('restart on the full disk', restart, []);
    await procedure.step('the disk has space again', async () => volume.free(), [member]);
  },
};

export const DISK_SCENARIOS: readonly Scenario[] = canMountVolumes
  ? [
      oneOfThree('the leader', 'hangs'),
      oneOfThree('a follower', 'hangs'),
      oneOfThree('the leader', 'fills up'),
      onlyDiskFillsUp,
    ]
  : [];
