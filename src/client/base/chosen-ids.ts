// Calls with an ID that the caller has chosen: an idempotency key, the `id` of a job, or the ID of a saga.
//
// Such a call may repeat an earlier one whose outcome is unknown, also one of another process. Only the store knows
// whether that one has taken effect. Invariant: an outage is never reported as `retryable` for such a call.

import { Code, clientErrors, errors, RpcError } from '../../errors.js';

/** Marks the operations and attempts with a job or a saga whose ID is chosen. Another copy of the library may commit them. */
const CARRIES_ID = Symbol.for('hexkeep.carriesChosenId');

/** The store has responded, with a limit or with conflicts. That concerns only this call, like any other refusal. */
const isFromStore = (error: RpcError): boolean =>
  error.retryAfterMs !== undefined || errors.tooManyRequests.is(error) || error.code === Code.aborted;

/** Returns the error that a call with a chosen ID reports, if it has failed with `error`. */
export const forChosenId = (error: unknown): unknown =>
  error instanceof RpcError && error.retryable && !isFromStore(error) ? clientErrors.idUnconfirmed(error) : error;

/** Settles like `call`, which has a chosen ID. */
export async function rejectingForChosenId<T>(call: Promise<T>): Promise<T> {
  try {
    return await call;
  } catch (error) {
    throw forChosenId(error);
  }
}

/** Like `rejectingForChosenId`, for a call whose ID is optional. */
export const withChosenId = <T>(id: string | undefined, call: Promise<T>): Promise<T> =>
  id === undefined ? call : rejectingForChosenId(call);

/** Records that the commit of an operation or an attempt is a call with `id`, if the caller has chosen one. */
export function carrying<Carrier extends object>(id: string | undefined, carrier: Carrier): Carrier {
  if (id !== undefined) Object.defineProperty(carrier, CARRIES_ID, { value: true });
  return carrier;
}

export const carriesChosenId = (carrier: object): boolean => CARRIES_ID in carrier;
