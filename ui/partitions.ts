// The Partitions view: replica placement and leaders, as a ring diagram and a table.

import { call, type Partition, type Ring, type RingPartition, type Routing } from './api.js';
import { bytes, colour, colourOf, h, named, redraw, svg, table, whole } from './dom.js';
import { latest, partitionsOf } from './read.js';
import { fetchStatus, lastStatus } from './standing.js';
import { pause, type View } from './view.js';

const EVERY_MS = 1_500;
const RADIUS = 100;
const CIRCLE = 2 ** 32;

/** Draws each partition at its hash position on the ring, with one dot per replica extending outwards. */
function picture(partitions: readonly RingPartition[], nameOf: (id: string) => string): SVGElement {
  const at = (angle: number, radius: number): [number, number] => [Math.sin(angle) * radius, -Math.cos(angle) * radius];
  const marks = partitions.flatMap((partition) => {
    const angle = (2 * Math.PI * (partition.position ?? 0)) / CIRCLE;
    const leader = partition.leader_member_id ?? '';
    const replicas = [leader, ...(partition.voters ?? []).filter((id) => id !== leader)].map((id, i) => {
      const [cx, cy] = at(angle, RADIUS + 12 * i);
      const look =
        i === 0 ? { r: 6, fill: colourOf(id) } : { r: 4, fill: 'none', stroke: colourOf(id), 'stroke-width': 2 };
      return svg('circle', { cx, cy, ...look }, svg('title', {}, `${nameOf(id)}${i === 0 ? ' leads' : ' follows'}`));
    });
    const [x, y] = at(angle, RADIUS - 15);
    return [...replicas, svg('text', { x, y }, partition.number)];
  });
  const label = `The ring with ${partitions.length} partitions; the table below has the same data`;
  const circle = svg('circle', { r: RADIUS, fill: 'none', stroke: 'var(--line)' });
  return svg(
    'svg',
    { class: 'ring', viewBox: '-160 -150 320 300', role: 'img', 'aria-label': label },
    circle,
    ...marks,
  );
}

async function show(place: HTMLElement, signal: AbortSignal): Promise<void> {
  const ringNow = latest<Ring>('hexkeep/partitions/ring', {});
  const routingNow = latest<Routing>('hexkeep/routing/list', {});
  await fetchStatus();
  for (;;) {
    const [ring, routing, { partitions: all = [] }] = await Promise.all([
      ringNow(),
      routingNow(),
      call<{ partitions?: readonly Partition[] }>('hexkeep/partitions/list'),
    ]);
    const { members } = lastStatus();
    colour(...members.map(({ id }) => id));
    const names = new Map(members.map(({ id, name }) => [id, name]));
    const nameOf = (id = '0'): string => names.get(id) ?? (id === '0' ? 'none' : BigInt(id).toString(16));
    const figures = new Map(all.map((partition) => [partition.number ?? 0, partition]));
    const partitions = [...partitionsOf(ring, all)].sort((a, b) => a.number - b.number);
    const others = (ring.partitions?.length ?? partitions.length) - partitions.length;
    redraw(
      place,
      // Ring positions come from the system group's leader, so they may be unavailable.
      ...(partitions.some(({ position }) => position !== undefined) ? [picture(partitions, nameOf)] : []),
      h('p', {}, ...members.map(({ id, name }) => named(id, name, ' '))),
      table(
        'Partitions',
        [
          { name: 'Partition', isNumber: true },
          { name: 'Leader' },
          { name: 'Voters', isExtra: true },
          { name: 'Keys', isNumber: true },
          { name: 'Data', isNumber: true },
          { name: 'Revision', isNumber: true, isExtra: true },
        ],
        partitions.map(({ number, leader_member_id: leader, voters = [] }) => [
          number,
          leader === undefined ? h('span', { class: 'bad' }, 'none') : named(leader, nameOf(leader)),
          voters.map(nameOf).join(', '),
          whole(figures.get(number)?.keys),
          bytes(figures.get(number)?.size_bytes),
          whole(figures.get(number)?.revision),
        ]),
      ),
      ...(routing.pending === true
        ? [h('p', {}, `Keys are moving between partitions: ${whole(routing.keys_moved)} so far.`)]
        : []),
      ...(others > 0
        ? [h('p', {}, `${others} more ${others === 1 ? 'partition owns' : 'partitions own'} no keys.`)]
        : []),
    );
    await pause(EVERY_MS, signal);
  }
}

export const partitions: View = { name: 'partitions', title: 'Partitions', show };
