// Loads settings as kvd does at its start, without starting a member.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { loadSettings } from '../../../cli/kvd/load-settings.js';
import { noWarnings, parseArguments, type Settings } from '../../../cli/kvd/settings.js';
import type { Written } from '../fakes/deployments.js';

/** Rejects with ConfigError if kvd would refuse them. */
export async function loadWritten(
  { args = [], env = {}, file }: Written,
  hasData: (dataDir: string) => boolean = () => false,
  warn = noWarnings,
): Promise<Settings> {
  const load = (more: readonly string[]) => loadSettings(parseArguments([...args, ...more]), env, hasData, warn);
  if (file === undefined) return load([]);
  const folder = mkdtempSync(join(tmpdir(), 'settings-'));
  try {
    writeFileSync(join(folder, 'kvd.yml'), file);
    return await load([`--config-file=${join(folder, 'kvd.yml')}`]);
  } finally {
    rmSync(folder, { recursive: true });
  }
}
