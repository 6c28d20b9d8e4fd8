// Names the outcome of a commit that has failed. next-step.ts says what follows it.

import { serviceErrors } from '../../../../errors/service.js';
import { Code, clientErrors, errors, isQuotaFull, type RpcError } from '../../../../errors.js';
import { isTransient } from '../../../base/timing.js';
import type { Batch } from './batch.js';
import type { Outcome } from './next-step.js';

/** `lost` is the signal of the ownership. `mayPassOnRefusal` is asked only if the store is full. */
export function outcomeOf(error: unknown, batch: Batch, lost: AbortSignal, mayPassOnRefusal: () => boolean): Outcome {
  const { calls } = batch;
  const { code, message } = error as RpcError;
  if (lost.aborted) return error === lost.reason || code === Code.canceled ? 'cancelled' : 'storeFailed';
  // A part may have a guard of its own, and keys outside the lane may be refused with the same code. Their call is then found like
  // any other that is refused.
  const isGuard = !batch.hasParts && message === clientErrors.guardFailed().message;
  if (code === Code.failedPrecondition && (isGuard || batch.staysInLane)) return 'guardFailed';
  const isFull = isQuotaFull(error) || errors.noSpace.is(error);
  if (isFull && mayPassOnRefusal()) return 'directCallRefused';
  const hasSend = calls.some(({ kind }) => kind !== 'call');
  if (isTransient(error)) return hasSend && !batch.staysInLane ? 'otherKeysFailed' : 'storeFailed';
  if (calls.some(({ refusal }) => refusal === undefined)) return 'refused';
  if (isFull || !hasSend) return 'storeFailed';
  return calls.length === 1 ? 'failureNotStored' : 'refused';
}

/** The server's errors about the size of a transaction name neither the method nor the cell. */
export function explained(refusal: unknown, method: string, cell: string): unknown {
  const error = refusal as RpcError;
  if (errors.tooManyOps.is(error)) return serviceErrors.callTooLong(method, cell, error);
  const isTooLarge =
    errors.requestTooLarge.is(error) ||
    errors.txnTooLarge.is(error) ||
    (error.code === Code.resourceExhausted && error.message.includes('message larger than max'));
  return isTooLarge ? serviceErrors.callTooLarge(method, cell, error) : refusal;
}
