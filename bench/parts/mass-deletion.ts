// Measures how long writes wait while a large range is deleted, compacted and removed.

import { KVService } from '../../proto/gen/rpc.js';
import type { Cluster } from '../../test/support/harness/cluster.js';
import { sleep } from '../../test/support/harness/wait.js';
import { Connection } from '../load/connection.js';
import { Keys, randomBelow, randomValue } from '../load/data.js';
import { fill } from '../load/fill.js';
import { untilFinished, untilIdle } from '../measure/cost.js';
import { leaderFirst } from '../measure/measure.js';
import { despiteTimeouts, isTimeout } from '../operations/despite-timeouts.js';

export interface DeletionDelays {
  /** Time until the responses to the deletion and to the physical compaction. */
  readonly deleteMs: number;
  readonly compactMs: number;
  /** The longest put to a key outside the deleted range, and to one inside it. */
  readonly otherMs: number;
  readonly insideMs: number;
}

const DELETED = new Keys('/registry/events/');
const OTHER = new Keys('/registry/leases/');
/** Small values keep the fill short. */
const VALUE_BYTES = 64;
const PAUSE_MS = 10;
/** With this pause the puts alone leave the members idle, so that the end of the background work can be seen. */
const BACKGROUND_PAUSE_MS = 200;

/** Returns a revision at which the keys are deleted. A deletion that the server times out is still applied. */
async function deleteAll(leader: Connection, keys: number): Promise<number> {
  try {
    const { deleted, header } = await leader.unary(KVService.deleteRange, DELETED.range);
    if (deleted !== keys) throw new Error(`${deleted} keys were deleted instead of ${keys}`);
    return header?.revision ?? 0;
  } catch (error) {
    if (!isTimeout(error)) throw error;
    const { count, header } = await despiteTimeouts(() =>
      leader.unary(KVService.range, { ...DELETED.range, countOnly: true }),
    );
    // The puts have meanwhile created a few of the keys again.
    if (count > keys / 2) throw error;
    return header?.revision ?? 0;
  }
}

export async function measureDeletion(cluster: Cluster, keys: number): Promise<DeletionDelays> {
  const [endpoint] = (await leaderFirst(cluster)) as [string];
  const [leader, writer] = [new Connection(endpoint), new Connection(endpoint)];
  const pids = (): number[] => cluster.pids;
  /** Undefined stops the puts. */
  let pauseMs: number | undefined = PAUSE_MS;
  const put = (range: Keys): Promise<unknown> =>
    despiteTimeouts(() =>
      writer.unary(KVService.put, { key: range.at(randomBelow(keys)), value: randomValue(VALUE_BYTES) }),
    );
  const longestPut = async (range: Keys): Promise<number> => {
    let longestMs = 0;
    while (pauseMs !== undefined) {
      const startMs = performance.now();
      await put(range);
      longestMs = Math.max(longestMs, performance.now() - startMs);
      await sleep(pauseMs);
    }
    return longestMs;
  };
  const remove = async (): Promise<Pick<DeletionDelays, 'deleteMs' | 'compactMs'>> => {
    const startMs = performance.now();
    const revision = await deleteAll(leader, keys);
    const deletedMs = performance.now();
    await leader.unary(KVService.compact, { revision, physical: true });
    const compactMs = performance.now() - deletedMs;
    pauseMs = BACKGROUND_PAUSE_MS;
    await untilFinished(pids);
    pauseMs = undefined;
    return { deleteMs: deletedMs - startMs, compactMs };
  };
  try {
    await fill(leader, DELETED, keys, VALUE_BYTES);
    await put(OTHER);
    await untilIdle(pids);
    const [times, otherMs, insideMs] = await Promise.all([remove(), longestPut(OTHER), longestPut(DELETED)]);
    return { ...times, otherMs, insideMs };
  } finally {
    pauseMs = undefined;
    leader.close();
    writer.close();
  }
}
