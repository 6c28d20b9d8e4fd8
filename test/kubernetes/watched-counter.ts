// A counter in one Kubernetes object, incremented in a loop and watched. It shows lost writes and lost events.

import { expect } from 'vitest';
import { sleep, until } from '../support/harness/wait.js';
import { type ApiClient, ApiError, type KubeObject } from './api-client.js';

const PAUSE_MS = 25;
const WATCH_LAG_MS = 30_000;

const countOf = ({ metadata }: KubeObject): number => Number(metadata.annotations?.['count']);

/**
 * Increments a counter in `collection` while `work` runs. Afterwards every acknowledged value must have been stored, and
 * a watch must have delivered every value once, in order. Resolves to the duration of the slowest increment in ms.
 */
export async function countDuring(
  api: ApiClient,
  collection: string,
  name: string,
  work: () => Promise<void>,
): Promise<number> {
  const path = `${collection}/${name}`;
  const withCount = (count: number, resourceVersion?: string): object => ({
    metadata: { name, resourceVersion, annotations: { count: String(count) } },
  });
  const { resourceVersion } = (await api.create(collection, withCount(0))).metadata;
  const watch = await api.follow(collection, `fieldSelector=metadata.name=${name}`, resourceVersion);
  let [acknowledged, slowestMs, isDone] = [0, 0, false];
  const increment = async (): Promise<void> => {
    for (;;) {
      try {
        const stored = await api.get(path);
        expect(countOf(stored)).toBeGreaterThanOrEqual(acknowledged);
        acknowledged = countOf(await api.update(path, withCount(countOf(stored) + 1, stored.metadata.resourceVersion)));
        return;
      } catch (error) {
        // When a member dies, a request may fail, or take effect and then conflict with its own retry.
        if (!(error instanceof ApiError && (error.status >= 500 || error.status === 409))) throw error;
        await sleep(PAUSE_MS);
      }
    }
  };
  const count = async (): Promise<void> => {
    while (!isDone) {
      const beganMs = performance.now();
      await increment();
      slowestMs = Math.max(slowestMs, performance.now() - beganMs);
      await sleep(PAUSE_MS);
    }
  };
  try {
    await Promise.all([count(), work().finally(() => (isDone = true))]);
    await increment();
    await until(`the events of ${path}`, () => watch.events.length >= acknowledged || !watch.isOpen, WATCH_LAG_MS);
    const seen = watch.events.map(({ type, object }) =>
      type === 'MODIFIED' ? countOf(object) : JSON.stringify(object),
    );
    expect(seen).toEqual(Array.from({ length: acknowledged }, (_, i) => i + 1));
    return slowestMs;
  } finally {
    watch.close();
  }
}
