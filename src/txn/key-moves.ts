// Keys that a change of routing moves, at the coordinator: a page at a time, each by a transaction over the partitions that lose
// or get some (section I of docs/design/rules.md). One revision divides before from after: below it a key is in its old
// partition, from it on in the new one, with its revisions, version and lease as they were.

import type { KeyValue } from '../../proto/gen/kv.js';
import {
  TxnChange,
  TxnFrozen,
  type TxnLeaving,
  TxnMove,
  type TxnMoveInit,
  TxnMoving,
  type TxnName,
  TxnRead,
} from '../../proto/gen/txn.js';
import { SYSTEM_GROUP } from '../../proto/slots.js';
import { errors, invariant } from '../errors.js';
import { limits } from '../limits.js';
import { type GroupHandle, PeerMethod } from '../multiraft/types.js';
import { checkStamp, isSameTable, stampForLog } from '../mvcc/routing-stamp.js';
import {
  givers,
  inForce,
  movedOn,
  type PageOutcome,
  type PagePlan,
  partitionsOfMove,
  pastOf,
} from '../placement/key-move.js';
import { RoutingView } from '../placement/routing-view.js';
import type { Decided, Work } from './waiting-txns.js';

/** Leases that a partition will get keys of. */
export interface LeasesAhead {
  readonly group: GroupHandle;
  readonly leases: readonly bigint[];
}

interface KeyMovesParts {
  readonly groups: readonly GroupHandle[];
  readonly system: Pick<GroupHandle, 'store'>;
  groupOf(id: number): GroupHandle;
}

/** What the partitions give away together. */
interface Page {
  readonly keys: readonly Leaving[];
  /** All keys before it are among them, or stay. Undefined: nothing is behind them. */
  readonly end: Uint8Array | undefined;
}

interface Leaving extends TxnLeaving {
  readonly kv: KeyValue;
  readonly from: number;
}

/** Of the first page of a term, and how much more each one after it may have: what members do for the first time takes them long. */
const BYTES_AT_FIRST = 512;

/** In one term of the coordinator. */
export class KeyMoves {
  readonly #parts: KeyMovesParts;
  readonly #term: number;
  readonly #carryOut: (groups: readonly number[], work: Work) => Promise<void>;
  /** Up to which log entry each group's answers to repeated writes have gone with the keys of this change. */
  #answersTold = new Map<number, number>();
  /** The same, when what is under way is decided. */
  #answersNext = this.#answersTold;
  #version = 0;
  #pages = 0;

  /** `carryOut`: does something alone, when those partitions are prepared. */
  constructor(parts: KeyMovesParts, term: number, carryOut: (groups: readonly number[], work: Work) => Promise<void>) {
    this.#parts = parts;
    this.#term = term;
    this.#carryOut = carryOut;
  }

  /** H9: throws stalePlan unless the table and the term are the planned ones. */
  #viewOf({ stamp }: PagePlan): RoutingView {
    const { table } = this.#parts.system.store.routing;
    checkStamp(stamp, table, this.#term);
    invariant(table.moving, 'a page was planned while no keys move');
    return new RoutingView(this.#parts.groups.length, table);
  }

  /** Resolves when the next keys have moved, `keysMax` of each partition at most, or nothing could: then it is to be tried again. */
  async page(plan: PagePlan): Promise<PageOutcome> {
    const { table, slots, next } = this.#viewOf(plan);
    if (table.version !== this.#version) this.#answersTold = new Map();
    this.#version = table.version;
    const groups = partitionsOfMove(table, slots, next);
    this.#answersNext = this.#answersTold;
    await this.#carryOut(groups, (name, revision) => this.#move(groups, plan, name, revision));
    this.#answersTold = this.#answersNext;
    this.#pages++;
    return table === this.#parts.system.store.routing.table ? 'stuck' : 'moved';
  }

  async leases(plan: PagePlan): Promise<readonly LeasesAhead[]> {
    const { table, slots, next } = this.#viewOf(plan);
    const found = new Map<number, Set<bigint>>();
    const look = { plannedOn: plan.stamp, keysMax: plan.keysMax };
    const answers = await Promise.all(givers(table, slots, next).map((id) => this.#ask(id, look)));
    for (const { kv, to } of answers.flatMap(({ keys }) => keys)) {
      if (kv !== undefined) found.set(to, (found.get(to) ?? new Set()).add(kv.lease));
    }
    return [...found].map(([to, leases]) => ({ group: this.#parts.groupOf(to), leases: [...leases] }));
  }

  async #ask(id: number, request: TxnMoveInit): Promise<TxnMoving> {
    const call = this.#parts
      .groupOf(id)
      .callLeader(PeerMethod.txnMove, TxnMove.encode(request), limits.txnPrepareTimeoutMs);
    return TxnMoving.decode(await call);
  }

  /** I1: nothing changes in these partitions meanwhile. */
  async #move(
    groups: readonly number[],
    plan: PagePlan,
    name: TxnName,
    asked: Promise<number>,
  ): Promise<Decided | undefined> {
    const { table, slots, next } = this.#viewOf(plan);
    const { stamp, keysMax } = plan;
    const told = this.#answersTold;
    // All together stay below what one page may be.
    const pageBytes = Math.min(limits.movePageBytes, BYTES_AT_FIRST * (this.#pages + 1));
    const bytesMax = Math.ceil(pageBytes / givers(table, slots, next).length);
    const ask = (id: number, most: number) =>
      this.#ask(id, { name, plannedOn: stamp, answersAfter: told.get(id) ?? 0, bytesMax: most, keysMax });
    const [revision, ...answers] = await Promise.all([asked, ...groups.map((id) => ask(id, bytesMax))]);
    const larger = largerAtEnd(answers);
    // Its turn has come: the page holds this key, and what fits beside it.
    if (larger !== undefined) answers[larger] = await ask(groups[larger] as number, 0);
    if (answers.some((answer) => !isSameTable(answer.stamp ?? stamp, stamp))) throw errors.stalePlan();
    if (answers.some((answer) => revision <= answer.revision)) throw errors.timeout();
    const own = this.#parts.system.store.answers.since(
      told.get(SYSTEM_GROUP) ?? 0,
      table.version,
      limits.movePageAnswersBytes,
    );
    // I4: no key goes before all that was answered about it.
    const isWhole = own.isWhole && !answers.some(({ moreAnswers }) => moreAnswers);
    const page = isWhole ? await this.#accepted(name, together(groups, answers)) : { keys: [], end: table.moved };
    const route =
      page.end === undefined
        ? inForce(table, pastOf(table, slots, next, revision))
        : movedOn(table, page.end, page.keys.length);
    const copied = [...own.answers, ...answers.flatMap((answer) => answer.answers)];
    const isStuck = page.end !== undefined && Buffer.compare(page.end, table.moved) <= 0;
    if (isStuck && page.keys.length === 0 && copied.length === 0) return undefined;
    const ends = groups.map((id, i) => [id, answers[i]?.answersIndex ?? 0] as const);
    this.#answersNext = new Map([[SYSTEM_GROUP, own.index], ...ends]);
    const plannedOn = stampForLog(stamp, this.#parts.system.store.memberTable);
    return { plannedOn, parts: changesOf(page.keys), revision, route, copied };
  }

  /** I3: a page ends before a key whose lease its new partition does not accept, now that this can not change. */
  async #accepted(name: TxnName, page: Page): Promise<Page> {
    const wanted = new Map<number, Set<bigint>>();
    for (const { kv, to, isLoose } of page.keys) {
      if (kv.lease !== 0n && !isLoose) wanted.set(to, (wanted.get(to) ?? new Set()).add(kv.lease));
    }
    const accepted = new Map<number, ReadonlySet<bigint>>();
    await Promise.all(
      [...wanted].map(async ([to, leases]) => {
        const body = TxnRead.encode({ name, leases: [...leases] });
        const answer = await this.#parts.groupOf(to).callLeader(PeerMethod.txnRead, body, limits.txnPrepareTimeoutMs);
        accepted.set(to, new Set(TxnFrozen.decode(answer).leases));
      }),
    );
    const refused = page.keys.findIndex(
      ({ kv, to, isLoose }) => kv.lease !== 0n && !isLoose && accepted.get(to)?.has(kv.lease) !== true,
    );
    return refused < 0 ? page : { keys: page.keys.slice(0, refused), end: page.keys[refused]?.kv.key };
  }
}

const NO_CHANGE = TxnChange.empty();

/** Whose next key comes before those of all others, and is too large for its share of a page. */
function largerAtEnd(answers: readonly TxnMoving[]): number | undefined {
  const [first] = answers
    .flatMap(({ keys, isLast, end }, i) => (isLast && keys.length === 0 ? [] : [{ key: keys[0]?.kv?.key ?? end, i }]))
    .sort((a, b) => Buffer.compare(a.key, b.key));
  return first !== undefined && answers[first.i]?.isLarger === true ? first.i : undefined;
}

/** In the order of keys, as far as all partitions have told theirs. */
function together(groups: readonly number[], answers: readonly TxnMoving[]): Page {
  const ends = answers.flatMap(({ isLast, end }) => (isLast ? [] : [end]));
  const end = ends.sort(Buffer.compare)[0];
  const keys = answers
    .flatMap(({ keys: some }, i) =>
      some.map(({ kv, ...rest }) => ({ kv: given(kv), ...rest, from: groups[i] as number })),
    )
    .filter(({ kv }) => end === undefined || Buffer.compare(kv.key, end) < 0)
    .sort((a, b) => Buffer.compare(a.kv.key, b.kv.key));
  return { keys, end };
}

function given(kv: KeyValue | undefined): KeyValue {
  invariant(kv !== undefined, 'a partition gives a key away without telling it');
  return kv;
}

function changesOf(keys: readonly Leaving[]): Map<number, TxnChange[]> {
  const changes = new Map<number, TxnChange[]>();
  const add = (partition: number, change: Partial<TxnChange>): void => {
    const list = changes.get(partition) ?? [];
    changes.set(partition, list);
    list.push({ ...NO_CHANGE, ...change });
  };
  for (const { kv, from, to, isLoose } of keys) {
    const { key, value, lease, createRevision, modRevision, version } = kv;
    add(from, { key, went: true });
    add(to, { key, value, lease, came: { createRevision, modRevision, version, isLoose } });
  }
  return changes;
}
