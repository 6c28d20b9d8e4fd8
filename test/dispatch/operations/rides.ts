// The dispatchers and the sender of rides, as processes that use a region's two clusters.

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { pathToFileURL } from 'node:url';
import { expect, onTestFinished } from 'vitest';
import { track } from '../../support/harness/cleanup.js';
import { ROOT } from '../../support/harness/paths.js';
import { LONG_WAIT, until } from '../../support/harness/wait.js';
import { endpointsOf, type Region } from './region.js';
import { Sink } from './sink.js';

const CELLS = Array.from({ length: 30 }, (_, i) => `cell-${i}`);
const DISPATCHERS = ['old-0', 'old-1', 'old-2'];
/** What a dispatcher prints after a forced promotion, and the hint that Node adds to a first warning. */
const REPLACED_CLUSTER_WARNING = /\[HEXKEEP_RETRYING\].*restored or replaced|--trace-warnings/;
/** Every cell gets several rides after each procedure. */
const RIDES_AFTER = 4 * CELLS.length;

/** The rides whose keys a text mentions. */
export const ridesIn = (text: string): string[] => text.match(/(?<=\/rides\/)ride-\d+/g) ?? [];

export class Rides {
  readonly sink = new Sink();
  readonly #region: Region;
  readonly #running = new Map<string, ChildProcess>();
  #settings = {};

  private constructor(region: Region) {
    this.#region = region;
    onTestFinished(() => this.sink[Symbol.dispose]());
  }

  /** The processes end with the test. */
  static async start(region: Region): Promise<Rides> {
    const rides = new Rides(region);
    rides.#settings = {
      library: pathToFileURL(join(ROOT, 'dist', 'src', 'client', 'index.js')),
      folder: region.folder,
      endpoints: endpointsOf(region.serving),
      standby: endpointsOf(region.other),
      sink: await rides.sink.listen(),
      cells: CELLS,
    };
    for (const name of DISPATCHERS) rides.#start('dispatcher', name);
    await rides.untilShared();
    rides.#start('sender', 'sender');
    await rides.untilMore('the start');
    return rides;
  }

  /** Replaces the dispatchers one by one. */
  async deploy(): Promise<void> {
    for (const [i, old] of this.#dispatchers.entries()) {
      this.#start('dispatcher', `new-${i}`);
      await this.#stop(old);
      await this.untilShared();
    }
  }

  /** Runs a procedure, waits for more rides, and compacts the history from before them. */
  async during(what: string, procedure: () => Promise<unknown>, hasStandby = true): Promise<void> {
    const { sink } = this;
    const { sessions } = sink;
    sink.waitedMsMax = 0;
    await procedure();
    const revision = await this.#region.revision();
    await this.untilMore(what);
    console.log(
      `${what}: the slowest ride took ${Math.round(sink.waitedMsMax)} ms; sessions replaced: ${sink.sessions - sessions}`,
    );
    expect(sink.problems, what).toEqual([]);
    if (hasStandby) await this.#region.untilFollowing(revision);
    await this.#region.kvctl('compaction', String(revision));
  }

  async keepingTokens(what: string, procedure: () => Promise<unknown>): Promise<void> {
    const before = new Map(this.sink.tokens);
    await this.during(what, procedure);
    expect.soft(this.sink.tokens, `the tokens after ${what}`).toEqual(before);
  }

  async untilMore(what: string): Promise<void> {
    const { answered, problems } = this.sink;
    const wanted = answered.length + RIDES_AFTER;
    await until(`rides after ${what}`, () => answered.length >= wanted || problems.length > 0);
  }

  async untilShared(): Promise<void> {
    const { problems } = this.sink;
    const hasShare = (name: string): boolean =>
      [...this.sink.owners.values()].filter((owner) => owner === name).length === CELLS.length / DISPATCHERS.length;
    await until(
      `${this.#dispatchers} to share the cells`,
      () => this.#dispatchers.every(hasShare) || problems.length > 0,
    );
    expect(problems).toEqual([]);
  }

  /** The rides that the serving cluster has, sorted. */
  async stored(): Promise<string[]> {
    return ridesIn(await this.#region.kvctl('get', '--prefix', '--keys-only', 'vienna/cells/')).sort();
  }

  async stop(): Promise<void> {
    await this.#stop('sender');
    await Promise.all(this.#dispatchers.map((name) => this.#stop(name)));
    expect(this.sink.problems).toEqual([]);
  }

  get #dispatchers(): string[] {
    return [...this.#running.keys()].filter((name) => name !== 'sender');
  }

  #start(program: string, name: string): void {
    const file = join(ROOT, 'test', 'dispatch', 'operations', `${program}.mjs`);
    // The procedures stop the standby on purpose.
    const args = ['--disable-warning=HEXKEEP_NO_STANDBY', file, JSON.stringify({ ...this.#settings, name })];
    const child = spawn(process.execPath, args, { stdio: 'pipe' });
    track(child);
    onTestFinished(() => void child.kill('SIGKILL'));
    createInterface(child.stderr).on('line', (line) => {
      if (!(this.sink.toleratesLoss && REPLACED_CLUSTER_WARNING.test(line)))
        this.sink.problems.push(`${name}: ${line}`);
    });
    this.#running.set(name, child);
  }

  async #stop(name: string): Promise<void> {
    const child = this.#running.get(name) as ChildProcess;
    this.#running.delete(name);
    child.kill();
    expect(await once(child, 'exit', { signal: AbortSignal.timeout(LONG_WAIT.timeout) })).toEqual([0, null]);
  }
}
