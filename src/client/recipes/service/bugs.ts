// Shows the stack of a method's bug in its worker, because a caller may ignore it.

import { isErrorOf } from '../../../value-kinds.js';
import { messageOf } from '../../base/callbacks.js';

/** Gets what a method has thrown. Every error of a send or a timer is reported, because it has no caller. */
export type BugReporter = (thrown: unknown, cell: string, method: string, isSent?: boolean) => void;

/** Without `report`, each bug is a process warning, unless it repeats the last one of its method. */
export function bugReporter(report: ((error: unknown) => void) | undefined): BugReporter {
  const lastMessages = new Map<string, string>();
  return (thrown, cell, method, isSent = false) => {
    // Other classes are as often a method's answer to its caller.
    if (!isSent && !isErrorOf(TypeError, thrown) && !isErrorOf(ReferenceError, thrown)) return;
    if (report !== undefined) return report(thrown);
    const message = messageOf(thrown);
    const { stack } = Object(thrown) as { stack?: unknown };
    if (lastMessages.get(method) === message) return;
    lastMessages.set(method, message);
    const text = `the method ${JSON.stringify(method)} has failed in the cell ${JSON.stringify(cell)}`;
    process.emitWarning(text, {
      code: 'HEXKEEP_METHOD_FAILED',
      detail: (typeof stack === 'string' && stack) || message,
    });
  };
}
