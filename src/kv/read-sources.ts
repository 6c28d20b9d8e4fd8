// The four places from which a read can fetch its keys, behind one interface. reads.ts chooses one.

import type { GetResults } from '../../proto/gen/remote.js';
import type { RangeRequest, RangeResponse, TxnResponse } from '../../proto/gen/rpc.js';
import { limits } from '../limits.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import type { ReplicaView } from '../multiraft/remote/replica-view.js';
import { hasFilters, isInKeyOrder } from '../mvcc/eval/range-response.js';
import { isSingle } from '../mvcc/format/key-range.js';
import type { LongRange } from '../mvcc/format/long-responses.js';
import type { TakeKeys } from '../mvcc/state-machine-types.js';
import type { Routes } from '../placement/routing/router-types.js';
import type { TickTimers } from '../runtime/tick-budget.js';
import { atNewest, type CurrentRevision, type ReadSnapshot } from '../txn/read-snapshots.js';
import { evaluateReads } from './evaluate-read-txn.js';
import type { RangeEncoder } from './range-encoder.js';
import type { ReadBatch } from './read-batches.js';
import { isTxn, type ReadRequest } from './read-request.js';

/** A response without its header, and the revision for that header. */
export type Fetched = { readonly revision: number } & (
  | { readonly kind: 'range'; readonly response: LongRange }
  | { readonly kind: 'txn'; readonly response: TxnResponse }
  | { readonly kind: 'encoded'; readonly response: Uint8Array }
);

/** The routing of one attempt. */
export interface Route {
  readonly routes: Routes;
  /** The partitions that are read. The first one gives the header its term. */
  readonly groups: readonly [GroupHandle, ...GroupHandle[]];
}

export interface ReadSource {
  readonly route: Route;
  /** The revision at which `fetchKeys` would read now. Undefined if another member fixes it during `fetchKeys`. */
  readonly revision: number | undefined;
  /** Whether the read involves no other member. */
  readonly isOwnState: boolean;
  /** The local replica whose current state is read. */
  readonly replica?: ReplicaView;
  /** Whether it fetches one value in one step, so that it is cheap to fetch again. */
  readonly isGet: boolean;
  /** Undefined means that the read must be sent to the leader on its own. */
  fetchKeys(read: ReadRequest, timers: TickTimers): Fetched | Promise<Fetched | undefined>;
}

/** The current state of a local replica that has applied every write up to revision `closed`. */
export class LocalSource implements ReadSource {
  readonly route: Route;
  readonly replica: ReplicaView;
  readonly isOwnState: boolean;
  readonly isGet: boolean;
  readonly #request: RangeRequest;
  readonly #closed: number;

  constructor(route: Route, request: RangeRequest, replica: ReplicaView, closed: number, isOwnState: boolean) {
    this.route = route;
    this.replica = replica;
    this.isOwnState = isOwnState;
    this.isGet = isSingle(request.rangeEnd) && request.revision <= 0 && !hasFilters(request);
    this.#request = request;
    this.#closed = closed;
  }

  get revision(): number {
    return Math.max(this.#closed, this.route.groups[0].store.revision);
  }

  fetchKeys(read: ReadRequest, timers: TickTimers): Fetched | Promise<Fetched> {
    // Taken before the read, because the response must include every write at or below the header's revision.
    const { revision } = this;
    const response = this.route.groups[0].store.rangeFast(this.#request);
    return response === undefined ? this.#scan(read, timers, revision) : { kind: 'range', response, revision };
  }

  async #scan(read: ReadRequest, timers: TickTimers, revision: number): Promise<Fetched> {
    const request = this.#request;
    const encoder = read.encoder(timers);
    const response = await this.replica.read(async (store) => {
      const isShareable = request.revision === 0 && !request.countOnly && !isSingle(request.rangeEnd);
      const shared = isShareable ? store.sharedRanges.find(request) : undefined;
      if (shared?.response !== undefined) {
        // Rare branch: a range is served with the response of an earlier one
        return encoder.adopt(shared.response);
      }
      const own = await readRange(encoder, this.route, request, (one, take) => store.range(one, take));
      if (shared !== undefined) store.sharedRanges.offer(shared, own);
      return own;
    });
    noteScanned(read, this.#request, response);
    return { kind: 'range', response, revision: Math.max(response.header?.revision ?? 0, revision) };
  }
}

/** Any number of partitions at one revision, each from its local replica or from its leader. */
export class SnapshotSource implements ReadSource {
  readonly route: Route;
  readonly isOwnState: boolean;
  readonly isGet = false;
  readonly #snapshot: ReadSnapshot;

  constructor(route: Route, snapshot: ReadSnapshot, isOwnState: boolean) {
    this.route = route;
    this.isOwnState = isOwnState;
    this.#snapshot = snapshot;
  }

  get revision(): number {
    return this.#snapshot.revision;
  }

  async fetchKeys(read: ReadRequest, timers: TickTimers): Promise<Fetched> {
    const { route, revision } = this;
    const { request } = read;
    const encoder = read.encoder(timers);
    const range: ReadSnapshot['range'] = (one, take) => {
      read.lastNamed = one.revision;
      return this.#snapshot.range(one, take);
    };
    if (isTxn(request)) {
      const response = await evaluateReads({ revision, range }, request, async (one) =>
        encoder.keep(await readRange(encoder, route, read.withExactFlag(one), range)),
      );
      return { kind: 'txn', response, revision };
    }
    const response = await readRange(encoder, route, request, range);
    noteScanned(read, request, response);
    return { kind: 'range', response, revision };
  }
}

/** The last get that was added to a batch, which a replica on another member serves. */
export class BatchSource implements ReadSource {
  readonly route: Route;
  readonly revision = undefined;
  readonly isOwnState = false;
  readonly isGet = true;
  readonly #results: Promise<GetResults>;
  readonly #position: number;

  constructor(route: Route, { items, result }: ReadBatch<RangeRequest, GetResults>) {
    this.route = route;
    this.#results = result;
    this.#position = items.length - 1;
  }

  fetchKeys(): Promise<Fetched | undefined> {
    return this.#results.then(({ responses, revision, rulesRank }) => {
      const response = responses[this.#position];
      // H5: a read on its own also tells the router that its table is outdated.
      if (response === undefined || rulesRank > this.route.routes.view.rank) return undefined;
      return { kind: 'encoded', response, revision };
    });
  }
}

/** The current state of a partition's leader, which sends it in parts. */
export class LeaderSource implements ReadSource {
  readonly route: Route;
  readonly revision = undefined;
  readonly isOwnState = false;
  readonly isGet = false;
  readonly #request: RangeRequest;
  readonly #sequencer: CurrentRevision | undefined;

  constructor(route: Route, request: RangeRequest, sequencer: CurrentRevision | undefined) {
    this.route = route;
    this.#request = request;
    this.#sequencer = sequencer;
  }

  fetchKeys(read: ReadRequest, timers: TickTimers): Promise<Fetched> {
    const { route } = this;
    const atLeader = async (): Promise<Fetched> => {
      // `atNewest` may read twice.
      read.discard();
      let revision = 0;
      const response = await readRange(read.encoder(timers), route, this.#request, async (one, take) => {
        const answer = await route.groups[0].reader.range(one, take);
        revision = answer.revision;
        return answer.response;
      });
      noteScanned(read, this.#request, response);
      return { kind: 'range', response, revision };
    };
    return atNewest(this.#sequencer, atLeader, ({ revision }) => revision);
  }
}

/** Reads a range, and encodes and charges its keys as they come unless they are few. */
function readRange(
  encoder: RangeEncoder,
  { groups }: Route,
  request: RangeRequest,
  source: (request: RangeRequest, take?: TakeKeys) => Promise<RangeResponse>,
): Promise<LongRange> {
  if (request.countOnly || isSingle(request.rangeEnd)) return source(request);
  // Let the partitions pick the first keys of a sorted range, so that the others do not cross the network.
  const isFew = !isInKeyOrder(request) && request.limit > 0 && request.limit <= limits.rangeBatchKeys;
  return isFew && groups.some(({ isHere }) => !isHere)
    ? encoder.encode(() => source(request))
    : encoder.read(request, source);
}

/** Records the keys that a scan has read if the size of the response does not show them, for the usage report. */
function noteScanned({ context: { record } }: ReadRequest, request: RangeRequest, { count }: LongRange): void {
  if (record !== undefined && (request.countOnly || hasFilters(request) || !isInKeyOrder(request)))
    record.scannedKeys = count;
}
