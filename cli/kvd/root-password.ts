// Reads the password of --auth-root-password-file.

import { ConfigError } from '../../src/errors.js';
import { readUserFile } from '../../src/runtime/user-file.js';
import { invisibleEndOf } from '../../src/terminal-text.js';
import type { Settings, Warn } from './settings.js';

const FLAG = 'auth-root-password-file';

/**
 * Throws ConfigError if the password ends in a character that nobody would type. A member that has data still starts,
 * because root may already have that password.
 */
export function checkRootPassword(password: string | undefined, hasData: boolean, warn: Warn): void {
  const character = invisibleEndOf(password ?? '');
  if (character === undefined) return;
  const problem = `--${FLAG}: the password ends in ${character}`;
  if (!hasData) throw new ConfigError(`${problem}: remove that character from the file`);
  warn(`${problem}: remove that character from the file, and change root's password if it was created with it`);
}

/** Returns undefined without the flag. Throws ConfigError. */
export function rootPasswordOf(settings: Settings): string | undefined {
  const path = settings.get(FLAG) ?? '';
  if (path === '') return undefined;
  // The flag makes a standby serve only while its source has a login.
  if (!settings.get('standby-of') || settings.get('standby-user')) return readUserFile(`--${FLAG}`, path).firstLine();
  throw new ConfigError(
    `--${FLAG} conflicts with --standby-of: a standby copies its source's users, so give it --standby-user`,
  );
}
