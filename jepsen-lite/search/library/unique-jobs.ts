// Concurrent producers share a few IDs that are free as soon as their jobs end. No two jobs with one ID exist together, and
// each producer learns whether it has added its job.

import assert from 'node:assert/strict';
import type { CallOptions, Job, StmAttempt } from '../../../src/client/index.js';
import type { Application } from './application.js';
import type { Scene } from './scene.js';

interface Value {
  readonly id: string;
  readonly serial: number;
}

const SETTINGS = { keepIdMs: 0, attemptsMax: 1_000 };

/** Returns the step of an activity. */
export function uniqueJobs(scene: Scene): (app: Application) => Promise<void> {
  const queueOf = (app: Application) => app.shared('unique', (keys) => keys.queue.open<Value>('unique'));
  /** What the producer of each serial number was told. */
  const reports = new Map<number, boolean>();

  /** With `ending`, the same commit acknowledges that job. */
  const add = async (app: Application, id: string, ending?: Job<Value>): Promise<void> => {
    const [queue, value, settings] = [queueOf(app), { id, serial: scene.nextId() }, { ...SETTINGS, id }];
    const inAttempt = (attempt: StmAttempt): Promise<boolean> => {
      ending?.ackIn(attempt);
      return queue.tryEnqueueIn(attempt, value, settings);
    };
    const action = (options: CallOptions): Promise<boolean> =>
      ending === undefined && scene.chance(0.5)
        ? queue.tryEnqueue(value, { ...options, ...settings })
        : app.keys.atomically(inAttempt, options);
    const allows = (): boolean => ending?.signal.aborted === true || scene.hasFaults;
    const traits = { takes: 'signal', hasChosenId: true, allows } as const;
    const result = await app.call(`add ${value.serial} as ${id}`, action, traits);
    if (result === undefined) return;
    reports.set(value.serial, result.value);
    assert(result.value || ending === undefined, `a job could not pass on the ID ${id}`);
  };

  const finish = async (app: Application): Promise<void> => {
    const session = await app.session();
    if (session === undefined) return;
    const claim = (options: CallOptions) => queueOf(app).tryClaim(session, options);
    const job = (await app.call('claim a unique job', claim, { session, waitMs: 60 }))?.value;
    if (job === undefined) return;
    if (scene.chance(0.3)) return add(app, job.value.id, job);
    const byOp = (): Promise<unknown> => app.keys.kv.txn().do(job.ackOp()).commit();
    await app.call(`ack ${job.value.serial}`, scene.pick([byOp, () => job.ack()]), { takes: 'nothing', session });
  };

  scene.later(() => {
    const [existing, added] = [new Map<string, string>(), new Set<number>()];
    const deletionsFirst = scene.history
      .under('unique/data/')
      .sort((a, b) => a.revision - b.revision || Number(a.value !== undefined) - Number(b.value !== undefined));
    for (const { key, value } of deletionsFirst) {
      if (value === undefined) existing.delete(key);
      else {
        const { id, serial } = JSON.parse(value) as Value;
        assert(![...existing.values()].includes(id), `two jobs have had the ID ${id} at once`);
        existing.set(key, id);
        added.add(serial);
      }
    }
    for (const [serial, isAdded] of reports)
      assert.equal(isAdded, added.has(serial), `the producer of ${serial} has got the wrong result`);
  });
  return (app) => (scene.chance(0.5) ? add(app, scene.pick(['a', 'b', 'c'])) : finish(app));
}
