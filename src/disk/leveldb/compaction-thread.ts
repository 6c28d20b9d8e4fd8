// Lowers the priority of LevelDB's compaction thread, which runs for seconds at a time, on all members at about the
// same moment. With few cores, requests should go first. Only Linux has per-thread priorities; elsewhere this does
// nothing.

import { readdir } from 'node:fs/promises';
import { getPriority, setPriority } from 'node:os';
import { startTimer } from '../../timer.js';

const POLL_MS = 5_000;
/**
 * The thread gets about a tenth of the CPU time of a competing thread, so it falls behind only while no core is idle.
 */
const NICER_BY = 10;
const NICEST = 19;

const threads = (): Promise<string[]> => readdir('/proc/self/task');

/**
 * Call it before any store is opened, and only if Hexkeep owns the process. The thread has no name and starts with its
 * first job, so it is identified as the thread that appears after those of V8 and libuv's pool.
 */
export async function lowerMergingThread(pollMs = POLL_MS): Promise<void> {
  const before = await threads().catch(() => undefined);
  if (before === undefined) return;
  const poll = async (): Promise<void> => {
    const later = (await threads()).filter((thread) => !before.includes(thread));
    for (const thread of later) setPriority(Number(thread), Math.min(NICEST, getPriority() + NICER_BY));
    if (later.length === 0) schedulePoll();
  };
  // If the system refuses the change, the thread keeps its normal priority.
  const schedulePoll = (): void => startTimer(pollMs, () => void poll().catch(() => {})).unref();
  schedulePoll();
}
