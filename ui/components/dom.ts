// Builds elements, and updates the page in place. Strings always become text nodes, never markup.

export type Child = Node | string | number | undefined | false | readonly Child[];
type Handler = (event: Event) => void;
type Attributes = Readonly<Record<string, string | number | undefined | Handler>>;

const SVG = 'http://www.w3.org/2000/svg';
/** Handlers are set as properties rather than added as listeners, so that `update` can replace them. */
const HANDLERS = ['onclick', 'onsubmit', 'onkeydown'] as const;

function nodesOf(child: Child): Node[] {
  if (child === undefined || child === false || child === '') return [];
  if (child instanceof Node) return [child];
  return typeof child === 'object' ? child.flatMap(nodesOf) : [document.createTextNode(String(child))];
}

function fill<T extends Element>(element: T, attributes: Attributes, children: Child): T {
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === 'function') Object.assign(element, { [name]: value });
    else if (value !== undefined) element.setAttribute(name, String(value));
  }
  for (const node of nodesOf(children)) element.append(node);
  return element;
}

export const h = <Tag extends keyof HTMLElementTagNameMap>(
  tag: Tag,
  attributes: Attributes = {},
  ...children: readonly Child[]
): HTMLElementTagNameMap[Tag] => fill(document.createElement(tag), attributes, children);

export const svg = (tag: string, attributes: Attributes = {}, ...children: readonly Child[]): SVGElement =>
  fill(document.createElementNS(SVG, tag), attributes, children);

export const element = (selector: string): HTMLElement => document.querySelector(selector) as HTMLElement;

/** Nodes with the same identity are updated in place, in order. `data-key` distinguishes the rows of a list. */
const identityOf = (node: Node): string =>
  node instanceof Element ? `${node.nodeName} ${node.id} ${node.getAttribute('data-key')}` : node.nodeName;

function updateNode(old: Node, next: Node): void {
  if (!(old instanceof Element && next instanceof Element)) {
    if (old.nodeValue !== next.nodeValue) old.nodeValue = next.nodeValue;
    return;
  }
  // A library owns the element's contents.
  if (old.hasAttribute('data-external')) return;
  // What the user has typed stays until the view sets another value.
  if (old instanceof HTMLInputElement && old.getAttribute('value') !== next.getAttribute('value'))
    old.value = next.getAttribute('value') ?? '';
  for (const name of old.getAttributeNames())
    if (name !== 'open' && !next.hasAttribute(name)) old.removeAttribute(name);
  for (const { name, value } of next.attributes) if (old.getAttribute(name) !== value) old.setAttribute(name, value);
  for (const name of HANDLERS) Object.assign(old, { [name]: (next as HTMLElement)[name] });
  update(old, [...next.childNodes]);
}

/**
 * Makes the children of `place` equal to `children` with few changes. A refresh therefore keeps the focus, the text
 * selection, scroll positions and open details, and screen readers do not announce unchanged text again.
 */
export function update(place: Element, ...children: readonly Child[]): void {
  const unused = new Map<string, Node[]>();
  for (const node of place.childNodes) {
    const same = unused.get(identityOf(node));
    if (same === undefined) unused.set(identityOf(node), [node]);
    else same.push(node);
  }
  const nodes = nodesOf(children).map((next) => {
    const old = unused.get(identityOf(next))?.shift();
    if (old !== undefined) updateNode(old, next);
    return old ?? next;
  });
  for (const node of [...unused.values()].flat()) place.removeChild(node);
  let position = place.firstChild;
  for (const node of nodes) {
    if (node === position) position = position.nextSibling;
    else place.insertBefore(node, position);
  }
}
