// The collections of the service under test, and the types of the contexts that have them.

import {
  type CellState,
  type CellViews,
  type MethodContext,
  type QueryContext,
  typed,
} from '../../../../src/client/index.js';

export const state = { items: typed<number>(), coins: typed<number>() };
export const stored = { archive: typed<number>() };

export type Collections = CellState<typeof state, typeof stored>;
export type Views = CellViews<typeof state>;
export type Context = MethodContext<typeof state, typeof stored>;
export type LookContext = QueryContext<typeof state, typeof stored>;
