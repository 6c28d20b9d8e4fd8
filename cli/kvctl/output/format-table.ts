// Draws a table in the style of `etcdctl -w table`.

import Table from 'cli-table3';

/** etcdctl 3.7 draws with the line characters that are the default of the library. */
const ASCII_BORDERS = {
  top: '-',
  'top-mid': '+',
  'top-left': '+',
  'top-right': '+',
  mid: '-',
  'mid-mid': '+',
  'left-mid': '+',
  'right-mid': '+',
  bottom: '-',
  'bottom-mid': '+',
  'bottom-left': '+',
  'bottom-right': '+',
  left: '|',
  right: '|',
  middle: '|',
};

/** Cells and result are ordinary text, not byte strings. Columns fit the display width of their cells. */
export function formatTable(
  head: readonly string[],
  rows: readonly (readonly string[])[],
  borders: 'ascii' | 'lines' = 'ascii',
): string {
  const table = new Table({
    chars: borders === 'ascii' ? ASCII_BORDERS : {},
    style: { head: [], border: [], compact: true },
  });
  // The type declarations allow only strings in `head`; the library takes cells with options there too.
  table.options.head = head.map((name) => ({ content: name.toUpperCase(), hAlign: 'center' })) as unknown as string[];
  for (const row of rows) table.push(row.map((content) => ({ content, hAlign: 'right' as const })));
  const text = `${table.toString()}\n`;
  // etcdctl draws the line below the head and the bottom line even if there is no row between them.
  return rows.length === 0 && borders === 'ascii' ? text + text.slice(0, text.indexOf('\n') + 1) : text;
}
