// The Usage view: keys and bytes by prefix, as a tree. It is never refreshed on a timer, because it needs a scan.

import { homeOf } from '../api/access.js';
import { fetchStored, type Stored, type StoredPrefix, type StoredSize } from '../api/usage.js';
import { type Child, h } from '../components/dom.js';
import { table } from '../components/table.js';
import {
  bar,
  breadcrumbs,
  card,
  footnote,
  keyText,
  link,
  note,
  prefixIn,
  quiet,
  scopeNote,
  tabs,
  tile,
  tiles,
  toolbar,
} from '../components/widgets.js';
import { type Bytes, fromBase64, parseText, textOf } from '../model/bytes.js';
import { duration, num, percent, size, whole } from '../model/format.js';
import { go, type Params, urlOf } from '../shell/url.js';
import type { Page, View } from '../shell/view.js';

const ORDERS = { total_bytes: 'Total', keys: 'Keys', live_bytes: 'Live', history_bytes: 'History' } as const;
type Order = keyof typeof ORDERS;

interface Row {
  readonly depth: number;
  readonly parent: Bytes;
  /** Undefined for the rest of the parent. */
  readonly node: StoredPrefix | undefined;
  readonly size: StoredSize;
}

/** The levels that are loaded, so that opening one more does not request the others again. */
let loaded = { tree: '', levels: new Map<Bytes, Stored>() };
let wantsScan = false;

class Tree {
  readonly #page: Page;
  readonly #root: Bytes;
  readonly #order: Order;
  readonly #open: ReadonlySet<Bytes>;

  constructor(page: Page) {
    this.#page = page;
    this.#root = prefixIn(page.params, homeOf(page.access));
    this.#order = (Object.keys(ORDERS) as Order[]).find((one) => one === page.params.get('order')) ?? 'total_bytes';
    this.#open = new Set(page.params.getAll('open').map(parseText));
    const tree = `${this.#order} ${this.#root}`;
    if (loaded.tree !== tree || !page.isNavigation || wantsScan) loaded = { tree, levels: new Map() };
  }

  async load(): Promise<void> {
    const { signal } = this.#page;
    const { levels } = loaded;
    const visit = async (prefix: Bytes): Promise<void> => {
      const options = { order: this.#order.toUpperCase(), refresh: wantsScan, signal };
      wantsScan = false;
      const stored = levels.get(prefix) ?? (await fetchStored(prefix, options, (percent) => this.#render(percent)));
      if (stored === undefined) return;
      levels.set(prefix, stored);
      for (const child of this.#childrenOf(prefix).filter((one) => this.#isOpen(one, prefix)))
        await visit(fromBase64(child.prefix));
    };
    await visit(this.#root);
    this.#render(undefined);
  }

  /** A prefix with many small children is shown by their leading bytes instead. */
  #childrenOf(prefix: Bytes): readonly StoredPrefix[] {
    const stored = loaded.levels.get(prefix);
    return stored?.groups ?? stored?.root?.children ?? [];
  }

  #isOpen(node: StoredPrefix, parent: Bytes): boolean {
    const prefix = fromBase64(node.prefix);
    return node.is_key !== true && prefix.length > parent.length && this.#open.has(prefix);
  }

  #rowsOf(parent: Bytes, depth: number): Row[] {
    const stored = loaded.levels.get(parent);
    const rows = this.#childrenOf(parent).flatMap((node): Row[] => [
      { depth, parent, node, size: node.size ?? {} },
      ...(this.#isOpen(node, parent) ? this.#rowsOf(fromBase64(node.prefix), depth + 1) : []),
    ]);
    const other = stored?.groups === undefined ? stored?.root?.other : undefined;
    return other === undefined ? rows : [...rows, { depth, parent, node: undefined, size: other }];
  }

  #params(changed: Params = {}): Params {
    return { prefix: textOf(this.#root), order: this.#order, open: [...this.#open].map(textOf), ...changed };
  }

  #nameCell({ depth, parent, node }: Row): Child {
    const indented = (...children: readonly Child[]): Child =>
      h('span', { class: 'branch', style: `--depth:${depth}` }, children);
    if (node === undefined) return indented(h('span', { class: 'leaf' }, quiet('everything else')));
    const prefix = fromBase64(node.prefix);
    const name = keyText(
      prefix.endsWith('/') || node.is_key === true
        ? prefix.slice(parent.lastIndexOf('/') + 1) || prefix
        : `${prefix.slice(parent.lastIndexOf('/') + 1)}*`,
    );
    if (node.is_key === true)
      return indented(h('span', { class: 'leaf' }, link('keys', { key: textOf(prefix) }, name)));
    const isOpen = this.#isOpen(node, parent);
    const open = isOpen ? [...this.#open].filter((one) => !one.startsWith(prefix)) : [...this.#open, prefix];
    const onclick = (): void => go('usage', this.#params({ open: open.map(textOf) }));
    return indented(
      h('button', { class: 'toggle', 'aria-expanded': String(isOpen), onclick }, name),
      h(
        'a',
        { class: 'minor', href: urlOf('keys', { prefix: textOf(prefix) }), 'aria-label': `Browse ${textOf(prefix)}` },
        'browse',
      ),
    );
  }

  #table(total: StoredSize): Child {
    const rows = this.#rowsOf(this.#root, 0);
    if (rows.length === 0) return note('Nothing is stored under this prefix.');
    const shareOf = (amount: string | undefined): number => num(amount) / Math.max(1, num(total[this.#order]));
    const shareCell = ({ size: own }: Row): Child => {
      const share = shareOf(own[this.#order]);
      const history = this.#order === 'keys' || this.#order === 'live_bytes' ? 0 : shareOf(own.history_bytes);
      return [bar(share - history, history), percent(share)];
    };
    return table(
      { label: 'Usage by prefix', keyOf: ({ parent, node }) => `${btoa(parent)} ${node?.prefix} ${node?.is_key}` },
      rows,
      [
        { name: 'Prefix', isWide: true, cell: (row) => this.#nameCell(row) },
        { name: 'Share', isExtra: true, cell: shareCell },
        { name: 'Keys', isNumber: true, cell: (row) => whole(row.size.keys) },
        { name: 'Live', isNumber: true, isExtra: true, cell: (row) => size(row.size.live_bytes) },
        { name: 'History', isNumber: true, isExtra: true, cell: (row) => size(row.size.history_bytes) },
        {
          name: 'Total',
          isNumber: true,
          cell: (row) => h('b', {}, row.node?.error_bytes !== undefined && '≥ ', size(row.size.total_bytes)),
        },
      ],
    );
  }

  #render(scannedPercent: number | undefined): void {
    const stored = loaded.levels.get(this.#root);
    const total = stored?.root?.size ?? {};
    const onclick = (): void => {
      wantsScan = true;
      go('usage', this.#params());
    };
    const orders = Object.entries(ORDERS).map(
      ([order, text]) => [text, urlOf('usage', this.#params({ order })), order === this.#order] as const,
    );
    this.#page.render(
      toolbar(breadcrumbs('usage', this.#root), tabs('Order', orders), h('button', { onclick }, 'Scan again')),
      scopeNote(this.#page.access),
      scannedPercent !== undefined &&
        note('Scanning the keys … ', h('progress', { max: 100, value: scannedPercent, 'aria-label': 'Scanned' })),
      stored?.missing_partitions !== undefined &&
        note(`These figures lack partition ${stored.missing_partitions.join(', ')}, which could not be scanned.`),
      stored !== undefined && [
        tiles(
          tile('Total', size(total.total_bytes), 'counts toward the quota'),
          tile('Keys', whole(total.keys)),
          tile('Live', size(total.live_bytes), 'current keys and values'),
          tile('History', size(total.history_bytes), 'a compaction would free it'),
        ),
        card(
          undefined,
          this.#table(total),
          footnote(
            `The scan was ${duration(num(stored.age_ms))} old when it was loaded.`,
            h('span', { class: 'extra' }, ' The striped part of a bar is history.'),
          ),
        ),
      ],
    );
  }
}

export const usage: View = {
  name: 'usage',
  title: 'Usage',
  open(page) {
    const tree = new Tree(page);
    return () => tree.load();
  },
};
