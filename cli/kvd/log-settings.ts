// The values of --log-outputs and --log-rotation-config-json.

import { fileURLToPath } from 'node:url';
import { ConfigError } from '../../src/errors.js';
import type { LogDestination } from '../../src/runtime/logging/log-output.js';
import type { LogRotation } from '../../src/runtime/logging/log-rotation.js';

const MIB = 1024 * 1024;
const DAY_MS = 86_400_000;
const MAXSIZE_DEFAULT = 100;

/** Under systemd, stderr is connected to the journal. Opening /dev/stderr fails there, because it is a socket. */
const STREAMS: ReadonlyMap<string, 'stdout' | 'stderr'> = new Map([
  ['default', 'stderr'],
  ['stderr', 'stderr'],
  ['/dev/stderr', 'stderr'],
  ['systemd/journal', 'stderr'],
  ['stdout', 'stdout'],
  ['/dev/stdout', 'stdout'],
]);

function pathOf(output: string): string {
  if (!/^[a-z][a-z0-9+.-]*:\/\//i.test(output)) return output;
  try {
    return fileURLToPath(output);
  } catch {
    throw new ConfigError(`--log-outputs: "${output}" is not supported: write stderr, stdout or the path of a file`);
  }
}

/** Returns at least one destination, without duplicates. Throws ConfigError. */
export function parseLogOutputs(text: string): LogDestination[] {
  const given = text.split(',').map((output) => output.trim());
  const outputs = new Set(
    given.filter((output) => output !== '').map((output) => STREAMS.get(output) ?? pathOf(output)),
  );
  if (outputs.size === 0) return ['stderr'];
  return [...outputs].map((output) => (output === 'stdout' || output === 'stderr' ? output : { file: output }));
}

/** Parses --log-rotation-config-json. Its keys are case-insensitive, as in Go. Throws ConfigError. */
export function parseLogRotation(text: string, warn: (message: string) => void): LogRotation {
  const fail = (what: string): never => {
    throw new ConfigError(`--log-rotation-config-json: ${what}`);
  };
  let json: unknown;
  try {
    json = JSON.parse(text === '' ? '{}' : text);
  } catch {
    // The check below reports invalid JSON.
  }
  if (typeof json !== 'object' || Array.isArray(json)) {
    return fail('it is not a JSON object: write for example {"maxsize": 100, "maxbackups": 5}');
  }
  const unread = new Map(Object.entries(json ?? {}).map(([key, value]) => [key.toLowerCase(), value]));
  const take = (key: string): unknown => {
    const value = unread.get(key);
    unread.delete(key);
    return value;
  };
  const count = (key: string): number => {
    const value = take(key) ?? 0;
    const isCount = typeof value === 'number' && Number.isInteger(value) && value >= 0;
    return isCount ? value : fail(`${key} must be a whole number, 0 or more`);
  };
  const bool = (key: string): boolean => {
    const value = take(key) ?? false;
    return typeof value === 'boolean' ? value : fail(`${key} must be true or false`);
  };
  const rotation = {
    bytesMax: (count('maxsize') || MAXSIZE_DEFAULT) * MIB,
    backupsMax: count('maxbackups'),
    ageMsMax: count('maxage') * DAY_MS,
    localTime: bool('localtime'),
    compress: bool('compress'),
  };
  for (const key of unread.keys()) warn(`--log-rotation-config-json: the key "${key}" is ignored`);
  return rotation;
}
