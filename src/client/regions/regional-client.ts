// A client of one cluster per region (docs/guide/regions.md).

import { refusal, refuseOptions } from '../base/arguments.js';
import { type Bytes, toBytes } from '../base/bytes.js';
import { callSafely } from '../base/callbacks.js';
import type { Connection } from '../connection/connection.js';
import { type ClosableConnection, detectingRestores } from '../connection/restore-detection.js';
import { Keys } from '../keys.js';
import type { Kv } from '../kv/kv.js';
import { Leases } from '../lease/lease.js';
import type { Watches } from '../watch/watch.js';
import { FailoverConnection } from './failover.js';
import { type Access, KeyMap } from './key-map.js';
import { type LinkOptions, RegionLink } from './link.js';
import { checkRegionalOptions, type RegionalOptions } from './options.js';
import { confined, RoutedKv, routedWatches } from './routed.js';

const warnOfStandby = ({ message }: Error): void => process.emitWarning(message, { code: 'HEXKEEP_NO_STANDBY' });

/** The keys, recipes and leases of one region's cluster. Its reads, writes and watches refuse the keys of other regions. */
export class Region extends Keys {
  readonly name: string;
  readonly lease: Leases;
  readonly #failover: { readonly hasFailedOver: boolean; readonly standbyProblem?: Error | undefined };

  /** @internal */
  constructor(name: string, connection: Connection, failover: { readonly hasFailedOver: boolean }) {
    super(connection);
    this.name = name;
    this.lease = new Leases(connection);
    this.#failover = failover;
  }

  /** Whether requests go to the cluster at the region's `standby` endpoints. */
  get hasFailedOver(): boolean {
    return this.#failover.hasFailedOver;
  }

  /**
   * Set while the cluster that is not in use has, for 5 seconds, been unreachable or not followed the one in use. The
   * checks begin with the region's first request.
   */
  get standbyProblem(): Error | undefined {
    return this.#failover.standbyProblem;
  }

  /** Closes watches and workers, and abandons sessions. */
  override close(): void {
    super.close();
    this.lease.close();
  }
}

/**
 * A client of one cluster per region. It connects to a region at the first request for it. Revisions, tokens and leases
 * have a meaning only in their own region.
 */
export class RegionalClient implements Disposable {
  /**
   * Sends each request to the region of its keys, and reads mirrored keys from the local copy. A request fails with
   * FAILED_PRECONDITION if it needs two regions, and with INVALID_ARGUMENT if no region has its key.
   */
  readonly kv: Kv;
  /** Starts each watch in the region of its keys. Throws like `kv`. */
  readonly watch: Pick<Watches, 'key' | 'prefix' | 'range'>;
  /** The region in which this process runs. */
  readonly local: Region;
  readonly #options: RegionalOptions;
  readonly #map: KeyMap;
  readonly #regions = new Map<string, { readonly region: Region; readonly connection: ClosableConnection }>();
  readonly #links = new Set<RegionLink>();

  /** Throws TypeError if an option is invalid, or if prefixes overlap. */
  constructor(options: RegionalOptions) {
    checkRegionalOptions(options);
    this.#options = options;
    const map = new KeyMap(options);
    this.#map = map;
    const { onStandbyProblem = warnOfStandby } = options;
    for (const [name, settings] of Object.entries(options.regions)) {
      const onProblem = (problem: Error): void => callSafely('onStandbyProblem', () => onStandbyProblem(problem, name));
      const failover = new FailoverConnection(name, settings, { onProblem });
      const connection = detectingRestores(failover, settings);
      this.#regions.set(name, { region: new Region(name, confined(connection, name, map), failover), connection });
    }
    const route = (accesses: readonly Access[]) => this.#named(map.route(accesses));
    this.local = this.region(options.local);
    this.kv = new RoutedKv(this.#named(options.local).connection, (accesses) => route(accesses).connection);
    this.watch = routedWatches((access) => route([access]).region.watch);
  }

  #named(name: string): { readonly region: Region; readonly connection: ClosableConnection } {
    const found = this.#regions.get(name);
    if (found !== undefined) return found;
    throw refusal('name', name, { takes: `one of the regions (${[...this.#regions.keys()].join(', ')})` });
  }

  /** Throws TypeError for an unknown name. */
  region(name: string): Region {
    return this.#named(name).region;
  }

  /** The region that writes `key`. Throws INVALID_ARGUMENT if there is none. */
  regionOf(key: Bytes): Region {
    return this.region(this.#map.route([{ key: toBytes(key), writes: true }]));
  }

  /** Starts copying the other regions' mirrored prefixes and counters into the local one, as `kvctl region link` does. */
  link(options: LinkOptions = {}): RegionLink {
    const link = new RegionLink(this.#options, (name) => this.#named(name).connection, options);
    this.#links.add(link);
    link.sync.onChange(({ state }) => state === 'closed' && this.#links.delete(link));
    return link;
  }

  /** Like `Client.close`, for all regions and links. */
  close(): void {
    for (const link of this.#links) link.close();
    for (const { region, connection } of this.#regions.values()) {
      region.close();
      connection.close();
    }
  }

  [Symbol.dispose](): void {
    this.close();
  }
}

refuseOptions(RegionalClient.prototype, ['region', 'regionOf']);
