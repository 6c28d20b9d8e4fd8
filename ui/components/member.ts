// How a member looks everywhere: a colour, a shape and a line pattern beside its name, and a mark while it is down.

import type { AbsentMember } from '../api/diagnostics.js';
import { type Member, status } from '../api/status.js';
import { hexId } from '../model/format.js';
import { type Child, h, svg } from './dom.js';
import { badge, footnote } from './widgets.js';

/** style.css defines this many colours. The number of shapes is coprime to it, so 42 members all look different. */
const COLOURS = 7;
const SHAPES = [
  'M0-5A5 5 0 1 1 0 5A5 5 0 1 1 0-5Z',
  'M-4.5-4.5H4.5V4.5H-4.5Z',
  'M0-5.5L5.8 4.8H-5.8Z',
  'M0-6L6 0L0 6L-6 0Z',
  'M0 5.5L5.8-4.8H-5.8Z',
  'M-2-5.5H2V-2H5.5V2H2V5.5H-2V2H-5.5V-2H-2Z',
] as const;
const DASHES: readonly number[][] = [[], [7, 3], [2, 3], [10, 3, 2, 3], [4, 6], [14, 4]];

export const colourOf = ({ index }: Member): string => `var(--member${index % COLOURS})`;
export const dashOf = ({ index }: Member): number[] => DASHES[index % DASHES.length] ?? [];

/** The member's shape around the origin, about 12 units wide. It is hollow while the member is down. */
export const shapeOf = (member: Member): SVGElement =>
  svg('path', {
    d: SHAPES[member.index % SHAPES.length],
    fill: member.state === 'up' ? colourOf(member) : 'none',
    stroke: member.state === 'up' ? undefined : colourOf(member),
    'stroke-width': 1.5,
  });

export const memberWithId = (id: string | undefined): Member | undefined =>
  status().members.find((member) => member.id === id);

export const memberLabel = (member: Member): HTMLElement =>
  h(
    'span',
    { class: `member ${member.state === 'down' ? 'down' : ''}` },
    svg('svg', { viewBox: '-7 -7 14 14', 'aria-hidden': 'true' }, shapeOf(member)),
    h('bdi', {}, member.name),
    member.state !== 'up' && [' ', badge(member.state === 'down' ? 'bad' : 'plain', member.state)],
  );

/** A removed member is shown by its ID or name alone. */
export function labelOfId(id: string): Child {
  const member = memberWithId(id);
  return member === undefined ? h('code', { class: 'id' }, hexId(id)) : memberLabel(member);
}

export function labelOfName(name = ''): Child {
  const member = status().members.find((one) => one.name === name);
  return member === undefined ? name : memberLabel(member);
}

export const memberList = (labels: readonly Child[]): HTMLElement => h('span', { class: 'members' }, labels);

/** Names the members whose data a view lacks. */
export function absentNote(absent: readonly AbsentMember[] = []): Child {
  const labels = absent.map(({ member_id, reason, error }) => [
    labelOfId(member_id),
    reason === 'FAILED' && ` (${error})`,
    ' ',
  ]);
  return labels.length > 0 && footnote('No data from ', labels);
}
