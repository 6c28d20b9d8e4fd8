// The workloads, in the order in which they run.

export const CELLS = 1_000;

export interface Row {
  readonly title: string;
  readonly action: 'add' | 'read' | 'send';
  readonly cells: number;
  readonly callers: number;
}

export const ROWS = {
  lone: { title: 'a lone call', action: 'add', cells: 1, callers: 1 },
  busy: { title: 'one cell, 32 callers', action: 'add', cells: 1, callers: 32 },
  spread: { title: '1,000 cells, 64 callers', action: 'add', cells: CELLS, callers: 64 },
  reads: { title: 'reads of 1,000 cells, 64 callers', action: 'read', cells: CELLS, callers: 64 },
  sends: {
    title: 'sends to 1,000 cells until they take effect, 64 callers',
    action: 'send',
    cells: CELLS,
    callers: 64,
  },
} as const satisfies Record<string, Row>;

export type RowName = keyof typeof ROWS;

export const ALL_ROWS = Object.entries(ROWS) as [RowName, Row][];

export interface Figures {
  readonly perSecond: number;
  readonly p50Ms: number;
  /** CPU time for each call of the server, the worker and the callers together. */
  readonly cpuUs: number;
}

/** It lacks the rows that the system cannot run. */
export type RunFigures = Partial<Record<RowName, Figures>>;
