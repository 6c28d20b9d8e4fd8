// Opens everything that a member keeps on disk: its identity, its log and its state.

import type { NodeConfig } from './config.js';
import { dataIn, type Identity, identify, writeFormat } from './identity.js';
import { spoolIn } from './kv/snapshot/parts.js';
import { type KeysInUse, openDisk } from './runtime/encryption/open.js';
import type { Runtime } from './runtime/ports.js';
import { openStores, type Stores } from './storage/stores.js';

export interface DataDirectory {
  /** The given runtime, with a disk that encrypts if the member is configured for it. */
  readonly runtime: Runtime;
  readonly keys: KeysInUse | undefined;
  readonly identity: Identity;
  readonly stores: Stores;
  /** Bytes that the member's data occupies on disk. */
  usedBytes(): Promise<number>;
  /** Closes everything, also after a failure; each failure is passed to `onError`. */
  close(onError: (error: unknown) => void): Promise<void>;
}

/** Rejects with ConfigError or CorruptionError when the directory is in use, damaged or of another member. */
export async function openDataDirectory(config: NodeConfig, given: Runtime): Promise<DataDirectory> {
  const { dataDir } = config;
  const { disk, keys } = await openDisk(given, { encryption: config.encryption, ...dataIn(dataDir) });
  const runtime = { ...given, disk };
  const identity = await identify(config, runtime);
  // Left over from snapshots that were in progress when the member last stopped.
  await disk.remove(spoolIn(dataDir));
  const stores = await openStores(`${dataDir}/member`, runtime, () => writeFormat(dataDir, runtime));
  return {
    runtime,
    keys,
    identity,
    stores,
    usedBytes: () => disk.usedBytes(dataDir),
    async close(onError) {
      await stores.log.close().catch(onError);
      await stores.state.close().catch(onError);
    },
  };
}
