// Runs members under a memory limit as in a container, without changing the machine's cgroups.

import { readFileSync } from 'node:fs';
import { Member, type MemberOptions } from '../support/harness/member.js';

const CHECK_MS = 5;

/** Only root can mount the files from which Node.js reads its limit. */
export const canLimit = process.platform === 'linux' && process.getuid?.() === 0;

/** A command prefix whose program finds this limit in the files of both cgroup versions, in a private mount namespace. */
function launcherOf(limitBytes: number): string[] {
  const script = `set -e
    mount -t tmpfs limits /sys/fs/cgroup
    own=/sys/fs/cgroup/$(sed -n 's/^0:://p' /proc/self/cgroup) v1=/sys/fs/cgroup/memory
    mkdir -p $own $v1
    echo ${limitBytes} | tee $own/memory.max $own/memory.high $v1/memory.limit_in_bytes >$v1/memory.soft_limit_in_bytes
    exec "$@"`;
  return ['unshare', '--mount', '--propagation=private', 'sh', '-c', script, 'sh'];
}

/**
 * A member that is killed once the memory that a kernel cannot reclaim exceeds 95 % of the limit. The rest is for
 * its code and its sockets.
 */
export class LimitedMember extends Member {
  readonly #timer: NodeJS.Timeout;
  #peakBytes = 0;

  constructor(options: MemberOptions, limitBytes: number) {
    super({ ...options, launcher: launcherOf(limitBytes) });
    this.#timer = setInterval(() => {
      const bytes = this.#heldBytes();
      this.#peakBytes = Math.max(this.#peakBytes, bytes);
      if (bytes > 0.95 * limitBytes) this.signal('SIGKILL');
    }, CHECK_MS);
  }

  /** The most memory since the previous call. */
  takePeakMiB(): number {
    const peak = this.#peakBytes;
    this.#peakBytes = 0;
    return Math.round(peak / 2 ** 20);
  }

  #heldBytes(): number {
    let status = '';
    try {
      status = readFileSync(`/proc/${this.pid}/status`, 'utf8');
    } catch {
      // The process is not running.
    }
    return [...status.matchAll(/^(?:RssAnon|RssShmem|VmPTE):\s*(\d+)/gm)].reduce(
      (sum, [, kB]) => sum + 1024 * Number(kB),
      0,
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    clearInterval(this.#timer);
    await this.kill();
  }
}
