// Balanced ownership: the workers of a group share a changing set of resources. See docs/design/recipes.md.

import { afterEffect, errors } from '../../../errors.js';
import {
  check,
  checkOptions,
  type Fields,
  type Kind,
  nonEmptyText,
  prefixName,
  refuseOptions,
  text,
} from '../../base/arguments.js';
import { withToJson } from '../../base/json.js';
import { NESTED_PER_TXN_MAX, WRITES_PER_TXN_MAX } from '../../base/limits.js';
import { sharingTimeout } from '../../base/serial.js';
import type { Connection } from '../../connection/connection.js';
import { type CallOptions, callOptions } from '../../connection/options.js';
import type { Kv } from '../../kv/kv.js';
import { op, when } from '../../kv/txn.js';
import { type CacheOptions, cacheOptions } from '../../watch/near-cache.js';
import type { Watches } from '../../watch/watch.js';
import { parseDefinition, type Schemas, type ServiceDefinition } from '../service/definition.js';
import { Service } from '../service/service.js';
import { readerOf } from '../shared/connection-reader.js';
import { type GroupAccess, resourceId } from './context.js';
import { OwnerDirectory } from './directory.js';
import { type JoinOptions, joinGroup, weight } from './join.js';
import { laneFor } from './lanes.js';
import { Layout } from './layout.js';
import type { OwnedResource } from './owned.js';
import { decodeTraits, decodeWorker } from './records.js';
import { OwnerRouter, type RouterOptions, routerOptions } from './router.js';
import { type GroupStatus, readStatus } from './status.js';
import type { OwnershipWorker } from './worker.js';

export type { JoinOptions };

export interface ResourceSpec {
  /** A non-empty string without `/`. */
  readonly id: string;
  /** The load that the resource puts on its owner until that is measured, as a whole number. Default: 1. */
  readonly weight?: number;
  /**
   * The zone whose workers should own the resource, as far as the balance allows.
   *
   * It goes to another zone if its own has no worker, or if that worker would be about 10% busier.
   */
  readonly zone?: string;
}

const list: Kind = { takes: 'an array', accepts: Array.isArray };
const resourceFields: Fields<ResourceSpec> = { id: resourceId, weight, zone: text };

export class Ownership {
  readonly #access: Omit<GroupAccess, 'layout'>;
  readonly #closing = new AbortController();

  /** @internal */
  constructor(connection: Connection, kv: Kv, watches: Watches) {
    this.#access = { connection, kv, watches };
  }

  /** Returns the group whose keys are under `name/`. It sends no request. */
  group(name: string): OwnershipGroup {
    check('name', name, prefixName);
    return new OwnershipGroup({ ...this.#access, layout: new Layout(name) }, this.#closing.signal);
  }

  /**
   * Closes the directories, and stops all workers without a handover, so their resources move when their leases expire.
   *
   * @internal
   */
  close(): void {
    this.#closing.abort();
  }
}

/** A set of resources, and the workers that share them. Any client may change the set, without being a worker. */
export class OwnershipGroup {
  readonly #access: GroupAccess;
  readonly #closed: AbortSignal;

  /** @internal */
  constructor(access: GroupAccess, closed: AbortSignal) {
    this.#access = access;
    this.#closed = closed;
  }

  /**
   * Adds resources, or replaces their weights and zones. Unchanged ones are not written, so every worker may call this
   * when it starts. A long list takes several transactions: if the call rejects, repeat it.
   */
  async add(resources: readonly (string | ResourceSpec)[], options: CallOptions = {}): Promise<void> {
    check('resources', resources, list);
    checkOptions(options, callOptions);
    const values = new Map<string, string>();
    for (const [i, resource] of resources.entries()) {
      const isId = typeof resource === 'string';
      if (!isId) checkOptions(resource, resourceFields, `resources[${i}]`);
      const { id, weight = 1, zone = '' }: ResourceSpec = isId ? { id: resource } : resource;
      check(isId ? `resources[${i}]` : `resources[${i}].id`, id, resourceId);
      values.set(this.#access.layout.resource(id), JSON.stringify({ weight, zone }));
    }
    const writes = [...values].map(([key, value]) => ({
      requestTxn: { compare: [when.value(key, '=', value)], failure: [op.put(key, value)] },
    }));
    await this.#write(writes, NESTED_PER_TXN_MAX, options);
  }

  /** Removes resources. Their owners finish as in a handover, and their other keys stay. Unknown IDs are ignored. */
  async remove(ids: readonly string[], options: CallOptions = {}): Promise<void> {
    check('ids', ids, list);
    checkOptions(options, callOptions);
    for (const [i, id] of ids.entries()) check(`ids[${i}]`, id, resourceId);
    const deletes = [...new Set(ids)].map((id) => op.delete(this.#access.layout.resource(id)));
    await this.#write(deletes, WRITES_PER_TXN_MAX, options);
  }

  async #write(ops: readonly ReturnType<typeof op.put>[], perTxn: number, options: CallOptions): Promise<void> {
    for (let at = 0; at < ops.length; at += perTxn) {
      const txn = this.#access.kv.txn().do(...ops.slice(at, at + perTxn));
      await txn.commit(options).catch((error: unknown) => {
        throw at === 0 ? error : afterEffect(error, `the first ${at} resources were changed: repeat the call`);
      });
    }
  }

  /**
   * Joins the group, and calls `run` for each resource that the worker acquires. The resource is released when its signal
   * has aborted and `run` has returned. If `run` fails before that, the resource is acquired anew after a backoff,
   * and after repeated failures it moves to another worker.
   *
   * Resolves once the worker is registered, and rejects if that fails. From then on the worker recovers from every error
   * until `leave` is called or the client is closed.
   */
  async join<Prepared = undefined>(
    options: JoinOptions<Prepared>,
    run: (resource: OwnedResource<Prepared>, prepared: Prepared) => unknown,
  ): Promise<OwnershipWorker<Prepared>> {
    return joinGroup(this.#access, this.#closed, options, run);
  }

  /** Defines a service, whose lanes become the resources of this group. It sends no request. Owners and callers use the same definition. */
  service<M, State extends Schemas = Record<never, never>, Stored extends Schemas = Record<never, never>, Q = unknown>(
    definition: ServiceDefinition<State, Stored, M, Q>,
  ): Service<State & Stored, M, Q> {
    return new Service(this.#access, this.#closed, parseDefinition(definition));
  }

  /**
   * Moves the resources of the workers with this name to others, and gives them no new ones until `undrain`, also after
   * a restart. Resolves when the request is stored, whether or not such a worker exists. `status` shows the progress.
   */
  async drain(name: string, options: CallOptions = {}): Promise<void> {
    check('name', name, nonEmptyText);
    checkOptions(options, callOptions);
    await this.#access.kv.put(this.#access.layout.drained(name), '', options);
  }

  /** Reverses `drain`. It does nothing for a name that is not drained. */
  async undrain(name: string, options: CallOptions = {}): Promise<void> {
    check('name', name, nonEmptyText);
    checkOptions(options, callOptions);
    await this.#access.kv.delete(this.#access.layout.drained(name), options);
  }

  /** Reads the workers and resources with their owners and loads, and the reason why a resource has no owner. */
  async status(options: CallOptions = {}): Promise<GroupStatus> {
    checkOptions(options, callOptions);
    const { connection, kv, layout } = this.#access;
    const scan = (prefix: string) => kv.scan(prefix, options);
    const status = await readStatus({ ...readerOf(connection, options), scan }, layout);
    return { ...status, workers: status.workers.map(withToJson) };
  }

  /**
   * Loads the owners of all resources into memory and keeps them up to date. It needs only read permission. `timeoutMs`
   * limits the initial read, and `signal` closes the directory.
   */
  async directory(options: CacheOptions = {}): Promise<OwnerDirectory> {
    checkOptions(options, cacheOptions);
    return OwnerDirectory.open(this.#access, options, this.#closed);
  }

  /** Opens a directory, and returns a router that sends requests to the owners in it. The options are those of `directory`. */
  async router(options: RouterOptions = {}): Promise<OwnerRouter> {
    checkOptions(options, routerOptions);
    return OwnerRouter.open(this.#access, options, this.#closed);
  }

  /** Reads the name and fencing token of the owner of a resource, or of a cell's lane. Resolves to undefined while it has none. */
  async ownerOf(id: string, options: CallOptions = {}): Promise<{ name: string; token: number } | undefined> {
    check('id', id, resourceId);
    checkOptions(options, callOptions);
    const { connection, kv, layout } = this.#access;
    const remaining = sharingTimeout(connection.environment, options);
    const resource = (await this.#hasService(options)) ? laneFor(id) : id;
    const owner = await kv.get(layout.owner(resource), remaining());
    return owner && { name: Buffer.from(owner.value).toString(), token: owner.createRevision };
  }

  /** The users of a service may read its whole group. Those of other groups may have access to only one resource. */
  async #hasService(options: CallOptions): Promise<boolean> {
    try {
      return (await this.#access.kv.get(this.#access.layout.format, options)) !== undefined;
    } catch (error) {
      if (errors.permissionDenied.is(error)) return false;
      throw error;
    }
  }

  /** Lists the resources, ordered by ID. Those of a service are its lanes. An empty zone means none. */
  async resources(options: CallOptions = {}): Promise<Required<ResourceSpec>[]> {
    checkOptions(options, callOptions);
    const { kv, layout } = this.#access;
    const found: Required<ResourceSpec>[] = [];
    for await (const { key, value } of kv.scan(layout.resources, options)) {
      const [parsed, { weight, zone }] = [layout.parse(key), decodeTraits(value)];
      if (parsed?.kind === 'resource') found.push({ id: parsed.resource, weight, zone });
    }
    return found;
  }

  /** Lists the workers, oldest first. Revoking a worker's lease moves its resources at once. */
  async workers(options: CallOptions = {}): Promise<{ name: string; weight: number; zone: string; lease: bigint }[]> {
    checkOptions(options, callOptions);
    const { kv, layout } = this.#access;
    const { kvs } = await kv.prefix(layout.workers, options);
    const workers = kvs
      .filter(({ key, lease }) => lease !== 0n && layout.parse(key) !== undefined)
      .sort((a, b) => a.createRevision - b.createRevision);
    return workers.map(({ value, lease }) => {
      const { name, weight, zone } = decodeWorker(value);
      return { name, weight, zone, lease };
    });
  }
}

refuseOptions(Ownership.prototype, ['group']);
refuseOptions(OwnershipGroup.prototype, ['service']);
