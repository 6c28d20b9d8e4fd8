// Shows a value, or its difference from another one. Both are cut off, so that a large value cannot stall the page.

import { type Bytes, toArray } from '../model/bytes.js';
import { plural, size, whole } from '../model/format.js';
import { type DiffLine, diffOf, formatOf, linesOf } from '../model/values.js';
import { type Child, h } from './dom.js';
import { footnote, note } from './widgets.js';

const LINES_MAX = 1_000;
const CHARS_MAX = 50_000;
const DIFF_LINE_CHARS_MAX = 2_000;
/** As many as fit into LINES_MAX lines of a hex dump. */
const BINARY_BYTES_MAX = 16_000;
const DOWNLOAD_MS = 60_000;

export function valueBlock(value: Bytes): Child {
  if (value === '') return note('The value is empty.');
  const format = formatOf(value);
  const shown = format === 'binary' ? value.slice(0, BINARY_BYTES_MAX) : value;
  const lines = linesOf(shown, format);
  const text = lines.slice(0, LINES_MAX).join('\n');
  const isCut = shown.length < value.length || lines.length > LINES_MAX || text.length > CHARS_MAX;
  return [
    h('pre', { class: `value ${format}`, tabindex: 0, role: 'group', 'aria-label': 'Value' }, text.slice(0, CHARS_MAX)),
    footnote(
      `${size(value.length)}, ${format}.`,
      isCut && ' Only the beginning is shown; download the value to see all of it.',
    ),
  ];
}

const TAGS = { added: 'ins', removed: 'del', same: 'span', skipped: 'em' } as const;
const SIGNS = { added: '+', removed: '-', same: ' ', skipped: '…' } as const;

const diffLine = ({ change, text }: DiffLine): HTMLElement =>
  h(
    TAGS[change],
    {},
    `${SIGNS[change]} ${text.slice(0, DIFF_LINE_CHARS_MAX)}${text.length > DIFF_LINE_CHARS_MAX ? '…' : ''}`,
  );

export function diffBlock(before: Bytes, after: Bytes): Child {
  if (before === after) return note('The value did not change.');
  const diff = diffOf(before, after);
  if (diff === undefined)
    return note(
      `The values (${size(before.length)} and ${size(after.length)}) differ too much to compare here. Download both to compare them.`,
    );
  const count = (change: DiffLine['change']): number => diff.lines.filter((line) => line.change === change).length;
  const isCut = diff.lines.length > LINES_MAX || diff.lines.some(({ text }) => text.length > DIFF_LINE_CHARS_MAX);
  return [
    h(
      'pre',
      { class: `value diff ${diff.format}`, tabindex: 0, role: 'group', 'aria-label': 'Difference' },
      diff.lines.slice(0, LINES_MAX).map(diffLine),
    ),
    footnote(
      `${plural(count('added'), 'line')} added, ${whole(count('removed'))} removed.`,
      isCut && ' Only a part is shown; download both values to compare all of them.',
    ),
  ];
}

export function downloadButton(value: Bytes, fileName: string): HTMLElement {
  const onclick = (): void => {
    // This type keeps the browser from ever rendering the value as a page of this origin.
    const href = URL.createObjectURL(new Blob([toArray(value)], { type: 'application/octet-stream' }));
    h('a', { href, download: fileName }).click();
    setTimeout(() => URL.revokeObjectURL(href), DOWNLOAD_MS);
  };
  return h('button', { onclick }, 'Download');
}
