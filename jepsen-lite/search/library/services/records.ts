// What the processes of a service have done and were told. The checks compare it with the history of the store.

import type { FinishedCall } from '../../../../src/client/index.js';
import type { Scene } from '../scene.js';

/** The faults of jepsen-lite/nemesis/rules.ts spread the keys of these cells over partitions. */
export const GROUP = 'cells';
export const CELLS = ['a', 'b', 'c'];
export const OUTBOX = 'outbox';

/** The code of the error of a call that is blamed for the end of its owners. */
export const CRASHES_OWNER = 'HEXKEEP_CRASHES_OWNER';
/** How long a result is kept, and an idle cell stays in its group. See docs/reference/services.md. */
export const RESULT_MS = 300_000;
export const IDLE_MS = 120_000;

export const ownerKeyOf = (cell: string): string => `${GROUP}/${cell}/owner`;
export const callsOf = (cell: string): string => `${GROUP}/${cell}/owner/calls/act/`;
export const resultsOf = (cell: string): string => `${GROUP}/${cell}/results/act/`;
export const resourceKeyOf = (cell: string): string => `${GROUP}/.group/resources/${cell}`;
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

/** What the method does for a call. */
export type Task =
  | { readonly kind: 'random' }
  /** It takes this long, and touches no key. */
  | { readonly kind: 'slow'; readonly ms: number }
  /** It deletes a value, which a full store must allow. */
  | { readonly kind: 'free' }
  /** It ends its process. */
  | { readonly kind: 'crash' };

/** One use of `service.at` or `worker.handle`. Several may have one ID. Its input is `start`. */
export interface Call {
  readonly cell: string;
  /** An ID that the library has generated is undefined until the history has the call. */
  id: string | undefined;
  readonly isDirect: boolean;
  readonly task: Task;
  /** `start` and `end` come from `Scene.nextId`. */
  readonly start: number;
  end: number;
  readonly startMs: number;
  endMs: number;
  /** Its caller gives up after this long. */
  readonly limitMs: number;
  /** The history had reached this revision at its start. */
  readonly startRevision: number;
  /** The number of restores before its start. */
  readonly era: number;
  outcome: 'unknown' | 'returned' | 'no effect';
  /** The run whose result or error it got. */
  run?: Run | undefined;
  error?: unknown;
}

export const hasSameId = (a: Pick<Call, 'cell' | 'id'>, b: Pick<Call, 'cell' | 'id'>): boolean =>
  a === b || (a.id !== undefined && a.cell === b.cell && a.id === b.id);

/** What `onCall` has got. `at` comes from `Scene.nextId`. */
export interface Report extends FinishedCall {
  readonly worker: string;
  readonly at: number;
  readonly atMs: number;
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
  readonly reports: Report[] = [];
  /** The writes without a call, whatever their outcome. */
  readonly outsideWrites: { readonly key: string; readonly value: number | undefined }[] = [];
  /** The history has every write that was acknowledged before `start`. The old members are gone at `end`. */
  readonly restores: { readonly start: number; readonly end: number }[] = [];
  /** The latest revision in the history. */
  revision = 0;
  /** Whether a quota may refuse writes. It stays set, because a refusal may be stored or delayed. */
  mayBeFull = false;
  /** Once this is set, no response is lost, and no method throws or hangs. */
  isCalm = false;

  constructor(scene: Scene, hasLargeCalls: boolean) {
    this.cells = CELLS.slice(scene.random.below(CELLS.length));
    this.ids = Array.from({ length: hasLargeCalls ? 200 : scene.pick([2, 6, 48]) }, (_, i) => `k${i}`);
  }

  get era(): number {
    return this.restores.length;
  }
}
