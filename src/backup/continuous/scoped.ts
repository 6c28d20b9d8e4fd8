/** Runs `work` with a controller that aborts when `parent` does, and when `work` ends. */
export async function scoped<T>(parent: AbortSignal, work: (scope: AbortController) => Promise<T>): Promise<T> {
  const scope = new AbortController();
  const abort = (): void => scope.abort();
  if (parent.aborted) abort();
  parent.addEventListener('abort', abort);
  try {
    return await work(scope);
  } finally {
    parent.removeEventListener('abort', abort);
    abort();
  }
}
