// Formats the runs of all systems as one Markdown table.

import { medians } from '../../measure/medians.js';
import { figure, table } from '../../report/tables.js';
import { ALL_ROWS, type Figures, type RowName, type RunFigures } from './rows.js';
import type { System } from './system.js';

export interface Column {
  readonly system: System;
  readonly runs: RunFigures[];
}

export function cellsTable(columns: readonly Column[], seconds: number): string {
  const line = (title: string, row: RowName, name: keyof Figures): string[] => [
    title,
    ...columns.map(({ runs }) => figure(name)(medians(runs.flatMap((run) => run[row] ?? [])))),
  ];
  const speeds = ALL_ROWS.map(([row, { title, callers }]) =>
    callers === 1 ? line(`${title}: median ms`, row, 'p50Ms') : line(`${title}: per second`, row, 'perSecond'),
  );
  const costs = ALL_ROWS.map(([row, { title }]) => line(`${title}: CPU µs per call, all processes`, row, 'cpuUs'));
  const runs = columns[0]?.runs.length;
  const heading = runs === 1 ? `one run of ${seconds} s` : `median (range) of ${runs} runs of ${seconds} s`;
  return table([heading, ...columns.map(({ system }) => `${system.title}:`)], [...speeds, ...costs]);
}
