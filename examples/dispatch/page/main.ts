// Draws the map in the browser and updates it on each event.

import type { City, FaultNote, Offer, Point, Store, Takeover, Traffic } from './city.js';

const SVG = 'http://www.w3.org/2000/svg';
const LINES_MAX = 60;
/** Only about eight hues are easy to distinguish, so further dispatchers get lighter colours. */
const HUES = [145, 285, 28, 215, 350, 62, 185, 318];
const LIGHTNESS = [42, 55, 66];
const FLASH_MS = 1_500;
/** How long the duration of a takeover stays on its cell. */
const DURATION_SHOWN_MS = 4_000;
/** The size of the text on a cell and of a caption, as fractions of the cell's and the map's width. */
const [CELL_TEXT, CAPTION_TEXT] = [0.22, 0.022];
/** The radius of an offer's countdown, as a fraction of the map's width. */
const COUNTDOWN_RADIUS = 0.016;
/** Takeovers between the same two dispatchers share a line if they follow each other within this time. */
const SAME_LINE_MS = 1_000;

const element = (id: string): Element => document.getElementById(id) as Element;

let dispatchers: readonly string[] = [];
let countdownRadius = 0;
const shapes = new Map<string, SVGPathElement>();
/** The leader of each cell, or empty if it has none. */
const leaders = new Map<string, string>();
/** The most recent leader of each cell. It survives a reconnect, so missed takeovers can be shown. */
const lastLeaders = new Map<string, string>();
/** The latest line for each pair of dispatchers and reason. */
const takeoverLines = new Map<string, { line: HTMLLIElement; cells: number; longestMs: number; atMs: number }>();

function colourOf(dispatcher: string): string {
  const place = dispatchers.indexOf(dispatcher);
  if (place < 0) return 'var(--line)';
  return `hsl(${HUES[place % HUES.length]} 50% ${LIGHTNESS[Math.floor(place / HUES.length) % LIGHTNESS.length]}%)`;
}

/** Creates a list item with a coloured dot and a text. */
function item(colour: string, text: string): HTMLLIElement {
  const dot = document.createElement('span');
  dot.className = 'dot';
  dot.style.background = colour;
  const line = document.createElement('li');
  line.append(dot, text);
  return line;
}

function drawLegend(): void {
  const lines = [...dispatchers, ''].flatMap((name) => {
    const count = [...leaders.values()].filter((leader) => leader === name).length;
    return name === '' && count === 0 ? [] : [item(colourOf(name), `${name || 'nobody'}: ${count}`)];
  });
  element('legend').replaceChildren(...lines);
}

function log(list: string, line: HTMLLIElement): void {
  element(list).prepend(line);
  while (element(list).childElementCount > LINES_MAX) element(list).lastElementChild?.remove();
}

function label(text: string, [x, y]: Point, size: number): SVGTextElement {
  const node = document.createElementNS(SVG, 'text');
  for (const [name, value] of Object.entries({ x, y, 'font-size': size })) node.setAttribute(name, String(value));
  node.textContent = text;
  return node;
}

const durationOf = (ms: number): string => (ms < 1_000 ? `${ms.toFixed(0)} ms` : `${(ms / 1_000).toFixed(1)} s`);

function showDuration(shape: SVGPathElement, ms: number): void {
  const { x, y, width, height } = shape.getBBox();
  const text = label(durationOf(ms), [x + width / 2, y + height / 2], width * CELL_TEXT);
  element('durations').append(text);
  setTimeout(() => text.remove(), DURATION_SHOWN_MS);
}

function logTakeover(from: string, to: string, cause: Takeover['cause']): void {
  const [key, atMs] = [JSON.stringify([from, to, cause?.reason]), performance.now()];
  const latest = takeoverLines.get(key);
  const earlier = latest !== undefined && atMs - latest.atMs < SAME_LINE_MS ? latest : undefined;
  const [cells, longestMs] = [(earlier?.cells ?? 0) + 1, Math.max(earlier?.longestMs ?? 0, cause?.tookMs ?? 0)];
  const took = cause?.tookMs === undefined ? '' : ` in ${durationOf(longestMs)} (${cause.reason})`;
  const line = item(colourOf(to), `${from} → ${to}${cells > 1 ? `: ${cells} cells` : ''}${took}`);
  if (earlier === undefined) log('takeovers', line);
  else earlier.line.replaceWith(line);
  takeoverLines.set(key, { line, cells, longestMs, atMs });
}

/** Colours a cell, and logs a takeover if it has a new leader. */
function lead({ cell, leader, cause }: Takeover): void {
  const [shape, before] = [shapes.get(cell), lastLeaders.get(cell)];
  if (shape === undefined) return;
  leaders.set(cell, leader);
  shape.setAttribute('fill', colourOf(leader));
  shape.classList.toggle('down', cause !== undefined && cause.tookMs === undefined);
  shape.firstElementChild?.replaceChildren(`${cell}: ${leader || 'nobody'}`);
  if (leader === '') return;
  lastLeaders.set(cell, leader);
  if (before === undefined || (before === leader && cause?.tookMs === undefined)) return;
  shape.animate([{ fillOpacity: 0.1 }, { fillOpacity: 1 }], FLASH_MS);
  logTakeover(before, leader, cause);
  if (cause?.tookMs !== undefined) showDuration(shape, cause.tookMs);
}

function drawFault({ seconds, text }: FaultNote): void {
  const line = document.createElement('li');
  line.textContent = `${seconds.toFixed(0)} s: ${text}`;
  log('faults', line);
}

/** An arc around the pickup, which starts at the top and shrinks with the time that is left. */
function countdownOf({ pickup: [x, y], left }: Offer): string {
  const radius = countdownRadius;
  const arcTo = (turns: number): string => {
    const angle = 2 * Math.PI * turns;
    return `A${radius},${radius} 0 0 1 ${Math.round(x + radius * Math.sin(angle))},${Math.round(y - radius * Math.cos(angle))}`;
  };
  // It has two parts, because a single arc cannot be a full circle.
  return `M${x},${y - radius}${arcTo(left / 2)}${arcTo(left)}`;
}

/** Each kind of marker is one path, in which a line of length zero with round ends is a dot. */
function drawTraffic({ free, silent, busy, waiting, offers, offline, expired, cancelled, billed }: Traffic): void {
  const dots = (points: readonly Point[]): string => points.map((point) => `M${point}h0`).join('');
  element('free').setAttribute('d', dots(free));
  element('silent').setAttribute('d', dots(silent));
  element('busy').setAttribute('d', dots(busy.map(([at]) => at)));
  element('waiting').setAttribute('d', dots(waiting));
  element('routes').setAttribute('d', busy.map(([at, destination]) => `M${at}L${destination}`).join(''));
  element('offers').setAttribute('d', offers.map(({ driver, pickup }) => `M${driver}L${pickup}`).join(''));
  element('countdowns').setAttribute('d', offers.map(countdownOf).join(''));
  const openOffers = item('none', `open offers: ${offers.length}`);
  openOffers.firstElementChild?.classList.add('ring');
  const totals = `offline: ${offline} · offers expired: ${expired} · rides cancelled: ${cancelled} · rides billed: ${billed}`;
  element('traffic').replaceChildren(
    item('#fff', `free drivers: ${free.length}`),
    item('var(--silent)', `silent: ${silent.length}`),
    item('var(--text)', `on a ride: ${busy.length}`),
    item('var(--waiting)', `riders waiting: ${waiting.length}`),
    openOffers,
    Object.assign(document.createElement('li'), { textContent: totals }),
  );
}

function draw(city: City): void {
  dispatchers = city.dispatchers;
  const corners = city.cells.flatMap(({ outline }) => outline);
  const xs = corners.map(([x]) => x);
  const ys = corners.map(([, y]) => y);
  const least = (numbers: readonly number[]): number => numbers.reduce((a, b) => Math.min(a, b));
  const most = (numbers: readonly number[]): number => numbers.reduce((a, b) => Math.max(a, b));
  const [left, top] = [least(xs), least(ys)];
  const width = most(xs) - left;
  countdownRadius = Math.round(width * COUNTDOWN_RADIUS);
  const size = width * CAPTION_TEXT;
  element('map').setAttribute('viewBox', `${left} ${top - 2 * size} ${width} ${most(ys) - top + 2 * size}`);
  element('captions').replaceChildren(...city.captions.map(({ text, x }) => label(text, [x, top - size], size)));
  // The latest faults follow this event.
  element('faults').replaceChildren();
  shapes.clear();
  for (const { name, outline } of city.cells) {
    const shape = document.createElementNS(SVG, 'path');
    shape.setAttribute('d', `M${outline.map((corner) => corner.join(',')).join('L')}Z`);
    shape.append(document.createElementNS(SVG, 'title'));
    shapes.set(name, shape);
  }
  element('cells').replaceChildren(...shapes.values());
  leaders.clear();
  for (const { name, leader, isDown } of city.cells) {
    lead({ cell: name, leader });
    shapes.get(name)?.classList.toggle('down', isDown);
  }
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
stream.addEventListener('fault', ({ data }) => drawFault(JSON.parse(data)));
stream.addEventListener('traffic', ({ data }) => drawTraffic(JSON.parse(data)));
stream.addEventListener('store', ({ data }) => drawStore(JSON.parse(data)));
stream.addEventListener('error', () => showStatus('the demo has ended or is not responding', true));
