// Line charts with one line per member. The pointer selects a time in all charts, and the arrow keys in one.

import uPlot from 'uplot';
import type { History } from '../api/diagnostics.js';
import { type Member, status } from '../api/status.js';
import { clock, num } from '../model/format.js';
import { align, timeGrid } from '../model/series.js';
import { themeEvents } from '../shell/theme.js';
import { h, svg, update } from './dom.js';
import type { Measure } from './measures.js';
import { colourOf, dashOf, memberLabel } from './member.js';

const HEIGHT_PX = 160;
const FONT = '11px system-ui, sans-serif';
const TIME_STEPS_SECONDS = [60, 120, 300, 600, 900, 1_200, 1_800];
/** The newest points may be missing only because a member has not finished its interval. */
const PENDING_POINTS = 2;
const KEY_STEPS: Readonly<Record<string, number>> = {
  ArrowLeft: -1,
  ArrowRight: 1,
  PageUp: -6,
  PageDown: 6,
  Home: -Infinity,
  End: Infinity,
};

export const MINUTES = [5, 15, 60];

/** The shortest time range that shows all samples, so that the lines of a young cluster do not crowd into a corner. */
export function minutesCovering({ samples, endMs }: History): number {
  const startMs = Math.min(endMs, ...[...samples.values()].map(([first]) => num(first?.time_ms ?? endMs)));
  return MINUTES.find((minutes) => endMs - startMs <= minutes * 60_000) ?? 60;
}

/** A canvas cannot resolve CSS variables. */
function resolve(colour: string): string {
  const probe = document.body.appendChild(h('span', { style: `color:${colour}`, hidden: '' }));
  const resolved = getComputedStyle(probe).color;
  probe.remove();
  return resolved;
}

function optionsOf(measure: Measure, members: readonly Member[], width: number): uPlot.Options {
  const axis = {
    stroke: resolve('var(--quiet)'),
    font: FONT,
    grid: { stroke: resolve('var(--grid)'), width: 1 },
    ticks: { show: false },
  };
  const isolated = (plot: uPlot, line: number): number[] => {
    const values = plot.data[line] ?? [];
    return [...values.keys()].filter((i) => values[i] != null && values[i - 1] == null && values[i + 1] == null);
  };
  return {
    width,
    height: HEIGHT_PX,
    padding: [8, 14, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false }, sync: { key: 'charts' } },
    scales: { y: { range: (_plot, _min, max) => [0, max > 0 ? 1.1 * max : 1] } },
    axes: [
      {
        ...axis,
        size: 24,
        space: 44,
        incrs: TIME_STEPS_SECONDS,
        values: (_, times) => times.map((time) => clock(1_000 * time).slice(0, 5)),
      },
      {
        ...axis,
        size: 64,
        space: 28,
        gap: 5,
        values: (_, values) => values.map(measure.format),
        ...(measure.steps && { incrs: [...measure.steps] }),
      },
    ],
    series: [
      {},
      ...members.map((member): uPlot.Series => {
        const stroke = resolve(colourOf(member));
        const dash = dashOf(member).map((length) => length * devicePixelRatio);
        return { stroke, dash, width: 1.75, points: { show: false, filter: isolated, size: 5, fill: stroke } };
      }),
    ],
  };
}

class Chart {
  readonly #measure: Measure;
  readonly #time = h('span', { class: 'quiet' });
  readonly #area: HTMLElement;
  readonly #legend = h('ul', { class: 'legend' });
  #members: readonly Member[] = [];
  #data: uPlot.AlignedData = [[]];
  #plot: uPlot | undefined;
  /** The time that the keyboard selected. uPlot's cursor cannot hold it, because scrolling under a resting pointer moves that. */
  #selected: number | undefined;

  constructor(place: Element, measure: Measure, signal: AbortSignal) {
    this.#measure = measure;
    const label = `${measure.title}. The arrow keys select a time, and the list below gives its values.`;
    this.#area = h('div', {
      class: 'plot',
      tabindex: 0,
      role: 'img',
      'aria-label': label,
      onkeydown: (event) => this.#step(event as KeyboardEvent),
    });
    for (const type of ['blur', 'pointerdown'])
      this.#area.addEventListener(type, () => {
        this.#selected = undefined;
        this.#plot?.setCursor({ left: -1, top: -1 });
      });
    place.replaceChildren(h('figcaption', {}, h('span', {}, measure.title), this.#time), this.#area, this.#legend);
    const resizes = new ResizeObserver(() => this.#plot?.setSize({ width: this.#area.clientWidth, height: HEIGHT_PX }));
    resizes.observe(this.#area);
    themeEvents.addEventListener('change', () => this.#create(), { signal });
    signal.addEventListener('abort', () => {
      resizes.disconnect();
      this.#plot?.destroy();
    });
  }

  show(members: readonly Member[], data: uPlot.AlignedData): void {
    const isSame = members.map(({ id }) => id).join() === this.#members.map(({ id }) => id).join();
    this.#members = members;
    this.#data = data;
    if (isSame && this.#plot !== undefined) this.#plot.setData(data);
    else this.#create();
    this.#showLegend();
  }

  #create(): void {
    this.#plot?.destroy();
    const options = optionsOf(this.#measure, this.#members, this.#area.clientWidth);
    this.#plot = new uPlot({ ...options, hooks: { setCursor: [() => this.#showLegend()] } }, this.#data, this.#area);
  }

  #step(event: KeyboardEvent): void {
    const step = KEY_STEPS[event.key];
    if (step === undefined || this.#plot === undefined) return;
    event.preventDefault();
    const [times] = this.#data;
    const index = Math.max(0, Math.min(times.length - 1, (this.#index() ?? times.length) + step));
    this.#selected = times[index];
    this.#plot.setCursor({ left: this.#plot.valToPos(times[index] ?? 0, 'x'), top: 0 });
    this.#showLegend();
  }

  #index(): number | undefined {
    const index = this.#selected === undefined ? -1 : this.#data[0].indexOf(this.#selected);
    return index >= 0 ? index : (this.#plot?.cursor.idx ?? undefined);
  }

  #showLegend(): void {
    const index = this.#index();
    const [times, ...lines] = this.#data;
    update(this.#time, index === undefined ? 'now' : clock(1_000 * (times[index] ?? 0)));
    // Announce the values that the user selects, but not every refresh.
    this.#legend.ariaLive = index !== undefined && document.activeElement === this.#area ? 'polite' : 'off';
    const items = this.#members.map((member, i) => {
      const values = Array.from(lines[i] ?? []);
      const newest =
        member.state === 'up' ? values.slice(-PENDING_POINTS).findLast((value) => value != null) : undefined;
      const value = index === undefined ? newest : values[index];
      const line = svg('line', {
        x2: 22,
        y1: 2,
        y2: 2,
        stroke: colourOf(member),
        'stroke-width': 2,
        'stroke-dasharray': dashOf(member).join(' '),
      });
      const sample = svg('svg', { class: 'line', viewBox: '0 0 22 4', 'aria-hidden': 'true' }, line);
      return h('li', {}, sample, memberLabel(member), h('b', {}, value == null ? '–' : this.#measure.format(value)));
    });
    update(this.#legend, items);
  }
}

/** The charts of one view. Render their places first, then call `draw`. */
export class Charts {
  readonly #signal: AbortSignal;
  readonly #charts = new Map<Measure, Chart | undefined>();

  constructor(signal: AbortSignal) {
    this.#signal = signal;
  }

  places(...measures: readonly Measure[]): HTMLElement {
    for (const measure of measures) this.#charts.set(measure, this.#charts.get(measure));
    return h(
      'div',
      { class: 'charts' },
      measures.map(({ title }) => h('figure', { class: 'card', 'data-key': title, 'data-external': '' })),
    );
  }

  draw({ samples, endMs, intervalMs }: History, minutes: number): void {
    if (this.#signal.aborted) return;
    const { members } = status();
    const grid = timeGrid(endMs || Date.now(), minutes * 60_000, intervalMs);
    const aligned = members.map(({ id }) => align(grid, samples.get(id) ?? []));
    for (const [measure, known] of this.#charts) {
      const place = document.querySelector(`figure[data-key="${measure.title}"]`) as Element;
      const chart = known ?? new Chart(place, measure, this.#signal);
      this.#charts.set(measure, chart);
      const lines = aligned.map((line) => line.map((sample) => (sample === undefined ? null : measure.of(sample))));
      chart.show(members, [grid.map((timeMs) => timeMs / 1_000), ...lines]);
    }
  }
}
