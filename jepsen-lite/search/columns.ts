import Table from 'cli-table3';

/** A table whose first row is the head. All columns but the first hold numbers. */
export function columns([head = [], ...rows]: readonly string[][]): string {
  const colAligns = head.map((_, i) => (i === 0 ? 'left' : 'right'));
  const table = new Table({ head, colAligns, style: { head: [], border: [], compact: true } });
  table.push(...rows);
  return table.toString();
}
