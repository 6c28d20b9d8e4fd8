// Draws throughput over the number of members as an SVG line chart.

import { formatNumber, OURS, PEER } from '../measure/result-table.js';
import { type Point, select } from './results.js';
import { svg, text } from './svg.js';
import { serversOf, sizesOf } from './tables.js';

const HEIGHT = 440;
const [TOP, BOTTOM] = [106, 356];
const PLOT_WIDTH = 330;
const LINE_HEIGHT = 13;
const TICKS_MAX = 6;

const PANELS = [
  { left: 56, row: 'put', title: 'Puts' },
  { left: 490, row: 'get', title: 'Linearizable gets' },
] as const;
type Panel = (typeof PANELS)[number];

const STYLE = `
.grid { stroke: #8c959f; opacity: 0.3; }
.end { text-anchor: end; }
.middle { text-anchor: middle; }
.library { color: #2da44e; }
.stock { color: #2f81f7; }
.peer { color: #8c959f; }
g path, g polyline { fill: none; stroke: currentColor; }
g polyline { stroke-width: 2; }
g circle, g text { fill: currentColor; }
.quota polyline { stroke-dasharray: 5 4; }`;

interface Line {
  readonly label: string;
  readonly style: string;
  readonly points: readonly Point[];
}

function linesOf(all: readonly Point[], { row }: Panel): Line[] {
  const etcd = serversOf(all).findLast((server) => server.startsWith(PEER)) ?? PEER;
  const [emulated, quotas] = [select(all, { part: 'emulated', server: OURS }), select(all, { part: 'quotas', row })];
  return [
    {
      label: 'Hexkeep with its library, emulated',
      style: 'library',
      points: select(emulated, { row: `${row}-library` }),
    },
    { label: 'Hexkeep with a stock client, emulated', style: 'stock', points: select(emulated, { row }) },
    {
      label: 'Hexkeep with a stock client, CPU quotas',
      style: 'stock quota',
      points: select(quotas, { server: OURS }),
    },
    { label: `${etcd}, CPU quotas`, style: 'peer quota', points: select(quotas, { server: etcd }) },
  ];
}

/** Round values from zero to at least `most`. */
function ticksUpTo(most: number): number[] {
  const power = 10 ** Math.floor(Math.log10(most / TICKS_MAX));
  const step = power * ([1, 2, 5].find((factor) => factor * power * TICKS_MAX >= most) ?? 10);
  return Array.from({ length: Math.ceil(most / step) + 1 }, (_, i) => i * step);
}

function plot(all: readonly Point[], panel: Panel): string[] {
  const { left, title } = panel;
  const lines = linesOf(all, panel).filter(({ points }) => points.length > 0);
  const shown = lines.flatMap(({ points }) => points);
  const sizes = sizesOf(shown);
  const ticks = ticksUpTo(Math.max(1_000, ...shown.flatMap(({ values }) => values)));
  const [fewest, most] = [Math.min(...sizes) - 0.5, Math.max(...sizes)];
  const x = (members: number): number => Math.round(left + (PLOT_WIDTH * (members - fewest)) / (most - fewest));
  const y = (value: number): number => Math.round(BOTTOM - ((BOTTOM - TOP) * value) / Math.max(...ticks));
  const lastOf = ({ points }: Line): Point => points.at(-1) as Point;
  const marker = ({ members, value, values }: Point): string =>
    `<circle cx="${x(members)}" cy="${y(value)}" r="3"/><path d="M${x(members)} ${y(Math.min(...values))}V${y(Math.max(...values))}"/>`;
  let labelY = 0;
  const draw = (line: Line): string => {
    const { members, value } = lastOf(line);
    // The lines are drawn from the top, and a label moves down if it would overlap the previous one.
    labelY = Math.max(labelY + LINE_HEIGHT, y(value) + 4);
    const corners = line.points.map((point) => `${x(point.members)},${y(point.value)}`).join(' ');
    const label = text(x(members) + 8, labelY, formatNumber(value / 1_000));
    return `<g class="${line.style}"><polyline points="${corners}"/>${line.points.map(marker).join('')}${label}</g>`;
  };
  return [
    text(left, TOP - 16, `${title}, thousands per second`, 'heading'),
    ...ticks.map(
      (tick) =>
        `<path d="M${left} ${y(tick)}h${PLOT_WIDTH}" class="grid"/>${text(left - 8, y(tick) + 4, String(tick / 1_000), 'muted end')}`,
    ),
    ...sizes.map((members) => text(x(members), BOTTOM + 18, String(members), 'muted middle')),
    text(left + PLOT_WIDTH / 2, BOTTOM + 36, 'members', 'muted middle'),
    ...lines.sort((a, b) => lastOf(b).value - lastOf(a).value).map(draw),
  ];
}

export function scaleOutChart(points: readonly Point[]): string {
  const legend = linesOf(points, PANELS[0]).map(({ label, style }, i) => {
    const [x, y] = [PANELS[i < 2 ? 0 : 1].left, 26 + 22 * (i % 2)];
    return `<g class="${style}"><polyline points="${x},${y} ${x + 24},${y}"/></g>${text(x + 32, y + 4, label)}`;
  });
  const caption =
    'The machines are emulated on one host, and rates are converted to one core per member. Compare etcd with the dashed blue line.';
  const shapes = [
    ...legend,
    ...PANELS.flatMap((panel) => plot(points, panel)),
    text(20, HEIGHT - 16, caption, 'muted'),
  ];
  return svg('Throughput of Hexkeep and etcd over the number of members', HEIGHT, shapes, STYLE);
}
