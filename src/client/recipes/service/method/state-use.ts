// What one run of a method has used of its cell's state: the comparisons that it costs, and the space that it takes.

import { internalsOf } from '../../../stm/internals.js';
import type { StmAttempt } from '../../../stm/stm.js';
import type { WriteSet } from '../../../stm/write-set.js';
import type { Memory } from '../reads/memory.js';

export interface Size {
  readonly values: number;
  readonly bytes: number;
}

export class StateUse {
  /** The keys that it has looked up, and that the commit compares one by one. */
  comparedLookups = 0;
  /** The keys that its iterations have passed. */
  passedKeys = 0;
  readonly #outer: StateUse | undefined;
  /** The size of each changed state, with the writes of this run and of the earlier ones in its commit. */
  readonly #sizes = new Map<Memory, Size>();

  constructor(outer: StateUse | undefined) {
    this.#outer = outer;
  }

  sizeOf(memory: Memory): Size {
    return this.#sizes.get(memory) ?? this.initialSizeOf(memory);
  }

  /** The size before the writes of this run. */
  initialSizeOf(memory: Memory): Size {
    return this.#outer?.sizeOf(memory) ?? memory;
  }

  setSize(memory: Memory, size: Size): void {
    this.#sizes.set(memory, size);
  }

  /** Call it when the run's writes have joined its commit. */
  keep(): void {
    for (const [memory, size] of this.#sizes) this.#outer?.setSize(memory, size);
  }
}

const uses = new WeakMap<WriteSet, StateUse>();

function useOf(writes: WriteSet): StateUse {
  const use = uses.get(writes) ?? new StateUse(writes.outer && useOf(writes.outer));
  uses.set(writes, use);
  return use;
}

export const stateUseOf = (attempt: StmAttempt): StateUse => useOf(internalsOf(attempt).writes);
