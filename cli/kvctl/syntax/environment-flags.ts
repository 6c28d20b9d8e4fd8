// Reads global flags from the environment, such as `KVCTL_WRITE_OUT` or, if that is unset, `ETCDCTL_WRITE_OUT`.

import { VARIABLE_PREFIXES, variableOf } from '../../../src/client/connection/flags.js';
import { refuse } from '../exit.js';
import { fromUtf8, writeError } from '../text.js';
import type { ParsedFlags } from './cobra.js';
import type { CommandSpec, GroupSpec } from './command-spec.js';
import { type Flag, GLOBAL_FLAGS } from './flag.js';
import type { SyntaxProblem } from './go-format.js';
import { shownValue } from './secrets.js';

/** Variables that are not flags but cause no warning: `watch` reads two of them, and API is ignored. */
const OTHERS = new Set(['API', 'WATCH_KEY', 'WATCH_RANGE_END']);
/** etcdctl reads no variables for these commands, so a flag does not conflict with one. */
const OFFLINE = new Set(['snapshot restore', 'snapshot status', 'version']);

/** Returns the local time in the format of etcdctl's log lines: `2026-11-24 11:24:14.889695`. */
function timestamp(): string {
  const now = new Date();
  const two = (n: number): string => String(n).padStart(2, '0');
  const date = `${now.getFullYear()}-${two(now.getMonth() + 1)}-${two(now.getDate())}`;
  const micros = String(now.getMilliseconds()).padStart(3, '0').padEnd(6, '0');
  return `${date} ${two(now.getHours())}:${two(now.getMinutes())}:${two(now.getSeconds())}.${micros}`;
}

/** A flag is also set by an environment variable. The message is a complete log line, printed without a prefix. */
export class EnvironmentConflict extends Error {
  override readonly name = 'EnvironmentConflict';
}

function fromVariable(name: string, flag: Flag, value: string): string {
  const text = fromUtf8(value);
  try {
    flag.parse(text);
  } catch (error) {
    const reason = (error as SyntaxProblem).message;
    refuse(`invalid value "${text}" of environment variable ${name}: ${reason}`);
  }
  return text;
}

/** Whether an environment variable sets the global flag with this title. */
export const hasVariable = (env: NodeJS.ProcessEnv, title: string): boolean =>
  VARIABLE_PREFIXES.some((prefix) => (env[variableOf(prefix, title)] ?? '') !== '');

/**
 * Adds the global flags, and `endpoint --cluster`, that environment variables set. As in etcdctl, setting both a flag
 * and its variable throws EnvironmentConflict, and unknown variables cause a warning.
 */
export function withEnvironment(
  parsed: ParsedFlags,
  env: NodeJS.ProcessEnv,
  spec: CommandSpec,
  group: GroupSpec | undefined,
): ParsedFlags {
  const given = new Map(parsed.given);
  const known = new Set<string>();
  for (const flag of [...GLOBAL_FLAGS, ...(group?.path === 'endpoint' ? group.flags : [])]) {
    for (const prefix of VARIABLE_PREFIXES) {
      const name = variableOf(prefix, flag.title);
      known.add(name);
      const value = env[name];
      if (value === undefined || value === '') continue;
      if (parsed.given.has(flag) && !OFFLINE.has(spec.path)) throw new EnvironmentConflict(conflict(name));
      if (!given.has(flag)) given.set(flag, fromVariable(name, flag, value));
    }
  }
  for (const [name, value = ''] of Object.entries(env)) {
    const [, prefix, rest = ''] = /^(KVCTL|ETCDCTL)_(.*)$/.exec(name) ?? [];
    if (prefix === undefined || known.has(name) || OTHERS.has(rest)) continue;
    const shown = shownValue(rest.toLowerCase().replaceAll('_', '-'), value);
    writeError(fromUtf8(`${timestamp()} W | pkg/flags: unrecognized environment variable ${name}=${shown}\n`));
  }
  return { ...parsed, given };
}

const conflict = (name: string): string =>
  `${timestamp()} C | pkg/flags: conflicting environment variable "${name}" is shadowed by corresponding ` +
  'command-line flag (either unset environment variable or disable flag)';
