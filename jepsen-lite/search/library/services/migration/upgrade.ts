// Starts the first workers on the keys of 0.6.0. Meanwhile workers crash, an old caller sends, and new ones call and query. [compat:data]

import assert from 'node:assert/strict';
import { injectFault } from '../../faults.js';
import type { Stage } from '../episodes/stage.js';
import { GROUP, resultOf } from '../keys.js';
import type { Call } from '../records.js';
import { FORMAT_KEY, TOMBSTONE } from './old-keys.js';
import { OldRelease } from './old-release.js';

export class Upgrade {
  readonly #stage: Stage;
  readonly #old: OldRelease;
  #waiting: readonly Call[] = [];

  constructor(stage: Stage) {
    this.#stage = stage;
    this.#old = new OldRelease(stage);
  }

  /** Resolves when all keys have been moved. */
  async run(workers: number): Promise<void> {
    const { scene, records, fleet } = this.#stage;
    scene.enter('the migration');
    this.#waiting = await this.#old.fill();
    const early = fleet.caller.reader.query(scene.pick(records.cells));
    const starts = Array.from({ length: workers }, () => fleet.start());
    await Promise.all([...starts, early, this.#useMeanwhile(), scene.hasFaults && this.#disturb()]);
    await scene.until(() => this.#format === '{"lanes":64}');
  }

  /** An old caller makes a few sends. */
  async sendLate(): Promise<void> {
    const { scene, records } = this.#stage;
    const cell = scene.pick(records.cells);
    for (let count = scene.random.below(3); count > 0; count--) await this.#old.send(cell);
  }

  /** Call it once the cells are served. Each call that was waiting has got a result, and only results and tombstones are left at the old keys. */
  async expectCompletion(): Promise<void> {
    const { records, timeline } = this.#stage;
    for (const { cell, id, start } of this.#waiting) {
      const isAnswered = timeline.history.some(({ key }) => key === resultOf(cell, id));
      assert(isAnswered, `call ${start}, which has waited for the migration, has no result`);
    }
    for (const cell of records.cells) {
      const { kvs } = await timeline.keys.kv.prefix(`${GROUP}/${cell}/`);
      const left = kvs
        .filter(({ value }) => Buffer.from(value).toString() !== TOMBSTONE)
        .map(({ key }) => Buffer.from(key).toString())
        .filter((key) => !key.includes('/results/') && !key.endsWith('/owner'));
      assert(left.length === 0, `the migration has left ${left}`);
    }
  }

  get #format(): string | undefined {
    return this.#stage.timeline.history.findLast(({ key }) => key === FORMAT_KEY)?.value;
  }

  async #useMeanwhile(): Promise<void> {
    const { scene, records, fleet } = this.#stage;
    const uses: Promise<unknown>[] = [];
    for (let i = 0; i < 4; i++) {
      await scene.sleep(scene.random.float() * 40);
      const cell = scene.pick(records.cells);
      const use = scene.chance(0.5)
        ? fleet.caller.reader.query(cell)
        : fleet.caller.call(cell, { isSend: scene.chance(0.5) });
      uses.push(use.catch(scene.report));
      await this.sendLate();
    }
    await Promise.all(uses);
  }

  /** Each fault comes just after the migration has written something. */
  async #disturb(): Promise<void> {
    const { scene, records, fleet } = this.#stage;
    for (let faults = 1 + scene.random.below(3); faults > 0; faults--) {
      const before = this.#format === undefined ? undefined : records.revision;
      const hasAdvanced = (): boolean => this.#format !== undefined && records.revision !== before;
      for (const endMs = scene.nowMs + 3_000; !hasAdvanced() && scene.nowMs < endMs;) await scene.sleep(5);
      await scene.sleep(scene.random.float() * scene.pick([5, 30]));
      scene.trace?.(`a fault at the format ${this.#format}`);
      if (scene.chance(0.4))
        await injectFault(
          scene,
          fleet.all.map(({ name }) => name),
        );
      else for (const process of fleet.all) if (scene.chance(0.8)) process.crash();
    }
  }
}
