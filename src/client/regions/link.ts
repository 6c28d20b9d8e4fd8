// Copies the mirrored prefixes and the counters of the other regions into the local region's cluster.

import { clientErrors } from '../../errors.js';
import { atLeast, callback, checkOptions, type Fields } from '../base/arguments.js';
import { callSafely, reporterOf } from '../base/callbacks.js';
import { type Sync, SyncTracker } from '../base/sync.js';
import { pause } from '../base/timing.js';
import type { Connection } from '../connection/connection.js';
import { Kv } from '../kv/kv.js';
import { copyTally } from '../recipes/counters/region-copy.js';
import { Mirror } from './mirror.js';
import type { RegionalOptions } from './options.js';

/** One prefix or counter that a link copies from one region. */
export interface LinkedKeys {
  readonly region: string;
  /** The mirrored prefix, or the name of the counter. */
  readonly name: string;
}

export interface LinkOptions {
  /** The pause after each copy, and before a retry. Default: 1,000. */
  readonly syncMs?: number;
  /** Called with each failure. The link retries. Default: a process warning, except for outages. */
  readonly onError?: (error: unknown, keys: LinkedKeys) => void;
  /** Called when the keys have been copied for the first time, and for the first time after a failure. */
  readonly onSynced?: (keys: LinkedKeys) => void;
}

const linkOptions: Fields<LinkOptions> = { syncMs: atLeast(1), onError: callback, onSynced: callback };

const SYNC_MS = 1_000;

/** Runs until it or its client is closed. Several links may run in one region. */
export class RegionLink implements Disposable {
  readonly #closing = new AbortController();
  readonly #sync = new SyncTracker(() => 'the link between regions', 'starting');
  /** One for each prefix and counter that is copied. */
  readonly #parts: SyncTracker[] = [];
  readonly #local: Connection;
  readonly #options: LinkOptions;

  /** @internal */
  constructor(layout: RegionalOptions, connectionOf: (region: string) => Connection, options: LinkOptions) {
    checkOptions(options, linkOptions);
    const { signal } = this.#closing;
    const local = connectionOf(layout.local);
    this.#local = local;
    this.#options = options;
    for (const [name, region] of Object.entries(layout.mirrored ?? {})) {
      if (region === layout.local) continue;
      const mirror = new Mirror(connectionOf(region), local, name);
      void this.#repeat({ region, name }, async (onSynced) => {
        // Two links whose sources differ, as during a failover, would otherwise undo each other's writes at full speed.
        if (await mirror.round(signal, onSynced)) await this.#pause();
      });
    }
    for (const region of Object.keys(layout.regions).filter((one) => one !== layout.local)) {
      const [from, to] = [new Kv(connectionOf(region)), new Kv(local)];
      for (const name of layout.counters ?? []) {
        void this.#repeat({ region, name }, async (onSynced) => {
          await copyTally(name, region, from, to, signal);
          onSynced();
          await this.#pause();
        });
      }
    }
    this.#sync.follow(this.#parts);
  }

  /** Current once everything has been copied. Stale while some prefix or counter cannot be, which the error names. */
  get sync(): Sync {
    return this.#sync;
  }

  #pause(): Promise<void> {
    return pause(this.#local.environment, this.#options.syncMs ?? SYNC_MS, this.#closing.signal).catch(() => {});
  }

  async #repeat(keys: LinkedKeys, round: (onSynced: () => void) => Promise<void>): Promise<void> {
    const { onError, onSynced } = this.#options;
    const subject = `the link of ${JSON.stringify(keys.name)} from ${keys.region}`;
    const report = reporterOf(subject, onError && ((error) => onError(error, keys)));
    const sync = new SyncTracker(() => subject, 'starting');
    this.#parts.push(sync);
    while (!this.#closing.signal.aborted && !this.#local.closed) {
      try {
        await round(() => {
          if (sync.state !== 'current') callSafely(`onSynced of ${subject}`, () => onSynced?.(keys));
          sync.set('current');
        });
      } catch (error) {
        if (this.#closing.signal.aborted) return;
        sync.set('stale', clientErrors.about(subject, error));
        report(error);
        await this.#pause();
      }
    }
  }

  close(): void {
    this.#sync.set('closed');
    this.#closing.abort();
  }

  [Symbol.dispose](): void {
    this.close();
  }
}
