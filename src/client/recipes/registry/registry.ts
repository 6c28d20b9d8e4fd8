// The entry point of the service registry (docs/guide/recipes/registry.md). An instance is the leased key `SERVICE/ID`.

import { unpooled } from '../../../../proto/buffers.js';
import type { KeyValue } from '../../../../proto/gen/kv.js';
import {
  callback,
  check,
  checkOptions,
  type Fields,
  keySegment,
  milliseconds,
  prefixName,
} from '../../base/arguments.js';
import { type Bytes, toBytes } from '../../base/bytes.js';
import type { Connection } from '../../connection/connection.js';
import { type ReadOptions, readOptions } from '../../connection/options.js';
import type { Kv } from '../../kv/kv.js';
import type { CacheOptions, NearCache } from '../../watch/near-cache.js';
import type { Watches } from '../../watch/watch.js';
import { type Instance, InstanceList, instancesOf } from './instances.js';
import { type RegisterOptions, Registration, type RegistryContext } from './registration.js';

const registerOptions: Fields<RegisterOptions> = {
  ttlSeconds: { takes: 'a number of seconds above 0', accepts: (value) => Number.isFinite(value) && Number(value) > 0 },
  graceMs: milliseconds,
  onError: callback,
};

function prefixOf(service: string): Uint8Array {
  check('service', service, prefixName);
  return toBytes(`${service}/`, 'service');
}

type OpenCache = (prefix: Bytes, options: CacheOptions) => Promise<NearCache>;

/** Registers and finds the instances of services. It works with Hexkeep and with etcd. */
export class Registry {
  readonly #context: Omit<RegistryContext, 'closed'>;
  readonly #openCache: OpenCache;
  /** Ends the registrations since the last `close`. */
  #closing = new AbortController();

  /** @internal */
  constructor(connection: Connection, kv: Kv, watches: Watches, openCache: OpenCache) {
    this.#context = { connection, kv, watches };
    this.#openCache = openCache;
  }

  /**
   * Lists this process as the instance `id` of `service`, with `info` as JSON, and replaces an earlier instance with
   * that ID. Rejects with RpcError if the first registration fails. Later ones are retried until they succeed.
   */
  async register<T>(service: string, id: string, info: T, options: RegisterOptions = {}): Promise<Registration<T>> {
    check('id', id, keySegment);
    checkOptions(options, registerOptions);
    const key = unpooled(Buffer.concat([prefixOf(service), toBytes(id, 'id')]));
    return Registration.open({ ...this.#context, closed: this.#closing.signal }, key, info, options);
  }

  /**
   * Reads the current instances, sorted by ID.
   *
   * Like `watch`, it skips keys whose value is not JSON, and deeper ones such as `pricing/v2/pod-1`.
   */
  async list<T = unknown>(service: string, options: ReadOptions = {}): Promise<Instance<T>[]> {
    checkOptions(options, readOptions);
    const prefix = prefixOf(service);
    const kvs: KeyValue[] = [];
    for await (const kv of this.#context.kv.scan(prefix, options)) kvs.push(kv);
    return instancesOf<T>(prefix, kvs);
  }

  /** Loads the instances and keeps them up to date. `timeoutMs` limits the first read, and `signal` closes the list. */
  async watch<T = unknown>(service: string, options: CacheOptions = {}): Promise<InstanceList<T>> {
    const prefix = prefixOf(service);
    return new InstanceList<T>(prefix, await this.#openCache(prefix, options));
  }

  /**
   * Abandons all registrations, whose instances are removed after their TTL. Later ones are not affected.
   *
   * @internal
   */
  close(): void {
    const closing = this.#closing;
    this.#closing = new AbortController();
    closing.abort();
  }
}
