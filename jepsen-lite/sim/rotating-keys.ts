// The encryption keys of one simulated node, which an operator rotates while it runs.

import type { EncryptionConfig } from '../../src/config.js';
import { KEY_BYTES } from '../../src/disk/encryption/sealer.js';

export class RotatingKeys {
  readonly #initial: EncryptionConfig;
  /** Newest first. Older keys stay listed, because the node may crash before it has switched. */
  readonly #added: Uint8Array[] = [];
  /** The key-change listener of the node's current process. */
  #notify: ((renews: boolean) => void) | undefined;

  constructor(initial: EncryptionConfig) {
    this.#initial = initial;
  }

  /** Returns the encryption settings for one start of the node. */
  config(): EncryptionConfig {
    const initial = this.#initial;
    this.#notify = undefined;
    return {
      ...initial,
      keys: () => (this.#added.length === 0 ? initial.keys() : this.#allKeys()),
      onChange: (notify) => {
        this.#notify = notify;
        initial.onChange?.(notify);
      },
    };
  }

  /** The keys for another node, which is not told of rotations. */
  copy(): EncryptionConfig {
    return { keys: () => this.#allKeys() };
  }

  async #allKeys(): Promise<Uint8Array[]> {
    return [...this.#added, ...(await this.#initial.keys())];
  }

  /** `run` runs a function on the node's machine. */
  rotate(newOperatorKey: boolean, run: (fn: () => void) => void): void {
    if (newOperatorKey) this.#added.unshift(Buffer.alloc(KEY_BYTES, `key ${this.#added.length};`));
    run(() => this.#notify?.(!newOperatorKey));
  }
}
