// A member that stops gracefully while installing a group's snapshot, and one whose disk is full when it has to finish
// the installation.

import { describe, expect, it, vi } from 'vitest';
import type { ClusterEvents } from '../../../jepsen-lite/sim/cluster.js';
import { CrashBench } from '../../../jepsen-lite/sim/crash-points.js';

const WAIT_MS = 20_000;
/** Write numbers on the receiving member, from the last snapshot chunks to the first log entries after them. */
const WRITES = [4, 5, 6, 7, 8];

/** Calls `end` when the member that receives a replica of partition 1 has made its n-th write. */
async function whileInstalling(write: number, events: ClusterEvents, end: (bench: CrashBench, name: string) => void) {
  const bench = await CrashBench.start(1, 4, 2, events);
  const { cluster, world } = bench;
  await world.wait(bench.put(bench.keys(1, 30), 'value'), WAIT_MS);
  const name = cluster.names.find((n) => !bench.votersOf(1).includes(n)) ?? '';
  const from = bench.holder(1, 'follower');
  const idOf = (n: string): bigint => cluster.node(n)?.services.memberId ?? 0n;
  let left = write;
  let isOver = false;
  cluster.machine(name).disk.stop = {
    when: 'after',
    isAt: () => --left === 0,
    end: () => {
      end(bench, name);
      isOver = true;
    },
  };
  const move = { partition: 1, fromMember: idOf(from), toMember: idOf(name) };
  void cluster.node(from)?.services.placement.move(move);
  await world.until('the write comes', WAIT_MS, () => isOver);
  cluster.closeClients();
  return { cluster, world, name };
}

describe.each(WRITES)('after write %i of a member that receives a replica', (write) => {
  it('the member stops cleanly: nothing keeps running, and no error is logged', async () => {
    const errors: string[] = [];
    const log: ClusterEvents['log'] = (_, level, message) => void (level === 'error' && errors.push(message));
    let stopped: Promise<void> | undefined;
    const { cluster, world, name } = await whileInstalling(write, { log }, (bench, victim) => {
      stopped = bench.cluster.node(victim)?.stop();
    });
    await world.wait(stopped as Promise<void>, WAIT_MS);
    await world.advance(WAIT_MS);
    const run = vi.spyOn(cluster.machine(name), 'run');
    await world.advance(1_000);
    expect(run).not.toHaveBeenCalled();
    expect(errors).toEqual([]);
  });

  it('the member exits with the reason when its disk is full at the next start', async () => {
    const reasons: string[] = [];
    const events: ClusterEvents = { stopped: (_, { message }) => void reasons.push(message) };
    const { cluster, world, name } = await whileInstalling(write, events, (bench, victim) =>
      bench.cluster.crash(victim, false),
    );
    cluster.machine(name).disk.failure = new Error('no space left on device');
    cluster.sick.add(name);
    await world.wait(cluster.start(name), WAIT_MS);
    await world.until('it has ended', WAIT_MS, () => reasons.length > 0);
    expect(reasons).toEqual(['no space left on device']);
  });
});
