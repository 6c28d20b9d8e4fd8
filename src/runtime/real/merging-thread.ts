// LevelDB merges tables in one thread, for seconds at a time, on all members at about the same moment. Where processors are few,
// requests go before it. On Linux each thread has a priority of its own; elsewhere nothing is changed.

import { readdir } from 'node:fs/promises';
import { getPriority, setPriority } from 'node:os';
import { startTimer } from '../../timer.js';

const LOOK_MS = 5_000;
/** About a tenth of the time of a thread that it competes with: it falls behind only while nothing is idle. */
const NICER_BY = 10;
const NICEST = 19;

const threads = (): Promise<string[]> => readdir('/proc/self/task');

/**
 * For a process that is ours alone, before it opens a store. The thread has no name, and begins with its first work: it is the one
 * that comes after those of V8 and of libuv's pool.
 */
export async function lowerMergingThread(lookMs = LOOK_MS): Promise<void> {
  const before = await threads().catch(() => undefined);
  if (before === undefined) return;
  const look = async (): Promise<void> => {
    const later = (await threads()).filter((thread) => !before.includes(thread));
    for (const thread of later) setPriority(Number(thread), Math.min(NICEST, getPriority() + NICER_BY));
    if (later.length === 0) lookLater();
  };
  // A system that does not allow it runs the thread like any other.
  const lookLater = (): void => startTimer(lookMs, () => void look().catch(() => {})).unref();
  lookLater();
}
