// Limits of the client work in one event-loop tick (src/runtime/tick-budget.ts). Use them through src/limits.ts.

import { fixed, local, NO_BRANCH, REAL_IO } from './declare.js';
import { KiB } from './units.js';

const REAL_TIME = 'Work takes no time in a simulation, which varies the number of tasks instead.';

export const tickLimits = {
  /** Time and number of socket reads per tick for new requests. A smaller budget would make Raft's batches smaller. */
  tickRequestsMs: fixed(20, REAL_IO),
  tickRequestsMax: fixed(1_024, REAL_IO),
  /** A socket read up to this size that opens no stream, such as a keep-alive, does not wait for that budget. */
  sessionInputBytesMax: fixed(128, REAL_IO),
  /** A connection that waits for that budget is not read beyond this size. */
  queuedInputBytesMax: fixed(64 * KiB, REAL_IO),
  /** Time per tick for each other kind of work. Together they stay below the default heartbeat interval. */
  tickSliceMs: fixed(10, REAL_TIME),
  /** A scan of this many keys is long, and `longScansMax` of them run at a time. */
  longScanKeys: local(400, [1, 5]),
  longScansMax: local(4, [1, 2]),
  /** If no long scan ends for this time, one more begins, so that huge or stalled ones cannot block the others. */
  longScanBlockingMs: local(1_000, [1, 50]),
  /** Per tick, so many each of: range reads that do not end at once, slices of long responses, slices of committed entries. */
  tickSlicesMax: local(64, [1, 3]),
  /** Size of a slice of committed entries. Each entry counts `applyEntryBytes` besides its data. */
  applySliceBytes: local(256 * KiB, [1, 4 * KiB]),
  applyEntryBytes: fixed(1 * KiB, NO_BRANCH),
  /** A slice is at least this fraction of the unapplied entries, so that a busy replica cannot fall ever further behind. */
  applySliceFractionMin: fixed(1 / 16, NO_BRANCH),
  /** TLS handshakes of clients that begin in one tick. */
  tickHandshakesMax: fixed(8, REAL_IO),
  /** TLS handshakes that end in one tick, for each listener. It is higher, so that unfinished ones do not accumulate. */
  tickHandshakeEndsMax: fixed(12, REAL_IO),
  /** Longest time for which waiting connections are accepted before queued work runs again. */
  acceptBurstMs: fixed(10, REAL_IO),
};
