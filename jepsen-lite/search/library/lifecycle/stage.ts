// What the scenarios of a lifecycle seed share: the processes, their disturbances, and the history of the store.

import assert from 'node:assert/strict';
import type { Keys } from '../../../../src/client/index.js';
import { changeRules, moveSlots } from '../../../nemesis/rules.js';
import { injectFault } from '../faults.js';
import { type Change, changeOf } from '../history.js';
import type { Scene } from '../scene.js';
import { GROUP } from '../services/keys.js';
import { CRASHES_OWNER } from '../services/records.js';
import { type Build, Process } from './process.js';

const STEPS_PER_BURST = 12;
const WAITING = /\/\.lane-\d\d\/(dead|owner\/(calls|sends|cells\/[^/]+\/(timers|retries)))\//;

/** Whether it is a dead letter because the faults have ended two owners in a row while they ran it. */
export const isBlamed = ({ key, value }: Change): boolean =>
  key.includes('/dead/') && value?.includes(CRASHES_OWNER) === true;

export class Stage {
  readonly scene: Scene;
  /** The applications' keys, through a client without faults. */
  readonly keys: Keys;
  /** With a tiny budget, a worker evicts each cell after its use. */
  readonly memoryBytes: number | undefined;
  readonly workers = new Set<Process>();
  /** These serve no cell, and are never killed. */
  readonly callers = new Set<Process>();
  /** No responses are lost meanwhile. */
  isCalm = false;
  /** The time of day at which the history got each revision. */
  readonly seenMs = new Map<number, number>();
  readonly wallMs: () => number;
  readonly #present = new Map<string, Change>();

  constructor(scene: Scene) {
    const { observer, namespace, cluster } = scene;
    const { clock } = cluster.machine('clock').runtime();
    this.scene = scene;
    this.keys = namespace === '' ? observer : observer.namespace(namespace);
    this.memoryBytes = scene.pick([undefined, undefined, 1, 4_000]);
    this.wallMs = () => clock.wallMs();
  }

  get #all(): Process[] {
    return [...this.workers, ...this.callers];
  }

  /** Records the history from now on, and starts the workers. */
  async begin(build: Build): Promise<void> {
    const { scene } = this;
    this.#record((await this.keys.kv.put('mark', '')).revision).catch(scene.report);
    for (let left = scene.pick([2, 2, 2, 3]); left > 0; left--) await this.start(build);
  }

  async #record(startRevision: number): Promise<void> {
    const { scene } = this;
    for await (const { events } of this.keys.watch.prefix('', { startRevision })) {
      for (const change of events.map(changeOf)) {
        scene.trace?.(`revision ${change.revision}: ${change.key} = ${change.value}`);
        scene.history.add(change);
        this.seenMs.set(change.revision, this.wallMs());
        if (change.value === undefined) this.#present.delete(change.key);
        else this.#present.set(change.key, change);
      }
    }
  }

  /** Resolves when the history has all that the store had at the call. */
  async catchUp(): Promise<void> {
    const { scene } = this;
    const { revision } = await this.keys.kv.put('mark', '');
    while (scene.history.revision < revision) await scene.sleep(5);
  }

  /** The keys that exist, as far as the history has got. */
  get present(): Change[] {
    return [...this.#present.values()];
  }

  /** The calls, sends, retries, timers and dead letters among them. */
  get waiting(): Change[] {
    return this.present.filter(({ key }) => WAITING.test(key));
  }

  start(build: Build): Promise<void> {
    const process = new Process(this, build);
    this.workers.add(process);
    return process.serve();
  }

  /** Ends a process after its requests, or in their midst. */
  async stop(process: Process): Promise<void> {
    const { scene } = this;
    this.workers.delete(process);
    this.callers.delete(process);
    if (!scene.hasFaults || scene.chance(0.7)) {
      await process.leave();
      await scene.until(() => process.pending === 0);
    }
    process.kill();
  }

  async burst(): Promise<void> {
    const { scene } = this;
    const gapMsMax = scene.pick([1, 5, 5, 40]);
    for (let i = 0; i < STEPS_PER_BURST; i++) {
      scene.pick(this.#all).step();
      await scene.sleep(scene.random.float() * gapMsMax);
    }
  }

  /** Two bursts, the second with a disturbance. */
  async round(): Promise<void> {
    this.scene.enter('a round');
    await this.burst();
    await Promise.all([this.burst(), this.#disturb()]);
  }

  /** Ends the faults, and waits until no request is in progress, no dead worker is registered, and only work that `mayWait` is stored. */
  async settle(mayWait: (work: Change) => boolean): Promise<void> {
    const { scene } = this;
    scene.enter('the wait for calls, sends and timers');
    this.isCalm = true;
    await scene.until(() => this.#all.every(({ pending }) => pending === 0));
    await scene.until(async () => {
      const registered = await this.keys.ownership.group(GROUP).workers();
      const names = new Set(Array.from(this.workers, ({ name }) => name));
      await this.catchUp();
      for (const letter of this.waiting) if (letter.key.includes('/dead/')) await this.#requeue(letter);
      const isComplete = registered.length === names.size && registered.every(({ name }) => names.has(name));
      return isComplete && this.waiting.every(mayWait);
    });
  }

  async #requeue(letter: Change): Promise<void> {
    assert(this.scene.hasFaults && isBlamed(letter), `${letter.key} is a dead letter: ${letter.value}`);
    const [, cell = '', id = ''] = /\/dead\/([^/]+)\/(.+)/.exec(letter.key) ?? [];
    const service = this.keys.ownership.group(GROUP).service({ methods: { unused: () => {} } });
    await service.requeue(cell, id);
  }

  async #disturb(): Promise<void> {
    const { scene } = this;
    const victim = scene.pick([...this.workers]);
    const names = this.#all.map(({ name }) => name);
    const planned = {
      move: async () => {
        await victim.leave();
        await victim.serve();
      },
      compact: async () => {
        await this.catchUp();
        await scene.compact(scene.history.revision);
      },
    };
    const faults = {
      kill: () => {
        this.workers.delete(victim);
        victim.kill();
        return this.start(victim.build);
      },
      pause: async () => {
        victim.machine.freeze();
        await scene.sleep(scene.random.float() * scene.pick([100, 5_000, 13_000]));
        victim.machine.thaw();
      },
      connection: () => injectFault(scene, [victim.name]),
      connections: () => injectFault(scene, names),
      ...(scene.cluster.partitions > 1 && {
        split: () => this.#moveKeys(moveSlots),
        reroute: () =>
          this.#moveKeys((cluster, random) => changeRules(cluster, random, [`${scene.namespace}${GROUP}/`])),
      }),
    };
    const [name, disturb] = scene.pick(Object.entries({ ...planned, ...(scene.hasFaults && faults) }));
    scene.trace?.(`disturbance: ${name} ${victim.name}`);
    await disturb();
  }

  async #moveKeys(start: typeof moveSlots): Promise<void> {
    const [, stop] = start(this.scene.cluster, this.scene.random.fork());
    await this.burst();
    await this.scene.sleep(300);
    stop();
  }
}
