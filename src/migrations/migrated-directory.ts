// Opens a member's data directory, and first brings older data into the only form that a node serves
// (docs/design/storage.md).

import { type DataDirectory, type OpenHooks, openDataDirectory } from '../data-directory/data-directory.js';
import { hasOldVersion, identityFileIn, readIdentity, writeIdentity } from '../data-directory/member-identity.js';
import type { Runtime } from '../runtime/ports.js';
import type { StateStore } from '../storage/shared-state.js';
import { migrateBlockPages } from './block-pages.js';
import { type MigrationOptions, migrateOldData } from './old-data.js';
import { hasOldLayout } from './records/conversion.js';
import { refuseOldMembers } from './upgrade-quorum.js';

/**
 * Like `openDataDirectory`. The hook `prepare` sees the data before its migration. Also rejects with ConfigError if the running
 * members are too old, and with the reason of `signal`.
 */
export async function openMigratedDirectory(
  runtime: Runtime,
  options: MigrationOptions & Pick<OpenHooks, 'firstIdentity' | 'prepare'>,
): Promise<DataDirectory> {
  const { config, firstIdentity, prepare } = options;
  const hooks: OpenHooks = {
    firstIdentity,
    async beforeEncryptionChange(directory, disk, isEncrypted) {
      if (!(await disk.exists(identityFileIn(config.dataDir)))) return;
      const identity = await readIdentity(config.dataDir, disk);
      if (hasOldVersion(identity)) await refuseOldMembers(identity, { config, runtime });
      await migrateBlockPages(directory, isEncrypted);
    },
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

const CLOSE_FAILED = 'error while closing the stores for a conversion';

async function hasAnyOldLayout(states: StateStore): Promise<boolean> {
  for await (const disk of states.activeGenerations()) if (await hasOldLayout(disk)) return true;
  return false;
}
