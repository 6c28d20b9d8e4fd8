// The ring of slots: each partition has an arc in proportion to its slots, in the colour and with the shape of its leader.

import { leaderOf, type Partition, SLOTS } from '../api/partitions.js';
import { num, percent, plural, whole } from '../model/format.js';
import { svg } from './dom.js';
import { colourOf, memberWithId, shapeOf } from './member.js';

const INNER = 68;
const OUTER = 100;
/** Smaller arcs have no room for their label or their leader's shape. */
const LABELLED_SHARE_MIN = 0.03;
const MARKED_SHARE_MIN = 0.018;

/** The point at a share of the way around, clockwise from the top. */
const at = (share: number, radius: number): [x: number, y: number] => [
  Number((Math.sin(2 * Math.PI * share) * radius).toFixed(2)),
  Number((-Math.cos(2 * Math.PI * share) * radius).toFixed(2)),
];

/** Drawn in two halves, because an SVG arc cannot be a whole circle. */
function arc(from: number, to: number): string {
  const half = (from + to) / 2;
  const along = (radius: number, sweep: number, end: number): string =>
    [half, end].map((share) => `A${radius},${radius} 0 0 ${sweep} ${at(share, radius)}`).join('');
  return `M${at(from, OUTER)}${along(OUTER, 1, to)}L${at(to, INNER)}${along(INNER, 0, from)}Z`;
}

export function ring(partitions: readonly Partition[]): SVGElement {
  const owners = partitions.filter(({ slots }) => num(slots) > 0);
  let end = 0;
  const arcs = owners.map((partition) => {
    const share = num(partition.slots) / SLOTS;
    end += share;
    const middle = end - share / 2;
    const leader = memberWithId(leaderOf(partition));
    const title = `Partition ${partition.number}: ${percent(share)} of the slots, ${leader === undefined ? 'no leader' : `led by ${leader.name}`}`;
    const [x, y] = at(middle, OUTER + 22);
    return svg(
      'g',
      { 'data-key': partition.number },
      svg('title', {}, title),
      svg('path', {
        class: 'arc',
        d: arc(end - share, end),
        fill: leader === undefined ? 'var(--bad-ground)' : colourOf(leader),
      }),
      share >= MARKED_SHARE_MIN &&
        svg(
          'g',
          { class: 'mark', transform: `translate(${at(middle, (INNER + OUTER) / 2)})` },
          leader === undefined ? svg('path', { class: 'lost', d: 'M-4-4L4 4M4-4L-4 4' }) : shapeOf(leader),
        ),
      share >= LABELLED_SHARE_MIN && [
        svg('text', { class: 'name', x, y: y - 5 }, partition.number),
        svg('text', { x, y: y + 6 }, percent(share)),
      ],
    );
  });
  const label = `The share of the slots of ${plural(owners.length, 'partition')}. The table has the same data.`;
  return svg(
    'svg',
    { class: 'ring', viewBox: '-145 -140 290 280', role: 'img', 'aria-label': label },
    arcs,
    svg('text', { class: 'total', y: -6 }, plural(owners.length, 'partition')),
    svg('text', { y: 12 }, `${whole(SLOTS)} slots`),
  );
}
