// Timers that repeat by a period or a calendar, through failures, faults and times without any worker.

import assert from 'node:assert/strict';
import type { TimerTime } from '../../../../src/client/index.js';
import { GROUP, ownerKeyOf } from '../services/keys.js';
import { type Build, PlannedFailure, Process } from './process.js';
import { CELLS, type Committed, Runs } from './runs.js';
import { isBlamed, type Stage } from './stage.js';

const ROUNDS = 4;
const NAMES = ['x', 'y'];
/** Without faults, a tick runs at most so late. */
const LATE_MS_MAX = 300;
/** A commit whose response was lost holds up its cell until its timeout. */
const RECOVERY_MS = 12_000;
/** Two ticks of the slowest rhythm. */
const CALM_MS = 6_500;

/** The ticks are at `fromMs` and its multiples of `everyMs`. The model needs no calendar for the patterns below. */
interface Rhythm {
  readonly everyMs: number;
  readonly fromMs: number;
  /** The program has chosen `fromMs`. */
  readonly hasStart?: true;
}

/** A failed tick has no attempts left at once, or after a retry, or its retry would come after the next tick. */
const RETRIES = [{ attemptsMax: 1 }, { attemptsMax: 2, retryDelayMs: 100 }, { attemptsMax: 2, retryDelayMs: 10_000 }];

const CALENDARS = [
  { when: { cron: '*/2 * * * * *' }, everyMs: 2_000, fromMs: 0 },
  { when: { cron: '1-59/3 * * * * *', timeZone: 'Asia/Kathmandu' }, everyMs: 3_000, fromMs: 1_000 },
] as const;

const tickAfter = ({ everyMs, fromMs }: Rhythm, ms: number): number =>
  Math.ceil(fromMs + Math.max(0, Math.floor((ms - fromMs) / everyMs) + 1) * everyMs);

/** Setting a timer to its own rhythm keeps its next tick. No calendar has the period of another rhythm. */
const keeps = (next: Rhythm, own: Rhythm): boolean =>
  next.everyMs === own.everyMs && (next.hasStart === undefined || next.fromMs === own.fromMs);

/** `setting` identifies one use of `timers.set`. */
type Run = { readonly name: string; readonly now: number } & (
  | { readonly kind: 'set'; readonly setting: number; readonly rhythm: Rhythm }
  | { readonly kind: 'tick'; readonly setting: number }
  | { readonly kind: 'cancel' }
);

const timerKeyOf = (cell: string, name: string): string => `${ownerKeyOf(cell)}/cells/${cell}/timers/${name}`;

function drawTime({ scene }: Stage, now: number): [TimerTime, Rhythm] {
  const everyMs = scene.pick([700, 1_500, 2_900]);
  const at = Math.ceil(now) + 1 + scene.random.below(2_000);
  const { when, ...rhythm } = scene.pick(CALENDARS);
  return scene.pick<[TimerTime, Rhythm]>([
    [{ everyMs }, { everyMs, fromMs: now + everyMs }],
    [
      { everyMs, at },
      { everyMs, fromMs: at, hasStart: true },
    ],
    [when, rhythm],
  ]);
}

function programOf(stage: Stage, runs: Runs<Run>): Build {
  const { scene } = stage;
  const failureShare = scene.pick([0.1, 0.3, 0.7]);
  const retries = scene.pick(RETRIES);
  return (process) => {
    const service = process.keys.ownership.group(GROUP).service({
      ...retries,
      methods: {
        set(context, name: string): void {
          const { timers, now } = context;
          if (timers.has(name) && scene.chance(0.5)) return;
          const [[when, rhythm], setting] = [drawTime(stage, now), scene.nextId()];
          timers.set(name, when, this.tick, { name, setting });
          runs.add(context, { kind: 'set', name, now, setting, rhythm });
        },
        cancel(context, name: string): void {
          context.timers.cancel(name);
          runs.add(context, { kind: 'cancel', name, now: context.now });
        },
        async tick(context, { name, setting }: { name: string; setting: number }): Promise<void> {
          // `now` is never before the due time, so only the clock shows an early tick.
          runs.add(context, { kind: 'tick', name, now: stage.wallMs(), setting });
          if (stage.isCalm) return;
          if (scene.chance(0.05)) await process.sleep(scene.random.below(2_000));
          if (scene.chance(failureShare)) throw new PlannedFailure();
        },
      },
    });
    const step = (): Promise<unknown> => {
      const [cell, name, method] = [
        scene.pick(CELLS),
        scene.pick(NAMES),
        scene.chance(0.9) ? 'set' : 'cancel',
      ] as const;
      return process.attempt(`${method} ${cell} ${name}`, () => service.at(cell)[method](name));
    };
    return { version: 1, service, step };
  };
}

/** Replays the runs of one timer's name beside the versions of its key. From `calmMs` on, no tick may be late. */
function checkTimer(stage: Stage, key: string, runs: readonly Committed<Run>[], calmMs: number): void {
  const { history } = stage.scene;
  const byRevision = Map.groupBy(runs, ({ revision }) => revision);
  const revisions = new Set([...byRevision.keys(), ...history.of(key).map(({ revision }) => revision)]);
  const blamedAt = history.of(key.replace('/owner/cells/', '/dead/')).find(isBlamed)?.revision;
  let timer: { setting: number; rhythm: Rhythm; earliestMs: number } | undefined;
  for (const revision of [...revisions].sort((a, b) => a - b)) {
    const subject = `${key} at revision ${revision}`;
    // The rhythm does not hold for a dead letter that is requeued.
    if (blamedAt === revision) return;
    const own = byRevision.get(revision) ?? [];
    // A timer that is set again may keep the time of a retry.
    let mayBeRetry = false;
    for (const run of own) {
      mayBeRetry = run.kind === 'set' && timer !== undefined && keeps(run.rhythm, timer.rhythm);
      if (run.kind === 'cancel') timer = undefined;
      else if (timer !== undefined && mayBeRetry) timer.setting = run.setting;
      else if (run.kind === 'set') timer = { ...run, earliestMs: tickAfter(run.rhythm, run.now) };
      else {
        assert(timer?.setting === run.setting, `${subject} has run, although it was replaced or cancelled`);
        assert(run.now >= timer.earliestMs, `${subject} has run at ${run.now}, before its tick at ${timer.earliestMs}`);
        const isLate = timer.earliestMs >= calmMs && run.now > timer.earliestMs + LATE_MS_MAX;
        assert(!isLate, `${subject} has run at ${run.now}, long after its tick at ${timer.earliestMs}`);
        timer.earliestMs = tickAfter(timer.rhythm, run.now);
      }
    }
    const stored = history.at(key, revision)?.value;
    assert.equal(stored !== undefined, timer !== undefined, `${subject} must exist until a method cancels it`);
    if (timer === undefined || stored === undefined) continue;
    const { dueMs, error } = JSON.parse(stored) as { dueMs: number; error?: string };
    const latestMs = tickAfter(timer.rhythm, stage.seenMs.get(revision) as number);
    assert(dueMs <= latestMs, `${subject} is due at ${dueMs}, and so omits the tick at ${latestMs}`);
    assert.equal(error !== undefined, own.length === 0, `${subject} must have an error unless a run has succeeded`);
    if (error !== undefined) continue;
    const isTick = dueMs >= timer.earliestMs && (mayBeRetry || dueMs === tickAfter(timer.rhythm, dueMs - 1));
    assert(isTick, `${subject} is due at ${dueMs}, which is no tick that is still to come`);
    timer.earliestMs = dueMs;
  }
  const isOverdue = timer !== undefined && timer.earliestMs + LATE_MS_MAX < stage.wallMs();
  assert(!isOverdue, `${key} has not run since ${timer?.earliestMs}`);
}

/** All timers miss several ticks. */
async function stopAllWorkers(stage: Stage, build: Build): Promise<void> {
  const { scene, workers } = stage;
  const all = [...workers];
  await scene.until(() => [...all, ...stage.callers].every(({ pending }) => pending === 0));
  await Promise.all(all.map((process) => stage.stop(process)));
  await scene.sleep(3_000 + scene.random.below(12_000));
  await Promise.all(all.map(() => stage.start(build)));
}

export async function repeatingTimers(stage: Stage): Promise<void> {
  const { scene } = stage;
  const runs = new Runs<Run>(scene);
  const build = programOf(stage, runs);
  await stage.begin(build);
  stage.callers.add(new Process(stage, build));
  const outageRound = scene.random.below(ROUNDS);
  for (let round = 0; round < ROUNDS; round++) {
    await stage.round();
    await scene.sleep(scene.random.below(4_000));
    if (round === outageRound) await stopAllWorkers(stage, build);
  }
  const recoveredMs = stage.wallMs() + (scene.hasFaults ? RECOVERY_MS : 2_000);
  await stage.settle(({ key }) => key.includes('/timers/'));
  scene.enter('the wait for the next tick of each timer');
  await scene.until(() => stage.waiting.every(({ revision }) => (stage.seenMs.get(revision) as number) > recoveredMs));
  const calmMs = stage.wallMs();
  await scene.sleep(CALM_MS);
  await stage.catchUp();
  const byKey = Map.groupBy(runs.committed, ({ cell, name }) => timerKeyOf(cell, name));
  for (const [key, own] of byKey) checkTimer(stage, key, own, calmMs);
}
