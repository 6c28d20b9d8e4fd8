// Reads the password of --auth-root-password-file.

import { readFileSync } from 'node:fs';
import { ConfigError } from '../../src/errors.js';
import { textOf } from './file-text.js';
import type { Settings } from './settings.js';

const FLAG = 'auth-root-password-file';

/** Returns undefined without the flag. Throws ConfigError. */
export function rootPasswordOf(settings: Settings): string | undefined {
  const path = settings.get(FLAG) ?? '';
  if (path === '') return undefined;
  if (settings.get('standby-of'))
    throw new ConfigError(`--${FLAG} conflicts with --standby-of: a standby copies its source's users`);
  let bytes: Uint8Array;
  try {
    bytes = readFileSync(path);
  } catch (error) {
    throw new ConfigError(`--${FLAG}: ${(error as Error).message}`);
  }
  const [password = ''] = textOf(path, bytes).split(/\r?\n/);
  if (password === '') throw new ConfigError(`--${FLAG}: the first line of ${path} is empty`);
  return password;
}
