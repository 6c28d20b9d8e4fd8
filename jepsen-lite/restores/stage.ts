import type { Repository } from '../../src/backup/repository/repository.js';
import type { World } from '../workloads/types.js';

/** A point that the backup covers. */
export interface RestorePoint {
  readonly history: string;
  /** The ID of the full snapshot to start from. */
  readonly snapshot: string;
  readonly revision: number;
}

/** A simulated or real cluster with a continuous backup. */
export interface Stage extends Pick<World, 'random' | 'nowMs' | 'sleep' | 'recorder' | 'machineSleep' | 'client'> {
  readonly repository: Repository;
  /** Injects a fault while the applications work. Resolves to its kind when it is over, or to undefined for none. */
  disturb(): Promise<string | undefined>;
  /**
   * Kills all members, and restores them at the same addresses as `kvctl backup restore` does. Resolves to a
   * revision between those of the old cluster and those of the new one.
   */
  restore(point: RestorePoint, applications: readonly string[]): Promise<number>;
}
