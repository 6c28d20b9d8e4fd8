// Loaded into a member with `--require`. It records how much CPU time the event loop uses between two runs of a timer,
// which is an upper bound for the CPU time of a tick. Unlike wall time, it does not depend on other processes.
//
// It is CommonJS, because loading an ES module would start libuv's thread pool before kvd has set its size.

const fs: typeof import('node:fs') = require('node:fs');
const { dirname, join }: typeof import('node:path') = require('node:path');
const { isMainThread }: typeof import('node:worker_threads') = require('node:worker_threads');

const INTERVAL_MS = 10;
const FLAG = '--data-dir=';

const dataDir = process.argv.find((argument) => argument.startsWith(FLAG))?.slice(FLAG.length);
if (isMainThread && dataDir !== undefined) {
  // All members of a cluster append to one file beside their data directories.
  const file = join(dirname(dataDir), 'blocks');
  const schedstat = fs.openSync(`/proc/self/task/${process.pid}/schedstat`, 'r');
  const buffer = Buffer.alloc(64);
  const cpuMs = (): number =>
    Number.parseInt(buffer.toString('latin1', 0, fs.readSync(schedstat, buffer, 0, buffer.length, 0)), 10) / 1e6;
  let last: number | undefined;
  setInterval(() => {
    const now = cpuMs();
    if (last !== undefined && now - last >= INTERVAL_MS) fs.appendFileSync(file, `${Math.round(now - last)}\n`);
    last = now;
  }, INTERVAL_MS).unref();
}
