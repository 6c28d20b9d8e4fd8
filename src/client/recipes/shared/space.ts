// The keys under the name of one queue, outbox or saga, and the IDs that order its entries.

import type { KeyValue } from '../../../../proto/gen/kv.js';
import type { SpaceReserve } from '../../../../proto/gen/rpc.js';
import { queueErrors } from '../../../errors/queue-errors.js';
import { check, prefixName } from '../../base/arguments.js';
import { jsonOf, nameOf, prefixRange, toBytes } from '../../base/bytes.js';
import type { ClientEnvironment } from '../../base/environment.js';
import { randomId } from '../../base/random.js';
import type { Connection } from '../../connection/connection.js';
import { absoluteKeyOf, anchorKey } from '../../connection/guard.js';
import { rootOf } from '../../connection/namespace.js';
import type { CallOptions } from '../../connection/options.js';
import { Kv } from '../../kv/kv.js';
import { readPages } from '../../kv/paged-range.js';
import { Txn } from '../../kv/txn.js';
import type { Watches } from '../../watch/watch.js';
import { Batcher, RULES_UNPACED, type Send } from './batcher.js';
import { sortable } from './sortable.js';

const PAGE_KEYS = 100;

/** Lists the keys under a prefix. Each page is read at the latest revision, so a slow caller survives compaction. */
export async function* entriesUnder(kv: Kv, prefix: string, options: CallOptions): AsyncGenerator<KeyValue> {
  const { key, rangeEnd } = prefixRange(prefix);
  const pages = readPages({ key, limit: PAGE_KEYS, revision: 0 }, ({ key: from, limit }) =>
    kv.range(from, rangeEnd, { ...options, limit }),
  );
  for await (const { kvs } of pages) yield* kvs;
}

/** The value of a stored record. Throws DATA_LOSS, with the key, if it is not JSON. */
export function recordOf<T>(kv: KeyValue): T {
  try {
    return jsonOf<T>(kv.value);
  } catch (cause) {
    throw queueErrors.malformedRecord(Buffer.from(kv.key).toString(), cause);
  }
}

/** A client that uses more queues than this starts again with each of them. */
const SHARED_OBJECTS_MAX = 1_024;

/** Returns a lookup of objects that a client has for each queue. They outlast the queue's object, which a program may open for every job. */
export function perQueue<T>(): (space: Space, variant: string, create: () => T) => T {
  const byClient = new WeakMap<Connection, Map<string, T>>();
  return (space, variant, create) => {
    const client = rootOf(space.connection);
    const objects = byClient.getOrInsertComputed(client, () => new Map<string, T>());
    if (objects.size > SHARED_OBJECTS_MAX) objects.clear();
    return objects.getOrInsertComputed(nameOf(space.key('', variant)), create);
  };
}

/** The number of IDs that each client has created. Its namespaces share the count. */
const idCounts = new WeakMap<Connection, number>();

export class Space {
  readonly name: string;
  readonly connection: Connection;
  readonly environment: ClientEnvironment;
  readonly kv: Kv;
  readonly watch: Watches;
  readonly #revisions: Batcher<void, number>;
  readonly #pacedRevisions: Batcher<void, number>;

  /** Throws TypeError for an invalid name. */
  constructor(connection: Connection, watch: Watches, name: string) {
    check('name', name, prefixName);
    this.name = name;
    this.connection = connection;
    this.environment = connection.environment;
    this.kv = new Kv(connection);
    this.watch = watch;
    const readRevision: Send<void, number> = async (calls, options) => {
      const key = this.prefix('revision');
      const { header } = await this.kv.range(key, `${key}\0`, { ...options, countOnly: true });
      return calls.map(() => header?.revision ?? 0);
    };
    this.#revisions = new Batcher(this.environment, readRevision, RULES_UNPACED);
    this.#pacedRevisions = new Batcher(this.environment, readRevision);
  }

  /** A transaction that may exceed a quota, because it belongs to work that frees space. */
  txn(reserve: SpaceReserve): Txn {
    return Txn.setReserve(this.kv.txn(), reserve);
  }

  /** The prefix of one kind of key, relative to the namespace. */
  prefix(kind: string): string {
    return `${this.name}/${kind}/`;
  }

  /** A key that means the same in every namespace, so that a caller can use it in any transaction. */
  key(kind: string, id: string): Uint8Array {
    return absoluteKeyOf(anchorKey(toBytes(this.prefix(kind) + id), this.connection.namespace?.prefix));
  }

  /** The rest of a key that was read under `prefix(kind)`. */
  idOf(kind: string, { key }: KeyValue): string {
    return Buffer.from(key).toString('utf8', Buffer.byteLength(this.prefix(kind)));
  }

  /** Lists the keys of one kind. */
  entries(kind: string, options: CallOptions): AsyncGenerator<KeyValue> {
    return entriesUnder(this.kv, this.prefix(kind), options);
  }

  /** A unique text. Those of one client sort in the order of their creation. */
  unique(): string {
    const client = rootOf(this.connection);
    const count = (idCounts.get(client) ?? 0) + 1;
    idCounts.set(client, count);
    const digits = count.toString(36);
    return `${digits.length.toString(36)}${digits}-${randomId(this.environment, 1, 2 ** 52)}`;
  }

  /**
   * An ID that starts with the store's current revision. It sorts after the ID of every entry that was committed before
   * this call, and its revision is below that of its own commit. Unlike a shared counter, it never causes a conflict.
   * A read that `isPaced` may wait for others under load. That does not suit a caller's transaction, which would conflict more often.
   */
  async newId(options: CallOptions, isPaced = false): Promise<string> {
    const unique = this.unique();
    const revisions = isPaced ? this.#pacedRevisions : this.#revisions;
    return `${sortable(await revisions.add(undefined, options))}-${unique}`;
  }
}
