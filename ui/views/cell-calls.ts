// The cells of a service that have waiting calls, recent failures or dead letters.

import { type FailureKind, isUnhealthy } from '../../src/client/recipes/service/status/report.js';
import type { CellStatus, ServiceStatus } from '../../src/client/recipes/service/status/status.js';
import { type Child, h } from '../components/dom.js';
import { table } from '../components/table.js';
import { badge, card, footnote, keyText, note, quiet, storedText } from '../components/widgets.js';
import { utf8Of } from '../model/bytes.js';
import { duration, whole } from '../model/format.js';

const CELLS_SHOWN = 25;

const amount = (value: number): Child => (value === 0 ? quiet('0') : whole(value));

const failureColumn = (name: string, kind: FailureKind) => ({
  name,
  isNumber: true,
  cell: ({ failures }: CellStatus): Child => amount(failures[kind]),
});

export function cellCalls({ cells, total, error }: ServiceStatus): Child {
  return card(
    cells.length > CELLS_SHOWN ? `Calls: the ${CELLS_SHOWN} worst cells` : 'Calls: the worst cells first',
    error !== undefined && note(`Some waiting calls may be missing: ${error}`),
    cells.length === 0
      ? error === undefined && note('No call is waiting, and none has failed in the last minute.')
      : table({ label: 'Calls', keyOf: ({ cell }) => cell, isStacked: true }, cells.slice(0, CELLS_SHOWN), [
          { name: 'Cell', isWide: true, cell: ({ cell }) => keyText(utf8Of(cell)) },
          {
            name: 'Health',
            cell: (one) => (isUnhealthy(one) || one.deadLetters > 0 ? badge('warn', one.health) : one.health),
          },
          { name: 'Worker', cell: ({ worker }) => storedText(worker) },
          { name: 'Waiting', isNumber: true, cell: ({ waiting }) => whole(waiting) },
          { name: 'Oldest', isNumber: true, cell: ({ oldestMs }) => (oldestMs ? duration(oldestMs) : quiet('–')) },
          failureColumn('Timeouts', 'timeout'),
          failureColumn('Conflicts', 'conflict'),
          failureColumn('Crashes', 'crash'),
          failureColumn('Refusals', 'refusal'),
          failureColumn('Failed retries', 'retry'),
          failureColumn('Method errors', 'method'),
          { name: 'Dead letters', isNumber: true, cell: ({ deadLetters }) => amount(deadLetters) },
        ]),
    cells.length > 0 &&
      footnote(
        'The failures are those of the last minute. To list the calls of a cell, run ',
        h('code', {}, 'kvctl service waiting'),
        '.',
      ),
    total.deadLetters > 0 &&
      footnote(
        'Dead letters are sends and timers that have no attempts left. Read their errors with ',
        h('code', {}, 'kvctl service dead'),
        ', and then run ',
        h('code', {}, 'kvctl service retry'),
        ' or ',
        h('code', {}, 'kvctl service discard'),
        '.',
      ),
  );
}
