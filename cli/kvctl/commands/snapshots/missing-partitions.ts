// Reports what a snapshot or a backup lacks because partitions were unreachable.

import type { MissingPartition } from '../../../../proto/gen/snapshot.js';
import { missingText } from '../../../../src/backup/changes/missing.js';
import { escapeControlCharacters } from '../../../../src/terminal-text.js';
import { fromUtf8, warn } from '../../text.js';

/** Completes a sentence about a snapshot. The result is a byte string. */
export const lacksText = (missing: MissingPartition): string =>
  fromUtf8(escapeControlCharacters(`lacks ${missingText(missing)}, which was unreachable`));

export function warnOfMissing(subject: string, missing: readonly MissingPartition[]): void {
  for (const one of missing) warn(`${subject} ${lacksText(one)}`);
}
