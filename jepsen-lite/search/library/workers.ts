// The workers of one recipe that open their own sessions. They close in time, and none stays idle once the faults end.

import type { RecipeWorker } from '../../../src/client/index.js';
import type { Application } from './application.js';
import type { Scene } from './scene.js';

const WORKERS_MAX = 3;
const HANDLER_TIMEOUT_MS = 200;
/** A timer may fire this much later than it is due. */
const LATE_MS = 100;

/** The handler must call `working` first. It sometimes outlasts the handler's timeout. */
type Start = (
  app: Application,
  options: { readonly timeoutMs?: number; readonly onError: () => void },
  working: () => Promise<void>,
) => RecipeWorker;

export class Workers {
  readonly #scene: Scene;
  readonly #start: Start;
  /** These workers would take most of the work from the other steps, so some seeds have none. */
  readonly #countMax: number;
  readonly #open = new Map<RecipeWorker, Application>();
  #isProbing = false;

  constructor(scene: Scene, start: Start) {
    this.#scene = scene;
    this.#start = start;
    this.#countMax = scene.random.below(WORKERS_MAX + 1);
  }

  /** Starts or closes a worker. */
  readonly step = async (app: Application): Promise<void> => {
    const scene = this.#scene;
    const live = this.#live;
    if (live.length > 0 && scene.chance(0.1)) return this.#close(scene.pick(live)[0], scene.pick([0, 20, 2_000]));
    if (live.length >= this.#countMax) return;
    const hasTimeout = scene.chance(0.5);
    const options = { onError: () => {}, ...(hasTimeout && { timeoutMs: HANDLER_TIMEOUT_MS }) };
    const worker = this.#start(app, options, async () => {
      if (this.#isProbing) void this.#close(worker, 2_000);
      else if (hasTimeout && scene.chance(0.05)) await scene.sleep(HANDLER_TIMEOUT_MS + scene.pick([-2, 1, 50]));
    });
    this.#open.set(worker, app);
  };

  get #live(): [RecipeWorker, Application][] {
    return [...this.#open].filter(([, app]) => !app.isClosed);
  }

  async #close(worker: RecipeWorker, timeoutMs: number): Promise<void> {
    const scene = this.#scene;
    const dueMs = scene.nowMs + timeoutMs + LATE_MS;
    this.#open.delete(worker);
    await scene.overlapping(2, () => worker.close({ timeoutMs }));
    scene.expect(scene.nowMs <= dueMs && worker.sync.state === 'closed', `a worker has not closed in ${timeoutMs} ms`);
  }

  /** The workers must finish all work without help. Each must then take new work, and closes when it does. */
  async finish(isDone: () => Promise<boolean>, addWork: (app: Application) => Promise<void>): Promise<void> {
    const scene = this.#scene;
    if (this.#live.length > 0) await scene.until(isDone);
    await scene.until(() => this.#live.every(([worker]) => worker.sync.state === 'current'));
    this.#isProbing = true;
    await scene.until(async () => {
      for (const [, app] of this.#live) await addWork(app);
      return this.#live.length === 0;
    });
    for (const { sync } of this.#open.keys())
      scene.expect(sync.state === 'closed', 'a worker has outlasted its client');
  }
}
