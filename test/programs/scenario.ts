// The faults through which every program must keep working, without a restart of its own.

import { expect, it, onTestFailed, onTestFinished } from 'vitest';
import { PartitionsService } from '../../proto/gen/hexkeep.js';
import { KVService } from '../../proto/gen/rpc.js';
import { Cluster } from '../support/harness/cluster.js';
import type { Member } from '../support/harness/member.js';
import { Host, SOON } from './host.js';

export interface Job {
  /** Does the program's main job, and checks the results of earlier rounds. Rounds count from 1. */
  work(round: number): Promise<void>;
  /** Kills the program's active instance, and checks that the other one takes over with the data of all rounds. */
  failOver?(rounds: number): Promise<void>;
}

/** The numbers from 1 to `last`. */
export const upTo = (last: number): number[] => Array.from({ length: last }, (_, i) => i + 1);

const ALL_KEYS = { key: Buffer.of(0), rangeEnd: Buffer.of(0), countOnly: true };

/** Waits until the other members serve, because a request during an election may fail, as on etcd. */
async function kill({ cluster }: Host, victim: Member): Promise<void> {
  await victim.kill();
  await cluster.leader();
  for (const member of cluster.members.filter(({ isRunning }) => isRunning))
    await expect.poll(() => cluster.caller(member).unary(KVService.range, ALL_KEYS), SOON).toBeDefined();
}

/** Compacts beyond the program's last event, so that its watches cannot resume from there. */
async function compact(host: Host): Promise<void> {
  const earlier = await host.change({ unrelated: '' });
  const revision = await host.change({ unrelated: undefined });
  await host.caller.unary(KVService.compact, { revision, physical: true });
  await expect(host.caller.unary(KVService.range, { ...ALL_KEYS, revision: earlier })).rejects.toThrow('compacted');
}

/** Starts a cluster that ends with the current test. */
export async function startHost(flags: readonly string[]): Promise<Host> {
  const host = new Host(await Cluster.start({ kind: 'hexkeep', flags }));
  onTestFinished(() => host.close());
  onTestFailed(() => void process.stderr.write(`${host.logs()}\n`));
  return host;
}

/** Declares the tests of a program. `rule` is a routing rule that spreads its keys over partitions. */
export function testProgram(name: string, rule: string, start: (host: Host) => Promise<Job>): void {
  it.each([1, 4])(`${name} works through a leader's death and a compaction, with --partitions=%i`, async (count) => {
    const flags = [`--partitions=${count}`, ...(count > 1 ? [`--routing-rules=${rule}`] : [])];
    const host = await startHost(flags);
    const { cluster } = host;
    let round = 0;
    onTestFailed(() => void process.stderr.write(`${name} failed in or after round ${round}\n`));

    const job = await start(host);
    await job.work(++round);

    await kill(host, await cluster.leader());
    await job.work(++round);
    await cluster.startAll();

    await compact(host);
    await job.work(++round);

    // Whichever member serves the program, its streams now break after a compaction.
    await compact(host);
    for (const member of cluster.members) {
      await kill(host, member);
      await cluster.startAll();
    }
    await job.work(++round);
    await job.failOver?.(round);

    const { partitions } = await host.caller.unary(PartitionsService.list, {});
    expect(partitions.filter(({ keys }) => keys > 0).length > 1, 'whether the keys are spread').toBe(count > 1);
    expect(cluster.pids).toHaveLength(cluster.members.length);
  });
}
