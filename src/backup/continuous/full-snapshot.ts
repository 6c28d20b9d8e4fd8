// Copies a full snapshot to the target, with pauses that leave the member time for its clients.

import type { SnapshotBlock, SnapshotHead } from '../../../proto/gen/snapshot.js';
import { sleep } from '../../runtime/sleep.js';
import type { ChangeSource } from '../changes/source.js';
import { type FullName, fullKey } from '../repository/names.js';
import type { LogTarget } from './log-writer.js';
import { backupLimits } from './settings.js';

/** `onHead` is awaited before anything is written. */
export async function copyFull(
  source: ChangeSource,
  { repository, history, runtime, stats }: LogTarget,
  position: Pick<FullName, 'runId' | 'seq'>,
  onHead: (head: SnapshotHead) => Promise<void>,
  signal: AbortSignal,
): Promise<void> {
  const { clock, timers, logger } = runtime;
  const blocks = source.base(signal);
  try {
    const first = (await blocks.next()).value;
    if (first?.head === undefined) throw new Error('the snapshot has no header block');
    // A member without a quorum may be behind the log, and its snapshot would then be the newest by its time.
    if (first.head.unconfirmed) throw new Error('the member has no quorum, so its snapshot may be stale');
    const head = { ...first.head, timeMs: first.head.timeMs || Math.floor(clock.wallMs()) };
    await onHead(head);
    async function* paced(start: SnapshotBlock): AsyncGenerator<SnapshotBlock> {
      yield start;
      let beganMs = clock.monotonicMs();
      for await (const block of blocks) {
        yield block;
        const pauseMs = backupLimits.fullPauseFactor * (clock.monotonicMs() - beganMs);
        await sleep(timers, Math.min(pauseMs, backupLimits.fullPauseMsMax), signal);
        beganMs = clock.monotonicMs();
      }
      // A cancelled source may end early without an error.
      signal.throwIfAborted();
    }
    const { revision, timeMs } = head;
    await repository.writeFull(fullKey(history, { ...position, revision, timeMs }), paced({ ...first, head }), signal);
    stats.lastFullMs = timeMs;
    logger.info({ revision }, 'backup: wrote a full snapshot');
  } finally {
    await blocks.return();
  }
}
