// The runs of methods. Each writes its number to the store, so the history shows which have been committed, and in which order.

import type { StmAttempt } from '../../../../src/client/index.js';
import type { Scene } from '../scene.js';
import { LONERS, NEIGHBOURS, receiptsOf } from '../services/keys.js';

/** The first two share a lane. */
export const CELLS: readonly string[] = [NEIGHBOURS[0], NEIGHBOURS[1], LONERS[0]];
/** A timer with this delay comes only by `runNow`. */
export const FAR_MS = 1e9;

export type Committed<Run> = Run & { readonly cell: string; readonly number: number; readonly revision: number };

export class Runs<Run> {
  readonly #scene: Scene;
  readonly #byNumber = new Map<number, Run & { readonly cell: string }>();

  constructor(scene: Scene) {
    this.#scene = scene;
  }

  /** Returns the number of the run. */
  add({ tx, cell }: { readonly tx: StmAttempt; readonly cell: string }, run: Run): number {
    const number = this.#scene.nextId();
    this.#scene.trace?.(`run ${number} in ${cell}: ${JSON.stringify(run)}`);
    this.#byNumber.set(number, { ...run, cell });
    tx.put(receiptsOf(cell) + number, '', { keepLease: false });
    return number;
  }

  get(number: number): Run | undefined {
    return this.#byNumber.get(number);
  }

  /** In the order of their effects. A run that was committed twice appears twice. */
  get committed(): Committed<Run>[] {
    return [...this.#byNumber]
      .flatMap(([number, run]) =>
        this.#scene.history.of(receiptsOf(run.cell) + number).map(({ revision }) => ({ ...run, number, revision })),
      )
      .sort((a, b) => a.revision - b.revision || a.number - b.number);
  }
}
