// Finds the attempt and the key that a call acts on. A collection has them from the call or callback that gave it to the program.

import { type Call, fieldOf } from './calls.js';

export interface Target {
  /** Undefined outside a transaction. */
  readonly attempt: unknown;
  /** Undefined for a call without a key, and for the collections that a service gives its methods. */
  readonly key: unknown;
}

export function targetOf({ method, receiver, args }: Call, earlier: readonly Call[]): Target {
  const keyIn = (collection: unknown): unknown =>
    typeof args['id'] === 'string' ? `${fieldOf(collection, 'prefix')}${args['id']}` : undefined;
  if (method.owner === 'StmAttempt') return { attempt: receiver, key: args['key'] };
  if (method.owner === 'Collection') return { attempt: undefined, key: keyIn(receiver) };
  if (method.label === 'MethodContext.send') return { attempt: fieldOf(receiver, 'tx'), key: undefined };
  if (!['AttemptCollection', 'CellCollection', 'CellValues', 'Timers'].includes(method.owner))
    return { attempt: args['attempt'], key: args['key'] };
  const opened = earlier.find(({ result }) => result === receiver);
  if (opened !== undefined) return { attempt: opened.args['attempt'], key: keyIn(opened.receiver) };
  const hasReceiver = (state: unknown): boolean =>
    ['items', 'archive', 'timers'].some((name) => fieldOf(state, name) === receiver);
  const neighbour = earlier.find(({ result }) => hasReceiver(result));
  const context =
    neighbour?.receiver ??
    earlier.flatMap(({ invocations }) => invocations.map((run) => run.args[0])).find(hasReceiver);
  return { attempt: fieldOf(context, 'tx'), key: undefined };
}
