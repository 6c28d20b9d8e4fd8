// Small parts that several views share.

import { type Access, readsEverything } from '../api/access.js';
import type { Severity } from '../api/diagnostics.js';
import {
  type Bytes,
  describeSpan,
  excerptOf,
  folderOf,
  isPrefix,
  isSingleKey,
  parseText,
  type Span,
  textOf,
  utf8Of,
} from '../model/bytes.js';
import { hexId, whole } from '../model/format.js';
import { go, type Params, urlOf } from '../shell/url.js';
import { type Child, h } from './dom.js';

const KEY_BYTES_SHOWN = 200;
const TEXT_BYTES_SHOWN = 200;

export const card = (title: Child, ...children: readonly Child[]): HTMLElement =>
  h('section', { class: 'card' }, title !== undefined && h('h2', {}, title), children);

/** Explains an empty list or a missing permission. */
export const note = (...text: readonly Child[]): HTMLElement => h('p', { class: 'note' }, text);

export const quiet = (...text: readonly Child[]): HTMLElement => h('span', { class: 'quiet' }, text);

export const footnote = (...text: readonly Child[]): HTMLElement => h('p', { class: 'footnote' }, text);

export type Tone = 'good' | 'warn' | 'bad' | 'plain';

export const badge = (tone: Tone, text: string): HTMLElement => h('span', { class: `badge ${tone}` }, text);

const TONES: Readonly<Record<Severity, Tone>> = { NOTE: 'plain', WARNING: 'warn', CRITICAL: 'bad' };
export const toneOf = (severity: Severity = 'NOTE'): Tone => TONES[severity];
export const severityBadge = (severity: Severity = 'NOTE'): HTMLElement =>
  badge(toneOf(severity), severity.toLowerCase());

export const tile = (name: string, value: Child, detail?: Child, tone: Tone = 'plain'): HTMLElement =>
  h('div', { class: `tile ${tone}` }, h('dt', {}, name), h('dd', {}, value), h('dd', { class: 'detail' }, detail));

export const tiles = (...children: readonly Child[]): HTMLElement => h('dl', { class: 'tiles' }, children);

/** Pairs of a name and a value. Pairs without a value are left out. */
export const facts = (pairs: Readonly<Record<string, Child>>): HTMLElement =>
  h(
    'dl',
    { class: 'facts' },
    Object.entries(pairs).map(
      ([name, value]) => value !== undefined && value !== false && h('div', {}, h('dt', {}, name), h('dd', {}, value)),
    ),
  );

/** A bar of consecutive parts, each a share from 0 to 1. It only illustrates numbers that are shown as text. */
export const bar = (...shares: readonly number[]): HTMLElement =>
  h(
    'span',
    { class: 'bar', 'aria-hidden': 'true' },
    shares.map((share, i) =>
      h('span', { class: `part${i}`, style: `width:${(100 * Math.min(1, share || 0)).toFixed(2)}%` }),
    ),
  );

export const link = (view: string, params: Params, ...text: readonly Child[]): HTMLElement =>
  h('a', { href: urlOf(view, params) }, text);

export const keyText = (key: Bytes): HTMLElement => h('code', {}, excerptOf(key, KEY_BYTES_SHOWN));

/** The beginning of a name or a message that a program has stored. */
export const storedText = (value: string | undefined): Child =>
  value ? excerptOf(utf8Of(value.slice(0, TEXT_BYTES_SHOWN + 1)), TEXT_BYTES_SHOWN) : quiet('–');

export const keyLink = (key: Bytes): HTMLElement => link('keys', { key: textOf(key) }, keyText(key));

export const leaseLink = (id: string): HTMLElement =>
  link('leases', { id: hexId(id) }, h('code', { class: 'id' }, hexId(id)));

export function spanLink(span: Span): HTMLElement {
  if (isSingleKey(span)) return keyLink(span.start);
  const prefix = isPrefix(span) ? span.start : folderOf(span.start);
  return link('keys', { prefix: textOf(prefix) }, h('code', {}, describeSpan(span)));
}

/** Links that select one of several variants of a view. */
export const tabs = (
  label: string,
  options: readonly (readonly [text: string, url: string, isCurrent: boolean])[],
): HTMLElement =>
  h(
    'nav',
    { class: 'tabs', 'aria-label': label },
    options.map(([text, href, isCurrent]) => h('a', { href, 'aria-current': isCurrent ? 'true' : undefined }, text)),
  );

export const toolbar = (...children: readonly Child[]): HTMLElement => h('div', { class: 'toolbar' }, children);

/** A form with one field, which opens `view` with the text as its parameter `name`. */
export function searchForm(view: string, name: string, label: string, value: string): HTMLElement {
  const onsubmit = (event: Event): void => {
    event.preventDefault();
    go(view, { [name]: String(new FormData(event.target as HTMLFormElement).get('text')) });
  };
  const attributes = { name: 'text', value, 'aria-label': label, placeholder: label };
  const input = h('input', { ...attributes, spellcheck: 'false', autocapitalize: 'off', autocomplete: 'off' });
  return h('form', { role: 'search', onsubmit }, input, h('button', {}, 'Show'));
}

/** The `prefix` parameter of a view, or `otherwise` if the URL has none. */
export const prefixIn = (params: URLSearchParams, otherwise: Bytes): Bytes =>
  params.has('prefix') ? parseText(params.get('prefix') ?? '') : otherwise;

/** Links to each folder on the way to `prefix`. */
export function breadcrumbs(view: string, prefix: Bytes): HTMLElement {
  let path = '';
  const steps = (prefix.match(/[^/]*\/|[^/]+/g) ?? []).map((segment) => {
    path += segment;
    return link(view, { prefix: textOf(path) }, keyText(segment));
  });
  return h('nav', { class: 'breadcrumbs', 'aria-label': 'Path' }, link(view, { prefix: '' }, 'All keys'), steps);
}

/** Tells a restricted user which keys a view covers. */
export function scopeNote(access: Access): Child {
  if (readsEverything(access)) return undefined;
  if (access.readable.length === 0) return note('Your roles do not allow you to read any keys.');
  return h(
    'p',
    { class: 'scope' },
    'You may read: ',
    access.readable.map((span) => [spanLink(span), ' ']),
  );
}

export const rootOnly = (what: string): HTMLElement =>
  note(`Only users with the root role can see ${what}. Log in as such a user, or ask an administrator.`);

/** Selects the page of `items` that the URL names, and builds links to the pages beside it. */
export function paged<T>(
  view: string,
  params: URLSearchParams,
  items: readonly T[],
  perPage: number,
): { shown: T[]; pager: Child } {
  const pages = Math.ceil(items.length / perPage);
  const page = Math.max(1, Math.min(pages, Number.parseInt(params.get('page') ?? '', 10) || 1));
  const to = (number: number, text: string): HTMLElement =>
    link(view, { ...Object.fromEntries(params), page: number }, text);
  const pager = h(
    'p',
    { class: 'pager' },
    quiet(`Page ${whole(page)} of ${whole(pages)}`),
    page > 1 && to(page - 1, 'Previous page'),
    page < pages && to(page + 1, 'Next page'),
  );
  return { shown: items.slice((page - 1) * perPage, page * perPage), pager: pages > 1 && pager };
}
