// Renders the screen of `kvctl top`.

import type { TrafficResponse } from '../../../../../proto/gen/usage.js';
import { escapeControlCharacters } from '../../../../../src/terminal-text.js';
import { formatTable } from '../../../output/format-table.js';
import { quote } from '../../../syntax/go-format.js';
import { toUtf8 } from '../../../text.js';
import type { MemberRow } from './member-rates.js';
import { trafficLines } from './traffic.js';
import { whole, withDecimal } from './usage-text.js';

export interface PartitionRow {
  readonly partition: number;
  readonly leader: string;
  readonly keys: number;
  readonly sizeMb: number;
  /** Log entries applied per second. */
  readonly entries: number;
}

export interface Seen {
  readonly members: readonly MemberRow[];
  readonly partitions: readonly PartitionRow[];
  /** Undefined for etcd, which does not report it. */
  readonly traffic?: TrafficResponse | undefined;
  /** Changes per second, from a watch. Only with --prefixes, and only if there is no `traffic`. */
  readonly prefixes: readonly (readonly [prefix: string, rate: number])[] | undefined;
}

/** Rows of each traffic list that are shown even if no partition fits then. */
const TRAFFIC_ROWS_MIN = 3;
/** Lines besides the members and those rows: titles of the lists, a short table of partitions, and the footer. */
const OTHER_LINES = 13;

const table = (head: readonly string[], rows: readonly (readonly string[])[]): string =>
  formatTable(
    head,
    rows.map((row) => row.map(escapeControlCharacters)),
  ).trimEnd();

/** `rows` is the terminal's height. Partitions that do not fit are omitted, the least busy first. */
export function picture({ members, partitions, traffic, prefixes }: Seen, rows: number, isHex = false): string {
  const parts = [
    table(
      ['member', 'leads', 'cpu %', 'memory MB', 'requests/s', 'changes/s', 'fsync ms', 'watchers', 'leases'],
      members.map((m) =>
        m.up
          ? [
              m.member,
              whole(m.leads),
              withDecimal(m.cpuPercent),
              whole(m.memoryMb),
              whole(m.requests),
              whole(m.changes),
              withDecimal(m.fsyncMs),
              whole(m.watchers),
              whole(m.leases),
            ]
          : [m.member, 'no response', ...Array<string>(7).fill('')],
      ),
    ),
  ];
  const linesUsed = (): number => parts.join('\n').split('\n').length;
  if (traffic !== undefined) {
    const rowsMax = Math.max(TRAFFIC_ROWS_MIN, Math.floor((rows - linesUsed() - OTHER_LINES) / 3));
    parts.push(...trafficLines(traffic, rowsMax, isHex));
  }
  if (prefixes !== undefined) {
    const shown = prefixes.map(([prefix, rate]) => [toUtf8(quote(prefix)), withDecimal(rate)]);
    parts.push(table(['prefix', 'changes/s'], shown.length > 0 ? shown : [['(none changed)', '']]));
  }
  if (partitions.length > 0) {
    const rowsLeft = Math.max(0, rows - linesUsed() - 6);
    const busiest = [...partitions]
      .sort((a, b) => b.entries - a.entries || a.partition - b.partition)
      .slice(0, rowsLeft);
    const shown = busiest.map((p) => [
      `${p.partition}`,
      p.leader,
      whole(p.keys),
      withDecimal(p.sizeMb),
      withDecimal(p.entries),
    ]);
    if (shown.length > 0) parts.push(table(['partition', 'leader', 'keys', 'size MB', 'entries/s'], shown));
    const hidden = partitions.length - busiest.length;
    if (hidden > 0) parts.push(`${hidden} less busy partitions are hidden`);
  }
  return parts.join('\n');
}
