import type { History, HistoryEvent, Operation } from './types.js';

/**
 * Pairs invocations with completions and returns the operations in invocation order, skipping nemesis events. Throws if
 * a process invokes while it has an open operation, or completes without one.
 */
export function pair(history: History): Operation[] {
  const open = new Map<number, { readonly event: HistoryEvent; readonly at: number }>();
  const operations: Operation[] = [];
  for (const event of history) {
    const { process } = event;
    if (process === 'nemesis') continue;
    const begun = open.get(process);
    if (event.type === 'invoke') {
      if (begun !== undefined)
        throw new Error(`process ${process} invokes at ${event.index} while ${begun.event.index} is open`);
      open.set(process, { event, at: operations.length });
      operations.push(operation(event, undefined));
      continue;
    }
    if (begun === undefined) throw new Error(`process ${process} completes at ${event.index} without an invocation`);
    open.delete(process);
    operations[begun.at] = operation(begun.event, event);
  }
  return operations;
}

function operation(invoke: HistoryEvent, end: HistoryEvent | undefined): Operation {
  const known = end !== undefined && end.type !== 'info';
  return {
    process: invoke.process as number,
    f: invoke.f,
    type: end === undefined || end.type === 'invoke' ? 'info' : end.type,
    input: invoke.value,
    output: end === undefined ? invoke.value : end.value,
    index: invoke.index,
    endIndex: known ? end.index : Number.POSITIVE_INFINITY,
    startNs: invoke.timeNs,
    endNs: known ? end.timeNs : Number.POSITIVE_INFINITY,
    ...(end?.error === undefined ? {} : { error: end.error }),
  };
}
