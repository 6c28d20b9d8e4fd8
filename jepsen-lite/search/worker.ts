// A process that runs seeds of any world for its parent. It must not import the server before coverage is installed.

import { type Instrumented, installProbes } from './branches/loader.js';
import type { SeedResult } from './types.js';
import { loadWorld, type World } from './worlds.js';

export interface SearchRequest {
  readonly world: World;
  readonly seed: number;
  /** Only in the first request to a process. */
  readonly instrumented: Instrumented | undefined;
}

export interface MeasuredResult extends SeedResult {
  readonly cpuMs: number;
  /** The coverage probes that the seed reached. */
  readonly reached: readonly number[];
}

export type SearchResponse = MeasuredResult | { readonly loadError: string };

// Every run produces many error responses, and capturing their stacks is most of their cost.
Error.stackTraceLimit = 4;

let takeReached = (): number[] => [];
let reportedCpuMs = 0;

async function run({ world, seed, instrumented }: SearchRequest): Promise<MeasuredResult> {
  if (instrumented !== undefined) takeReached = installProbes(instrumented);
  const runSeed = await loadWorld(world);
  // The channel would keep the event loop alive, and so hide a deadlock.
  process.channel?.unref();
  const result = await runSeed(seed);
  process.channel?.ref();
  const { user, system } = process.cpuUsage();
  const cpuMs = (user + system) / 1_000 - reportedCpuMs;
  reportedCpuMs += cpuMs;
  return { ...result, cpuMs, reached: takeReached() };
}

process.on('message', (request: SearchRequest) => {
  void run(request)
    .catch((error: Error): SearchResponse => ({ loadError: error.stack ?? String(error) }))
    .then((response) => process.send?.(response));
});
process.on('disconnect', () => process.exit(0));
