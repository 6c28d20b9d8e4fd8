// The IDs of a lane's calls whose commits have not been answered, and so may still be applied. Only a stored result stops them.

import { RESULT_SECONDS } from '../stored/results.js';
import type { Call } from './call.js';

/** The lease of a commit's results ends within this time, and the commit cannot be applied without it. */
const DOUBT_MS = 2 * RESULT_SECONDS * 1_000;

export class Doubts {
  /** By `CELL/METHOD/ID`, the earliest first. */
  readonly #untilMs = new Map<string, number>();

  add(cell: string, calls: readonly Call[], nowMs: number): void {
    for (const [name, untilMs] of this.#untilMs) {
      if (untilMs > nowMs) break;
      this.#untilMs.delete(name);
    }
    for (const name of calls.map((call) => `${cell}/${call.name}`)) {
      this.#untilMs.delete(name);
      this.#untilMs.set(name, nowMs + DOUBT_MS);
    }
  }

  has(cell: string, { name }: Call, nowMs: number): boolean {
    return nowMs < (this.#untilMs.get(`${cell}/${name}`) ?? Number.NEGATIVE_INFINITY);
  }
}
