// Warns of flags that protect a write or select what to restore, and that are empty, as after an unset shell variable.
// They are not refused, because a script may pass an optional setting in this way.

import type { ParsedFlags } from './cobra.js';
import type { Warn } from './text.js';

/** What an empty value means, by the name of the flag. */
const CONSEQUENCES: ReadonlyMap<string, string> = new Map([
  ['at', 'the present keys are read'],
  ['data-encryption-key-file', 'the data directory counts as unencrypted'],
  ['dest-prefix', 'the keys keep their prefix, as in etcdctl; --no-dest-prefix removes it'],
  ['encryption-key-file', 'no encryption is used'],
  ['from-backup', 'no backup is read'],
  ['from-snapshot', 'no snapshot is selected'],
  ['id', 'repeating the command repeats the call'],
  ['max', 'the sum has no upper bound'],
  ['min', 'the sum has no lower bound'],
  ['root-password-file', "root's password is not changed"],
  ['standby-endpoints', 'no standby is followed'],
  ['to-time', 'no time limits the restore'],
]);

export function warnOfEmptyFlags(given: ParsedFlags['given'], warn: Warn): void {
  for (const [{ title }, value] of given) {
    const consequence = CONSEQUENCES.get(title);
    if (value === '' && consequence !== undefined) warn(`--${title} is empty, so ${consequence}`);
  }
}
