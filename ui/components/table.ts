// Tables. On a narrow screen, a stacked table shows each row as a block of labelled values.

import { type Child, h } from './dom.js';

export interface Column<Row> {
  readonly name: string;
  readonly cell: (row: Row) => Child;
  readonly isNumber?: boolean;
  /** The column takes the spare width, and its text may break anywhere. In a stacked row it has a line of its own. */
  readonly isWide?: boolean;
  /** The column is hidden on narrow screens. */
  readonly isExtra?: boolean;
}

export interface TableOptions<Row> {
  /** The name for screen readers. */
  readonly label: string;
  /** Identifies a row across refreshes. */
  readonly keyOf: (row: Row) => string;
  readonly classOf?: (row: Row) => string | undefined;
  readonly isStacked?: boolean;
}

export function table<Row>(
  options: TableOptions<Row>,
  rows: readonly Row[],
  columns: readonly (Column<Row> | false)[],
): HTMLElement {
  const shown = columns.filter((column) => column !== false);
  const classOf = ({ isNumber, isWide, isExtra }: Column<Row>): string | undefined =>
    [isNumber && 'number', isWide && 'wide', isExtra && 'extra'].filter(Boolean).join(' ') || undefined;
  const head = shown.map((column) => h('th', { scope: 'col', class: classOf(column) }, column.name));
  const body = rows.map((row) =>
    h(
      'tr',
      { 'data-key': options.keyOf(row), class: options.classOf?.(row) },
      shown.map((column) => h('td', { class: classOf(column), 'data-label': column.name }, column.cell(row))),
    ),
  );
  return h(
    'div',
    { class: 'scroll', tabindex: 0, role: 'group', 'aria-label': options.label },
    h(
      'table',
      { class: options.isStacked ? 'stacked' : undefined, 'aria-label': options.label },
      h('thead', {}, h('tr', {}, head)),
      h('tbody', {}, body),
    ),
  );
}
