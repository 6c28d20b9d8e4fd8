// SIGINT and SIGTERM as an abort signal.

import { isHangupIgnored } from './hangup.js';

/** Aborts on the first SIGINT or SIGTERM. A second signal ends the process as usual. */
export function untilInterrupted(): AbortSignal {
  const interrupted = new AbortController();
  const stop = (): void => {
    process.removeListener('SIGINT', stop);
    process.removeListener('SIGTERM', stop);
    interrupted.abort();
  };
  process.on('SIGINT', stop);
  process.on('SIGTERM', stop);
  return interrupted.signal;
}

/**
 * Aborts on SIGHUP, unless that is ignored. It is for commands whose child processes would outlive them. A terminal that
 * closes may send the signal twice, so the listener stays.
 */
export function untilHangup(): AbortSignal {
  const hangup = new AbortController();
  if (!isHangupIgnored()) process.on('SIGHUP', () => hangup.abort());
  return hangup.signal;
}

/** Resolves when any of `signals` aborts. */
export function anyAbort(...signals: readonly AbortSignal[]): Promise<void> {
  return new Promise((resolve) => {
    const signal = AbortSignal.any([...signals]);
    if (signal.aborted) resolve();
    else signal.addEventListener('abort', () => resolve(), { once: true });
  });
}
