// What workers do when a quota is full. Their own writes use its reserve (docs/design/limits.md), so only a handler that
// needs more space has to wait.

import { KVService, SpaceReserve } from '../../../../proto/gen/rpc.js';
import { errors, isQuotaFull } from '../../../errors.js';
import type { Connection } from '../../connection/connection.js';
import { isTransient } from '../../connection/timing.js';
import { op } from '../../txn.js';
import { backOff } from './back-off.js';

/** How many levels of `cause` are searched. The chain may be a cycle. */
const CAUSES_MAX = 8;

interface Recipe {
  readonly connection: Connection;
  readonly name: string;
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
export async function checkAccess(
  { connection, name }: Recipe,
  reserve: SpaceReserve,
  signal: AbortSignal,
): Promise<void> {
  const key = `${name}/`;
  await connection.unary(KVService.txn, { failure: [op.get(key), op.put(key, '')], reserve }, 'read', { signal });
}

/**
 * Waits until the recipe has space without the reserve, or `signal` aborts. A handler that has failed for lack of space would
 * otherwise be repeated in vain, and a whole backlog would use up its attempts. It never rejects.
 */
export async function waitForSpace(recipe: Recipe, signal: AbortSignal): Promise<void> {
  for (let checks = 0; !signal.aborted; checks++) {
    try {
      return await checkAccess(recipe, SpaceReserve.NO_RESERVE, signal);
    } catch (error) {
      if (!isOutOfSpace(error) && !isTransient(error)) return;
    }
    await backOff(recipe.connection, checks, signal);
  }
}
