// Reads the password of --auth-root-password-file.

import { ConfigError } from '../../src/errors.js';
import { readUserFile } from '../../src/runtime/user-file.js';
import type { Settings } from './settings.js';

const FLAG = 'auth-root-password-file';

/** Returns undefined without the flag. Throws ConfigError. */
export function rootPasswordOf(settings: Settings): string | undefined {
  const path = settings.get(FLAG) ?? '';
  if (path === '') return undefined;
  // A source without a login would leave the standby open.
  if (!settings.get('standby-of') || settings.get('standby-user')) return readUserFile(`--${FLAG}`, path).firstLine();
  throw new ConfigError(
    `--${FLAG} conflicts with --standby-of: a standby copies its source's users, so give it --standby-user`,
  );
}
