// The defaults of the container image. As flags or ETCD_* variables they would count as explicit settings, and so hide
// the user's variables or contradict the user's TLS settings.

import { ConfigError } from '../../src/errors.js';
import type { Settings } from './settings.js';

/** The image sets this variable to its volume. */
export const IMAGE_VOLUME = 'HEXKEEP_IMAGE_VOLUME';

export interface ImageStart {
  readonly volume: string;
  /** Whether the container has arguments or a configuration file. Such a member listens on localhost, as etcd does. */
  readonly isConfigured: boolean;
  readonly hasData: (dataDir: string) => boolean;
}

/** Where a container without arguments serves clients, unless a variable says otherwise. */
export function defaultClientUrl(given: Settings, host: string): string {
  const hasTls = given.has('cert-file') || given.get('auto-tls') === 'true';
  return `${hasTls ? 'https' : 'http'}://${host}:2379`;
}

/** Adds the image's defaults for what `given` does not set. Throws ConfigError if that would leave data behind. */
export function withImageDefaults(given: Settings, { volume, isConfigured, hasData }: ImageStart): Settings {
  const defaults = new Map<string, string>();
  if (!hasData(`${given.get('name') ?? 'default'}.etcd`)) defaults.set('data-dir', volume);
  if (isConfigured) return new Map([...defaults, ...given]);
  const dataDir = given.get('data-dir');
  // A member whose variable was added later would start empty beside its data.
  if (dataDir !== undefined && !hasData(dataDir) && hasData(volume)) {
    throw new ConfigError(
      `ETCD_DATA_DIR is ${dataDir}, but the member's data is in ${volume}: remove the variable, or move the data`,
    );
  }
  if (!given.has('listen-client-urls')) {
    defaults.set('listen-client-urls', defaultClientUrl(given, '0.0.0.0'));
    defaults.set('advertise-client-urls', defaultClientUrl(given, 'localhost'));
  }
  return new Map([...defaults, ...given]);
}
