// Draws the functions that a program passes to the library. They make calls of their own, and return or throw anything.

import type { Scene } from '../scene.js';
import { Missing } from './arguments.js';
import type { Call, Invocation } from './calls.js';
import { isPromise, partsOf, plainName, type Shape, type Signature } from './shapes.js';
import type { Thing, Things } from './things.js';
import type { Values } from './values.js';

/** What a callback needs of its program. */
export interface Host {
  readonly scene: Scene;
  readonly values: Values;
  readonly things: Things;
  /** What callbacks have thrown. The library may pass it on. */
  readonly thrown: Set<unknown>;
  /** The share of callbacks that throw, always or at times. */
  readonly throwShare: number;
  step(inHand: readonly Thing[]): Promise<Call | undefined>;
  receive(shape: Shape, value: unknown): readonly Thing[];
  expectClear(context: string, error: unknown): void;
}

/** Where a callback is passed. */
export interface Place extends Pick<Invocation, 'name' | 'holder'> {
  readonly label: string;
  readonly invocations: Invocation[];
  drawResult(inHand: readonly Thing[]): unknown;
}

/** A callback makes calls only in its first runs, because a listener that writes would never end. */
const BUSY_RUNS_MAX = 6;

/** Waits for a call, or goes on without it, as a program does that forgets an `await`. */
export async function mayAwait<T>(scene: Scene, call: Promise<T>): Promise<T | undefined> {
  const ms = scene.pick([0, 20, 100, 300, 300]);
  return ms === 0 ? undefined : Promise.race([call, scene.sleep(ms).then(() => undefined)]);
}

/** The compiler also accepts an async function wherever the result is not used. */
const mayBeAsync = (returns: Shape): boolean =>
  typeof returns === 'string'
    ? returns === 'void' || returns === 'unknown'
    : [returns, ...partsOf(returns)].some(isPromise);

/** Throws Missing if the program has no object yet that the callback could return. */
export function drawCallback(host: Host, { takes, returns }: Signature, place: Place): (...args: unknown[]) => unknown {
  const { scene, things } = host;
  const { name, holder } = place;
  const isAsync = mayBeAsync(returns) && scene.chance(returns === 'void' ? 0.3 : 0.8);
  const throwShare = scene.chance(host.throwShare) ? scene.pick([0.3, 1, 1]) : 0;
  const firstResult = place.drawResult([]);
  const nextResult = (inHand: readonly Thing[]): unknown => {
    try {
      return place.drawResult(inHand);
    } catch (error) {
      if (error instanceof Missing) return firstResult;
      throw error;
    }
  };
  let runs = 0;

  return (...args) => {
    const isFirst = runs++ === 0;
    const steps = runs <= BUSY_RUNS_MAX ? scene.random.below(4) : 0;
    const endId = Number.POSITIVE_INFINITY;
    const run: Invocation = { id: scene.nextId(), name, holder, args, endId, outcome: 'running', result: undefined };
    const title = `run ${run.id} (${name} of ${place.label})`;
    place.invocations.push(run);
    const inHand = Object.entries(takes).flatMap(([parameter, shape], i) => {
      if (plainName(parameter) === 'error' && args[i] !== undefined) host.expectClear(`${title} got`, args[i]);
      return host.receive(shape, args[i]);
    });
    scene.trace?.(`${title} starts with ${things.describe(args)}`);

    const end = (outcome: Invocation['outcome'], result: unknown): unknown => {
      Object.assign(run, { endId: scene.nextId(), outcome, result });
      scene.trace?.(`${title} ${outcome} ${things.describe(result)}`);
      if (outcome === 'returned') return result;
      host.thrown.add(result);
      throw result;
    };
    const finish = (): unknown => {
      if (!scene.chance(throwShare)) return end('returned', isFirst ? firstResult : nextResult(inHand));
      return end('threw', scene.chance(0.5) ? new Error(`${title} has failed`) : host.values.any());
    };
    const awaitSteps = async (): Promise<unknown> => {
      for (let i = 0; i < steps; i++) {
        const call = await mayAwait(scene, host.step(inHand));
        // Few programs catch the errors of the calls in a callback.
        if (call !== undefined && call.outcome !== 'done' && (call.method.name === 'abort' || scene.chance(0.3)))
          return end('threw', call.result);
      }
      return finish();
    };
    if (isAsync) return awaitSteps();
    for (let i = 0; i < steps; i++) void host.step(inHand);
    return finish();
  };
}
