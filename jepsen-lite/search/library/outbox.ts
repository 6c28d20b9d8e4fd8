// Outboxes: no accepted message is lost, and each transactional effect happens once, in order.

import assert from 'node:assert/strict';
import type { Keys, OutboxBatch, OutboxMessage, StmAttempt } from '../../../src/client/index.js';
import type { Activity, Application } from './application.js';
import type { Scene } from './scene.js';
import { type Worker, workBriefly, workUntil } from './session-workers.js';
import { Workers } from './workers.js';

export function outbox(scene: Scene): Activity {
  const add = async (app: Application): Promise<void> => {
    const shared = app.shared('outbox', (keys) => keys.outbox.open<number>('outbox'));
    const ids = Array.from({ length: scene.pick([1, 1, 3, 12]) }, () => scene.nextId());
    const action = (attempt: StmAttempt): void => {
      attempt.put('sent', ids.join());
      for (const id of ids) shared.addIn(attempt, id);
    };
    await app.call(`send ${ids}`, (options) => app.keys.atomically(action, options), { takes: 'signal' });
  };
  /** In the order of their first deliveries. */
  const delivered = new Set<number>();
  /** A handler has returned without acknowledging these itself. */
  const returned = new Set<number>();
  const returnShare = scene.pick([0, 0.5, 0.95]);
  const deliver = async (
    keys: Keys,
    call: OutboxMessage<number> | OutboxBatch<number>,
    before?: () => Promise<void>,
  ): Promise<void> => {
    const ids = ('messages' in call ? call.messages : [call]).map(({ value }) => value);
    for (const id of ids) delivered.add(id);
    scene.operations++;
    await before?.();
    if (!scene.chance(returnShare)) {
      await keys.atomically((attempt) => {
        attempt.put('received', ids.join());
        call.ackIn(attempt);
      });
    } else if (!call.signal.aborted) for (const id of ids) returned.add(id);
  };
  const batchMax = (): number => scene.pick([1, 3, 64]);
  const consumer =
    (keys: Keys): Worker =>
    (session, signal) =>
      keys.outbox
        .open<number>('outbox')
        .consume(session, (message) => deliver(keys, message), { signal, batchMax: batchMax() });
  const workers = new Workers(scene, ({ keys }, options, working) => {
    const mayFail = async (): Promise<void> => {
      await working();
      if (scene.chance(0.05)) throw new Error('the handler fails');
    };
    const [shared, method] = [keys.outbox.open<number>('outbox'), scene.pick(['worker', 'batchWorker'] as const)];
    return shared[method]((call) => deliver(keys, call, mayFail), {
      ...options,
      retryDelayMs: 5,
      batchMax: batchMax(),
    });
  });

  const idsIn = (key: string): number[] =>
    scene.history.of(key).flatMap(({ value = '' }) => value.split(',').map(Number));
  scene.later(() => {
    const [sent, received] = [idsIn('sent'), idsIn('received')];
    assert.deepEqual([...delivered], sent);
    assert.deepEqual(
      received,
      sent.filter((id) => received.includes(id) || !returned.has(id)),
    );
    const keyOf = new Map(scene.history.under('outbox/messages/').map(({ key, value }) => [Number(value), key]));
    const deletions = sent.map((id) => scene.history.of(keyOf.get(id) ?? '').at(-1)?.revision ?? 0);
    assert.deepEqual(
      deletions,
      deletions.toSorted((a, b) => a - b),
      'a message was acknowledged before an earlier one',
    );
  });
  return {
    steps: [add, workers.step, (app) => workBriefly(scene, app, 'consume', consumer(app.keys))],
    finish: async (keys, session) => {
      const isEmpty = async (): Promise<boolean> => (await keys.outbox.open('outbox').count()) === 0;
      await workers.finish(isEmpty, add);
      await workUntil(scene, session, consumer(keys), isEmpty);
    },
  };
}
