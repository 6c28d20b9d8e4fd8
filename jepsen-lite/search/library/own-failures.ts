// On a healthy cluster, a worker causes no failure itself: neither with handlers that block briefly, nor when it closes.

import assert from 'node:assert/strict';
import type { Scene } from './scene.js';
import { ATTEMPTS_MAX, type Handler, type KindName, WORKER_KINDS, WorkerProcess } from './worker-process.js';

/** All handlers together block for longer than the default TTL of 10 s. */
const BLOCKED_MS = 14_000;
/** A closed client may still be in the pause before a retry. */
const RETRY_PAUSE_MS = 1_100;
const HANDLER_TIMEOUT_MS = 100_000;

const itemsOf = (count: number): string[] => Array.from({ length: count }, (_, i) => `item-${10 + i}`);

/** Handlers that each block the event loop for less than a session survives run once. */
export async function checkBlockingHandlers(scene: Scene, kind: KindName): Promise<void> {
  const { add, start } = WORKER_KINDS[kind];
  const [name, items] = [`${scene.namespace}blocking-${scene.nextId()}`, itemsOf(scene.pick([7, 20, 40]))];
  scene.enter(`${items.length} blocking handlers of the kind ${kind}`);
  const process = new WorkerProcess(scene);
  const [handled, signals]: [string[], AbortSignal[]] = [[], []];
  const awaits = scene.pick([0, 3]);
  const handler: Handler = async (item, signal) => {
    for (let i = 0; i < awaits; i++) await undefined;
    process.block(BLOCKED_MS / items.length);
    handled.push(item);
    signals.push(signal);
    scene.operations++;
  };
  const added = add(scene.observer, name, items);
  await scene.sleep(500);
  const onError = (error: unknown): void => scene.report(`blocking handlers (${kind}) have caused an error: ${error}`);
  const close = await start(process.client, name, items, handler, { onError });
  await Promise.all([added, scene.until(() => handled.length >= items.length)]);
  await scene.sleep(BLOCKED_MS / 2);
  assert.deepEqual(handled.toSorted(), items, `blocking handlers (${kind}) have not run once each`);
  assert(!signals.some(({ aborted }) => aborted), `blocking handlers (${kind}) have lost their session`);
  await close({});
  process.client.close();
}

/** Each worker closes while its handlers run. The last one must still get all the work at once, and none may leave a timer. */
export async function checkGracefulDeploys(scene: Scene, kind: KindName): Promise<void> {
  const { add, start } = WORKER_KINDS[kind];
  const [name, items] = [`${scene.namespace}deploys-${scene.nextId()}`, itemsOf(scene.pick([1, 4]))];
  const added = add(scene.observer, name, items);
  for (let left = ATTEMPTS_MAX + 1; left >= 0; left--) {
    scene.enter(`a graceful deploy of the kind ${kind}`);
    const process = new WorkerProcess(scene);
    const running = new Set<string>();
    const handler: Handler = (item, signal) => {
      running.add(item);
      scene.operations++;
      if (left === 0) return undefined;
      const reaction = scene.pick(['hangs', 'throws', 'returns']);
      return new Promise((resolve, reject) => {
        if (reaction !== 'hangs') signal.addEventListener('abort', reaction === 'throws' ? reject : resolve);
      });
    };
    const settings = {
      onError: () => {},
      ...((kind === 'service' || scene.chance(0.7)) && { timeoutMs: HANDLER_TIMEOUT_MS }),
    };
    const close = await start(process.client, name, items, handler, settings);
    const dueMs = scene.nowMs + 5_000;
    await scene.until(() => running.size === items.length || scene.nowMs > dueMs);
    assert.equal(running.size, items.length, `graceful closes (${kind}) have held back or ended some work`);
    await close({ timeoutMs: scene.pick([400, 3_000]) });
    process.client.close();
    await scene.sleep(RETRY_PAUSE_MS);
    assert.deepEqual([...process.timers].map(String), [], `a closed worker (${kind}) has kept timers`);
  }
  await added;
}

export async function checkOwnFailures(scene: Scene): Promise<void> {
  const kinds = Object.keys(WORKER_KINDS) as KindName[];
  await checkBlockingHandlers(scene, scene.pick(['queue', ...kinds]));
  for (const kind of new Set(['queue', scene.pick(kinds)] as const)) await checkGracefulDeploys(scene, kind);
}
