// Counts the work of a single member for each request, at each size of one dimension.

import { MiB } from '../../../src/constants/units.js';
import { declaredLimits } from '../../../src/limits.js';
import { withinSeconds } from '../../measure/time-limit.js';
import { ProbedCluster } from '../probed-cluster.js';
import type { Dimension, Setup } from './dimensions.js';
import { type Point, REPETITIONS, type Series } from './findings.js';
import { logFilesIn, withoutPreallocation } from './preallocation.js';
import type { Request } from './requests.js';
import { Scene } from './scene.js';

/** A step hangs if it waits for a timer, because the member's clocks are stopped. */
const STEP_SECONDS_MAX = 180;
const LARGE_BYTES = 8 * MiB;
const DIVISOR = 256;

/** The large limits on memory, lowered so that the dimensions cross them. Those that reject or delay requests stay. */
const LOWERED_LIMITS: Readonly<Record<string, number>> = Object.fromEntries(
  Object.entries(declaredLimits)
    .filter(([, limit]) => limit.scope === 'local' && limit.effect === undefined && limit.value >= LARGE_BYTES)
    .map(([name, { value }]) => [name, Math.floor(value / DIVISOR)]),
);

async function prepare(scene: Scene, { hasAuthentication }: Setup): Promise<void> {
  if (hasAuthentication === true) {
    const { root, load } = await scene.cluster.enableAuthentication();
    scene.close();
    [scene.root, scene.user] = [scene.connect({ token: root }), scene.connect({ token: load })];
  }
  await scene.populate();
}

async function measureRequest(scene: Scene, request: Request, size: number): Promise<Point> {
  const { cluster } = scene;
  await cluster.idle();
  const { dataDir } = cluster.members.leader.options;
  const logFiles = logFilesIn(dataDir);
  await cluster.startCounting();
  const before = scene.transferredBytes;
  await cluster.inRounds(REPETITIONS, 1, (n) => request(scene, n));
  const { leader } = await cluster.counts();
  const counts = withoutPreallocation(leader, logFiles, logFilesIn(dataDir));
  return { size, counts, messageBytes: scene.transferredBytes - before };
}

/** Starts a member, and yields the cost of each request while the member grows through `sizes`. */
async function* measureMember(
  kvd: string,
  dimension: Dimension,
  sizes: readonly number[],
  requests: readonly (readonly [string, Request])[],
): AsyncGenerator<[request: string, point: Point]> {
  const setup = dimension.setup?.(sizes[0] as number) ?? {};
  const limits = { ...LOWERED_LIMITS, ...setup.limits };
  const cluster = await ProbedCluster.start(kvd, { size: 1, flags: setup.flags ?? [], limits });
  const scene = new Scene(cluster, setup.keyPaddingBytes);
  const step = <T>(name: string, work: Promise<T>): Promise<T> =>
    withinSeconds(STEP_SECONDS_MAX, work).catch((error: Error) => {
      throw new Error(`${name}: ${error.message}\n${cluster.logs()}`, { cause: error });
    });
  try {
    await step('setup', prepare(scene, setup));
    // V8 compiles a function at its first call, which allocates.
    for (const [name, request] of requests) await step(name, request(scene, 0));
    for (const [i, size] of sizes.entries()) {
      const first = sizes[i - 1] ?? 0;
      const numbers = Array.from({ length: size - first }, (_, n) => first + n);
      scene.grownFrom = await step('put', scene.put(Buffer.from('spare')));
      if (dimension.grow !== undefined) await step(`growth to ${size}`, dimension.grow(scene, numbers));
      await step('flush', scene.flush());
      for (const [name, request] of requests)
        yield [name, await step(`${name} at ${size}`, measureRequest(scene, request, size))];
    }
  } finally {
    scene.close();
    await cluster.close();
  }
}

export async function measureDimension(
  kvd: string,
  name: string,
  dimension: Dimension,
  chosen: ReadonlyMap<string, Request>,
): Promise<Series[]> {
  const requests = [...chosen].filter(([request]) => dimension.requests?.includes(request) ?? true);
  if (requests.length === 0) return [];
  const measured = new Map(requests.map(([request]): [string, Point[]] => [request, []]));
  for (const sizes of dimension.grow === undefined ? dimension.sizes.map((size) => [size]) : [dimension.sizes])
    for await (const [request, point] of measureMember(kvd, dimension, sizes, requests))
      measured.get(request)?.push(point);
  return [...measured].map(([request, points]) => ({
    dimension: name,
    request,
    points,
    knownCause: dimension.knownCauses?.[request],
    cacheMiss: dimension.cacheMisses?.[request],
  }));
}
