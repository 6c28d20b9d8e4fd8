// Reads the member's zone from --zone or --zone-file.

import { readFileSync } from 'node:fs';
import { ConfigError } from '../../src/errors.js';
import { textOf } from './file-text.js';
import type { Settings } from './settings.js';

/** Returns '' for a member without a zone. Throws ConfigError. */
export function zoneOf(settings: Settings): string {
  const [zone, path] = [settings.get('zone') ?? '', settings.get('zone-file') ?? ''];
  if (path === '') return zone;
  if (zone !== '') throw new ConfigError('--zone conflicts with --zone-file: remove one of them');
  let bytes: Uint8Array;
  try {
    bytes = readFileSync(path);
  } catch (error) {
    throw new ConfigError(`--zone-file: ${(error as Error).message}`);
  }
  const text = textOf(path, bytes).trim();
  if (text.includes('\n')) throw new ConfigError(`--zone-file: ${path} has several lines: write only the zone`);
  return text;
}
