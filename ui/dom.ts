// DOM helpers and the components that several views share.

type Child = Node | string | number | undefined;
type Attributes = Readonly<Record<string, string | number | undefined | ((event: Event) => void)>>;

const SVG = 'http://www.w3.org/2000/svg';

function fill<T extends Element>(element: T, attributes: Attributes, children: readonly Child[]): T {
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === 'function') element.addEventListener(name, value);
    else if (value !== undefined) element.setAttribute(name, String(value));
  }
  element.append(
    ...children.filter((child) => child !== undefined).map((c) => (typeof c === 'number' ? String(c) : c)),
  );
  return element;
}

export const h = (tag: string, attributes: Attributes = {}, ...children: readonly Child[]): HTMLElement =>
  fill(document.createElement(tag), attributes, children);

export const svg = (tag: string, attributes: Attributes = {}, ...children: readonly Child[]): SVGElement =>
  fill(document.createElementNS(SVG, tag) as SVGElement, attributes, children);

export interface Column {
  readonly name: string;
  readonly isNumber?: boolean;
  /** The column is hidden on narrow screens. */
  readonly isExtra?: boolean;
}

/** Builds a table that scrolls on narrow screens. `label` is its name for screen readers. */
export function table(label: string, columns: readonly Column[], rows: readonly (readonly Child[])[]): HTMLElement {
  const style = ({ isNumber, isExtra }: Column) => {
    const classes = [...(isNumber === true ? ['number'] : []), ...(isExtra === true ? ['extra'] : [])];
    return classes.length === 0 ? {} : { class: classes.join(' ') };
  };
  const head = columns.map((column) => h('th', { scope: 'col', ...style(column) }, column.name));
  const body = rows.map((row) => h('tr', {}, ...row.map((cell, i) => h('td', style(columns[i] as Column), cell))));
  return h(
    'div',
    { class: 'scroll', tabindex: 0, role: 'region', 'aria-label': label },
    h('table', {}, h('thead', {}, h('tr', {}, ...head)), h('tbody', {}, ...body)),
  );
}

/**
 * Replaces the children of `place`. Scroll containers are kept, so that they retain their scroll position and focus.
 */
export function redraw(place: HTMLElement, ...children: readonly Element[]): void {
  for (const [i, child] of children.entries()) {
    const old = place.children[i];
    if (old?.className === 'scroll' && child.className === 'scroll') old.replaceChildren(...child.childNodes);
    else if (old === undefined) place.append(child);
    else old.replaceWith(child);
  }
  while (place.childElementCount > children.length) place.lastElementChild?.remove();
}

/** Size of the palette: eight distinct hues at three lightness levels. */
const COLOURS = 24;
const GOLDEN_ANGLE = 137.5;
/** Palette index of each name. */
const coloured = new Map<string, number>();

function hash(text: string): number {
  let value = 0x811c9dc5;
  for (const char of text) value = Math.imul(value ^ (char.codePointAt(0) as number), 0x01000193);
  return (value ^ (value >>> 15)) >>> 0;
}

/**
 * Assigns colours by hashing, so a name has the same colour on every member's dashboard and after a reload. Collisions
 * are resolved in sorted order, so pass all names that appear together in one call.
 */
export function colour(...names: readonly string[]): void {
  for (const name of [...names].sort()) {
    if (name === '' || coloured.has(name)) continue;
    const taken = new Set(coloured.values());
    let place = hash(name) % COLOURS;
    while (taken.size < COLOURS && taken.has(place)) place = (place + 1) % COLOURS;
    coloured.set(name, place);
  }
}

/** Returns the CSS colour of a name. The empty name (no member) gets the error colour. */
export function colourOf(name: string): string {
  if (name === '') return 'var(--bad)';
  colour(name);
  const place = coloured.get(name) ?? 0;
  return `hsl(${(150 + place * GOLDEN_ANGLE) % 360} 50% ${[42, 55, 66][Math.floor(place / 8) % 3]}%)`;
}

export const dot = (name: string): HTMLElement => h('span', { class: 'dot', style: `background:${colourOf(name)}` });

/** A label preceded by the coloured dot of `key`. */
export const named = (key: string, ...text: readonly Child[]): HTMLElement =>
  h('span', { class: 'named' }, dot(key), ...text);

export const whole = (value: number | string | undefined): string => Number(value ?? 0).toLocaleString('en');

export function bytes(value: number | string | undefined): string {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];
  let size = Number(value ?? 0);
  let unit = 0;
  for (; size >= 1_024 && unit < units.length - 1; unit++) size /= 1_024;
  return `${size >= 100 || unit === 0 ? Math.round(size) : size.toFixed(1)} ${units[unit]}`;
}

/** A form for entering a key prefix, initially `value`. `onSubmit` is called with the prefix on each submit. */
export function prefixForm(label: string, value: string, onSubmit: (prefix: string) => void): HTMLElement {
  const input = h('input', { name: 'prefix', value, 'aria-label': label, placeholder: label, spellcheck: 'false' });
  const submit = (event: Event): void => {
    event.preventDefault();
    onSubmit((input as HTMLInputElement).value);
  };
  return h('form', { submit }, input, h('button', {}, 'Show'));
}
