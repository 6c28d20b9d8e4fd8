// Recognizes a write that is based on a read from before another task's write of the same key (docs/design/recipes.md).
//
// Each read and write leaves its step in the async context, which the caller keeps after its next `await`. So a task knows its
// own latest step on each key. It does not get back the steps that a helper has taken after the helper's first `await`. The
// task's step therefore counts the reads that start from it, as those of its helpers do.

import { AsyncLocalStorage } from 'node:async_hooks';

/** A read or a write of one key, or the state of a task that has done neither. */
class Step {
  /** The step from which a read has started. */
  readonly from: Step | undefined;
  /** The number of writes of the key that this step has seen, or that the latest read from it has. */
  seen: number;
  /** Set for a read that no write has followed. */
  isOpen: boolean;
  /** Set for a read that has started after the task had the result of another, which it may still use. */
  readonly followsOpenRead: boolean;
  /** Set for a write that follows a read of its task. Further writes without a new read have the same number. */
  readonly update: number | undefined;
  /** The reads that have started from this step, less the writes that may be based on them. */
  openReads = 0;
  /** No write can be based on a read whose result has not arrived. */
  isInFlight = false;

  constructor(seen: number, { from, update }: { readonly from?: Step; readonly update?: number | undefined } = {}) {
    this.seen = seen;
    this.from = from;
    this.isOpen = from !== undefined;
    this.followsOpenRead = from !== undefined && (from.isOwnRead || from.followsOpenRead);
    this.update = update;
  }

  get isOwnRead(): boolean {
    return this.isOpen && !this.isInFlight;
  }

  /** Whether the task's next write may be based on a read that no write has followed. */
  get hasOpenRead(): boolean {
    return this.isOwnRead || this.openReads > 0;
  }

  startRead(writes: number): void {
    this.seen = writes;
    this.openReads++;
  }

  /** A write has followed the task's own read, or else one of a helper. */
  closeRead(): void {
    const counter = this.isOwnRead ? (this.from as Step) : this;
    counter.openReads = Math.max(0, counter.openReads - 1);
    if (this.isOwnRead) this.isOpen = false;
  }
}

interface Key {
  /** Its position in a `Steps` tree. */
  readonly index: number;
  readonly start: Step;
  /** The number of its writes, and the latest of them. */
  writes: number;
  written: Step;
  /** The step of a task that has made all calls. It knows only their order. */
  readonly all: Step;
  /** A call has come from outside the attempt's async context, so the steps of the tasks are incomplete. */
  hasOutsideCall: boolean;
  /** Its latest read, unless a write has followed. */
  latestRead: Step | undefined;
  /** Reads that overlap are for separate uses, whichever task makes them. So only one write may follow them without a new read. */
  overlap: 'none' | 'read' | 'written';
}

/** The latest step of a task on each key. Tasks share the nodes of this immutable tree, so a step copies only one path. */
interface Steps {
  readonly step?: Step;
  readonly even?: Steps;
  readonly odd?: Steps;
}

function find(steps: Steps | undefined, index: number): Step | undefined {
  if (steps === undefined || index === 1) return steps?.step;
  return find(index % 2 === 0 ? steps.even : steps.odd, index >> 1);
}

function withStep(steps: Steps | undefined, index: number, step: Step): Steps {
  if (index === 1) return { ...steps, step };
  if (index % 2 === 0) return { ...steps, even: withStep(steps?.even, index >> 1, step) };
  return { ...steps, odd: withStep(steps?.odd, index >> 1, step) };
}

const tasks = new AsyncLocalStorage<{ readonly of: symbol; readonly steps: Steps } | undefined>();

/** Follows the tasks of one attempt. Keys are given as their `nameOf`. */
export class LostUpdates {
  /** A context may outlast the attempt, and must not keep it in memory. */
  readonly #id = Symbol('attempt');
  readonly #keys = new Map<string, Key>();

  /** Runs the attempt's function. All calls from outside its async context count as those of helpers. */
  run<T>(action: () => T): T {
    return tasks.run({ of: this.#id, steps: {} }, action);
  }

  /** Call it before the first `await` of a read. The caller sets `isInFlight` while it waits for the result. */
  onRead(name: string): { isInFlight: boolean } {
    const key = this.#keyOf(name);
    const overlaps = key.latestRead?.isInFlight === true;
    key.latestRead = new Step(key.writes, { from: this.#startRead(key) });
    if (overlaps) key.overlap = 'read';
    return this.#enter(key, key.latestRead);
  }

  /** An iteration passes the key. It counts as a helper's read, because a new context for each value would slow it down. */
  onPass(name: string): void {
    this.#startRead(this.#keyOf(name));
  }

  hasRead(name: string): boolean {
    return this.#keys.has(name);
  }

  /** Returns false if the write would lose an earlier one. */
  admitsWrite(name: string): boolean {
    const key = this.#keys.get(name);
    // No task has read the key, so no write of it is based on a read.
    if (key === undefined) return true;
    const step = this.#stepOn(key);
    const { hasOpenRead } = step;
    // A task may go on with its update after its helpers have, but not after another update.
    const isOvertaken = step.update !== undefined && step.update !== key.written.update;
    if (step.seen < key.writes && (hasOpenRead || step.followsOpenRead || isOvertaken)) return false;
    if (key.overlap === 'written') return false;
    if (key.hasOutsideCall && key.all.seen < key.writes && key.all.hasOpenRead) return false;
    step.closeRead();
    key.all.closeRead();
    key.writes++;
    key.latestRead = undefined;
    if (key.overlap === 'read') key.overlap = 'written';
    key.written = this.#enter(key, new Step(key.writes, { update: hasOpenRead ? key.writes : step.update }));
    return true;
  }

  /** Returns the step from which the read starts. */
  #startRead(key: Key): Step {
    const from = this.#stepOn(key);
    from.startRead(key.writes);
    key.all.startRead(key.writes);
    if (key.overlap === 'written') key.overlap = 'none';
    return from;
  }

  #keyOf(name: string): Key {
    return this.#keys.getOrInsertComputed(name, () => {
      const [start, all] = [new Step(0), new Step(0)];
      return {
        index: this.#keys.size + 1,
        start,
        writes: 0,
        written: start,
        all,
        hasOutsideCall: false,
        latestRead: undefined,
        overlap: 'none',
      };
    });
  }

  #stepOn(key: Key): Step {
    const task = tasks.getStore();
    if (task?.of === this.#id) return find(task.steps, key.index) ?? key.start;
    key.hasOutsideCall = true;
    return key.start;
  }

  #enter(key: Key, step: Step): Step {
    const task = tasks.getStore();
    if (task?.of === this.#id) tasks.enterWith({ of: task.of, steps: withStep(task.steps, key.index, step) });
    return step;
  }
}
