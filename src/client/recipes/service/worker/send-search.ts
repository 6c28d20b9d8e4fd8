// Finds the cells of a lane that have waiting sends and are not in memory: after a takeover, or when the lane had no place for them.

import { nameOfText } from '../../../base/bytes.js';
import { backOff } from '../../shared/back-off.js';
import type { LaneAccess } from './serving.js';

const PAGE_KEYS = 64;
/** A page may find only one cell, and one that is in memory already. So a crowded lane waits for a turn only after so many new cells. */
const CELLS_PER_TURN = 32;

export class SendSearch {
  readonly #lane: LaneAccess;
  readonly #onFound: (name: string) => boolean;
  /** - `again`: a send may lie before the place that the current pass has reached. */
  #state: 'complete' | 'running' | 'again' = 'complete';

  /** `onFound` gets the `nameOf` the key of a send, for at least one send of each cell. It returns whether the cell is new in memory. */
  constructor(lane: LaneAccess, onFound: (name: string) => boolean) {
    this.#lane = lane;
    this.#onFound = onFound;
  }

  /** Whether a cell that is not in memory is known to have no waiting send. */
  get isComplete(): boolean {
    return this.#state === 'complete';
  }

  /** Ensures a whole pass that begins after this call. */
  request(): void {
    const wasComplete = this.isComplete;
    this.#state = 'again';
    if (wasComplete) this.#run().catch((error: unknown) => this.#lane.watch.fail(error));
  }

  async #run(): Promise<void> {
    const { keys, serving, watch, places } = this.#lane;
    const prefix = nameOfText(keys.sends);
    let from: string | undefined;
    let newCells = 0;
    for (let failures = 0; (from !== undefined || this.#state === 'again') && !watch.signal.aborted;) {
      if (from === undefined || newCells >= CELLS_PER_TURN) {
        newCells = 0;
        await places.turn();
      }
      if (from === undefined) this.#state = 'running';
      from ??= prefix;
      const page = await watch.readFirst(keys.sends, PAGE_KEYS, from).catch((error: unknown) => {
        if (!watch.signal.aborted) serving.report(error);
      });
      if (page === undefined || watch.signal.aborted) {
        await backOff(serving.connection, failures++, watch.signal);
        continue;
      }
      failures = 0;
      for (const { name } of page.found) newCells += Number(this.#onFound(name));
      const last = page.found.at(-1)?.name;
      from = page.more && last !== undefined ? afterCellOf(last, prefix.length) : undefined;
    }
    this.#state = 'complete';
  }
}

/** The first key after all sends of the cell that `name` belongs to. A slash is followed by a zero. */
function afterCellOf(name: string, prefixLength: number): string {
  const end = name.indexOf('/', prefixLength);
  return end < 0 ? `${name}\0` : `${name.slice(0, end)}0`;
}
