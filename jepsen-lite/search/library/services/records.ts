// What the processes of a service have done and were told. The checks compare it with the history of the store.

import type { Scene } from '../scene.js';

/** The faults of jepsen-lite/nemesis/rules.ts spread the keys of these cells over partitions. */
export const GROUP = 'cells';
export const CELLS = ['a', 'b', 'c'];
export const OUTBOX = 'outbox';

export const itemsOf = (cell: string): string => `${GROUP}/${cell}/owner/state/items/`;
export const archiveOf = (cell: string): string => `${GROUP}/${cell}/stored/archive/`;

export interface Scan {
  readonly kind: 'scan';
  readonly prefix: string;
  readonly entries: readonly (readonly [id: string, value: number])[];
  readonly isComplete: boolean;
}

/** Every value that is written is unique. Undefined stands for a missing key. */
export type Step =
  | { readonly kind: 'read' | 'write'; readonly key: string; readonly value: number | undefined }
  | { readonly kind: 'message'; readonly value: number }
  | Scan;

/** One use of `service.at` or `worker.handle`. Several may have one ID. Its input is `start`. */
export interface Call {
  readonly cell: string;
  readonly id: string;
  readonly isDirect: boolean;
  /** `start` and `end` come from `Scene.nextId`. */
  readonly start: number;
  end: number;
  readonly startMs: number;
  /** The number of restores before its start. */
  readonly era: number;
  outcome: 'unknown' | 'returned' | 'no effect';
  /** The run whose result or error it got. */
  run?: Run | undefined;
}

/** One run of a method. Its result, or the code of its error, is its `number`. */
export interface Run {
  readonly number: number;
  readonly call: Call;
  readonly worker: string;
  readonly token: number;
  readonly era: number;
  readonly steps: Step[];
}

export class Records {
  readonly cells: readonly string[];
  /** The IDs in each collection. */
  readonly ids: readonly string[];
  readonly calls = new Map<number, Call>();
  readonly runs = new Map<number, Run>();
  /** The writes without a call, whatever their outcome. */
  readonly outsideWrites: { readonly key: string; readonly value: number | undefined }[] = [];
  /** The history has every write that was acknowledged before `start`. The old members are gone at `end`. */
  readonly restores: { readonly start: number; readonly end: number }[] = [];
  /** Once this is set, no response is lost, and no method throws or hangs. */
  isCalm = false;

  constructor(scene: Scene) {
    this.cells = CELLS.slice(scene.random.below(CELLS.length));
    this.ids = Array.from({ length: scene.pick([2, 6, 48]) }, (_, i) => `k${i}`);
  }

  get era(): number {
    return this.restores.length;
  }
}
