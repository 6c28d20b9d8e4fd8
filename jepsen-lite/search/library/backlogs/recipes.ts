// The recipes that can have a backlog, behind one interface. Each item of a backlog is a number.

import assert from 'node:assert/strict';
import { type Keys, type StmAttempt, typed } from '../../../../src/client/index.js';
import { isOutOfSpace } from '../../../../src/client/recipes/shared/full-store.js';
import type { Scene } from '../scene.js';

/** The prefix of all recipes, and of the quota. */
export const TENANT = 'tenant/';

export interface Backlog {
  add(keys: Keys, item: number): Promise<unknown>;
  /** Starts a worker, which runs until its client closes. */
  serve(keys: Keys): void;
  /** Resolves when nothing is left of `items`. */
  drain(keys: Keys, items: readonly number[]): Promise<void>;
}

const QUIET = { onError: (): void => {} };
const RETRIES = { retryDelayMs: 5, attemptsMax: 1_000 };

/** Does what a handler does before its acknowledgement: it takes some time, and may fail. */
async function handle(scene: Scene, handled: Set<number>, item: number): Promise<void> {
  scene.operations++;
  await scene.delay();
  if (scene.chance(0.1)) throw new Error('the handler fails');
  handled.add(item);
}

/** Some handlers write under the same quota: by themselves, or together with their acknowledgement. */
async function mayWrite(scene: Scene, keys: Keys, work: { ackIn(tx: StmAttempt): void }): Promise<void> {
  if (scene.chance(0.3)) await keys.kv.put(`${TENANT}results/${scene.nextId()}`, '');
  if (scene.chance(0.5)) return;
  await keys.atomically((tx) => {
    tx.put(`${TENANT}latest`, String(scene.nextId()));
    work.ackIn(tx);
  });
}

const assertHandled = (handled: ReadonlySet<number>, items: readonly number[]): void =>
  assert.deepEqual(
    items.filter((item) => !handled.has(item)),
    [],
    'these items are gone without having been handled',
  );

export function queue(scene: Scene): Backlog {
  const handled = new Set<number>();
  const open = (keys: Keys) => keys.queue.open<number>(`${TENANT}queue`);
  return {
    add: (keys, item) =>
      open(keys).enqueue(item, {
        attemptsMax: RETRIES.attemptsMax,
        delayMs: scene.pick([0, 0, 2_000]),
        ...(scene.chance(0.3) && { id: String(item) }),
      }),
    serve(keys) {
      const options = { ...QUIET, retryDelayMs: RETRIES.retryDelayMs, concurrency: scene.pick([1, 4, 20]) };
      open(keys).worker(async (job) => {
        await handle(scene, handled, job.value);
        await mayWrite(scene, keys, job);
      }, options);
    },
    async drain(keys, items) {
      await scene.until(async () => Object.values(await open(keys).counts()).every((count) => count === 0));
      assertHandled(handled, items);
    },
  };
}

export function outbox(scene: Scene): Backlog {
  const handled = new Set<number>();
  const open = (keys: Keys) => keys.outbox.open<number>(`${TENANT}outbox`);
  return {
    add: (keys, item) => open(keys).add(item),
    serve(keys) {
      const options = { ...QUIET, retryDelayMs: RETRIES.retryDelayMs };
      open(keys).worker(async (message) => {
        await handle(scene, handled, message.value);
        await mayWrite(scene, keys, message);
      }, options);
    },
    async drain(keys, items) {
      await scene.until(async () => (await open(keys).count()) === 0);
      assertHandled(handled, items);
    },
  };
}

export function saga(scene: Scene): Backlog {
  const handled = new Set<number>();
  const define = (keys: Keys) =>
    keys.saga.define<number>(
      `${TENANT}saga`,
      ['first', 'second'].map((name) => ({ name, run: ({ input }) => handle(scene, handled, input) })),
      RETRIES,
    );
  return {
    add: (keys, item) => define(keys).start(String(item), item),
    serve: (keys) => void define(keys).worker({ ...QUIET, concurrency: scene.pick([1, 4]) }),
    async drain(keys, items) {
      const sagas = define(keys);
      for (const id of items.map(String)) {
        assert.equal((await sagas.wait(id)).state, 'completed');
        assert(await sagas.forget(id), `saga ${id} was not forgotten`);
      }
      assertHandled(handled, items);
    },
  };
}

/** The backlog of a cell is its state, which only calls can delete. */
export function cell(scene: Scene): Backlog {
  const define = (keys: Keys) =>
    keys.ownership.group(`${TENANT}cells`).service({
      state: { items: typed<number>() },
      methods: {
        add: ({ items }, item: number) => items.put(String(item), item),
        remove: ({ items }, item: number) => items.delete(String(item)),
        count: ({ items }) => [...items.values()].length,
      },
    });
  return {
    // A cell that nobody serves takes no calls, so the producer serves it.
    async add(keys, item) {
      await using _worker = await define(keys).serve(QUIET);
      await define(keys).at('one').add(item);
    },
    serve: (keys) =>
      void define(keys)
        .serve(QUIET)
        .catch(scene.hasFaults ? () => {} : scene.report),
    async drain(keys, items) {
      const one = define(keys).at('one');
      // After a restart of the store, a worker that has gone keeps the cell for a whole TTL, which is as long as a call waits.
      if (scene.hasFaults) await one.count().catch(() => {});
      for (const item of items) {
        scene.operations++;
        // A call that only adds may be refused, but must not hold up the others.
        const growing = one.add(item).catch((error: unknown) => isOutOfSpace(error) || Promise.reject(error));
        await Promise.all([growing, growing.then(() => one.remove(item))]);
      }
      assert.equal(await one.count(), 0);
    },
  };
}
