// Both stores of a member, in one folder.

import type { Runtime } from '../runtime/ports.js';
import { type LogStore, openLogStore } from './shared-log.js';
import { openStateStore, type StateStore } from './shared-state.js';

export interface Stores {
  readonly log: LogStore;
  readonly state: StateStore;
}

export interface StoresOptions {
  /**
   * Runs when releases before 0.1.0, which do not know the directory lock, are excluded too, and before the log of one
   * of them is converted. [compat:data]
   */
  readonly onLocked?: () => Promise<void>;
  /** For the state; see `StoreOptions`. */
  readonly openTablesMax?: number;
}

/** The caller holds the directory lock. */
export async function openStores(
  folder: string,
  runtime: Runtime,
  { onLocked, openTablesMax }: StoresOptions = {},
): Promise<Stores> {
  // Open the state first: its LevelDB lock keeps releases before 0.1.0 away from both stores. [compat:data]
  const state = await openStateStore(runtime, `${folder}/state`, openTablesMax);
  try {
    await onLocked?.();
    const log = await openLogStore(runtime, `${folder}/log`);
    return { state, log };
  } catch (error) {
    await state.close();
    throw error;
  }
}
