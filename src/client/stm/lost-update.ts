// Recognizes two tasks of one attempt that have each read a key and then written it. Tasks have no identity, so the sign is
// two reads followed by two writes. One task may do the same, and is recognized if it awaits its reads one after the other,
// and awaits nothing between its writes.

import { getOrAdd } from '../../collections.js';

/** The reads of a key between two of its writes. */
type Reads = 'none' | 'one' | 'consecutive' | 'overlapping';

interface KeyUse {
  sinceWrite: Reads;
  /** The reads that the last write has followed. */
  beforeWrite: Reads;
  /** The microtask of the last read that needed no request. */
  localReadIn: number | undefined;
  /** The microtask of the last write that followed consecutive reads. */
  writeIn: number | undefined;
}

const unused = (): KeyUse => ({ sinceWrite: 'none', beforeWrite: 'none', localReadIn: undefined, writeIn: undefined });

/** Keys are given as their `nameOf`. */
export class LostUpdates {
  readonly #uses = new Map<string, KeyUse>();
  #microtask = 0;
  #isAdvancing = false;

  /** A local read needs no request. */
  onGet(name: string, isLocal: boolean): void {
    const use = getOrAdd(this.#uses, name, unused);
    // A read that needs a request shows that no earlier one has finished.
    const overlaps = !isLocal || use.localReadIn === this.#microtask;
    if (use.sinceWrite === 'none') use.sinceWrite = 'one';
    else if (overlaps) use.sinceWrite = 'overlapping';
    else if (use.sinceWrite === 'one') use.sinceWrite = 'consecutive';
    if (isLocal) use.localReadIn = this.#markMicrotask();
  }

  /** Returns whether this write seems to overwrite that of another task. */
  onWrite(name: string): boolean {
    const use = this.#uses.get(name);
    if (use === undefined) return false;
    const mayBeTwoTasks =
      use.beforeWrite === 'overlapping' || (use.beforeWrite === 'consecutive' && use.writeIn !== this.#microtask);
    const isLost = use.sinceWrite === 'none' && mayBeTwoTasks;
    if (use.sinceWrite === 'consecutive') use.writeIn = this.#markMicrotask();
    use.beforeWrite = use.sinceWrite;
    use.sinceWrite = 'none';
    return isLost;
  }

  /** Returns the value of `#microtask`, which changes before the caller continues from its next `await`. */
  #markMicrotask(): number {
    if (!this.#isAdvancing) {
      this.#isAdvancing = true;
      void Promise.resolve().then(() => {
        this.#isAdvancing = false;
        this.#microtask++;
      });
    }
    return this.#microtask;
  }
}
