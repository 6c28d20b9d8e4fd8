// Starts and ends the process that runs tests (runner.mjs), and sends it jobs.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { compiledName } from './copy.mjs';

/**
 * @typedef {{ id: string, name: string, cpuMs: number, idleMs: number, reached: number[] }} Test
 * @typedef {{ id?: string, name?: string, reason: string }} Failure It has no `id` if it occurred outside of a test.
 * @typedef {{ passed: Test[], failures: Failure[], reachedInLoading: number[], cpuMs: number, idleMs: number }} Outcome
 * @typedef {object} Job
 * @property {string} file
 * @property {Test[]} [tests] The tests to run, until one fails. Default: all, despite failures.
 * @property {number} [active] The mutation to activate.
 * @property {boolean} [affectsLoading] Whether the sources must be loaded with the mutation active.
 */

/** Old instances of test files cannot be unloaded, so the process is replaced after this many jobs. */
const JOBS_MAX = 500;
const CRASH = { failures: [{ reason: 'the process crashes' }], isAborted: true };

export class TestProcess {
  #folder;
  #onCpuTime;
  #child;
  #socket;
  #lines;
  #jobs = 0;
  /** The mutation that may have changed the state of loaded modules. */
  #loadedWith;

  constructor(folder, onCpuTime) {
    this.#folder = folder;
    this.#onCpuTime = onCpuTime;
  }

  /**
   * @param {Job} job
   * @returns {Promise<Outcome>}
   */
  async run(job) {
    const loadedWith = job.affectsLoading ? job.active : undefined;
    if (loadedWith !== this.#loadedWith || this.#jobs++ >= JOBS_MAX) this.stop();
    this.#loadedWith = loadedWith;
    if (this.#child === undefined) await this.#start();
    this.#socket.write(`${JSON.stringify({ ...job, file: compiledName(job.file) })}\n`);
    const { value } = await this.#lines.next().catch(() => ({}));
    const outcome = { passed: [], reachedInLoading: [], cpuMs: 0, idleMs: 0, ...(value ? JSON.parse(value) : CRASH) };
    if (outcome.isAborted) this.stop();
    this.#onCpuTime(outcome.cpuMs);
    return outcome;
  }

  /** Ends the process and the servers that its tests have started. The next job starts a new one. */
  stop() {
    try {
      if (this.#child !== undefined) process.kill(-this.#child.pid, 'SIGKILL');
    } catch {
      // It has already ended.
    }
    this.#socket?.destroy();
    this.#child = undefined;
    this.#jobs = 0;
  }

  async #start() {
    const server = createServer({ noDelay: true }).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const args = ['node_modules/vitest/vitest.mjs', 'run', '--config=mutate.config.mjs', '--configLoader=native'];
    const env = { ...process.env, TMPDIR: join(this.#folder, 'tmp'), HEXKEEP_MUTATE_PORT: server.address().port };
    const stdio = ['ignore', 'ignore', 'pipe'];
    this.#child = spawn(process.execPath, args, { cwd: this.#folder, env, stdio, detached: true });
    let errors = '';
    this.#child.stderr.on('data', (text) => {
      errors = (errors + text).slice(-2_000);
    });
    [this.#socket] = await Promise.race([once(server, 'connection'), once(this.#child, 'close').then(() => [])]);
    server.close();
    if (this.#socket === undefined) throw new Error(`vitest did not start: ${errors}`);
    this.#lines = createInterface(this.#socket)[Symbol.asyncIterator]();
  }
}
