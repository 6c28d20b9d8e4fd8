// Refuses flags whose value would be ignored: empty ones, repeated ones, and those that the other flags make pointless.

import { refuse } from '../exit.js';
import type { ParsedFlags } from './cobra.js';
import { type Flag, GLOBAL_FLAGS } from './flag.js';

/**
 * An empty value usually comes from an unset shell variable, and would turn a protection off or select something else.
 * For these flags and the global ones, it has a meaning, is harmless, or gets a message from the command.
 */
export const MAY_BE_EMPTY: ReadonlySet<string> = new Set([
  ...['consistency', 'lease', 'load', 'order', 'peer-urls', 'prefix', 'sort-by'],
  ...['dest-cacert', 'dest-cert', 'dest-key', 'dest-password', 'dest-prefix', 'dest-user'],
  ...['initial-advertise-peer-urls', 'initial-cluster', 'initial-cluster-token', 'name', 'wal-dir'],
  ...['address', 'cors', 'host-whitelist', 's3-endpoint', 'separator', 'zone'],
]);

export interface Combination {
  /** Undefined for global flags. */
  readonly command?: string;
  readonly flags: readonly string[];
  /** Each of `flags` has no effect `with` one of `others`, or `without` all of them. */
  readonly when: 'with' | 'without';
  readonly others: readonly string[];
}

const REVISION_FILTERS = ['max-create-rev', 'max-mod-rev', 'min-create-rev', 'min-mod-rev'];
const BACKUP = ['from-backup'];

export const COMBINATIONS: readonly Combination[] = [
  { flags: ['user', 'password'], when: 'with', others: ['auth-jwt-token'] },
  { flags: ['password'], when: 'without', others: ['user'] },
  { flags: ['endpoints'], when: 'with', others: ['discovery-srv'] },
  { flags: ['discovery-srv-name'], when: 'without', others: ['discovery-srv'] },
  { command: 'agent own', flags: ['prepare-timeout'], when: 'without', others: ['prepare'] },
  { command: 'cluster up', flags: ['round-trip'], when: 'without', others: ['regions'] },
  { command: 'defrag', flags: ['timeout'], when: 'without', others: ['data-dir'] },
  { command: 'get', flags: REVISION_FILTERS, when: 'with', others: ['count-only'] },
  {
    command: 'partition recover',
    flags: ['encryption-key-file', 'history', 's3-endpoint'],
    when: 'without',
    others: BACKUP,
  },
  { command: 'undo', flags: ['encryption-key-file'], when: 'without', others: [...BACKUP, 'from-snapshot'] },
  { command: 'undo', flags: ['history', 's3-endpoint'], when: 'without', others: BACKUP },
  { command: 'user add', flags: ['new-user-password'], when: 'with', others: ['no-password'] },
  { command: 'watch', flags: ['prefix', 'prev-kv', 'progress-notify', 'rev'], when: 'with', others: ['interactive'] },
];

/**
 * An alias or a wrapper may give flags that its caller overrides, so the last value of a global flag, a switch, a number
 * or a duration wins. Repeated text, such as two prefixes or two URLs, is more often meant as a list.
 */
function checkValues({ occurrences, given }: ParsedFlags): void {
  for (const [flag, value] of occurrences) {
    if (GLOBAL_FLAGS.includes(flag)) continue;
    if (value === '' && !MAY_BE_EMPTY.has(flag.title))
      refuse(`--${flag.title} is empty and would be ignored: give it a value, or leave it out`);
    if (flag.kind === 'string' && value !== given.get(flag))
      refuse(`--${flag.title} is repeated, and all values but the last would be ignored: give it once`);
  }
}

const isDefault = (flag: Flag, value: string): boolean =>
  String(flag.parse(value)) === String(flag.parse(flag.fallback));

/** Whether the flag has another value than its default. */
const isSet = (given: ParsedFlags['given'], title: string): boolean =>
  given.entries().some(([flag, value]) => flag.title === title && !isDefault(flag, value));

/**
 * Throws ExitError. `complete` also has the flags from the environment. Those apply to every command of a shell, so they
 * are never refused themselves.
 */
export function checkFlags(command: string, line: ParsedFlags, complete: ParsedFlags = line): void {
  checkValues(line);
  for (const { command: only = command, flags, when, others } of COMBINATIONS) {
    const ignored = only === command ? flags.find((title) => isSet(line.given, title)) : undefined;
    if (ignored === undefined || others.some((title) => isSet(complete.given, title)) !== (when === 'with')) continue;
    const remedy = when === 'with' ? 'give only one of them' : 'give both, or neither';
    refuse(`--${ignored} would be ignored ${when} ${others.map((title) => `--${title}`).join(' or ')}: ${remedy}`);
  }
}
