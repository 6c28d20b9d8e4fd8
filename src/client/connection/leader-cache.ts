// Tracks which endpoint leads each partition, so that requests avoid a forwarding hop. A misrouted request is only
// slower, so the table is refreshed in the background and may be stale.

import { type RoutesResponse, ServerService } from '../../../proto/gen/hexkeep.js';
import { KVService, type RangeRequestInit, type RequestOpInit, type TxnRequestInit } from '../../../proto/gen/rpc.js';
import { SlotMap } from '../../../proto/slots.js';
import type { CallMetadata, ClientEnvironment } from '../base/environment.js';
import type { Endpoint } from './endpoints.js';

/** The mean interval between refreshes. Leaders rarely change. */
const FRESH_MS = 10_000;
/** The delay of the refresh after a failed request, which allows time for an election. */
const SUSPECT_MS = 500;
const REQUEST_TIMEOUT_MS = 1_000;

/** The partitions that an endpoint led according to its last response. */
type Leads = ReadonlySet<number>;

export class Routes {
  readonly #environment: ClientEnvironment;
  readonly #endpoints: readonly Endpoint[];
  readonly #leads = new Map<Endpoint, Leads>();
  /** The partitions of which each endpoint held a replica according to its last response. */
  readonly #replicas = new Map<Endpoint, readonly number[]>();
  #slots = new SlotMap(1);
  #rulesVersion = -1;
  #staleAtMs = Number.NEGATIVE_INFINITY;

  readonly #identity: () => CallMetadata | undefined;

  /** `identity` returns the authentication metadata, or undefined before the login. */
  constructor(
    environment: ClientEnvironment,
    endpoints: readonly Endpoint[],
    identity: () => CallMetadata | undefined = () => ({}),
  ) {
    this.#environment = environment;
    this.#endpoints = endpoints;
    this.#identity = identity;
  }

  /** Returns undefined if the leader is unknown, or if there is only one partition and all endpoints share the load. */
  leaderOf(key: Uint8Array): Endpoint | undefined {
    if (this.#environment.nowMs() >= this.#staleAtMs) this.#refresh();
    if (this.#slots.runs.length === 1 && this.#slots.placedIn(key) === undefined) return undefined;
    const partition = this.#slots.partitionOf(key);
    return this.#endpoints.find((endpoint) => this.#leads.get(endpoint)?.has(partition) === true);
  }

  partitionOf(key: Uint8Array): number {
    return this.#slots.partitionOf(key);
  }

  /** Undefined if the keys under `prefix` may be in several partitions. */
  partitionOfPrefix(prefix: Uint8Array): number | undefined {
    if (this.#environment.nowMs() >= this.#staleAtMs) this.#refresh();
    return this.#slots.partitionOfPrefix(prefix);
  }

  /** The healthy endpoints that follow in `partition`, except those that lead a partition that `isLoaded`. */
  followersOf(partition: number, isLoaded: (partition: number) => boolean): Endpoint[] {
    return this.#endpoints.filter((endpoint) => {
      if (this.#replicas.get(endpoint)?.includes(partition) !== true) return false;
      for (const led of this.#leads.get(endpoint) ?? []) if (led === partition || isLoaded(led)) return false;
      return !endpoint.isResting && endpoint.connect();
    });
  }

  /** Returns a test for whether an endpoint is known to hold a replica of the partition of `key`. */
  holdersOf(key: Uint8Array): (endpoint: Endpoint) => boolean {
    if (this.#environment.nowMs() >= this.#staleAtMs) this.#refresh();
    const partition = this.#slots.partitionOf(key);
    return (endpoint) => this.#replicas.get(endpoint)?.includes(partition) === true;
  }

  /** Schedules an early refresh after a failed request. */
  suspect(): void {
    this.#staleAtMs = Math.min(this.#staleAtMs, this.#environment.nowMs() + SUSPECT_MS);
  }

  #refresh(): void {
    const identity = this.#identity();
    if (identity === undefined) return;
    const nowMs = this.#environment.nowMs();
    this.#staleAtMs = nowMs + FRESH_MS * (0.5 + this.#environment.random());
    const { path, request, response } = ServerService.routes;
    for (const endpoint of this.#endpoints) {
      if (!endpoint.connect()) {
        this.#leads.delete(endpoint);
        this.suspect();
        continue;
      }
      const done: Parameters<typeof endpoint.channel.unary>[3] = (error, body) => {
        if (body !== undefined) this.#learn(endpoint, response.decode(body));
        else if (error !== undefined) this.#leads.delete(endpoint);
      };
      endpoint.channel.unary(path, request.encode({}), nowMs + REQUEST_TIMEOUT_MS, done, identity);
    }
  }

  #learn(
    endpoint: Endpoint,
    { partitions, rules, slots, placed, rulesVersion, leads, replicas }: RoutesResponse,
  ): void {
    this.#replicas.set(endpoint, replicas);
    if (rulesVersion > this.#rulesVersion) {
      this.#rulesVersion = rulesVersion;
      this.#slots = new SlotMap(partitions, rules, slots, placed);
    }
    // If two endpoints claim a partition, the later response is more likely to be correct.
    for (const [other, led] of this.#leads)
      if (leads.some((partition) => led.has(partition)))
        this.#leads.set(other, new Set([...led].filter((partition) => !leads.includes(partition))));
    this.#leads.set(endpoint, new Set(leads));
  }
}

/** Whether the request is a range, or a transaction of ranges, that asks for no more than a member's local state. */
export function isSerializable(path: string, request: unknown): boolean {
  if (path === KVService.range.path) return (request as RangeRequestInit).serializable === true;
  if (path !== KVService.txn.path) return false;
  const { success = [], failure = [] } = request as TxnRequestInit;
  const isLocal = ({ requestRange }: RequestOpInit): boolean => requestRange?.serializable === true;
  return success.length + failure.length > 0 && success.every(isLocal) && failure.every(isLocal);
}

/** Returns the key that selects a request's partition, or undefined if it has none. */
export function keyOf(path: string, request: unknown): Uint8Array | undefined {
  if (path === KVService.txn.path) {
    const { compare = [], success = [] } = request as TxnRequestInit;
    const op = success[0];
    return compare[0]?.key ?? (op?.requestPut ?? op?.requestDeleteRange ?? op?.requestRange ?? op?.requestAdd)?.key;
  }
  if (path !== KVService.range.path && path !== KVService.put.path && path !== KVService.deleteRange.path)
    return undefined;
  return (request as { readonly key?: Uint8Array }).key;
}
