// A search world is a folder here whose run.ts exports `runSeed`. The seed determines the whole run, including its limits.

import { existsSync, readdirSync } from 'node:fs';
import type { SeedResult } from './types.js';

export interface World {
  readonly name: string;
  /** The URL of its module. */
  readonly url: string;
}

type RunSeed = (seed: number, trace?: (line: string) => void) => Promise<SeedResult>;

export const allWorlds = (): World[] =>
  readdirSync(new URL('.', import.meta.url))
    .sort()
    .map((name) => ({ name, url: new URL(`./${name}/run.js`, import.meta.url).href }))
    .filter(({ url }) => existsSync(new URL(url)));

/** Returns the world's `runSeed`, with uncaught errors and deadlocks reported as anomalies. */
export async function loadWorld({ url }: World): Promise<RunSeed> {
  const { runSeed } = (await import(url)) as { readonly runSeed: RunSeed };
  return async (seed, trace) => {
    const uncaught = new Set<string>();
    const onError = (error: unknown): void => void uncaught.add(`uncaught error: ${(error as Error)?.stack ?? error}`);
    let onIdle = (): void => {};
    const deadlock = new Promise<SeedResult>((resolve) => {
      onIdle = () => resolve({ operations: 0, anomalies: ['deadlock: the seed waits, and nothing is left to run'] });
    });
    process.on('unhandledRejection', onError).on('uncaughtException', onError).on('beforeExit', onIdle);
    const result = await Promise.race([(async () => runSeed(seed, trace))(), deadlock]).catch(onError);
    // Rejections are reported at the end of a tick, and must not be blamed on the next seed.
    await new Promise((resolve) => setImmediate(resolve));
    process.off('unhandledRejection', onError).off('uncaughtException', onError).off('beforeExit', onIdle);
    return {
      operations: result?.operations ?? 0,
      anomalies: [...new Set([...(result?.anomalies ?? []), ...uncaught])],
    };
  };
}
