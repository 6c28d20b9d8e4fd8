// Combines flags, variables, the configuration file and the image's defaults to the settings of a start.

import { readUserFile } from '../../src/runtime/user-file.js';
import { expandPath, expandPaths } from './home-paths.js';
import { IMAGE_VOLUME, withImageDefaults } from './image-defaults.js';
import { checkProtections } from './protections/check.js';
import type { Start } from './protections/start.js';
import { type CommandLine, mentionsInEnvironment, parseEnvironment, type Settings, type Warn } from './settings.js';

type Sources = Pick<Start, 'settings' | 'mentions' | 'file'>;

/** Flags override environment variables; a configuration file replaces both. */
async function readSources(line: CommandLine, env: NodeJS.ProcessEnv, warn: Warn): Promise<Sources> {
  const mentions = [...line.mentions, ...mentionsInEnvironment(env)];
  const given = line.settings.get('config-file') || env['ETCD_CONFIG_FILE'];
  if (!given)
    return { settings: new Map([...parseEnvironment(env, warn), ...line.settings]), mentions, file: undefined };
  if (line.settings.size > 1) warn(`all flags but --config-file are ignored: ${given} is the configuration`);
  const { readConfigFile } = await import('./config-file.js');
  const file = expandPath('config-file', given, env['HOME'], warn);
  const read = readConfigFile(file, readUserFile('configuration file', file).text(), warn);
  return { settings: read.settings, mentions: [...read.mentions, ...mentions], file };
}

/** Rejects with ConfigError, also if the member would have less protection than it was given. */
export async function loadSettings(
  line: CommandLine,
  env: NodeJS.ProcessEnv,
  hasData: (dataDir: string) => boolean,
  warn: Warn,
): Promise<Settings> {
  const sources = await readSources(line, env, warn);
  const home = env['HOME'];
  const expanded = expandPaths(sources.settings, home, warn);
  const volume = env[IMAGE_VOLUME];
  const isConfigured = line.hasArguments || sources.file !== undefined;
  const settings = volume ? withImageDefaults(expanded, { volume, isConfigured, hasData }) : expanded;
  checkProtections({ ...sources, settings, home, hasData }, warn);
  return settings;
}
