// Waits for a member that is still applying an earlier request.

export const isTimeout = (error: unknown): boolean =>
  (error as Error).message.endsWith('etcdserver: request timed out');

/**
 * Repeats `request` while the server reports a timeout. Removing a million keys can take longer than the server lets the
 * next request wait, and that time is what is being measured. The operation's own time limit still applies.
 */
export async function despiteTimeouts<T>(request: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await request();
    } catch (error) {
      if (!isTimeout(error)) throw error;
    }
  }
}
