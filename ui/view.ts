/**
 * A view renders into `place` until `signal` aborts. If `show` rejects, the error is displayed and the view is
 * restarted.
 */
export interface View {
  readonly name: string;
  readonly title: string;
  readonly show: (place: HTMLElement, signal: AbortSignal) => Promise<void>;
}

/**
 * Returns a wrapper that discards outdated responses: a wrapped promise resolves to undefined if a newer one has been
 * wrapped since.
 */
export function onlyLast(): <T>(response: Promise<T>) => Promise<T | undefined> {
  let newest = 0;
  return async (response) => {
    const sequence = ++newest;
    const value = await response;
    return sequence === newest ? value : undefined;
  };
}

export const pause = (ms: number, signal: AbortSignal): Promise<void> =>
  new Promise((resolve, reject) => {
    signal.throwIfAborted();
    const timer = setTimeout(resolve, ms);
    signal.addEventListener('abort', () => {
      clearTimeout(timer);
      reject(signal.reason);
    });
  });
