// Both stores of a member, in one folder.

import type { Runtime } from '../runtime/ports.js';
import { type LogStore, openLogStore } from './shared-log.js';
import { openStateStore, type StateStore } from './shared-state.js';

export interface Stores {
  readonly log: LogStore;
  readonly state: StateStore;
}

/** The caller holds the directory lock. `openTablesMax` is for the state; see `StoreOptions`. */
export async function openStores(folder: string, runtime: Runtime, openTablesMax?: number): Promise<Stores> {
  const state = await openStateStore(runtime, `${folder}/state`, openTablesMax);
  try {
    return { state, log: await openLogStore(runtime, `${folder}/log`) };
  } catch (error) {
    await state.close();
    throw error;
  }
}
