// The identity file of a running member.

import type { Runtime } from '../runtime/ports.js';
import { type Founding, type Identity, writeIdentity } from './member-identity.js';

export class IdentityFile {
  /** What the file holds even after a power failure. */
  durable: Identity;
  #newest: Identity;
  #written = Promise.resolve();
  readonly #config: Founding;
  readonly #runtime: Runtime;

  constructor(config: Founding, runtime: Runtime, identity: Identity) {
    this.#config = config;
    this.#runtime = runtime;
    this.durable = this.#newest = identity;
  }

  /** Resolves when the change is durable. Updates are serialized, so that none overwrites another. */
  record(change: Partial<Identity>): Promise<void> {
    this.#newest = { ...this.#newest, ...change };
    this.#written = this.#written.then(async () => {
      const identity = this.#newest;
      await writeIdentity(this.#config, this.#runtime, identity);
      this.durable = identity;
    });
    return this.#written;
  }

  /** Resolves when no update is in flight, whatever its outcome. */
  idle(): Promise<void> {
    return this.#written.catch(() => {});
  }
}
