// Says which encryption keys the continuous backup needs.

import { Severity } from '../../../proto/gen/diagnostics.js';
import type { Check, Problem } from './evidence.js';
import { namesText } from './wording.js';

const keysText = (names: readonly string[]): string => `the key${names.length === 1 ? '' : 's'} ${names.join(' and ')}`;

export const backupKey: Check = ({ reports }) => {
  const problems: Problem[] = [];
  const encrypting = reports.filter(({ backup }) => backup !== undefined && backup.key !== '');
  const byKey = Map.groupBy(encrypting, ({ backup }) => backup?.key);
  if (byKey.size > 1) {
    problems.push({
      severity: Severity.WARNING,
      summary: 'The members encrypt the backup with different keys.',
      cause: `Any of them may write it: ${Array.from(byKey, ([key, members]) => `${namesText(members)} with ${key}`).join('; ')}.`,
      action: 'Give all members the same key, or the same --backup-encryption-key-file. Until then, keep every key.',
      members: encrypting,
    });
  }
  // A member that lacks the key stays active, while another one writes in its place.
  const writer = reports.find(({ backup }) => backup?.isActive && backup.neededKeys.length > 0);
  if (writer?.backup === undefined) return problems;
  const { neededKeys, lackedKeys } = writer.backup;
  const keys = neededKeys.filter((name) => name !== '');
  if (lackedKeys.length > 0) {
    problems.push({
      severity: Severity.WARNING,
      summary: `Older parts of the backup need ${keysText(lackedKeys)}.`,
      cause: `${writer.name} writes the backup and has no such key, so the key may be about to be lost.`,
      action: 'Keep it below the current key in the key file, until "kvctl backup list" no longer shows it.',
      members: [writer],
    });
  } else if (keys.length > 0) {
    const rest = keys.length < neededKeys.length ? ' A part of the backup is plaintext.' : '';
    problems.push({
      severity: Severity.NOTE,
      summary: `The backup is encrypted with ${keysText(keys)}.`,
      cause: `A restore needs ${keysText(keys)} in --encryption-key-file.${rest}`,
      action: 'Keep a copy of the key file apart from the members and from the backup.',
    });
  }
  return problems;
};
