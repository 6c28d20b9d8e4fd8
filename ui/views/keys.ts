// The Keys view: keys as folders, one page at a time, with the selected key beside them.

import { homeOf, mayRead, readableUnder } from '../api/access.js';
import { type ListedPath, type Listing, list, writes } from '../api/kv.js';
import { type Child, h } from '../components/dom.js';
import { table } from '../components/table.js';
import {
  breadcrumbs,
  card,
  keyText,
  link,
  note,
  prefixIn,
  quiet,
  scopeNote,
  searchForm,
  toolbar,
} from '../components/widgets.js';
import { type Bytes, folderOf, parseText, textOf } from '../model/bytes.js';
import { plural, whole } from '../model/format.js';
import type { Params } from '../shell/url.js';
import type { View } from '../shell/view.js';
import { keyDetail } from './key-detail.js';
import { createButton } from './key-editor.js';

/** The page that is shown, so that selecting a key does not read it again. */
let last: { readonly name: string; readonly listing: Listing } | undefined;
let lastKey: Bytes | undefined;

function entryTable({ entries, next }: Listing, prefix: Bytes, selected: Bytes | undefined, base: Params): Child {
  const nameCell = ({ path, kv }: ListedPath): Child => {
    const name = keyText(path.slice(folderOf(prefix).length) || path);
    return h(
      'span',
      { class: kv === undefined ? 'entry folder' : 'entry' },
      link('keys', kv === undefined ? { prefix: textOf(path) } : { ...base, key: textOf(path) }, name),
    );
  };
  const detailCell = (entry: ListedPath): Child =>
    quiet(
      entry.kv === undefined
        ? plural(entry.keys, 'key')
        : `${entry.kv.lease === undefined ? '' : 'leased, '}version ${whole(entry.kv.version)}`,
    );
  const classOf = ({ path, kv }: ListedPath): string | undefined =>
    kv !== undefined && path === selected ? 'selected' : undefined;
  return [
    table({ label: 'Keys', keyOf: ({ path }) => btoa(path), classOf }, entries, [
      { name: 'Name', isWide: true, cell: nameCell },
      { name: 'Details', isNumber: true, cell: detailCell },
    ]),
    h(
      'p',
      { class: 'pager' },
      base['from'] !== undefined && link('keys', { prefix: base['prefix'] }, 'First page'),
      next !== undefined && link('keys', { prefix: base['prefix'], from: textOf(next) }, 'Next page'),
    ),
  ];
}

export const keys: View = {
  name: 'keys',
  title: 'Keys',
  open({ render, params, access, isNavigation }) {
    const key = params.get('key') ? parseText(params.get('key') ?? '') : undefined;
    const prefix = prefixIn(params, key === undefined ? homeOf(access) : folderOf(key));
    const from = params.get('from') ?? undefined;
    const base = { prefix: textOf(prefix), from };
    const spans = readableUnder(access, prefix);
    if (!isNavigation) last = undefined;

    const loadListing = async (): Promise<Listing> => {
      const name = JSON.stringify([base, writes.count]);
      const listing = last?.name === name ? last.listing : await list(prefix, spans, parseText(from ?? ''));
      last = { name, listing };
      return listing;
    };
    const loadDetail = async (): Promise<Child> => {
      if (key === undefined) return undefined;
      return mayRead(access, key)
        ? keyDetail(access, key, params, base)
        : card(keyText(key), note('Your roles do not allow you to read this key.'));
    };
    const emptyNote = (): Child => {
      if (spans.length === 0) return note('Your roles do not allow you to read keys with this prefix.');
      const deleted = prefix !== '' &&
        !prefix.endsWith('/') && [' ', link('keys', { key: textOf(prefix) }, 'Look for a deleted key with this name.')];
      return note(prefix === '' ? 'The store has no keys.' : 'No key begins with this prefix.', deleted);
    };

    return async () => {
      const [listing, detail] = await Promise.all([loadListing(), loadDetail()]);
      render(
        toolbar(
          breadcrumbs('keys', prefix),
          searchForm('keys', 'prefix', 'Key prefix', textOf(prefix)),
          createButton(access, prefix),
        ),
        scopeNote(access),
        h(
          'div',
          { class: detail === undefined ? 'browser' : 'browser with-detail' },
          card(undefined, listing.entries.length === 0 ? emptyNote() : entryTable(listing, prefix, key, base)),
          detail !== undefined && h('div', { class: 'detail', id: 'detail', tabindex: -1 }, detail),
        ),
      );
      // The key comes after a long list, both for the keyboard and on a narrow screen.
      if (isNavigation && key !== undefined && key !== lastKey) document.getElementById('detail')?.focus();
      lastKey = key;
    };
  },
};
