// One process of a lifecycle seed. It has a machine of its own, which can be paused or killed, and it may lose responses.

import { type CellWorker, Code, type Keys, RpcError, type Service } from '../../../../src/client/index.js';
import { sleep } from '../../../../src/runtime/sleep.js';
import type { SimNode } from '../../../runtime/sim-node.js';
import { simEnvironment } from '../../../sim/environment.js';
import { type Loss, losingResponses } from '../careless/lost-responses.js';
import type { Scene } from '../scene.js';
import { CRASHES_OWNER } from '../services/records.js';

/** What a method throws on purpose. */
export class PlannedFailure extends Error {}

/** A method may time out during a fault, which its caller sees as ABORTED. */
const CODES_OF_FAULTS: readonly Code[] = [Code.unavailable, Code.deadlineExceeded, Code.aborted];

/** One version of a program. */
export interface Program {
  readonly version: number;
  readonly service: Pick<Service, 'serve'>;
  /** Makes one random request. */
  step(): Promise<unknown>;
}

export type Build = (process: Process) => Program;

/** What a process needs of its `Stage`. */
interface Surroundings {
  readonly scene: Scene;
  readonly memoryBytes: number | undefined;
  readonly isCalm: boolean;
}

export class Process {
  readonly name: string;
  readonly machine: SimNode;
  readonly keys: Keys;
  readonly build: Build;
  readonly program: Program;
  readonly sleep: (ms: number) => Promise<void>;
  /** The number of steps in progress. */
  pending = 0;
  hasEnded = false;
  readonly #ended = Promise.withResolvers<undefined>();
  readonly #stage: Surroundings;
  readonly #scene: Scene;
  readonly #openSession: () => ReturnType<Scene['observer']['lease']['session']>;
  #worker: CellWorker | undefined;

  constructor(stage: Surroundings, build: Build) {
    const { scene } = stage;
    this.#stage = stage;
    this.#scene = scene;
    this.name = `p${scene.nextId()}`;
    this.machine = scene.cluster.machine(this.name);
    const runtime = this.machine.runtime();
    this.sleep = (ms) => sleep(runtime.timers, ms);
    const lossShare = scene.hasFaults ? scene.pick([0, 0.01, 0.04]) : 0;
    const drawLoss = (): Loss =>
      !stage.isCalm && scene.chance(lossShare) ? scene.pick(['silence', 'broken']) : undefined;
    const client = scene.cluster.client(this.name, {
      environment: losingResponses(simEnvironment(runtime), drawLoss),
      retryWrites: scene.chance(0.5),
      pipelining: scene.chance(0.5),
      routing: scene.chance(0.5),
    });
    this.#openSession = () => client.lease.session(2, { guarded: scene.chance(0.7) });
    this.keys = scene.namespace === '' ? client : client.namespace(scene.namespace);
    this.build = build;
    this.program = build(this);
  }

  kill(): void {
    this.#scene.trace?.(`${this.name} ends`);
    this.hasEnded = true;
    this.machine.crash(this.#scene.chance(0.3));
    this.#ended.resolve(undefined);
  }

  /** Resolves when the process has joined the group, or has ended. */
  async serve(): Promise<void> {
    const [scene, { memoryBytes }] = [this.#scene, this.#stage];
    const options = {
      name: this.name,
      ...(memoryBytes !== undefined && { memoryBytes }),
      // Few pauses outlast the default session.
      ...(scene.chance(0.6) && { session: this.#openSession }),
      onError: (error: unknown, call?: object): void => {
        scene.trace?.(`${this.name} reports ${error}`);
        const isOwn = call === undefined && error instanceof RpcError;
        if (!(isOwn || error instanceof PlannedFailure || this.#isDueToFault(error))) scene.report(error);
      },
    };
    while (this.#worker === undefined && !this.hasEnded) {
      this.#worker = (await this.attempt('serve', () => this.program.service.serve(options)))?.value;
      await scene.sleep(10);
    }
  }

  /** Hands its lanes over. */
  async leave(): Promise<void> {
    const worker = this.#worker;
    this.#worker = undefined;
    await this.attempt('close', async () => await worker?.close());
  }

  /** Starts a step without waiting for it. A paused process takes it when it resumes. */
  step(): void {
    this.pending++;
    this.machine.run(() => void this.program.step().then(() => this.pending--, this.#scene.report));
  }

  /** Resolves to undefined if the process has ended, or a fault has failed the request. It may then take effect or not. */
  async attempt<T>(what: string, request: () => Promise<T>): Promise<{ readonly value: T } | undefined> {
    const scene = this.#scene;
    scene.trace?.(`${this.name}, version ${this.program.version}, starts ${what}`);
    try {
      const outcome = await Promise.race([request().then((value) => ({ value })), this.#ended.promise]);
      scene.trace?.(`${this.name} ends ${what}: ${typeof outcome?.value === 'object' ? 'done' : outcome?.value}`);
      if (outcome !== undefined) scene.operations++;
      return outcome;
    } catch (error) {
      scene.trace?.(`${this.name} fails ${what}: ${error}`);
      scene.expect(this.#isDueToFault(error), `${what} has failed without a reason: ${error}`);
      return undefined;
    }
  }

  #isDueToFault(error: unknown): boolean {
    if (error instanceof Error && 'code' in error && error.code === CRASHES_OWNER) return this.#scene.hasFaults;
    if (!(error instanceof RpcError)) return false;
    // A write has taken effect, but the history that its response needs has been compacted.
    if (error.code === Code.alreadyExists) return this.#scene.compacted > 0;
    return this.#scene.hasFaults && CODES_OF_FAULTS.includes(error.code);
  }
}
