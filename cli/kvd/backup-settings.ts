// Turns kvd's --backup-* flags into the settings of a member's backup.

import { isAbsolute, relative, sep } from 'node:path';
import type { MemberBackupSettings } from '../../src/backup/continuous/member-backup.js';
import { backupLimits } from '../../src/backup/continuous/settings.js';
import type { NodeConfig } from '../../src/config.js';
import { ConfigError } from '../../src/errors.js';
import { BACKUP_FLAGS } from './backup-flags.js';
import { durationFlagMs } from './duration.js';
import { keysInFile } from './encryption-key.js';
import { expandPath } from './home-paths.js';
import type { Settings, Warn } from './settings.js';

/** Resolves to undefined without --backup-target. Rejects with ConfigError, but not for an unreachable target. */
export async function backupOf(
  settings: Settings,
  { dataDir }: Pick<NodeConfig, 'dataDir'>,
  env: NodeJS.ProcessEnv,
  warn: Warn,
): Promise<MemberBackupSettings | undefined> {
  const defaults = new Map<string, string>(BACKUP_FLAGS.map(([name, , fallback]) => [name, fallback]));
  const text = (name: string): string => settings.get(name) ?? defaults.get(name) ?? '';
  const location = expandPath('backup-target', text('backup-target'), env['HOME'], warn);
  if (location === '') return undefined;
  const fullIntervalMs = durationFlagMs('backup-full-interval', text('backup-full-interval'));
  if (fullIntervalMs < backupLimits.fullIntervalMsMin)
    throw new ConfigError('--backup-full-interval: write 1m or more');
  const retentionMs = durationFlagMs('backup-retention', text('backup-retention'));
  const keyFile = text('backup-encryption-key-file');
  const keys = keyFile === '' ? undefined : await keysInFile(keyFile);
  const { openTarget } = await import('./backup-target.js');
  const target = { location, keys, s3Endpoint: text('backup-s3-endpoint'), endpointFlag: '--backup-s3-endpoint' };
  const repository = await openTarget(target, env);
  const path = repository.store.location;
  if (isAbsolute(path) && relative(dataDir, path).split(sep)[0] !== '..') {
    throw new ConfigError(`--backup-target: ${path} is inside the data directory, so it would be lost with the data`);
  }
  return { repository, fullIntervalMs, retentionMs };
}
