// One TlsIdentity for all users of a configuration. A listener that opens later, as after a repair, would otherwise load a
// certificate that the others have refused, and the metrics would not describe the one in use.

import type { TlsConfig } from '../../config.js';
import { TlsIdentity } from './credentials.js';
import type { Audience } from './faults.js';

const opened: Record<Audience, WeakMap<TlsConfig, TlsIdentity>> = { clients: new WeakMap(), peers: new WeakMap() };

/** Rejects with ConfigError if this is the first use, and a file is unusable. */
export async function sharedIdentity(config: TlsConfig, audience: Audience): Promise<TlsIdentity> {
  const known = opened[audience];
  // Auto TLS must be able to make its certificate again, because the data directory may have been emptied.
  if (config.selfMade !== undefined) known.delete(config);
  const identity = known.get(config) ?? (await TlsIdentity.open(config, audience));
  return known.getOrInsertComputed(config, () => identity);
}

/** Undefined if nothing uses the configuration. */
export const openedIdentity = (config: TlsConfig, audience: Audience): TlsIdentity | undefined =>
  opened[audience].get(config);
