// Draws the ring of partitions for a terminal, beside a matrix of which members hold which replicas.

import type { PartitionRingResponse, RingPartition } from '../../../../proto/gen/hexkeep.js';
import { escapeControlCharacters } from '../../../../src/terminal-text.js';

const WIDTH = 33;
const HEIGHT = 15;
/** With more partitions than this the circle is unreadable, and is omitted. */
const DRAWN_MAX = 48;
const FULL = 2 ** 32;

/** Symbols of the matrix, for a member's role in a partition. */
const LEADS = '◆';
const VOTES = '●';
const JOINS = '+';
const LEAVES = '−';
const NO_REPLICA = '·';

export function ringPicture(ring: PartitionRingResponse): string {
  // Hide the empty partitions (those without hash slots) that a cluster reserves for future splits.
  const filled = ring.partitions.filter(({ slots }) => slots > 0);
  const partitions = filled.length === 0 ? ring.partitions : filled;
  const empty = ring.partitions.length - partitions.length;
  const beside = matrix({ ...ring, partitions });
  const circle = partitions.length <= DRAWN_MAX ? drawCircle(partitions) : [];
  const lines = Math.max(circle.length, beside.length);
  const joined = Array.from({ length: lines }, (_, i) =>
    circle.length === 0 ? (beside[i] ?? '') : `${(circle[i] ?? '').padEnd(WIDTH + 3)}${beside[i] ?? ''}`.trimEnd(),
  );
  const voters = Math.min(ring.replicationFactor, ring.members.length);
  const factor = voters === 0 ? 'every member votes' : `${voters} ${voters === 1 ? 'votes' : 'vote'}`;
  const members = ring.members.length === 1 ? '1 member' : `${ring.members.length} members`;
  const count = partitions.length === 1 ? '1 partition, in which' : `${partitions.length} partitions, in each of which`;
  const rest = empty === 0 ? '' : `; ${empty} more ${empty === 1 ? 'owns' : 'own'} no keys`;
  const heading = `${count} ${factor}, on ${members}${rest}`;
  const legend = `${LEADS} leads  ${VOTES} votes  ${JOINS} will vote  ${LEAVES} is leaving  ${NO_REPLICA} no replica`;
  return `${heading}\n\n${joined.join('\n')}\n\n${legend}\n`;
}

function drawCircle(partitions: readonly RingPartition[]): string[] {
  const grid = Array.from({ length: HEIGHT }, () => Array.from({ length: WIDTH }, () => ' '));
  const put = (turn: number, text: string): void => {
    // Positions run clockwise from the top. The grid is about twice as wide as high, because characters are twice as
    // high as wide.
    const angle = turn * 2 * Math.PI;
    const x = Math.round((WIDTH - 3) / 2 + ((WIDTH - 3) / 2) * Math.sin(angle));
    const y = Math.round((HEIGHT - 1) / 2 - ((HEIGHT - 1) / 2) * Math.cos(angle));
    [...text].forEach((c, i) => {
      const row = grid[y];
      if (row !== undefined && x + i < WIDTH) row[x + i] = c;
    });
  };
  for (let i = 0; i < 96; i++) put(i / 96, '.');
  for (const { position, number } of partitions) put(position / FULL, String(number));
  return grid.map((row) => row.join('').trimEnd());
}

function matrix({ members, partitions }: PartitionRingResponse): string[] {
  const names = members.map((m) =>
    m.name === '' ? m.memberId.toString(16).slice(0, 6) : escapeControlCharacters(m.name),
  );
  const widths = names.map((name) => Math.max([...name].length, 2));
  const row = (first: string, cells: readonly string[]): string =>
    `${first.padEnd(10)} ${cells.map((cell, i) => cell.padEnd(widths[i] as number)).join('  ')}`.trimEnd();
  const lines = [row('partition', names)];
  for (const p of partitions) {
    const cells = members.map(({ memberId }) => mark(p, memberId));
    lines.push(row(String(p.number), cells));
  }
  lines.push(
    row(
      'votes in',
      members.map((m) => String(m.replicas)),
    ),
  );
  lines.push(
    row(
      'leads',
      members.map((m) => String(m.leads)),
    ),
  );
  if (members.some((m) => m.zone !== ''))
    lines.push(
      row(
        'zone',
        members.map((m) => escapeControlCharacters(m.zone)),
      ),
    );
  if (members.some((m) => m.down))
    lines.push(
      row(
        '',
        members.map((m) => (m.down ? 'down' : '')),
      ),
    );
  return lines;
}

function mark(p: RingPartition, id: bigint): string {
  const stays = p.target.includes(id) && p.wanted.includes(id);
  if (!p.voters.includes(id)) return p.target.includes(id) || p.wanted.includes(id) ? JOINS : NO_REPLICA;
  if (!stays) return LEAVES;
  return p.leaderMemberId === id ? LEADS : VOTES;
}
