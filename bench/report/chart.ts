// Draws throughput and p99 latency as an SVG bar chart.

import { formatNumber, type Measurement, OURS, PEER } from '../measure/result-table.js';
import { gapRow } from '../rows/failover.js';
import { type Comparison, figuresOf, headlineRows, mainResults, type RowOutcomes } from './results.js';

const WIDTH = 880;
const TOP = 76;
const ROW_HEIGHT = 44;
const BAR_HEIGHT = 14;
const BAR_WIDTH_MAX = 210;
const MARGIN = 20;

const PANELS = [
  { x: 310, title: 'Operations per second', hint: 'more is better', of: (m: Measurement) => m.perSecond },
  { x: 600, title: 'p99 latency in ms', hint: 'less is better', of: (m: Measurement) => m.p99Ms },
] as const;

// The chart has its own background, so it stays readable where the page's theme differs from the system's.
const STYLE = `
text { font: 13px system-ui, sans-serif; fill: #1f2328; }
.background { fill: #ffffff; stroke: #d1d9e0; }
.heading { font-weight: 600; }
.muted { font-size: 12px; fill: #59636e; }
.hexkeep { fill: #0969da; }
.etcd { fill: #8c959f; }
@media (prefers-color-scheme: dark) {
  text { fill: #f0f6fc; }
  .background { fill: #0d1117; stroke: #3d444d; }
  .muted { fill: #9198a1; }
  .hexkeep { fill: #4493f8; }
  .etcd { fill: #656c76; }
}`;

const escaped = (content: string): string => content.replaceAll('&', '&amp;').replaceAll('<', '&lt;');
export const text = (x: number, y: number, content: string, style?: string): string =>
  `<text x="${x}" y="${y}"${style === undefined ? '' : ` class="${style}"`}>${escaped(content)}</text>`;
const bar = (x: number, y: number, width: number, server: string): string =>
  `<rect x="${x}" y="${y}" width="${width}" height="${BAR_HEIGHT}" rx="2" class="${server}"/>`;

/** A whole image, with its background. `style` adds CSS rules. */
export const svg = (title: string, height: number, shapes: readonly string[], style = ''): string =>
  [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${WIDTH}" height="${height}" viewBox="0 0 ${WIDTH} ${height}" role="img">`,
    `<title>${title}</title>`,
    `<style>${STYLE}${style}\n</style>`,
    `<rect x="0.5" y="0.5" width="${WIDTH - 1}" height="${height - 1}" rx="6" class="background"/>`,
    ...shapes,
    '</svg>\n',
  ].join('\n');

/** The rows differ by orders of magnitude, so each pair of bars has its own scale, which starts at zero. */
function bars({ outcomes }: RowOutcomes, y: number, panel: (typeof PANELS)[number]): string[] {
  const values = [OURS, PEER].map((server) => {
    const figures = figuresOf(outcomes, server);
    return { server, value: figures && panel.of(figures) };
  });
  const largest = Math.max(...values.map(({ value }) => value ?? 0));
  return values.flatMap(({ server, value }, i) => {
    const top = y + i * (BAR_HEIGHT + 2);
    if (value === undefined) return [text(panel.x, top + 11, 'failed', 'muted')];
    const width = Math.max(1, Math.round((value / largest) * BAR_WIDTH_MAX));
    return [bar(panel.x, top, width, server), text(panel.x + width + 6, top + 11, formatNumber(value), 'muted')];
  });
}

export function chart(comparison: Comparison): string {
  // The failover has no throughput, and its p99 is an outage.
  const rows = headlineRows(comparison).filter(({ name }) => name !== gapRow.name);
  const height = TOP + rows.length * ROW_HEIGHT + 28;
  return svg('Throughput and p99 latency of Hexkeep and etcd', height, [
    bar(MARGIN, 22, BAR_HEIGHT, OURS),
    text(MARGIN + 20, 34, 'Hexkeep'),
    bar(MARGIN + 100, 22, BAR_HEIGHT, PEER),
    text(MARGIN + 120, 34, `etcd ${[...new Set(mainResults(comparison).map(({ etcd }) => etcd))].join(', ')}`),
    ...PANELS.flatMap(({ x, title, hint }) => [text(x, 34, title, 'heading'), text(x, 52, hint, 'muted')]),
    ...rows.flatMap((row, i) => {
      const y = TOP + i * ROW_HEIGHT;
      return [text(MARGIN, y + 19, row.title), ...PANELS.flatMap((panel) => bars(row, y, panel))];
    }),
    text(MARGIN, height - 14, 'Three members on one machine. Each pair of bars has its own scale.', 'muted'),
  ]);
}
