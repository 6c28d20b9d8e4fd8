// Watches the CA file of a connection that does not belong to a listener: that of a standby to its source.

import { ConfigError } from '../../errors.js';
import { changedTrustIn, trustFileOf } from './tls-files.js';
import { WatchedFile } from './watched-file.js';

export class TrustWatch {
  readonly #file: WatchedFile;

  /** Create it before the file is read for the connection, so that no change is missed. */
  constructor(path: string) {
    this.#file = new WatchedFile('trusted CA', path);
  }

  /** Whether the file has changed since the last call, is completely written, and lacks a CA of its earlier content `used`. */
  hasLostCaOf(used: string | Uint8Array): boolean {
    if (!this.#file.poll() || !this.#file.isSettled) return false;
    const before = trustFileOf(used);
    try {
      return !changedTrustIn(this.#file, before).trust.includes(before.trust);
    } catch (error) {
      if (error instanceof ConfigError) return false;
      throw error;
    }
  }
}
