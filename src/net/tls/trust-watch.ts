// Watches the CA file of a connection that does not belong to a listener: that of a standby to its source.

import { ConfigError } from '../../errors.js';
import { FileChanges } from './file-changes.js';
import { changedTrustIn, trustFileOf } from './tls-files.js';

export class TrustWatch {
  readonly #path: string;
  readonly #changes: FileChanges;

  /** Create it before the file is read for the connection, so that no change is missed. */
  constructor(path: string) {
    this.#path = path;
    this.#changes = new FileChanges([path]);
  }

  /** Whether the file has changed since the last call, is completely written, and lacks a CA of its earlier content `used`. */
  hasLostCaOf(used: string | Uint8Array): boolean {
    if (this.#changes.poll() !== 'settled') return false;
    const before = trustFileOf(used);
    try {
      return !changedTrustIn(this.#path, before).trust.includes(before.trust);
    } catch (error) {
      if (error instanceof ConfigError) return false;
      throw error;
    }
  }
}
