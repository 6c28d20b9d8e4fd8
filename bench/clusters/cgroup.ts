// Limits processes to a fixed share of one core, using Linux cgroups (v1 or v2).

import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { sleep } from '../../test/support/harness/wait.js';

/**
 * With the kernel's default period of 100 ms, a process would run for 8 ms and be throttled for 92 ms, which resembles
 * a freezing machine rather than a slow one. The kernel's minimum quota is 1 ms per period.
 */
const PERIOD_US = 20_000;
/**
 * CPU share during startup. It is below 1 so that the server detects from the start that it has less than a core, as in
 * a container.
 */
const SHARE_AT_START = 0.9;
const REMOVAL_ATTEMPTS = 50;
const REMOVAL_PAUSE_MS = 20;

interface Controller {
  readonly root: string;
  /** The cgroup files to write, with their contents, to allow `quotaUs` of CPU time per period. */
  readonly limit: (quotaUs: number) => readonly (readonly [file: string, text: string])[];
}

const V1: Controller = {
  root: '/sys/fs/cgroup/cpu',
  limit: (quotaUs) => [
    ['cpu.cfs_period_us', String(PERIOD_US)],
    ['cpu.cfs_quota_us', String(quotaUs)],
  ],
};

const V2: Controller = {
  root: '/sys/fs/cgroup',
  limit: (quotaUs) => [['cpu.max', `${quotaUs} ${PERIOD_US}`]],
};

function controller(): Controller {
  if (existsSync(join(V1.root, 'cpu.cfs_quota_us'))) return V1;
  const enabled = join(V2.root, 'cgroup.subtree_control');
  if (existsSync(enabled) && readFileSync(enabled, 'utf8').split(/\s+/).includes('cpu')) return V2;
  throw new Error('no control groups that limit CPU time are mounted below /sys/fs/cgroup');
}

/** The cgroups that one benchmark created; `close` removes them. */
export class CpuShares {
  readonly #controller: Controller;
  readonly #share: number;
  readonly #folders: string[] = [];

  /** `share` is the fraction of one core for each process. Throws if this machine or user cannot create CPU cgroups. */
  constructor(share: number) {
    this.#controller = controller();
    this.#share = share;
    const probe = this.#make('probe');
    this.#allow(probe, share);
    rmdirSync(probe);
    this.#folders.pop();
  }

  #folder(name: string): string {
    return join(this.#controller.root, `hexkeep-bench-${process.pid}-${name}`);
  }

  #make(name: string): string {
    const folder = this.#folder(name);
    mkdirSync(folder);
    this.#folders.push(folder);
    return folder;
  }

  #allow(folder: string, share: number): void {
    const settings = this.#controller.limit(Math.round(share * PERIOD_US));
    for (const [file, text] of settings) writeFileSync(join(folder, file), text);
  }

  /** Puts a newly started process into its own cgroup. It gets nearly a full core until `limit` is called. */
  add(pid: number): void {
    const folder = this.#make(String(pid));
    this.#allow(folder, SHARE_AT_START);
    writeFileSync(join(folder, 'cgroup.procs'), String(pid));
  }

  /** Limits the process, including all its threads, to its share. */
  limit(pid: number): void {
    const folder = this.#folder(String(pid));
    if (!this.#folders.includes(folder)) this.add(pid);
    this.#allow(folder, this.#share);
    writeFileSync(join(folder, 'cgroup.procs'), String(pid));
  }

  /** Removes the limit from the process, until `limit` is called again. */
  free(pid: number): void {
    writeFileSync(join(this.#controller.root, 'cgroup.procs'), String(pid));
  }

  /**
   * Removes the cgroups. Call it after the processes have exited, because the kernel does not remove a non-empty
   * cgroup.
   */
  async close(): Promise<void> {
    for (const folder of this.#folders.splice(0)) {
      for (let attempt = 1; ; attempt++) {
        try {
          rmdirSync(folder);
          break;
        } catch (error) {
          if (attempt === REMOVAL_ATTEMPTS) throw error;
          await sleep(REMOVAL_PAUSE_MS);
        }
      }
    }
  }
}
