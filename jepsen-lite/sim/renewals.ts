// The liveness check of leases: while a quorum is healthy, a lease keeps being renewed, however long one member is faulty.
//
// It runs after all other faults are healed, so the other members are known to be healthy.

import type { Client } from '../../src/client/index.js';
import { sleep } from '../../src/runtime/sleep.js';
import { holdUpDisk } from '../nemesis/disks.js';
import { settled } from '../workloads/operate.js';
import type { SimCluster } from './cluster.js';
import { isDispensable } from './outlive.js';

/** In simulated time. A renewal may wait for the stall to be noticed, and then for several split votes. */
const TTL_SECONDS = 10;
const GRANT_MS = 20_000;
/** For how long the lease is held at least, and until when a write through the healthy members must succeed. */
const HOLD_MS = 1_000 * TTL_SECONDS + 2_000;
const WRITE_MS = 30_000;
const PAUSE_MS = 500;
/** Enough keys to give most partitions something to sync. */
const KEYS = 8;

/** Rejects unless the client keeps the lease alive beyond its TTL, and can write at the end. */
export async function holdLease({ world }: SimCluster, client: Client, id: bigint, what: string): Promise<void> {
  const beganMs = world.nowMs;
  let renewedMs = beganMs;
  let writtenMs = beganMs;
  let isDone = false;
  const repeat = async (act: (round: number) => Promise<void>): Promise<void> => {
    for (let round = 0; !isDone; round++)
      await act(round)
        .catch(() => {})
        .then(() => sleep(world, PAUSE_MS));
  };
  void repeat(async () => {
    if ((await client.lease.keepAliveOnce(id)) > 0) renewedMs = world.nowMs;
  });
  void repeat(async (round) => {
    const keys = Array.from({ length: round === 0 ? KEYS : 1 }, (_, i) => `renewals-${(round + i) % KEYS}`);
    await Promise.all(keys.map((key) => client.kv.put(key, '1')));
    writtenMs = world.nowMs;
  });
  const hasLapsed = (): boolean => world.nowMs - renewedMs > 1_000 * TTL_SECONDS;
  try {
    await world.until(`a write succeeds ${what}`, WRITE_MS, () => hasLapsed() || writtenMs > beganMs + HOLD_MS, 100);
  } finally {
    isDone = true;
  }
  if (hasLapsed()) throw new Error(`a lease was not renewed for its TTL of ${TTL_SECONDS} s ${what}`);
}

/** Gives the member that leads a lease's partition a lasting fault. Throws if the lease cannot be kept alive. */
export async function keepRenewing(cluster: SimCluster): Promise<void> {
  const { world, names } = cluster;
  const random = world.randomOf('renewals');
  const granting = cluster.client('renewals');
  const grant = settled({ sleep: (ms) => sleep(world, ms) }, () => granting.lease.grant(TTL_SECONDS));
  const { id } = await world.wait(grant, GRANT_MS);
  const dispensable = names.filter((name) => isDispensable(cluster, name));
  const leadsHome = (name: string) => cluster.node(name)?.services.router.forLease(id).leadership.isLeader === true;
  const victim = dispensable.find(leadsHome) ?? dispensable[0];
  if (victim === undefined) return;
  const kind = (['hungDisk', 'hungDisk', 'diskFills', 'freeze'] as const)[random.below(4)] ?? 'hungDisk';
  // A write that hangs on the event loop freezes the whole process.
  if (kind === 'freeze') cluster.machine(victim).freeze();
  const [what = victim] = (kind !== 'freeze' && holdUpDisk(cluster, victim, kind, random)) || [];
  const endpoints = names.filter((name) => name !== victim).map((name) => `${name}:2379`);
  // With routing, the client would also connect to the faulty member.
  await holdLease(cluster, cluster.client('renewals', { endpoints, routing: false }), id, `during ${kind} (${what})`);
}
