// Checks historical reads: they must show every acknowledged write at or below their revision, despite concurrent
// compaction.

import { pair } from '../history/pair.js';
import type { History, Operation } from '../history/types.js';
import { Findings } from './findings.js';
import type { Verdict } from './types.js';

interface Written {
  readonly key: string;
  readonly revision: number;
}

interface Seen {
  readonly at: number;
  /** The revision of each key's last change. */
  readonly shown: Readonly<Record<string, number>>;
}

/**
 * Operations: `write` returns `{key, revision}`; `read` reads all keys and returns `{at, shown}`. Keys are never
 * deleted. Anomalies: `change-missing`, `from-the-future`.
 */
export function checkPast(history: History): Verdict {
  const operations = pair(history).filter(({ type }) => type === 'ok');
  const writes = operations.filter(({ f }) => f === 'write');
  const reads = operations.filter(({ f }) => f === 'read');
  const findings = new Findings();
  for (const read of reads) judge(findings, read, writes);
  return findings.verdict('past', { writes: writes.length, reads: reads.length });
}

function judge(findings: Findings, read: Operation, writes: readonly Operation[]): void {
  const { at, shown } = read.output as unknown as Seen;
  const missing = writes.find((write) => {
    const { key, revision } = write.output as unknown as Written;
    return revision <= at && (shown[key] ?? 0) < revision;
  });
  if (missing !== undefined) {
    const { key, revision } = missing.output as unknown as Written;
    const message = `a read at revision ${at} shows ${key} as of ${shown[key] ?? 'never'}, but it was written at ${revision}`;
    findings.add('change-missing', message, [missing, read]);
  }
  const later = Object.entries(shown).find(([, revision]) => revision > at);
  if (later === undefined) return;
  findings.add('from-the-future', `a read at revision ${at} shows a change of revision ${later[1]}`, [read]);
}
