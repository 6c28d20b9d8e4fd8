// The stored record of a saga, and its transitions. The dashboard bundles this file, so it uses nothing of Node.js.

/** Lies outside the keys that waiting workers watch, so that a saga's progress does not wake them. */
export const RECORDS = 'progress';
/** An index of the stuck sagas. It lacks those that 0.1.0 has stored, so the records decide. [compat:data] */
export const STUCK = 'stuck';
/** Forgotten IDs (runs.ts). The key of the empty ID, which no saga has, is put with each, so its version counts them. */
export const TOMBSTONES = 'forgotten';
/** The calls of steps that have timed out and not ended (running-calls.ts). */
export const OVERDUE = 'overdue';

/**
 * `stuck` means that a compensation has used up its attempts, or that a step may have taken effect or still runs. The
 * last three states do not change by themselves.
 */
export type SagaState = 'running' | 'compensating' | 'completed' | 'compensated' | 'stuck';

export interface SagaStatus<Input = unknown> {
  readonly id: string;
  readonly state: SagaState;
  /** The step that runs or is compensated next. Undefined if there is none. */
  readonly step: string | undefined;
  readonly input: Input;
  /** The results of the completed steps, by name. */
  readonly results: Readonly<Record<string, unknown>>;
  /** The parts of the results that could not be stored, as in `charge.payment.signature (bytes)`. Absent if there are none. */
  readonly dropped?: readonly string[];
  /** Why the saga is or was compensated. */
  readonly error: string | undefined;
  /** Why the saga is stuck. */
  readonly compensationError: string | undefined;
}

/** A part of a step's result that could not be stored. */
export interface DroppedPart {
  /** It begins with the name of the step. */
  readonly path: readonly (string | number)[];
  readonly what: string;
  /** If set, the object at `path` is stored, and lacks only these methods, getters and hidden fields. */
  readonly names?: readonly string[];
}

export interface StoredResult {
  readonly value: unknown;
  readonly dropped: readonly DroppedPart[];
}

export interface Progress<Input> {
  readonly state: SagaState;
  /** The ID of the saga's job. Another job that names this saga is left over from a record that someone deleted. */
  readonly job: string;
  readonly input: Input;
  /** The names of the steps when the saga was started, so that a later definition cannot change its course. */
  readonly steps: readonly string[];
  /** The index of the step that runs or is compensated next. */
  readonly at: number;
  readonly results: Readonly<Record<string, unknown>>;
  /** Absent if there are none. No path leads through a part that is dropped as a whole. */
  readonly dropped?: readonly DroppedPart[];
  /** The attempts of the saga's job that failed in earlier steps. The others belong to this step. */
  readonly spent: number;
  /** Since when the next compensation has waited for a call of a step to end, on the wall clock. */
  readonly waitingSinceMs?: number | undefined;
  readonly error?: string | undefined;
  readonly compensationError?: string | undefined;
}

export const isActive = ({ state }: { readonly state: SagaState }): boolean =>
  state === 'running' || state === 'compensating';

const compensateFrom = <Input>(progress: Progress<Input>, at: number): Progress<Input> => ({
  ...progress,
  at,
  state: at < 0 ? 'compensated' : 'compensating',
});

export function afterSuccess<Input>(progress: Progress<Input>, { value, dropped }: StoredResult): Progress<Input> {
  const { state, steps, at, results } = progress;
  if (state === 'compensating') return compensateFrom(progress, at - 1);
  const next = {
    ...progress,
    at: at + 1,
    results: { ...results, [steps[at] as string]: value },
    ...(dropped.length > 0 && { dropped: [...(progress.dropped ?? []), ...dropped] }),
  };
  return next.at === steps.length ? { ...next, state: 'completed' } : next;
}

/** After a step or compensation has failed for good. With `includesStep`, the failed step is compensated too. */
export function afterFailure<Input>(progress: Progress<Input>, error: string, includesStep: boolean): Progress<Input> {
  if (progress.state === 'compensating') return { ...progress, state: 'stuck', compensationError: error };
  return compensateFrom({ ...progress, error }, includesStep ? progress.at : progress.at - 1);
}

/** After the last attempt of a step that may have taken effect. `retry` continues with the steps before it. */
export function afterDoubt<Input>(progress: Progress<Input>, error: string): Progress<Input> {
  const { state, steps, at } = progress;
  if (state === 'compensating') return afterFailure(progress, error, false);
  const compensationError = `the step ${JSON.stringify(steps[at])} may have taken effect: undo it if it has, and then retry the saga to compensate the earlier steps, which does not compensate this one. If its failures leave nothing to undo, give it compensateOnFailure: false`;
  return { ...progress, state: 'stuck', at: at - 1, error, compensationError };
}

/** After the next compensation has waited too long for a call of the step at `index`. `retry` begins with it. */
export function afterWaiting<Input>(progress: Progress<Input>, index: number): Progress<Input> {
  const compensationError = `the step ${JSON.stringify(progress.steps[index])} was given up but has not ended, so it may still take effect: make sure that it has ended, if necessary by stopping its process, and then retry the saga`;
  return { ...progress, state: 'stuck', compensationError };
}

export function statusOf<Input>(id: string, progress: Progress<Input>): SagaStatus<Input> {
  const { state, steps, at, input, results, error, compensationError } = progress;
  const dropped = progress.dropped?.map(({ path, what }) => `${path.join('.')} (${what})`);
  return { id, state, step: steps[at], input, results, ...(dropped && { dropped }), error, compensationError };
}
