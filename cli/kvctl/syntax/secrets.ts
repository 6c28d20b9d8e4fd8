// Hides passwords and tokens of the command line from the process list, which every user of the machine can read.

import { toUtf8 } from '../text.js';
import type { ParsedFlags } from './cobra.js';

const HIDDEN = '***';

const withoutPassword = (user: string): string => user.replace(/:.+/s, `:${HIDDEN}`);

/** Returns the value of a flag without its secret. */
export function shownValue(title: string, value: string): string {
  if (/(^|-)user$/.test(title)) return withoutPassword(value);
  return value !== '' && /(^|-)(password|jwt-token)$/.test(title) && title !== 'no-password' ? HIDDEN : value;
}

/** Replaces the title of the process if the line has a secret. The secret is visible until Node.js has started. */
export function hideSecrets(path: string, { occurrences, positionals }: ParsedFlags): void {
  const words = [...occurrences.map(([{ title }, value]) => `--${title}=${value}`), ...positionals];
  const shown = [
    ...occurrences.map(([{ title }, value]) => `--${title}=${shownValue(title, value)}`),
    ...(path === 'user add' ? positionals.map(withoutPassword) : positionals),
  ];
  if (shown.some((word, i) => word !== words[i])) process.title = toUtf8(['kvctl', path, ...shown].join(' '));
}
