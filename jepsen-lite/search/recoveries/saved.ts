// What the operator saves in case a cluster has to go back in time.

import { LeaseService } from '../../../proto/gen/rpc.js';
import type { DiskSnapshot } from '../../runtime/sim-disk.js';
import { type OpenSaved, saveSnapshot } from '../../sim/saved-data.js';
import { RIDES } from './rides.js';
import type { Site } from './site.js';

/** A key whose lease nobody renews. */
export const ABANDONED = 'abandoned';

/** A snapshot or a continuous backup. */
export interface SavedData {
  readonly name: string;
  readonly open: OpenSaved;
  readonly revision: number;
  readonly epoch: number;
  readonly timeMs: number;
  /** The cluster that was in charge of its pair. */
  readonly primary?: Site;
  /** Undefined if rides were written while it was saved. */
  readonly rides: readonly object[] | undefined;
}

export interface Volumes {
  /** By the name of the member. */
  readonly disks: ReadonlyMap<string, DiskSnapshot>;
  readonly epoch: number;
  readonly wasWritable: boolean;
  readonly wasDetached: boolean;
  readonly hadStandbyOf: boolean;
}

export const wallMsAt = (site: Site): number => site.machine('operator').runtime().clock.wallMs();

export const copyVolumes = (site: Site): Volumes => ({
  disks: new Map(site.names.map((name) => [name, site.machine(name).disk.snapshot()])),
  epoch: site.epoch,
  wasWritable: site.isWritable,
  wasDetached: site.isDetached,
  hadStandbyOf: site.standbyOf !== undefined,
});

/** Saves a snapshot, and ends the backup if there is one. No ride may be written meanwhile. */
export function saveData(site: Site, finishBackup?: () => Promise<OpenSaved>): Promise<SavedData[]> {
  return site.command(async (operator) => {
    if (site.isWritable) {
      const { ID } = await operator.call(LeaseService.leaseGrant, { TTL: 3 }, 'write');
      await operator.kv.put(ABANDONED, '', { lease: ID });
    }
    const [snapshot, backup] = await Promise.all([saveSnapshot(site), finishBackup?.()]);
    const { kvs: rides, header } = await operator.kv.prefix(RIDES, { serializable: !site.isWritable });
    const point = { revision: header?.revision ?? 0, epoch: site.epoch, timeMs: wallMsAt(site), rides };
    const saved = [{ ...point, name: `a snapshot of ${site.names}`, open: snapshot }];
    return backup === undefined ? saved : [...saved, { ...point, name: `a backup of ${site.names}`, open: backup }];
  });
}
