// Cells are deleted from outside and by methods, beside calls, sends and timers, and an operator who runs and cancels those.

import { typed } from '../../../../src/client/index.js';
import { GROUP } from '../services/keys.js';
import { checkDeletions, type Job, type Log, type Run } from './deletions-check.js';
import { type Build, PlannedFailure, Process } from './process.js';
import { CELLS, FAR_MS, Runs } from './runs.js';
import type { Stage } from './stage.js';

const ROUNDS = 6;
/** After so many lookups, a commit compares only whole collections. */
const LOOKUPS_COMPARED = 64;
/** More than an iteration compares singly. */
const MANY_VALUES = 36;
const IDS = ['0', '1', '2'];

function programOf(stage: Stage, log: Log): Build {
  const { scene } = stage;
  const newJob = (cell: string, kind: Job['kind'], dueMs = 0): Job => {
    const job = { number: scene.nextId(), cell, kind, dueMs, cancellations: 0 };
    log.jobs.set(job.number, job);
    return job;
  };
  return (process) => {
    const service = process.keys.ownership.group(GROUP).service({
      state: { items: typed<number>() },
      stored: { notes: typed<number>() },
      retryDelayMs: 200,
      methods: {
        async act(context, job: number): Promise<number> {
          const { items, notes, timers, send, deleteCell, cell, now } = context;
          const startMs = stage.wallMs();
          const run: Run = { job, startMs, reads: [], writes: [], children: [], deletes: scene.chance(0.05) };
          const [id, value] = [scene.pick(IDS), scene.nextId()];
          const style = scene.pick(['lookups', 'lookups', 'iteration', 'stored', 'fill']);
          if (style === 'lookups') {
            for (let i = 0; i < LOOKUPS_COMPARED; i++) items.has(`missing${i}`);
            run.reads.push([`items/${id}`, items.get(id)]);
          } else if (style === 'iteration') run.all = Object.fromEntries(items.entries());
          else if (style === 'stored') run.reads.push([`notes/${id}`, await notes.get(id)]);
          if (scene.chance(0.5)) await process.sleep(scene.random.float() * 20);
          if (run.deletes && scene.chance(0.5)) deleteCell();
          const count = scene.pick([IDS.length, IDS.length, MANY_VALUES]);
          for (const one of style === 'fill' ? Array.from({ length: count }, (_, i) => String(i)) : [id]) {
            (style === 'stored' ? notes : items).put(one, value);
            run.writes.push([`${style === 'stored' ? 'notes' : 'items'}/${one}`, value]);
          }
          if (scene.chance(0.2)) {
            const child = newJob(scene.pick(CELLS), 'send');
            send(child.cell, this.act, child.number);
            run.children.push(child.number);
          }
          if (scene.chance(0.25)) {
            const delayMs = scene.pick([5, 100, 2_000, FAR_MS]);
            const { number } = newJob(cell, 'timer', now + delayMs);
            timers.set(`t${number}`, delayMs, this.act, number);
            run.children.push(number);
          }
          if (run.deletes) deleteCell();
          const own = log.jobs.get(job) as Job;
          if (own.kind !== 'call' && !own.hasFailed && scene.chance(0.3)) {
            own.hasFailed = true;
            throw new PlannedFailure();
          }
          return log.runs.add(context, run);
        },
      },
    });
    const call = async (cell: string): Promise<void> => {
      const job = newJob(cell, 'call');
      job.result = (await process.attempt(`call ${job.number}`, () => service.at(cell).act(job.number)))?.value;
    };
    const send = async (cell: string): Promise<void> => {
      const job = newJob(cell, 'send');
      const options = scene.chance(0.5) ? { id: `id${job.number}` } : {};
      const request = () => service.send(cell).act(job.number, options);
      job.isAcknowledged = (await process.attempt(`send ${job.number}`, request)) !== undefined;
    };
    const remove = async (cell: string): Promise<void> => {
      log.deletions.started.push(cell);
      if (await process.attempt(`deleteCell ${cell}`, () => service.deleteCell(cell))) log.deletions.ended.push(cell);
    };
    const operate = async (cell: string): Promise<void> => {
      const listed = (await process.attempt('sends', () => Array.fromAsync(service.sends(cell))))?.value ?? [];
      if (listed.length === 0) return;
      const { id, input } = scene.pick(listed);
      const job = log.jobs.get(input as number) as Job;
      const runNow = async (): Promise<void> => {
        job.mayBeEarly = true;
        if ((await process.attempt(`runNow ${job.number}`, () => service.runNow(cell, id)))?.value)
          job.isHurried = true;
      };
      const cancel = async (): Promise<void> => {
        const outcome = await process.attempt(`cancel ${job.number}`, () => service.cancel(cell, id));
        if (outcome === undefined) job.mayBeCancelled = true;
        else job.cancellations += Number(outcome.value);
      };
      await scene.overlapping(2, async () => {
        await scene.delay();
        await scene.pick([runNow, cancel])();
      });
    };
    const steps = [call, call, call, call, call, send, send, operate, operate, remove];
    return { version: 1, service, step: () => scene.pick(steps)(scene.pick(CELLS)) };
  };
}

export async function deletedCells(stage: Stage): Promise<void> {
  const { scene } = stage;
  const log: Log = { runs: new Runs(scene), jobs: new Map(), deletions: { started: [], ended: [] } };
  const build = programOf(stage, log);
  await stage.begin(build);
  stage.callers.add(new Process(stage, build));
  for (let round = 0; round < ROUNDS; round++) {
    await stage.round();
    await scene.sleep(scene.pick([0, 200, 1_000]));
  }
  await stage.settle(({ key, value = '' }) => {
    return key.includes('/timers/') && JSON.parse(value).dueMs > stage.wallMs() + FAR_MS / 2;
  });
  checkDeletions(stage, log);
}
