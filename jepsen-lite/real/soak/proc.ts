// Reads what a process uses from Linux's /proc. A process that has exited uses nothing.

import { readdirSync, readFileSync, readlinkSync } from 'node:fs';

function unlessGone<T>(read: () => T, otherwise: T): T {
  try {
    return read();
  } catch (error) {
    if (['ENOENT', 'ESRCH'].includes((error as NodeJS.ErrnoException).code ?? '')) return otherwise;
    throw error;
  }
}

const text = (path: string): string => unlessGone(() => readFileSync(`/proc/${path}`, 'latin1'), '');
const names = (path: string): string[] => unlessGone(() => readdirSync(`/proc/${path}`), []);
const sumOf = (path: string, fields: RegExp): number =>
  [...text(path).matchAll(fields)].reduce((sum, [, value]) => sum + Number(value), 0);

/** The memory that the kernel cannot drop, as it can mapped files. */
export const heldMiB = (pid: number): number =>
  sumOf(`${pid}/status`, /^(?:RssAnon|RssShmem|VmPTE|VmSwap):\s*(\d+)/gm) / 1_024;

/** The CPU time of all threads, without the rounding of /proc/PID/stat. */
export const cpuUs = (pid: number): number =>
  names(`${pid}/task`).reduce((sum, id) => sum + sumOf(`${pid}/task/${id}/schedstat`, /^(\d+)/g), 0) / 1_000;

/** The bytes read from and written to files and sockets. */
export const ioBytes = (pid: number): number => sumOf(`${pid}/io`, /^[rw]char: (\d+)/gm);

/** What each descriptor refers to, such as a path or `socket:[7]`. */
export const descriptors = (pid: number): string[] =>
  names(`${pid}/fd`).flatMap((fd) => unlessGone(() => [readlinkSync(`/proc/${pid}/fd/${fd}`)], []));
