// Notices changes of files, and tells when their writer has probably finished.

import { statSync } from 'node:fs';

/** How often the files are examined while a connection depends on them. */
export const POLL_MS = 1_000;
/** Files that have not changed for this long count as completely written. */
export const SETTLING_MS = 1_000;

/** Follows symlinks, because Kubernetes updates mounted files by swapping a symlink. */
function stampOf(file: string): { readonly stamp: string; readonly changedMs: number } {
  try {
    const { ino, size, mtimeMs, ctimeMs } = statSync(file);
    return { stamp: `${ino} ${size} ${mtimeMs} ${ctimeMs}`, changedMs: ctimeMs };
  } catch (error) {
    // The error is reported when the file is read.
    return { stamp: String((error as NodeJS.ErrnoException).code), changedMs: 0 };
  }
}

export class FileChanges {
  readonly #files: readonly string[];
  #stamp: string;
  /** When the files were last written. Undefined once `poll` has reported them as settled. */
  #changedMs: number | undefined;

  /** Create it before the files are first read. */
  constructor(files: readonly string[]) {
    this.#files = files;
    this.#stamp = files.map((file) => stampOf(file).stamp).join();
  }

  /** Returns undefined if the files need not be read. Every `fresh` change is followed by a `settled` one. */
  poll(): 'fresh' | 'settled' | undefined {
    const nowMs = Date.now();
    const stamps = this.#files.map(stampOf);
    const stamp = stamps.map((each) => each.stamp).join();
    const hasChanged = stamp !== this.#stamp;
    this.#stamp = stamp;
    // Without open connections, a change may be noticed long after it was made.
    if (hasChanged) this.#changedMs = Math.min(nowMs, Math.max(...stamps.map((each) => each.changedMs)));
    if (this.#changedMs === undefined) return undefined;
    // The clock may have been set back.
    if (Math.abs(nowMs - this.#changedMs) < SETTLING_MS) return hasChanged ? 'fresh' : undefined;
    this.#changedMs = undefined;
    return 'settled';
  }
}
