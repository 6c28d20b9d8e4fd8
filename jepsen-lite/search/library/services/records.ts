// What the processes of a service have done and were told. The checks compare it with the history of the store.

import type { FinishedCall } from '../../../../src/client/index.js';
import type { Scene } from '../scene.js';
import { LONERS, NEIGHBOURS } from './keys.js';

const [FIRST, SECOND, THIRD] = NEIGHBOURS;
/** A seed uses one of these sets of cells. */
const CELL_SETS = [[FIRST], [FIRST, SECOND], [FIRST, THIRD, LONERS[0]], [FIRST, ...LONERS], [...NEIGHBOURS, LONERS[0]]];
/** Nobody calls this cell. It is only read. */
export const UNUSED_CELL = 'unused';
/** Methods move these values between the cells. */
export const COINS = ['gold', 'silver', 'copper'];

/** The code of the error of a call that is blamed for the end of its owners. */
export const CRASHES_OWNER = 'HEXKEEP_CRASHES_OWNER';
/** How long a result is kept, and an idle cell stays in memory. See docs/reference/services.md. */
export const RESULT_MS = 300_000;
export const IDLE_MS = 120_000;

export interface Scan {
  readonly kind: 'scan';
  readonly prefix: string;
  readonly entries: readonly (readonly [id: string, value: number])[];
  readonly isComplete: boolean;
}

/** What a query or a peek has seen at once, by key. */
export type Seen = ReadonlyMap<string, number | undefined>;

/** Every value that is written is unique. Undefined stands for a missing key. */
export type Step =
  | { readonly kind: 'read' | 'write'; readonly key: string; readonly value: number | undefined }
  | { readonly kind: 'message'; readonly value: number }
  /** It makes a send, or sets a timer. `value` is the `start` of that call. */
  | { readonly kind: 'send'; readonly value: number }
  | { readonly kind: 'cancel'; readonly name: string }
  | { readonly kind: 'has'; readonly name: string; readonly isSet: boolean }
  | { readonly kind: 'peek'; readonly cell: string; readonly seen: Seen }
  | Scan;

/** A send of a method to a cell, or a timer of its own cell. */
export type Outgoing = { readonly task: Task } & (
  | { readonly cell: string; readonly paddingBytes?: number }
  | { readonly name: string; readonly delayMs: number }
);

/** What the method does for a call. */
export type Task =
  | { readonly kind: 'random' }
  /** It takes this long, and touches no key. */
  | { readonly kind: 'slow'; readonly ms: number }
  /** It reads this key, and takes so long afterwards. */
  | { readonly kind: 'read'; readonly key: string; readonly ms: number }
  /** It iterates over the cell's items, and takes so long afterwards. */
  | { readonly kind: 'scan'; readonly ms: number }
  /** The server refuses the commits of its first runs. */
  | { readonly kind: 'refused'; readonly times: number }
  /** It cancels these timers. */
  | { readonly kind: 'cancel'; readonly names: readonly string[] }
  /** It deletes a value, which a full store must allow. */
  | { readonly kind: 'free' }
  /** It makes these sends and timers. */
  | { readonly kind: 'forward'; readonly outgoing: readonly Outgoing[] }
  /** It peeks at every cell. */
  | { readonly kind: 'peek' }
  /** Its first runs throw. */
  | { readonly kind: 'fail'; readonly times: number }
  /** It ends its process, until an operator has requeued it. */
  | { readonly kind: 'crash' };

/**
 * One use of `service.at`, `worker.handle` or `service.send`, or a send or a timer of one run of a method. Several may have one ID.
 * Its input encodes `start`.
 */
export interface Call {
  readonly kind: FinishedCall['kind'];
  readonly cell: string;
  /** An ID that the library has generated is undefined until the history has the call. For a send, it stays undefined. */
  id: string | undefined;
  /** The name of a timer, or the ID or the stamp of a send once the history has it. */
  name?: string;
  /** The process that has made this call or send. */
  readonly process?: string;
  /** The run that has made this send or timer. */
  readonly parent?: Run;
  /** A timer must not run before this time of the scene. */
  readonly dueMs?: number;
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
  /** A send has returned when it is acknowledged. */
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
  readonly startMs: number;
  readonly steps: Step[];
}

/** A query that has returned. */
export interface Query extends Pick<Call, 'cell' | 'start' | 'end' | 'startRevision' | 'era'> {
  readonly seen: Seen;
}

/** One use of `follow`. */
export interface Follower extends Pick<Call, 'start' | 'startRevision' | 'era'> {
  readonly key: string;
  readonly values: (number | undefined)[];
}

export class Records {
  readonly cells: readonly string[];
  /** The IDs in each collection. */
  readonly ids: readonly string[];
  readonly calls = new Map<number, Call>();
  readonly runs = new Map<number, Run>();
  readonly reports: Report[] = [];
  readonly queries: Query[] = [];
  readonly followers: Follower[] = [];
  /** The dead letters that an operator has deleted, and those that it has retried. */
  readonly discarded = new Set<Call>();
  readonly requeued = new Set<Call>();
  /** The names of the workers that own the lanes at the end of the history, by their owner keys. */
  readonly owners = new Map<string, string>();
  /** The writes without a call, whatever their outcome. */
  readonly outsideWrites: { readonly key: string; readonly value: number | undefined }[] = [];
  /** The history has every write that was acknowledged before `start`. The old members are gone at `end`. */
  readonly restores: { readonly start: number; readonly end: number }[] = [];
  /** The latest revision in the history. */
  revision = 0;
  /** Whether a quota may refuse writes. It stays set, because a refusal may be stored or delayed. */
  mayBeFull = false;
  hasCompacted = false;
  /** Once this is set, no response is lost, and no random step throws, hangs or sends. */
  isCalm = false;
  readonly hasLargeCalls: boolean;
  /** The budget of each worker for its cells. */
  readonly memoryBytes: number | undefined;
  readonly isBusy: boolean;
  readonly #scene: Scene;

  constructor(
    scene: Scene,
    { hasLargeCalls, memoryBytes, isBusy }: Pick<Records, 'hasLargeCalls' | 'memoryBytes' | 'isBusy'>,
  ) {
    this.#scene = scene;
    this.hasLargeCalls = hasLargeCalls;
    this.memoryBytes = memoryBytes;
    this.isBusy = isBusy;
    this.cells = scene.pick(CELL_SETS);
    // A query reads up to 64 values from the store, and more from a copy.
    this.ids = Array.from({ length: hasLargeCalls ? 200 : scene.pick([2, 6, 6, 48, 66]) }, (_, i) => `k${i}`);
  }

  get era(): number {
    return this.restores.length;
  }

  /** Records a call that starts now. */
  begin(call: Pick<Call, 'kind' | 'cell' | 'task'> & Partial<Call>): Call {
    const begun: Call = {
      id: undefined,
      isDirect: false,
      start: this.#scene.nextId(),
      end: Number.POSITIVE_INFINITY,
      startMs: this.#scene.nowMs,
      endMs: Number.POSITIVE_INFINITY,
      limitMs: Number.POSITIVE_INFINITY,
      startRevision: this.revision,
      era: this.era,
      outcome: 'unknown',
      ...call,
    };
    this.calls.set(begun.start, begun);
    return begun;
  }

  runsOf(call: Call): Run[] {
    return [...this.runs.values()].filter((run) => run.call === call);
  }

  /** The response to a request during a restore may come from either history, or from the unobserved end of the old one. */
  spansRestore({ start, end }: Pick<Call, 'start' | 'end'>): boolean {
    return this.restores.some((restore) => start < restore.end && end > restore.start);
  }
}
