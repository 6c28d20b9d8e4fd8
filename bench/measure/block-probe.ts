// Loaded into a member with `--import`. It records how much CPU time the event loop uses between two runs of a timer,
// which is an upper bound for the CPU time of a tick. Unlike wall time, it does not depend on other processes.

import { appendFileSync, openSync, readSync } from 'node:fs';
import { isMainThread } from 'node:worker_threads';

const INTERVAL_MS = 10;

const file = new URL(import.meta.url).searchParams.get('file');
if (isMainThread && file !== null) {
  const schedstat = openSync(`/proc/self/task/${process.pid}/schedstat`, 'r');
  const buffer = Buffer.alloc(64);
  const cpuMs = (): number =>
    Number.parseInt(buffer.toString('latin1', 0, readSync(schedstat, buffer, 0, buffer.length, 0)), 10) / 1e6;
  let last: number | undefined;
  setInterval(() => {
    const now = cpuMs();
    if (last !== undefined && now - last >= INTERVAL_MS) appendFileSync(file, `${Math.round(now - last)}\n`);
    last = now;
  }, INTERVAL_MS).unref();
}
