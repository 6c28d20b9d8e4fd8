// Resolves the host names of peers, also if a lookup takes longer than a connection attempt may. A lookup cannot be
// cancelled and occupies one of a few threads, so attempts share it, and its result serves the attempts that follow.

import dns, { type LookupAddress, type LookupOptions } from 'node:dns';
import type { LookupFunction } from 'node:net';
import { limits } from '../../limits.js';
import { startTimer } from '../../timer.js';
import { BOTH_FAMILIES } from '../lookup.js';

export type Resolve = (host: string, options: LookupOptions) => Promise<LookupAddress[]>;

const resolveBySystem: Resolve = (host, options) =>
  new Promise((resolve, reject) =>
    dns.lookup(host, { ...options, ...BOTH_FAMILIES, all: true }, (error, found) =>
      error ? reject(error) : resolve(found),
    ),
  );

interface Host {
  /** The result of the latest finished lookup. Undefined if that failed. */
  known?: LookupAddress[] | undefined;
  lookup?: Promise<LookupAddress[]> | undefined;
}

export class HostAddresses {
  readonly #resolve: Resolve;
  /** The least recently used is first. */
  readonly #hosts = new Map<string, Host>();

  constructor(resolve: Resolve = resolveBySystem) {
    this.#resolve = resolve;
  }

  /** For the option `lookup` of `net.connect`. */
  readonly lookup: LookupFunction = (name, options, done) => {
    this.addressesOf(name, options).then(
      (all) => (options.all === true ? done(null, all) : done(null, all[0]?.address ?? '', all[0]?.family)),
      (error: NodeJS.ErrnoException) => done(error, ''),
    );
  };

  /** Always looks the name up, because a restarted member may have a new address. Rejects if it has none. */
  addressesOf(name: string, options: LookupOptions = {}): Promise<LookupAddress[]> {
    const host = this.#use(name);
    host.lookup ??= this.#resolve(name, options)
      .then(
        (found) => {
          host.known = found;
          return found;
        },
        (error: unknown) => {
          host.known = undefined;
          throw error;
        },
      )
      .finally(() => {
        host.lookup = undefined;
      });
    const { known, lookup } = host;
    if (known === undefined) return lookup;
    return new Promise((resolve, reject) => {
      const timer = startTimer(limits.peerLookupWaitMs, () => resolve(known));
      timer.unref();
      void lookup.then(resolve, reject).finally(() => timer.cancel());
    });
  }

  #use(name: string): Host {
    const host = this.#hosts.get(name) ?? {};
    this.#hosts.delete(name);
    this.#hosts.set(name, host);
    const [oldest = name] = this.#hosts.keys();
    if (this.#hosts.size > limits.peerHostsKnownMax) this.#hosts.delete(oldest);
    return host;
  }
}
