// Draws the map in the browser and updates it on each takeover.

import type { City, Store, Takeover } from './city.js';

const SVG = 'http://www.w3.org/2000/svg';
const TAKEOVERS_MAX = 60;
const GOLDEN_ANGLE = 137.5;
/** Only about eight hues are easy to distinguish, so further dispatchers get lighter colours. */
const LIGHTNESS = [42, 55, 66];
const FLASH_MS = 1_500;

const element = (id: string): Element => document.getElementById(id) as Element;

let dispatchers: readonly string[] = [];
const shapes = new Map<string, SVGPathElement>();
/** The leader of each cell, or empty if it has none. It survives a reconnect, so missed takeovers can be shown. */
const leaders = new Map<string, string>();

function colourOf(dispatcher: string): string {
  const place = dispatchers.indexOf(dispatcher);
  if (place < 0) return 'var(--line)';
  return `hsl(${(150 + place * GOLDEN_ANGLE) % 360} 50% ${LIGHTNESS[Math.floor(place / 8) % 3]}%)`;
}

/** Creates a list item with the dispatcher's colour and a text. */
function item(dispatcher: string, text: string): HTMLLIElement {
  const dot = document.createElement('span');
  dot.className = 'dot';
  dot.style.background = colourOf(dispatcher);
  const line = document.createElement('li');
  line.append(dot, text);
  return line;
}

function drawLegend(): void {
  const lines = [...dispatchers, ''].flatMap((name) => {
    const count = [...leaders.values()].filter((leader) => leader === name).length;
    return name === '' && count === 0 ? [] : [item(name, `${name || 'nobody'}: ${count}`)];
  });
  element('legend').replaceChildren(...lines);
}

/** Colours a cell, and logs a takeover if its leader has changed. */
function lead({ cell, leader }: Takeover): void {
  const before = leaders.get(cell);
  leaders.set(cell, leader);
  const shape = shapes.get(cell);
  shape?.setAttribute('fill', colourOf(leader));
  shape?.firstElementChild?.replaceChildren(`${cell}: ${leader || 'nobody'}`);
  if (before === undefined || before === leader) return;
  shape?.animate([{ fillOpacity: 0.1 }, { fillOpacity: 1 }], FLASH_MS);
  const list = element('takeovers');
  list.prepend(item(leader, `${cell}: ${before || 'nobody'} → ${leader || 'nobody'}`));
  while (list.childElementCount > TAKEOVERS_MAX) list.lastElementChild?.remove();
}

function draw(city: City): void {
  dispatchers = city.dispatchers;
  const corners = city.cells.flatMap(({ outline }) => outline);
  const xs = corners.map(([x]) => x);
  const ys = corners.map(([, y]) => y);
  const least = (numbers: readonly number[]): number => numbers.reduce((a, b) => Math.min(a, b));
  const most = (numbers: readonly number[]): number => numbers.reduce((a, b) => Math.max(a, b));
  const [left, top] = [least(xs), least(ys)];
  element('map').setAttribute('viewBox', `${left} ${top} ${most(xs) - left} ${most(ys) - top}`);
  shapes.clear();
  for (const { name, outline } of city.cells) {
    const shape = document.createElementNS(SVG, 'path');
    shape.setAttribute('d', `M${outline.map((corner) => corner.join(',')).join('L')}Z`);
    shape.append(document.createElementNS(SVG, 'title'));
    shapes.set(name, shape);
  }
  element('map').replaceChildren(...shapes.values());
  for (const cell of leaders.keys()) if (!shapes.has(cell)) leaders.delete(cell);
  for (const { name, leader } of city.cells) lead({ cell: name, leader });
  drawLegend();
}

/** Draws a table row for each partition that holds keys. */
function drawStore({ before, now }: Store): void {
  const cellsIn = (holdings: Store['now'], partition: number): string =>
    String(holdings.find((holding) => holding.partition === partition)?.cells ?? '–');
  const rows = now.map(({ partition, leader, copies }) => {
    const texts = [
      partition,
      cellsIn(before, partition),
      cellsIn(now, partition),
      leader || 'nobody',
      copies.join(', '),
    ];
    const row = document.createElement('tr');
    for (const text of texts) row.insertCell().textContent = String(text);
    return row;
  });
  element('partitions').replaceChildren(...rows);
  element('store').removeAttribute('hidden');
}

function showStatus(text: string, isBad: boolean): void {
  const state = element('state');
  state.textContent = text;
  state.className = isBad ? 'bad' : '';
}

const stream = new EventSource('/city');
stream.addEventListener('city', ({ data }) => {
  draw(JSON.parse(data));
  showStatus('live', false);
});
stream.addEventListener('takeover', ({ data }) => {
  lead(JSON.parse(data));
  drawLegend();
});
stream.addEventListener('store', ({ data }) => drawStore(JSON.parse(data)));
stream.addEventListener('error', () => showStatus('the demo has ended or is not responding', true));
