// Handles shell syntax in paths that no shell expands: in a configuration file, a systemd unit or `--flag=~/x`.

import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { Settings, Warn } from './settings.js';

export const isPathFlag = (name: string): boolean => /-(?:dir|file)$|^audit-log$/.test(name);

/**
 * Replaces a leading `~` with `home`. etcd takes it literally and creates a directory named `~`. If that literal
 * path exists, it is still used, so that a member with etcd's settings finds its files.
 */
export function expandPath(
  flag: string,
  path: string,
  home: string | undefined,
  warn: Warn,
  exists = existsSync,
): string {
  if (!/^(?:~|\$[{A-Za-z])/.test(path)) return path;
  if (/^~(?:\/|$)/.test(path) && home !== undefined && home !== '' && !exists(path)) {
    return join(home, path.slice(1));
  }
  warn(`--${flag}: "${path}" is taken literally, as ${resolve(path)}: write an absolute path`);
  return path;
}

export function expandPaths(settings: Settings, home: string | undefined, warn: Warn, exists = existsSync): Settings {
  const expanded = new Map(settings);
  for (const [name, value] of settings) {
    const expand = (path: string): string => expandPath(name, path, home, warn, exists);
    if (isPathFlag(name)) expanded.set(name, expand(value));
    else if (name === 'log-outputs')
      expanded.set(
        name,
        value
          .split(/\s*,\s*/)
          .map(expand)
          .join(','),
      );
  }
  return expanded;
}
