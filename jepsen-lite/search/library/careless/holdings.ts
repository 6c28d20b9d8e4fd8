// Checks that a live session holds no lock, leadership or job that the program was not given, or has given back.

import type { Session } from '../../../../src/client/index.js';
import { clientErrors } from '../../../../src/errors.js';
import type { History } from '../history.js';
import { type Call, fieldOf, optionOf, titleOf } from './calls.js';
import { PREFIXES } from './values.js';

/** These end a holding once they have succeeded. */
const RELEASES = ['release', 'resign', 'ack', 'fail', '@asyncDispose'];

export function leftBehind(history: History, calls: readonly Call[]): string[] {
  const isReleased = (holding: unknown): boolean =>
    calls.some(
      ({ receiver, method, outcome }) => receiver === holding && outcome === 'done' && RELEASES.includes(method.name),
    );
  const isAnyClientClosed = calls.some(({ method }) => /^(Regional)?Client\.(close|@dispose)$/.test(method.label));
  // Without a signal, only closing cancels a wait.
  const wasWaitClosed = (call: Call): boolean =>
    isAnyClientClosed &&
    optionOf(call, 'signal') === undefined &&
    fieldOf(call.result, 'message') === clientErrors.waitCanceled(undefined).message;
  const mayHold = (call: Call): boolean => wasWaitClosed(call) || mayHoldByOutcome(call);
  const mayHoldByOutcome = ({ outcome, result }: Call): boolean =>
    outcome === 'pending' ||
    (outcome === 'done' && result !== undefined && !isReleased(result)) ||
    // The session may belong to another client than the closed one.
    fieldOf(result, 'message') === clientErrors.closed().message;
  // A worker may get its sessions from a callback.
  if (calls.some((call) => optionOf(call, 'session') !== undefined)) return [];
  const keys = new Set(history.under('').map(({ key }) => key));
  return [...keys].flatMap((key) => {
    const lease = key.includes(PREFIXES.recipes) ? history.at(key)?.lease : undefined;
    const users = lease === undefined ? [] : calls.filter(({ args }) => fieldOf(args['session'], 'lease') === lease);
    const isAlive = ({ args }: Call): boolean => (args['session'] as Session).alive;
    if (users.length === 0 || users.some(mayHold) || !users.every(isAlive)) return [];
    return [`${key} is left behind by one of ${users.map(titleOf).join(', ')}`];
  });
}
