// A diagnosis as text, as JSON and as an exit code.

import { Absence, type DoctorResponse, EventKind, Severity } from '../../../../../proto/gen/diagnostics.js';
import { countText } from '../../../../../src/observability/doctor/wording.js';
import { escapeControlCharacters } from '../../../../../src/terminal-text.js';
import { escapeBytes, fromBytes, toUtf8 } from '../../../text.js';

/** Beyond etcdctl's exit codes, so that a script can tell a problem of the cluster from a failure of the command. */
export const DoctorExit = { warning: 6, critical: 7 } as const;

const INDENT = ' '.repeat(10);
const ENUMS: Readonly<Record<string, Readonly<Record<string, number>>>> = {
  severity: Severity,
  kind: EventKind,
  reason: Absence,
};

const nameIn = (values: Readonly<Record<string, number>>, value: number): string =>
  Object.keys(values).find((name) => values[name] === value) ?? String(value);

const countOf = ({ findings }: DoctorResponse, severity: Severity): number =>
  findings.filter((finding) => finding.severity === severity).length;

export function exitCodeOf(response: DoctorResponse): number {
  if (countOf(response, Severity.CRITICAL) > 0) return DoctorExit.critical;
  return countOf(response, Severity.WARNING) > 0 ? DoctorExit.warning : 0;
}

/** Fills lines of at most `columns` characters, except for longer words. */
function wrapped(label: string, text: string, columns: number): string {
  const lines = [label.padEnd(INDENT.length - 1)];
  for (const word of escapeControlCharacters(text).split(' ')) {
    const line = lines.pop() as string;
    if (line.length >= INDENT.length && line.length + 1 + word.length > columns) lines.push(line, INDENT + word);
    else lines.push(`${line} ${word}`);
  }
  return `${lines.join('\n')}\n`;
}

export function diagnosisText(response: DoctorResponse, columns = Number.POSITIVE_INFINITY): string {
  const { findings, members, membersResponding, failuresTolerated, checks } = response;
  const blocks = findings.map(
    ({ severity, check, summary, cause, action }) =>
      wrapped(nameIn(Severity, severity), `${summary} [${check}]`, columns) +
      wrapped('  Cause:', cause, columns) +
      wrapped('  Action:', action, columns),
  );
  const problems = [
    [countOf(response, Severity.CRITICAL), 'critical problem'],
    [countOf(response, Severity.WARNING), 'warning'],
  ] as const;
  const found = problems.filter(([count]) => count > 0).map(([count, noun]) => countText(count, noun));
  const verdict =
    found.length === 0
      ? `The cluster is healthy: ${countText(checks.length, 'check')} passed.`
      : `Found ${found.join(' and ')}.`;
  const state = `Members checked: ${membersResponding} of ${members}. Member failures tolerated: ${failuresTolerated}.`;
  return [...blocks, `${verdict}\n${state}\n`].join('\n');
}

/** Converts a message for JSON: field names in snake case, IDs in hexadecimal, keys as text and enums by name. */
export function plain(value: unknown, field = ''): unknown {
  if (typeof value === 'bigint') return value.toString(16);
  if (value instanceof Uint8Array) return toUtf8(escapeBytes(fromBytes(value)));
  if (Array.isArray(value)) return value.map((item) => plain(item));
  const names = ENUMS[field];
  if (typeof value === 'number' && names !== undefined) return nameIn(names, value).toLowerCase();
  if (typeof value !== 'object' || value === null) return value;
  const snakeCase = (name: string): string => name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
  return Object.fromEntries(Object.entries(value).map(([name, item]) => [snakeCase(name), plain(item, name)]));
}

export const diagnosisJson = (response: DoctorResponse): unknown =>
  plain({ healthy: exitCodeOf(response) === 0, ...response });
