// The order in which one cell runs its calls, sends and timers.

import type { Call } from './call.js';

export interface Lines {
  readonly calls: Iterator<Call, undefined>;
  readonly sends: Iterator<Call, undefined>;
  /** The timers and retries that are due, the earliest first. */
  readonly due: Iterator<Call, undefined>;
  /** A call after this revision waits, because the store may have an older send that is not among `sends`. */
  readonly unreadAfter: () => number | undefined;
}

type Head = Call | undefined;

/** Calls and sends go by their revisions, and a timer goes before those that have arrived after it was due. */
function firstOf(call: Head, send: Head, timer: Head, unreadAfter: number | undefined): Head {
  const mayCall = call !== undefined && call.arrival.revision <= (unreadAfter ?? Number.POSITIVE_INFINITY);
  const other = mayCall && (send === undefined || call.arrival.revision < send.arrival.revision) ? call : send;
  // An unread send may go before the timer too.
  if (other === undefined) return unreadAfter === undefined ? timer : undefined;
  return timer !== undefined && (timer.dueMs ?? 0) <= other.arrival.wallMs ? timer : other;
}

/** Merges the lines. */
export function* inOrder({ calls, sends, due, unreadAfter }: Lines): Generator<Call> {
  let [call, send, timer]: Head[] = [];
  for (;;) {
    call ??= calls.next().value;
    send ??= sends.next().value;
    timer ??= due.next().value;
    const next = firstOf(call, send, timer, unreadAfter());
    if (next === undefined) return;
    if (next === call) call = undefined;
    else if (next === send) send = undefined;
    else timer = undefined;
    yield next;
  }
}
