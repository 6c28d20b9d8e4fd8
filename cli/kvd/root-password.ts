// Reads the password of --auth-root-password-file.

import { ConfigError } from '../../src/errors.js';
import { readUserFile } from '../../src/runtime/user-file.js';
import type { Settings } from './settings.js';

const FLAG = 'auth-root-password-file';

/** Returns undefined without the flag, and for a standby. Throws ConfigError. */
export function rootPasswordOf(settings: Settings): string | undefined {
  const path = settings.get(FLAG) ?? '';
  if (path === '') return undefined;
  if (!settings.get('standby-of')) return readUserFile(`--${FLAG}`, path).firstLine();
  // Both clusters can then have the same settings. A source without a login would leave the standby open.
  if (settings.get('standby-user')) return undefined;
  throw new ConfigError(
    `--${FLAG} conflicts with --standby-of: a standby copies its source's users, so give it --standby-user`,
  );
}
