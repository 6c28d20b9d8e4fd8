// Replays the committed runs and the deletions of cells, one after another, on a model.

import assert from 'node:assert/strict';
import { lanePrefixOf, meaningOf, ownerKeyOf } from '../services/keys.js';
import { CELLS, type Committed, type Runs } from './runs.js';
import type { Stage } from './stage.js';

/** A call, a send or a timer, and what its caller and the operators know about it. Its number is its input. */
export interface Job {
  readonly number: number;
  readonly cell: string;
  readonly kind: 'call' | 'send' | 'timer';
  readonly dueMs: number;
  /** The number of the run that a call has returned. */
  result?: number | undefined;
  isAcknowledged?: boolean;
  hasFailed?: boolean;
  /** How often `cancel` has resolved to true, and whether one had an unknown outcome. */
  cancellations: number;
  mayBeCancelled?: boolean;
  /** `runNow` has begun, and has resolved to true. */
  mayBeEarly?: boolean;
  isHurried?: boolean;
}

export interface Run {
  readonly job: number;
  readonly startMs: number;
  /** Each name is `COLLECTION/ID`. */
  readonly reads: [name: string, value: number | undefined][];
  readonly writes: [name: string, value: number][];
  /** What an iteration over `items` has seen. */
  all?: Record<string, number>;
  readonly children: number[];
  readonly deletes: boolean;
}

export interface Log {
  readonly runs: Runs<Run>;
  readonly jobs: Map<number, Job>;
  /** The cell of each `service.deleteCell`. */
  readonly deletions: { readonly started: string[]; readonly ended: string[] };
}

const stateOf = (cell: string): string => `${ownerKeyOf(cell)}/cells/${cell}/state/`;
const storedOf = (cell: string): string => `${lanePrefixOf(cell)}stored/${cell}/`;

/** Each deletion puts the key that equals the prefix of the cell's state. */
const deletionsOf = ({ scene }: Stage, cell: string): number[] =>
  scene.history.of(stateOf(cell)).flatMap(({ value, revision }) => (value === undefined ? [] : revision));

function checkValues(stage: Stage, log: Log, cell: string, runs: readonly Committed<Run>[]): void {
  const byMethods = runs.filter(({ deletes }) => deletes).map(({ revision }) => revision);
  const fromOutside = deletionsOf(stage, cell).filter((revision) => !byMethods.includes(revision));
  const countOf = (cells: readonly string[]): number => cells.filter((one) => one === cell).length;
  const [least, most] = [countOf(log.deletions.ended), countOf(log.deletions.started)];
  const count = fromOutside.length;
  assert(count >= least && count <= most, `${cell} was deleted ${count} times, instead of ${least} to ${most}`);

  const values = new Map<string, number>();
  for (const { revision, number, reads, all, writes, deletes } of runs) {
    while ((fromOutside[0] ?? revision) < revision) {
      fromOutside.shift();
      values.clear();
    }
    const subject = `run ${number} at revision ${revision}`;
    for (const [name, value] of reads)
      assert(value === values.get(name), `${subject} has read ${value} from ${name}, which had ${values.get(name)}`);
    const items = [...values].flatMap(([name, value]) => (name.startsWith('items/') ? [[name.slice(6), value]] : []));
    if (all !== undefined)
      assert.deepEqual(all, Object.fromEntries(items), `${subject} has iterated over other values`);
    for (const [name, value] of writes) values.set(name, value);
    if (deletes) values.clear();
  }
  if (fromOutside.length > 0) values.clear();
  const stored = [stateOf(cell), storedOf(cell)].flatMap((prefix) =>
    stage.present
      .filter(({ key }) => key.startsWith(prefix) && key !== prefix)
      .map(({ key, value }): [string, number] => [key.slice(prefix.length), Number(value)]),
  );
  assert.deepEqual(new Map(stored), values, `${cell} has other values than its runs and deletions leave`);
}

/** The revisions at which each send or timer has been stored anew. A sender repeats a request that has had no response. */
function arrivalsOf({ scene }: Stage, runs: readonly Committed<Run>[]): Map<number, number[]> {
  const arrivals = new Map<number, number[]>();
  for (const { key, value, revision } of scene.history.under(''))
    if (value !== undefined && meaningOf(key)?.kind === 'send')
      arrivals.getOrInsert(JSON.parse(value).input, []).push(revision);
  for (const { children, revision } of runs) for (const child of children) arrivals.set(child, [revision]);
  return arrivals;
}

function checkJobs(stage: Stage, { jobs }: Log, runs: readonly Committed<Run>[]): void {
  const [arrivals, byJob] = [arrivalsOf(stage, runs), Map.groupBy(runs, ({ job }) => job)];
  const waiting = new Set(stage.waiting.map(({ value = '' }) => JSON.parse(value).input as number));
  const parents = new Map(runs.flatMap((run) => run.children.map((child) => [child, run] as const)));
  for (const job of jobs.values()) {
    const subject = `${job.kind} ${job.number}`;
    const [run, second] = byJob.get(job.number) ?? [];
    assert(second === undefined, `${subject} has taken effect twice`);
    if (job.kind === 'call') {
      assert(job.result === undefined || job.result === run?.number, `${subject} has the result of no committed run`);
      continue;
    }
    const stored = arrivals.get(job.number) ?? [];
    const [since, waits] = [stored.at(-1), waiting.has(job.number)];
    if (since === undefined) {
      assert(run === undefined && !waits && !job.isAcknowledged, `${subject} was never stored`);
      continue;
    }
    const ends = job.cancellations + Number(run !== undefined || waits);
    assert(ends <= stored.length, `${subject} was cancelled ${job.cancellations} times, and has run or waits: ${ends}`);
    const parent = parents.get(job.number);
    const deletions = deletionsOf(stage, job.cell).filter((at) => at >= since && at < (run?.revision ?? Infinity));
    // The commits of two cells may share a revision, in either order.
    const isDeleted = deletions.some((at) => at > since || (parent?.cell === job.cell && parent.deletes));
    if (run !== undefined || waits) assert(!isDeleted, `${subject} has outlived the deletion of its cell`);
    else assert(deletions.length > 0 || job.cancellations > 0 || job.mayBeCancelled, `${subject} is lost`);
    assert(!(waits && job.isHurried), `${subject} still waits after runNow`);
    assert(run === undefined || job.mayBeEarly || run.startMs >= job.dueMs, `${subject} has run early`);
  }
}

/** Throws at the first anomaly. Only timers for the far future may still wait. */
export function checkDeletions(stage: Stage, log: Log): void {
  const runs = log.runs.committed;
  for (const cell of CELLS)
    checkValues(
      stage,
      log,
      cell,
      runs.filter((run) => run.cell === cell),
    );
  checkJobs(stage, log, runs);
  const marker = stage.present.find(({ key }) => meaningOf(key)?.kind === 'marker');
  assert(marker === undefined, `${marker?.key} is left, although no send waits`);
}
