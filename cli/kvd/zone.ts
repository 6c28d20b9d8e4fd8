// Reads the member's zone from --zone or --zone-file.

import { ConfigError } from '../../src/errors.js';
import { readUserFile } from '../../src/runtime/user-file.js';
import type { Settings } from './settings.js';

/** Returns '' for a member without a zone. Throws ConfigError. */
export function zoneOf(settings: Settings): string {
  const [zone, path] = [settings.get('zone') ?? '', settings.get('zone-file') ?? ''];
  if (path === '') return zone;
  if (zone !== '') throw new ConfigError('--zone conflicts with --zone-file: remove one of them');
  const file = readUserFile('--zone-file', path);
  const text = file.text().trim();
  return text.includes('\n') ? file.fail('it has several lines: write only the zone') : text;
}
