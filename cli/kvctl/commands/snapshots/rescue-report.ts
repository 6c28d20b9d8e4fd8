// Adds what a rescue of damaged data has lost to the report of `snapshot save --data-dir`.

import type { Loss } from '../../../../src/backup/rescue/rescue.js';
import { NO_END } from '../../../../src/mvcc/format/key-range.js';
import { countText, listText } from '../../../../src/observability/doctor/wording.js';
import { KeyText, type Report, type ReportRecord } from '../../output/report.js';
import { quote } from '../../syntax/go-format.js';
import { toBytes, toUtf8 } from '../../text.js';

function lineOf(loss: Loss): string {
  const owner = loss.group === 0 ? 'system group' : `partition ${loss.group}`;
  if (loss.kind === 'other') return `${owner}: may lose ${loss.note}\n`;
  if (loss.kind !== 'range') return `${owner}: ${loss.kind} key ${quote(loss.key)}\n`;
  return `${owner}: may lose other keys from ${quote(loss.key)} to ${loss.end === NO_END ? 'the end' : quote(loss.end)}\n`;
}

const recordOf = (loss: Loss): ReportRecord => [
  ['partition', loss.group],
  ['kind', loss.kind],
  ['key', new KeyText(toBytes(loss.kind === 'other' ? '' : loss.key))],
  ['range_end', new KeyText(toBytes(loss.kind === 'range' ? loss.end.replace(NO_END, '\0') : ''))],
  ['note', loss.kind === 'other' ? loss.note : ''],
];

/** The list can have millions of lines, and the snapshot may be nearly empty. */
function totalsOf(losses: readonly Loss[]): string {
  if (losses.length === 0) return 'No key is lost to the damage.\n';
  const missing = ['lost', 'unconfirmed'].flatMap((kind) => {
    const { length } = losses.filter((loss) => loss.kind === kind);
    return length === 0 ? [] : countText(length, `${kind} key`);
  });
  if (losses.some(({ kind }) => kind === 'range')) missing.push('possibly keys whose names are unknown');
  return missing.length === 0 ? '' : `Missing from the snapshot: ${listText(missing)}.\n`;
}

export const withLosses = (report: Report, losses: readonly Loss[]): Report => ({
  ...report,
  more: [{ title: 'losses', records: losses.map(recordOf) }],
  picture: `${report.picture}${toUtf8(losses.map(lineOf).join(''))}${totalsOf(losses)}`,
});
