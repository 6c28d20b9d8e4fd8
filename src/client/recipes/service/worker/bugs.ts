// Shows the stack of a method's bug in its worker, because a caller may ignore it, and warns of dead letters.

import { isErrorOf } from '../../../../value-kinds.js';
import { callSafely } from '../../../base/callbacks.js';
import type { GroupAccess } from '../../ownership/context.js';
import { describeError, propertyOf } from '../../shared/stored-error.js';
import type { Call } from '../cell/call.js';

/** A bad deploy may leave thousands of dead letters, so each method warns at most this often. */
const DEAD_LETTER_WARNING_MS = 60_000;

/** The call, send or timer whose error `onError` gets. */
export interface FailedCall {
  readonly kind: 'call' | 'send' | 'timer';
  readonly cell: string;
  readonly method: string;
  /** For a timer, its name. */
  readonly id: string;
}

/** Gets what a method has thrown. Every error of a send or a timer is reported, because it has no caller. */
export type BugReporter = (thrown: unknown, cell: string, call: Call) => void;

/** Without `onError`, each bug is a process warning, unless it repeats the last one of its method. `subject` names the worker. */
export function bugReporter(
  subject: string,
  onError: ((error: unknown, call: FailedCall) => void) | undefined,
): BugReporter {
  const lastMessages = new Map<string, string>();
  return (thrown, cell, { kind, presentMethod: method, id }) => {
    // Other classes are as often a method's answer to its caller.
    if (kind === 'call' && !isErrorOf(TypeError, thrown) && !isErrorOf(ReferenceError, thrown)) return;
    if (onError !== undefined) {
      // The callback may close the worker, so it must not run in the middle of one of the cell's steps.
      queueMicrotask(() => callSafely(`onError of ${subject}`, () => onError(thrown, { kind, cell, method, id })));
      return;
    }
    const message = describeError(thrown);
    const stack = propertyOf(thrown, 'stack');
    if (lastMessages.get(method) === message) return;
    lastMessages.set(method, message);
    const text = `the method ${JSON.stringify(method)} has failed in the cell ${JSON.stringify(cell)}`;
    process.emitWarning(text, {
      code: 'HEXKEEP_METHOD_FAILED',
      // A stack has neither the code nor the causes.
      detail: typeof stack !== 'string' ? message : stack.includes(message) ? stack : `${message}\n${stack}`,
    });
  };
}

/** It also warns in a worker with `onError`, which cannot tell the last attempt from the others. */
export function deadLetterWarner({ connection, layout }: GroupAccess): (call: Call, cell: string) => void {
  const warnedMs = new Map<string, number>();
  return ({ presentMethod: method, kind, answer }, cell) => {
    const nowMs = connection.environment.nowMs();
    for (const [name, atMs] of warnedMs) if (nowMs - atMs >= DEAD_LETTER_WARNING_MS) warnedMs.delete(name);
    if (warnedMs.has(method)) return;
    warnedMs.set(method, nowMs);
    process.emitWarning(
      `a ${kind} of the method ${JSON.stringify(method)} has become a dead letter in the cell ${JSON.stringify(cell)} of ${JSON.stringify(layout.name)}: see "kvctl service dead"`,
      { code: 'HEXKEEP_DEAD_LETTER', detail: describeError(answer?.error) },
    );
  };
}
