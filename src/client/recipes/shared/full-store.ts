// What workers do when a quota is full. Their own writes always ask for its reserve (docs/design/limits.md). Those of their
// handlers do while the recipe is short of space, and a handler that needs even more has to wait.

import { KVService, SpaceReserve } from '../../../../proto/gen/rpc.js';
import { errors, isQuotaFull } from '../../../errors.js';
import { withEither } from '../../base/cancellation.js';
import { isTransient } from '../../base/timing.js';
import type { Connection } from '../../connection/connection.js';
import { usingReserve } from '../../connection/reserve-context.js';
import { op } from '../../kv/txn.js';
import { backOff } from './back-off.js';

/** How many levels of `cause` are searched. The chain may be a cycle. */
const CAUSES_MAX = 8;
/** How often a recipe that is short of space checks whether it still is. */
const RECHECK_MS = 60_000;

interface Recipe {
  readonly connection: Connection;
  readonly name: string;
}

/** The recipes that are short of space, and when to check that again. */
const shortages = new WeakMap<Recipe, { recheckAtMs: number }>();
/** The errors of handlers that had no reserve, and so may succeed in their next attempt. */
const refusedWithoutReserve = new WeakSet<object>();

function noteShortage(recipe: Recipe): void {
  shortages.set(recipe, { recheckAtMs: recipe.connection.environment.nowMs() + RECHECK_MS });
}

/** Whether the error, or one of its causes, is a refusal by the space quota or by the quota of a prefix. */
export function isOutOfSpace(thrown: unknown): boolean {
  let error = thrown;
  try {
    for (let depth = 0; depth < CAUSES_MAX && error !== undefined; depth++) {
      if (errors.noSpace.is(error) || isQuotaFull(error)) return true;
      error = (error as Error | null)?.cause;
    }
  } catch {
    // A handler can throw a value that throws when it is inspected.
  }
  return false;
}

/**
 * Rejects unless the client may read and write below the recipe's name, and a key fits there. It changes nothing: a server
 * also checks the branch that a transaction does not take.
 */
async function checkWrite({ connection, name }: Recipe, reserve: SpaceReserve, signal: AbortSignal): Promise<void> {
  const key = `${name}/`;
  await connection.unary(KVService.txn, { failure: [op.get(key), op.put(key, '')], reserve }, 'read', { signal });
}

/** Rejects if a worker could not write its own keys. Notes a shortage, so that the first handlers do not fail for it. */
export async function checkAccess(recipe: Recipe, signal: AbortSignal): Promise<void> {
  try {
    await checkWrite(recipe, SpaceReserve.NO_RESERVE, signal);
  } catch (error) {
    if (!isOutOfSpace(error)) throw error;
    noteShortage(recipe);
    await checkWrite(recipe, SpaceReserve.FULL_RESERVE, signal);
  }
}

/** Calls a handler, with the reserve if the recipe is short of space. Its job frees space only once it has succeeded. */
export async function runHandler<T>(recipe: Recipe, signal: AbortSignal, handler: () => T | Promise<T>): Promise<T> {
  const shortage = shortages.get(recipe);
  if (shortage !== undefined) {
    if (recipe.connection.environment.nowMs() >= shortage.recheckAtMs) {
      noteShortage(recipe);
      checkWrite(recipe, SpaceReserve.NO_RESERVE, signal).then(
        () => shortages.delete(recipe),
        () => {},
      );
    }
    return usingReserve(handler);
  }
  try {
    return await handler();
  } catch (error) {
    if (isOutOfSpace(error)) {
      noteShortage(recipe);
      refusedWithoutReserve.add(error as object);
    }
    throw error;
  }
}

/** Whether the next attempt after this error would be refused too. */
export const needsSpace = (error: unknown): boolean =>
  isOutOfSpace(error) && !refusedWithoutReserve.has(error as object);

/**
 * Waits until the recipe has space without the reserve, or one of the signals aborts. A handler that has failed for lack of
 * space would otherwise be repeated in vain, and a whole backlog would use up its attempts. It never rejects.
 */
export function waitForSpace(recipe: Recipe, lifetime: AbortSignal, stop?: AbortSignal): Promise<void> {
  return withEither(stop, lifetime, async (signal) => {
    for (let checks = 0; !signal.aborted; checks++) {
      try {
        return await checkWrite(recipe, SpaceReserve.NO_RESERVE, signal);
      } catch (error) {
        if (!isOutOfSpace(error) && !isTransient(error)) return;
      }
      await backOff(recipe.connection, checks, signal);
    }
  });
}
