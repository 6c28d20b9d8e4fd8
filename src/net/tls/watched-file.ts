// Follows the content of a file, and tells when its writer has probably finished.

import { statSync } from 'node:fs';
import { readUserFile } from '../../runtime/user-file.js';

/** How often the files are examined while a connection depends on them. */
export const POLL_MS = 1_000;
/** A file whose content has not changed for this long counts as completely written. */
export const SETTLING_MS = 1_000;

type Content = Buffer | Error;

/** Follows symlinks, because Kubernetes updates mounted files by swapping a symlink. */
function stampOf(path: string): { readonly stamp: string; readonly changedMs: number } {
  try {
    const { ino, size, mtimeMs, ctimeMs } = statSync(path);
    return { stamp: `${ino} ${size} ${mtimeMs} ${ctimeMs}`, changedMs: ctimeMs };
  } catch {
    // The error is reported when the file is read.
    return { stamp: '', changedMs: 0 };
  }
}

const isSame = (a: Content, b: Content): boolean =>
  Buffer.isBuffer(a) ? Buffer.isBuffer(b) && a.equals(b) : !Buffer.isBuffer(b) && a.message === b.message;

/** Only the content counts, so a program that keeps copying the same file into place delays nothing. */
export class WatchedFile {
  readonly path: string;
  readonly #what: string;
  #stamp: string;
  #content: Content;
  /** When the content was written. Undefined once it has settled. */
  #changedMs: number | undefined;

  /** `what` names the file in errors. */
  constructor(what: string, path: string) {
    this.#what = what;
    this.path = path;
    this.#stamp = stampOf(path).stamp;
    this.#content = this.#read();
  }

  /** The content as of the last `poll`. Throws ConfigError if it could not be read. */
  get bytes(): Buffer {
    if (!Buffer.isBuffer(this.#content)) throw this.#content;
    return this.#content;
  }

  get isSettled(): boolean {
    return this.#changedMs === undefined;
  }

  /** Returns whether `bytes` or `isSettled` has changed. */
  poll(): boolean {
    const [nowMs, before] = [Date.now(), this.#content];
    const { stamp, changedMs } = stampOf(this.path);
    // A read can fail for a passing reason, such as a lack of file descriptors.
    if (stamp !== this.#stamp || !Buffer.isBuffer(before)) this.#content = this.#read();
    this.#stamp = stamp;
    const hasChanged = this.#content !== before && !isSame(this.#content, before);
    // Without open connections, a change may be noticed long after it was made.
    if (hasChanged) this.#changedMs = Math.min(nowMs, changedMs);
    // The clock may have been set back.
    if (this.#changedMs === undefined || Math.abs(nowMs - this.#changedMs) < SETTLING_MS) return hasChanged;
    this.#changedMs = undefined;
    return true;
  }

  #read(): Content {
    try {
      return readUserFile(this.#what, this.path).bytes;
    } catch (error) {
      return error as Error;
    }
  }
}
