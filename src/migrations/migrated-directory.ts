// Opens a member's data directory, and first brings older data into the only form that a node serves
// (docs/design/storage.md).

import type { NodeConfig } from '../config.js';
import { type DataDirectory, type OpenHooks, openDataDirectory } from '../data-directory/data-directory.js';
import { hasOldVersion, type Identity, writeIdentity } from '../data-directory/member-identity.js';
import type { Runtime } from '../runtime/ports.js';
import type { StateStore } from '../storage/shared-state.js';
import { migrateBlockPages } from './block-pages.js';
import { type MigrationOptions, migrateOldData } from './old-data.js';
import { hasOldLayout } from './records/conversion.js';

/**
 * Like `openDataDirectory`. The hook `prepare` sees the data of a forced cluster before its migration. Also rejects with ConfigError if the running
 * members are too old, and with the reason of `signal`.
 */
export async function openMigratedDirectory(
  runtime: Runtime,
  options: MigrationOptions & Pick<OpenHooks, 'firstIdentity' | 'prepare'>,
): Promise<DataDirectory> {
  const { config, firstIdentity, prepare } = options;
  const hooks: OpenHooks = {
    firstIdentity,
    // Until the data is raised, its former release must be able to start with its former flags.
    async beforeEncryptionChange(identity, closed) {
      if (hasOldVersion(identity) && !isForced(identity, config)) await migrateOldData(identity, closed, options);
    },
    beforeConversion: migrateBlockPages,
    prepare: async (found, closed) => migrateOldData((await prepare?.(found, closed)) ?? found, closed, options),
  };
  const data = await openDataDirectory(config, runtime, hooks);
  // An interrupted downgrade has left records without lowering the format, so only the state shows them. It is examined once it
  // is open, because opening it twice would slow down every start.
  let isCurrent = false;
  try {
    isCurrent = !(await hasAnyOldLayout(data.stores.state));
    if (isCurrent) return data;
    await writeIdentity(config, data.runtime, { ...data.identity, hasOldRecords: true });
  } finally {
    if (!isCurrent) await data.close((error) => runtime.logger.warn({ error: String(error) }, CLOSE_FAILED));
  }
  return openDataDirectory(config, runtime, hooks);
}

/** Whether this start forces a new cluster, or completes one. Such a member waits for no other. */
const isForced = ({ forcing }: Identity, { forceNewCluster }: NodeConfig): boolean =>
  forcing === undefined ? forceNewCluster === true : forcing !== 'done';

const CLOSE_FAILED = 'error while closing the stores for a conversion';

async function hasAnyOldLayout(states: StateStore): Promise<boolean> {
  for await (const disk of states.activeGenerations()) if (await hasOldLayout(disk)) return true;
  return false;
}
