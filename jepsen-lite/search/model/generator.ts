// Generates requests of the whole KV, lease and watch API.

import { KeyValue } from '../../../proto/gen/kv.js';
import {
  type AddRequest,
  Compare,
  type DeleteRangeRequest,
  FilterType,
  LeaseGrantRequest,
  type PutRequest,
  RangeRequest,
  type RequestOp,
  type SortOrder,
  type SortTarget,
  TxnRequest,
  WatchCreateRequest,
} from '../../../proto/gen/rpc.js';
import { EMPTY } from '../../../proto/wire.js';
import { fromName, toName } from '../../../src/bytes.js';
import { LEASE_TTL_SECONDS_MAX } from './checker.js';
import { COMPARED_FIELDS } from './evaluation.js';
import { type Bounds, countWhile, EVERYTHING, type History, spanOf } from './history.js';
import type { Dice, Option, Profile, RequestKind } from './profile.js';
import type { Call, Request } from './target.js';
import { operation, TXN_OPS_MAX, withoutConflicts } from './validation.js';

const UNUSUAL_KEYS = ['\0', '\0\0', 'a', 'a\0', 'a/', 'a0', 'a/0\0', 'a/0/x', '\x80', '\xff', '\xff\xff'];
const UNUSUAL_INTEGERS = ['-0', '01', '+1', '9223372036854775807', '-9223372036854775808', '9223372036854775808'];
const FAR_FUTURE = 2 ** 45;
const NEVER_GRANTED = 2n ** 45n;
/** Keeps a transaction below the request size limit. */
const TXN_VALUE_BYTES_MAX = 4_000;

const txn = (success: RequestOp[], compare: Compare[] = [], failure: RequestOp[] = []): Request<'txn'> => ({
  method: 'txn',
  request: { ...TxnRequest.empty(), compare, success, failure },
});

const times = <T>(count: number, make: () => T): T[] => Array.from({ length: count }, make);

export class Generator {
  /** The highest revision of any linearizable response. */
  revision = 1;
  readonly #dice: Dice;
  readonly #profile: Profile;
  readonly #history: History;
  readonly #compactsUnobserved: boolean;
  /** In byte order. */
  readonly #keys: readonly Uint8Array[];
  /** The leases that requests use. Some may have ended. */
  readonly #leases: bigint[];
  /** Those of `#leases` that are thought not to exist. */
  readonly #ended: Set<bigint>;
  #compacted = 1;
  #recentKey = 0;
  /** The keys that the last revocation or range deletion was expected to delete. Later requests race with it for them. */
  #contended: readonly Uint8Array[] = [];
  #recentWatch: WatchCreateRequest | undefined;
  #serial = 0;

  /** Unless `compactsUnobserved` is set, no compaction goes beyond `history`. */
  constructor(dice: Dice, profile: Profile, history: History, compactsUnobserved: boolean) {
    this.#dice = dice;
    this.#profile = profile;
    this.#history = history;
    this.#compactsUnobserved = compactsUnobserved;
    const names = Array.from(
      { length: profile.keys },
      (_, i) => `${this.#folder()}/${i}${'.'.repeat(dice.scale(0, profile.keyPaddingBytes))}`,
    );
    this.#keys = [...names, ...UNUSUAL_KEYS.filter(() => dice.chance(0.3))].sort().map(fromName);
    this.#leases = times(profile.leases, () => this.#newLeaseId());
    this.#ended = new Set(this.#leases);
  }

  get keys(): readonly Uint8Array[] {
    return this.#keys;
  }

  /** A caller's next request, given its last one. */
  next(last: Call | undefined): Request {
    if (last?.method === 'range' && last.response?.more && this.uses('nextPage')) {
      const key = Buffer.concat([last.response.kvs.at(-1)?.key ?? EMPTY, Buffer.of(0)]);
      const revision = last.request.revision > 0 ? last.request.revision : (last.response.header?.revision ?? 0);
      return { method: 'range', request: { ...last.request, key, revision } };
    }
    // A member shares the response of a list that is repeated, until one of its keys changes.
    if (
      last?.method === 'range' &&
      last.request.revision === 0 &&
      (last.response?.count ?? 0) > 1 &&
      this.#dice.chance(0.5)
    )
      return { method: 'range', request: last.request };
    if (last?.method === 'leaseGrant' && last.response && this.uses('fillLease'))
      return this.#putMany(1 + this.#dice.below(this.#profile.keysPerPutMax), last.response.ID);
    if (this.#ended.size > 0 && this.#dice.chance(0.2)) return this.#grant(this.#dice.pick([...this.#ended]));
    const next = this.#requests[this.#dice.weighted(this.#profile.weights)]();
    if (this.#dice.chance(0.03)) this.#contended = [];
    if (next.method === 'leaseRevoke') this.#contended = this.#history.keysOfLease(next.request.ID, this.revision);
    if (next.method === 'deleteRange' && next.request.rangeEnd.length > 0)
      this.#contended = this.#history.range(spanOf(next.request), this.revision).map(({ key }) => key);
    return next;
  }

  /** Follows leases and compactions, so that most requests succeed. */
  learn(call: Call): void {
    const ended = (id: bigint): void => void (this.#leases.includes(id) && this.#ended.add(id));
    if (call.method === 'compact' && call.response) this.#compacted = Math.max(this.#compacted, call.request.revision);
    if (call.method === 'leaseRevoke') ended(call.request.ID);
    if (call.method === 'put' && call.refusal === 'leaseNotFound') ended(call.request.lease);
    if (call.method === 'leaseGrant' && call.response && !this.#leases.includes(call.response.ID)) {
      this.#ended.delete(this.#leases.shift() as bigint);
      this.#leases.push(call.response.ID);
    }
  }

  uses(option: Option): boolean {
    return this.#dice.chance(this.#profile.chances[option]);
  }

  watch(): WatchCreateRequest {
    const dice = this.#dice;
    const startRevision = dice.chance(0.5) ? this.#someRevision() : 0;
    // Watches with the same range and options share their events.
    if (this.#recentWatch && dice.chance(0.4)) return { ...this.#recentWatch, startRevision };
    // Other clients often watch the same keys with other options.
    const { key, rangeEnd } = (dice.chance(0.3) && this.#recentWatch) || this.#watchedKeys();
    this.#recentWatch = {
      ...WatchCreateRequest.empty(),
      key: dice.chance(0.02) ? EMPTY : key,
      rangeEnd,
      startRevision,
      filters: [FilterType.NOPUT, FilterType.NODELETE].filter(() => dice.chance(0.15)),
      prevKv: dice.chance(0.4),
      fragment: dice.chance(0.3),
      progressNotify: dice.chance(0.3),
      watchId: dice.chance(0.2) ? dice.below(8) : 0,
    };
    return this.#recentWatch;
  }

  #watchedKeys(): Bounds {
    return this.#dice.chance(0.2) ? EVERYTHING : this.#bounds(this.#dice.chance(0.7));
  }

  readonly #requests: Record<RequestKind, () => Request> = {
    get: () => ({ method: 'range', request: this.#range(false) }),
    list: () => ({ method: 'range', request: this.#range(true) }),
    put: () => ({ method: 'put', request: this.#put(this.#key(), this.#profile.valueBytesMax) }),
    putMany: () =>
      this.#putMany(this.#dice.scale(2, this.#profile.keysPerPutMax), this.uses('lease') ? this.#lease() : 0n),
    delete: () => ({ method: 'deleteRange', request: this.#delete(false) }),
    deleteMany: () => ({ method: 'deleteRange', request: this.#delete(true) }),
    add: () => txn([operation({ requestAdd: this.#add() })]),
    compareAndSet: () => {
      const bounds = this.#bounds(false);
      const read = operation({ requestRange: Object.assign(RangeRequest.empty(), bounds) });
      return txn(
        [operation({ requestPut: this.#put(bounds.key) })],
        [this.#compare(bounds)],
        this.#dice.pick([[], [read]]) as RequestOp[],
      );
    },
    txn: () => ({ method: 'txn', request: this.#txn(0, true) }),
    readTxn: () => ({ method: 'txn', request: this.#txn(0, false) }),
    rewrite: () => this.#rewrite(),
    invalid: () => this.#invalid(),
    compact: () => {
      const wanted = Math.max(1, this.#someRevision());
      const revision =
        this.#compactsUnobserved || wanted === FAR_FUTURE ? wanted : Math.min(wanted, this.#history.revision);
      return { method: 'compact', request: { revision, physical: this.#dice.chance(0.2) } };
    },
    grant: () => this.#grant(this.#dice.pick([0n, this.#newLeaseId(), this.#lease()])),
    revoke: () => ({ method: 'leaseRevoke', request: { ID: this.#lease() } }),
    keepAlive: () => ({ method: 'leaseKeepAlive', request: { ID: this.#lease() } }),
    timeToLive: () => ({ method: 'leaseTimeToLive', request: { ID: this.#lease(), keys: this.#dice.chance(0.7) } }),
    leases: () => ({ method: 'leaseLeases', request: {} }),
  };

  #folder(): string {
    return String.fromCharCode(0x61 + this.#dice.below(this.#profile.folders));
  }

  #keyIndex(): number {
    if (this.#contended.length > 0 && this.uses('contendedKey')) {
      const key = this.#dice.pick(this.#contended);
      return countWhile(this.#keys, (other) => Buffer.compare(other, key) < 0);
    }
    const { length } = this.#keys;
    // The prime spreads the favoured keys over the key space.
    if (!this.uses('recentKey'))
      this.#recentKey = (Math.floor(this.#dice.float() ** this.#profile.skew * length) * 7_919) % length;
    return this.#recentKey;
  }

  #key(): Uint8Array {
    return this.#keys[this.#keyIndex()] as Uint8Array;
  }

  #bounds(isRange: boolean): Bounds {
    const at = this.#keyIndex();
    const key = this.#keys[at] as Uint8Array;
    if (!isRange) return { key, rangeEnd: EMPTY };
    if (!this.uses('wide')) return { key, rangeEnd: this.#keys[at + this.#dice.scale(1, 30)] ?? EVERYTHING.rangeEnd };
    const folder = this.#folder();
    const prefix = { key: fromName(`${folder}/`), rangeEnd: fromName(`${folder}0`) };
    return this.#dice.pick([EVERYTHING, prefix, prefix, { key, rangeEnd: this.#key() }]);
  }

  /** Mostly a readable revision, and otherwise one near the edges of the history. */
  #someRevision(): number {
    const dice = this.#dice;
    if (dice.chance(0.8))
      return this.revision - dice.scale(0, Math.max(0, Math.min(2_000, this.revision - this.#compacted)));
    return dice.pick([
      this.#compacted,
      this.#compacted - 1,
      this.revision + 1,
      this.revision + dice.scale(1, 50),
      -1,
      FAR_FUTURE,
    ]);
  }

  #value(bytesMax: number): Uint8Array {
    const dice = this.#dice;
    if (this.uses('integer'))
      return fromName(dice.chance(0.1) ? dice.pick(UNUSUAL_INTEGERS) : `${dice.below(200) - 100}`);
    const bytes = dice.scale(0, Math.min(bytesMax, this.#profile.valueBytesMax));
    const text = ''.padEnd(bytes, `${String.fromCharCode(dice.below(256))}${++this.#serial}`);
    return fromName((this.#profile.valuePrefix ?? '') + text);
  }

  #newLeaseId(): bigint {
    return this.#dice.chance(0.5) ? BigInt(++this.#serial) : BigInt.asIntN(64, this.#dice.uint64());
  }

  #lease(): bigint {
    return this.#dice.pick(this.#leases);
  }

  #grant(ID: bigint): Request {
    this.#ended.delete(ID);
    const TTL = this.uses('shortTtl') ? this.#dice.below(6) - 1 : this.#dice.scale(100_000, 2 * LEASE_TTL_SECONDS_MAX);
    return { method: 'leaseGrant', request: { ...LeaseGrantRequest.empty(), ID, TTL } };
  }

  #range(isRange: boolean): RangeRequest {
    const dice = this.#dice;
    const { key, rangeEnd } = this.#bounds(isRange);
    const isSorted = this.uses('sort');
    const filter = (): number => (this.uses('filter') ? this.#someRevision() : 0);
    return {
      key,
      rangeEnd,
      limit: this.uses('limit') ? dice.scale(0, 40) || dice.pick([-1, 1, 2 ** 40]) : 0,
      revision: this.uses('past') ? this.#someRevision() : 0,
      sortOrder: isSorted ? dice.pick([0, 1, 2]) : 0,
      sortTarget: isSorted ? dice.pick([0, 1, 2, 3, 4]) : 0,
      serializable: this.uses('serializable'),
      keysOnly: this.uses('keysOnly'),
      countOnly: this.uses('countOnly'),
      minModRevision: filter(),
      maxModRevision: filter(),
      minCreateRevision: filter(),
      maxCreateRevision: filter(),
    };
  }

  #put(key: Uint8Array, valueBytesMax = TXN_VALUE_BYTES_MAX): PutRequest {
    const [ignoreValue, ignoreLease] = [this.uses('ignore'), this.uses('ignore')];
    const value = ignoreValue ? EMPTY : this.#value(valueBytesMax);
    const lease = !ignoreLease && this.uses('lease') ? this.#lease() : 0n;
    return { key, value, lease, prevKv: this.uses('prevKv'), ignoreValue, ignoreLease };
  }

  #putMany(count: number, lease: bigint): Request {
    const at = this.#dice.below(this.#keys.length);
    const prevKv = this.uses('prevKv');
    const put = (key: Uint8Array): RequestOp =>
      operation({
        requestPut: {
          key,
          value: this.#value(TXN_VALUE_BYTES_MAX),
          lease,
          prevKv,
          ignoreValue: false,
          ignoreLease: false,
        },
      });
    const puts = this.#keys.slice(at, at + count).map(put);
    // The lease has often just been granted again. A missing one in the branch that does not run must not matter.
    const unused = lease !== 0n && at % 2 === 0 ? puts[0]?.requestPut : undefined;
    return txn(puts, [], unused ? [operation({ requestPut: { ...unused, lease: NEVER_GRANTED } })] : []);
  }

  #delete(isRange: boolean, { key, rangeEnd } = this.#bounds(isRange)): DeleteRangeRequest {
    const first = fromName(this.#profile.deletesFrom ?? '');
    return { key: isRange && Buffer.compare(key, first) < 0 ? first : key, rangeEnd, prevKv: this.uses('prevKv') };
  }

  #add(): AddRequest {
    const dice = this.#dice;
    const bound = (): bigint | undefined => (dice.chance(0.15) ? BigInt(dice.below(21) - 10) : undefined);
    const delta = dice.chance(0.05) ? BigInt.asIntN(64, dice.uint64()) : BigInt(dice.below(11) - 5);
    return { key: this.#key(), delta, sumMin: bound(), sumMax: bound() };
  }

  /** Mostly compares with the key's last known version, so that both outcomes are common. */
  #compare({ key, rangeEnd }: Bounds): Compare {
    const dice = this.#dice;
    const known = dice.chance(0.8) ? this.#history.get(toName(key), this.revision) : undefined;
    const target = dice.pick([0, 1, 2, 3, 4]);
    const field = COMPARED_FIELDS[target];
    const operand = dice.chance(0.95) && { [field]: (known ?? KeyValue.empty())[field] };
    return Object.assign(Compare.empty(), { key, rangeEnd, target, result: dice.pick([0, 0, 0, 1, 2, 3]) }, operand);
  }

  #txn(depth: number, mayWrite: boolean): TxnRequest {
    const dice = this.#dice;
    const branch = (): RequestOp[] => {
      const ops = times(dice.scale(0, depth === 0 ? 8 : 3), () => this.#operation(depth, mayWrite));
      return ops.length < 2 || dice.chance(0.05) ? ops : withoutConflicts(ops);
    };
    const compare = times(dice.scale(0, 8), () => this.#compare(this.#bounds(this.uses('rangeInTxn'))));
    return { ...TxnRequest.empty(), compare, success: branch(), failure: branch() };
  }

  /** Puts, deletes and reads the same few keys, with each operation in a nested transaction, as Dapr sends them. */
  #rewrite(): Request {
    const dice = this.#dice;
    const at = this.#keyIndex();
    const near = (): Uint8Array => this.#keys[at + dice.below(4)] ?? this.#key();
    const bounds = (): Bounds => ({ key: near(), rangeEnd: dice.chance(0.3) ? EMPTY : this.#bounds(true).rangeEnd });
    const deletion = (): Partial<RequestOp> => ({ requestDeleteRange: this.#delete(true, bounds()) });
    const write = (): Partial<RequestOp> =>
      this.#profile.weights.add > 0 && dice.chance(0.1)
        ? { requestAdd: { ...this.#add(), key: near() } }
        : { requestPut: this.#put(near()) };
    const read = (): Partial<RequestOp> => ({ requestRange: { ...this.#range(true), ...bounds() } });
    const ops = [deletion, write, write, read, deletion, write, read, deletion, read].filter(() => dice.chance(0.6));
    return txn(withoutConflicts(ops.map((op) => operation({ requestTxn: txn([operation(op())]).request }))));
  }

  #operation(depth: number, mayWrite: boolean): RequestOp {
    const dice = this.#dice;
    if (depth < 3 && this.uses('nested')) return operation({ requestTxn: this.#txn(depth + 1, mayWrite) });
    if (!mayWrite || dice.chance(0.35)) return operation({ requestRange: this.#range(this.uses('rangeInTxn')) });
    if (dice.chance(0.3)) return operation({ requestDeleteRange: this.#delete(this.uses('rangeInTxn')) });
    if (this.#profile.weights.add > 0 && dice.chance(0.1)) return operation({ requestAdd: this.#add() });
    return operation({ requestPut: this.#put(this.#key()) });
  }

  /** A request that is invalid, or at the edge of being so. */
  #invalid(): Request {
    const dice = this.#dice;
    const [range, put] = [this.#range(false), this.#put(this.#key())];
    const compare = this.#compare(range);
    const op = operation(
      dice.pick<Partial<RequestOp>>([
        {},
        {
          requestRange: {
            ...range,
            ...dice.pick([{ key: EMPTY }, { sortOrder: 3 as SortOrder }, { sortTarget: 5 as SortTarget }]),
          },
        },
        {
          requestPut: {
            ...put,
            ...dice.pick([{ key: EMPTY }, { ignoreValue: true }, { ignoreLease: true, lease: 1n }]),
          },
        },
        { requestDeleteRange: { ...this.#delete(true), key: EMPTY } },
        { requestAdd: { ...this.#add(), key: EMPTY } },
        { requestTxn: txn([], [{ ...compare, key: EMPTY }]).request },
        { requestTxn: txn([], new Array(TXN_OPS_MAX - dice.below(3)).fill(compare)).request },
      ]),
    );
    if (op.requestRange && dice.chance(0.5)) return { method: 'range', request: op.requestRange };
    if (op.requestPut && dice.chance(0.5)) return { method: 'put', request: op.requestPut };
    if (op.requestDeleteRange && dice.chance(0.5)) return { method: 'deleteRange', request: op.requestDeleteRange };
    return dice.chance(0.5) ? txn([operation({ requestPut: put }), op]) : txn([], [], [op]);
  }
}
