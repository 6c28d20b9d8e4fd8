// What a view is, and when it is refreshed.

import type { Access } from '../api/access.js';
import { statusEvents } from '../api/status.js';
import type { Child } from '../components/dom.js';

export interface Page {
  readonly params: URLSearchParams;
  readonly access: Access;
  /** Only the parameters have changed, so the view may reuse what it has loaded. */
  readonly isNavigation: boolean;
  /** Aborts when the URL changes or the user refreshes. */
  readonly signal: AbortSignal;
  /** Replaces the view's content. It does nothing once `signal` has aborted. */
  render(...children: readonly Child[]): void;
}

export interface View {
  readonly name: string;
  readonly title: string;
  /** The shortest pause between two refreshes. Without it, the view is loaded only on request. */
  readonly everyMs?: number;
  /** Returns the function that loads and renders the view. If that rejects, the error is shown and it is retried. */
  open(page: Page): () => Promise<void>;
}

/** Resolves when `subscribe` calls back or `signal` aborts. `subscribe` must clean up when its own signal aborts. */
function until(signal: AbortSignal, subscribe: (done: () => void, ended: AbortSignal) => void): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) return resolve();
    const ended = new AbortController();
    const done = (): void => {
      ended.abort();
      resolve();
    };
    signal.addEventListener('abort', done, { signal: ended.signal });
    subscribe(done, ended.signal);
  });
}

/** Waits for `ms`, which may be infinite, or until the cluster's status changes. Then waits until the tab is visible. */
export async function pause(ms: number, signal: AbortSignal): Promise<void> {
  await until(signal, (done, ended) => {
    statusEvents.addEventListener('change', done, { signal: ended });
    if (!Number.isFinite(ms)) return;
    const timer = setTimeout(done, ms);
    ended.addEventListener('abort', () => clearTimeout(timer));
  });
  if (document.hidden)
    await until(signal, (done, ended) => document.addEventListener('visibilitychange', done, { signal: ended }));
}
