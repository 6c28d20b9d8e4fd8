// Runs an operation and records its invocation and outcome in the history.

import type { Client } from '../../src/client/index.js';
import { Code, RpcError } from '../../src/errors.js';
import type { Json } from '../history/types.js';
import type { Worker, Workload, WorkloadRun, World } from './types.js';

/** Status codes that guarantee that the request had no effect. ALREADY_EXISTS says that a write has taken effect. */
const REFUSALS: ReadonlySet<Code> = new Set<Code>([
  Code.invalidArgument,
  Code.notFound,
  Code.permissionDenied,
  Code.resourceExhausted,
  Code.failedPrecondition,
  Code.outOfRange,
  Code.unimplemented,
  Code.unauthenticated,
]);

/** Thrown by a workload when it knows that the operation had no effect, e.g. after a failed comparison. */
export class NoEffect extends Error {}

/** How errors are recorded: a failed `read` had no effect, whereas a failed `write` may have been applied. */
type Effect = 'read' | 'write';

/**
 * Records the invocation of `f` with `input`, runs `call`, and records the outcome. Resolves to the result, or
 * undefined on failure. Rejects only on unexpected errors, which are bugs in the workload.
 */
export async function operate(
  world: World,
  worker: Worker,
  f: string,
  input: Json,
  effect: Effect,
  call: () => Promise<Json>,
): Promise<Json | undefined> {
  const { process } = worker;
  world.recorder.add('invoke', process, f, input);
  try {
    const output = await call();
    world.recorder.add('ok', process, f, output);
    return output;
  } catch (error) {
    if (!(error instanceof RpcError || error instanceof NoEffect)) throw error;
    const known = effect === 'read' || hadNoEffect(error);
    world.recorder.add(known ? 'fail' : 'info', process, f, input, error.message);
    if (!known) worker.retire();
    return undefined;
  }
}

export function hadNoEffect(error: unknown): boolean {
  if (error instanceof NoEffect) return true;
  return error instanceof RpcError && (error.retryable || REFUSALS.has(error.code));
}

/** Records an observation as an operation that begins and ends at the same instant. */
export function observed(world: World, process: number, f: string, value: Json): void {
  world.recorder.add('invoke', process, f, value);
  world.recorder.add('ok', process, f, value);
}

const TRIES = 5;
const PAUSE_MS = 500;

/**
 * Retries an unrecorded call at the end of a workload. A node that is still catching up may fail one attempt, but not
 * all.
 */
export async function settled<T>(world: Pick<World, 'sleep'>, call: () => Promise<T>): Promise<T> {
  for (let tried = 1; ; tried++) {
    try {
      return await call();
    } catch (error) {
      if (tried === TRIES) throw error;
      await world.sleep(PAUSE_MS);
    }
  }
}

type Usual = Partial<Pick<WorkloadRun, 'prepare' | 'finish'>> &
  Pick<WorkloadRun, 'check'> & {
    step(worker: Worker, client: Client): Promise<unknown>;
  };

/** Defines a workload with one client per worker. `prepare` and `finish` default to no-ops. */
export function workload(
  name: string,
  what: string,
  workers: number,
  create: (world: World, clients: readonly [Client, ...Client[]]) => Usual,
): Workload {
  return {
    name,
    what,
    create(world) {
      const clients = Array.from({ length: workers }, (_, i) => world.client(`c${i}`)) as [Client, ...Client[]];
      const run = create(world, clients);
      const step = async (worker: Worker): Promise<void> => {
        await run.step(worker, clients[worker.number] as Client);
      };
      return { workers, prepare: async () => {}, finish: async () => {}, ...run, step };
    },
  };
}

/** A worker for the final reads, with a process number above those of all regular workers. */
export const lastWorker = (process = 10_000): Worker => ({ number: 0, process, retire: () => {} });

export const textOf = (bytes: Uint8Array | undefined): string => Buffer.from(bytes ?? []).toString();
