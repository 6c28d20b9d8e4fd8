// The procedures with a standby cluster of the same shape. Stock clients try to write through the members of both.

import { expect } from 'vitest';
import { MiB } from '../../../src/constants/units.js';
import { retry, retryWhileCopying } from '../../procedures/retry.js';
import type { GuideProcedure } from '../../procedures/shapes/on-shape.js';
import type { Site } from '../../procedures/shapes/site.js';

/**
 * A standby moves keys between partitions while it loads, and LevelDB then holds about this much in tables that it is replacing.
 * That does not shrink with the data, and would use up the margin of the large shape. No member can hold all data with it either.
 */
const LOADING_BYTES = 24 * MiB;

/** Waits until the standby is healthy and has copied every write so far, which it must have from then on. */
export async function catchUp(standby: Site, source: Site): Promise<void> {
  const writes = new Map(source.workload.acknowledged);
  const check = async (): Promise<void> => {
    const status = await standby.kvctl('standby status');
    expect(status).toContain('following');
    expect(Number(/Revision: (\d+)/.exec(status)?.[1])).toBeGreaterThanOrEqual(Math.max(...writes.values()));
  };
  await retryWhileCopying('waiting for the standby', check);
  standby.workload.require(writes);
}

export async function startStandby(source: Site, flags: readonly string[] = []): Promise<Site> {
  const urls = source.cluster.members.map(({ endpoint }) => `http://${endpoint}`);
  const standby = source.successor([`--standby-of=${urls}`, ...flags], 'hexkeep', LOADING_BYTES);
  await standby.cluster.bootstrap(standby.shape.members);
  return standby;
}

/** Runs a command after which `standby` must serve, with every write that either cluster has acknowledged. */
export function takeOver(standby: Site, source: Site, command: string): Promise<void> {
  return standby.step(command, async () => {
    expect(await standby.kvctl(command)).toContain('Promoted');
    for (const member of source.cluster.running) await expect(source.workload.put(member)).rejects.toThrow();
    standby.workload.require(new Map([...source.workload.acknowledged, ...standby.workload.acknowledged]));
  });
}

export const standbyOfSite: GuideProcedure = {
  name: 'standby: switch over, fail back, lose the site, and let it rejoin',
  async run(first) {
    const second = await startStandby(first);
    await catchUp(second, first);
    await takeOver(second, first, 'standby switchover');
    await second.verify();
    await catchUp(first, second);
    await takeOver(first, second, 'standby switchover');
    await first.verify();
    await catchUp(second, first);

    await first.cluster.kill(first.cluster.members);
    await second.step('promote by force', () => second.kvctl('standby promote --force'));
    expect(await second.revision()).toBeGreaterThan(1_000_000_000);
    await second.verify();
    await first.cluster.start(first.cluster.members);
    await retry('waiting until the site knows', async () => {
      expect((await first.run('standby status')).stdout).toContain('superseded');
    });
    await first.kvctl('standby rejoin', first.path('lost-writes.jsonl'));
    await catchUp(first, second);
    await takeOver(first, second, 'standby switchover');
  },
};
