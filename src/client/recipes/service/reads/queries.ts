// Runs queries in the process that asks. They read the store, not the owner, so they need no worker and write nothing.
//
// Invariant: a query sees one revision, which is not older than the query. A small state is read for each query. A large one
// is copied once, and each query waits until the copy has reached the revision of a linearizable read. That takes a progress
// notification, which can overtake events in some releases of etcd. There, each query reads the whole state.

import type { KeyValue } from '../../../../../proto/gen/kv.js';
import type { RequestOpInit } from '../../../../../proto/gen/rpc.js';
import { checkOptions } from '../../../base/arguments.js';
import { prefixRange } from '../../../base/bytes.js';
import { waitForShared } from '../../../base/cancellation.js';
import { wallMs } from '../../../base/environment.js';
import { sharingTimeout } from '../../../base/serial.js';
import { unwrap } from '../../../collection/decoded.js';
import { CALL_TIMEOUT_MS_DEFAULT, type CallOptions } from '../../../connection/options.js';
import { readFitting } from '../../../kv/paged-range.js';
import { op } from '../../../kv/txn.js';
import { isRevisionMissing } from '../../../stm/misuse.js';
import { PendingReads } from '../../../stm/pending-reads.js';
import { SingleWriter } from '../../../stm/writes-beside.js';
import type { GroupAccess } from '../../ownership/context.js';
import { isKnownAsHexkeep } from '../../shared/server-kind.js';
import { serviceCallOptions } from '../caller/request.js';
import { codecOf, type Definition } from '../definition.js';
import { findMisplaced, type Misplaced, type Probe, refusing } from '../method/misplaced.js';
import { withoutDirectWrites } from '../method/scope.js';
import type { UpgradeGate } from '../migration/upgrade.js';
import { changeOf } from '../stored/entry.js';
import type { CellKeys } from '../stored/keys.js';
import type { LaneReads } from '../stored/lane-batcher.js';
import { decodeResult, encodeValue } from '../stored/results.js';
import type { Copies } from './copies.js';
import { Memory } from './memory.js';
import { CellView } from './view.js';

/** A state with more keys or bytes is large. */
const SMALL_KEYS_MAX = 64;
const SMALL_BYTES_MAX = 64 * 1024;
/** A query runs again if its revision is compacted before it has read its stored values. */
const RUNS_MAX = 3;

const NOT_AWAITED = 'the query returned before its reads had finished: is an await missing?';

const { id: _id, ...queryOptions } = serviceCallOptions;

function firstKeysOf(prefix: string, limit: number): RequestOpInit {
  const { key, rangeEnd } = prefixRange(prefix);
  return { requestRange: { key, rangeEnd, limit } };
}

const bytesOf = (kvs: readonly KeyValue[]): number => kvs.reduce((sum, { value }) => sum + value.length, 0);

type Access = GroupAccess & { readonly upgrade: UpgradeGate };

export class Queries {
  readonly #access: Access;
  readonly #copies: Copies;
  readonly #reads: LaneReads;

  constructor(access: Access, copies: Copies, reads: LaneReads) {
    this.#access = access;
    this.#copies = copies;
    this.#reads = reads;
  }

  /** It shares a request with the reads of the same tick. */
  readonly probe: Probe = async ({ lane }, range, options) =>
    (await this.#reads.add(lane, range, options)).range.kvs.length > 0;

  /** Calls `query` with the context of the cell, and settles as it does. */
  async run(
    definition: Definition,
    keys: CellKeys,
    query: (context: object) => unknown,
    options: CallOptions = {},
  ): Promise<unknown> {
    checkOptions(options, queryOptions);
    const { environment } = this.#access.connection;
    const remaining = sharingTimeout(environment, { timeoutMs: CALL_TIMEOUT_MS_DEFAULT, ...options });
    await this.#access.upgrade.pass(remaining());
    const checking = findMisplaced(definition, keys, this.probe, remaining());
    // It is not awaited if the read of the state fails.
    checking.catch(() => {});
    const laterWrites = new SingleWriter();
    const ask = async (memory: Memory, revision: number): Promise<unknown> => {
      const reads = new PendingReads();
      const context = this.#contextOf(definition, memory, revision, remaining, await checking, reads);
      const value = await withoutDirectWrites('query', laterWrites.nextRun(), () => query(context));
      if (reads.hasMissedAwait()) throw new TypeError(NOT_AWAITED);
      // As with a method, the result is JSON. An iterator or a collection would go on to show later revisions.
      return decodeResult(encodeValue(value));
    };
    for (let runs = 1; ; runs++) {
      try {
        return await this.#withState(keys, ask, remaining);
      } catch (error) {
        if (!isRevisionMissing(error) || runs === RUNS_MAX) throw error;
      }
    }
  }

  async #withState(
    keys: CellKeys,
    ask: (memory: Memory, revision: number) => unknown,
    remaining: () => CallOptions,
  ): Promise<unknown> {
    const { connection, kv } = this.#access;
    const { environment } = connection;
    const { cell } = keys;
    const isCopied = this.#copies.has(cell) && isKnownAsHexkeep(connection);
    const { range, revision } = await readFitting(SMALL_KEYS_MAX, (limit) =>
      this.#reads.add(keys.lane, isCopied ? op.get(keys.state) : firstKeysOf(keys.state, limit), remaining()),
    );
    const isSmall = !isCopied && !range.more && bytesOf(range.kvs) <= SMALL_BYTES_MAX;
    const mayCopy = !isSmall && isKnownAsHexkeep(connection);
    if (!mayCopy) {
      const whole = isCopied || range.more ? await kv.prefix(keys.state, { ...remaining(), revision }) : range;
      return await ask(Memory.of(keys, whole.kvs.map(changeOf), revision), revision);
    }
    return await this.#copies.use(keys, async (loading) => {
      const copy = await waitForShared(environment, loading, remaining(), 'the state was not loaded in time');
      await copy.cache.caughtUp(revision, remaining());
      const { memory, cache } = copy;
      return await memory.unchanged(() => ask(memory, cache.revision));
    });
  }

  #contextOf(
    definition: Definition,
    memory: Memory,
    revision: number,
    remaining: () => CallOptions,
    misplaced: Misplaced,
    reads: PendingReads,
  ): object {
    const { connection, kv } = this.#access;
    const { keys } = memory;
    const context: Record<string, unknown> = { cell: keys.cell, now: wallMs(connection.environment) };
    for (const name of definition.state.keys())
      context[name] = new CellView(memory, codecOf(definition, keys, 'state', name));
    for (const name of definition.stored.keys()) {
      const codec = codecOf(definition, keys, 'stored', name);
      const get = async (id: string): Promise<unknown> => {
        const found = await kv.get(codec.keyOf(id), { ...remaining(), revision });
        return found && unwrap(await codec.decode(id, found.value));
      };
      context[name] = { get: (id: string) => reads.track(get(id)) };
    }
    for (const [name, error] of misplaced) context[name] = refusing(error);
    return context;
  }
}
