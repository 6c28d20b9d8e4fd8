/**
 * Runs `stream` with a signal that aborts when one of `signals` does. Node keeps a signal of `AbortSignal.any` for as long
 * as it has a listener, and with it every crashed member of a simulation.
 */
export async function* untilAborted<T>(
  signals: readonly AbortSignal[],
  stream: (signal: AbortSignal) => AsyncGenerator<T, void, void>,
): AsyncGenerator<T, void, void> {
  const any = new AbortController();
  const abort = (): void => any.abort();
  for (const signal of signals) signal.addEventListener('abort', abort);
  if (signals.some(({ aborted }) => aborted)) abort();
  try {
    yield* stream(any.signal);
  } finally {
    for (const signal of signals) signal.removeEventListener('abort', abort);
  }
}
