// All that one cell has in memory, kept up to date by the changes of its keys: its contents, calls, sends and wake-ups.

import { invariant } from '../../../../errors.js';
import { nameOfText, textOfName } from '../../../base/bytes.js';
import { type ClientEnvironment, wallMs } from '../../../base/environment.js';
import type { Change } from '../stored/entry.js';
import { type CellKeys, splitName } from '../stored/keys.js';
import type { LaneAccess } from '../worker/serving.js';
import { type Arrival, Call, type DirectSource, type Ended } from './call.js';
import { CallLine } from './call-line.js';
import { Contents } from './contents.js';
import { inOrder } from './order.js';
import { SendLine } from './send-line.js';
import { Stalls } from './stalls.js';

/** The estimated size of a cell that has nothing. */
const CELL_BYTES = 4_096;
/** While the retries of a cell need more memory than this, its other sends wait for their first attempt. */
const RETRY_BYTES_MAX = 16 * 2 ** 20;

/** With more, the commit is a small part of their cost. */
const GATHERED_SENDS_MAX = 16;

const NOTHING: Iterator<Call, undefined> = { next: () => ({ done: true, value: undefined }) };

export class Backlog {
  readonly keys: CellKeys;
  readonly calls = new CallLine();
  readonly sends: SendLine;
  readonly stalls = new Stalls();
  /** The `nameOf` each wake-up that has come. The lane has forgotten them, so the cell must move or delete them. */
  readonly wakeUps = new Set<string>();
  /** Undefined while the cell is not loaded. */
  contents: Contents | undefined;
  /** While it is set, it collects the `nameOf` each key of the cell that changes. */
  changed: string[] | undefined;
  readonly #lane: LaneAccess;
  readonly #environment: ClientEnvironment;
  /** Set during a load, with the changes that have arrived since it began. */
  #loading: { readonly done: Promise<Contents>; readonly meanwhile: Change[] } | undefined;
  #ended: Ended[] = [];

  /** `hasUnread` says whether the store may have sends for the cell. */
  constructor(lane: LaneAccess, keys: CellKeys, hasUnread: boolean) {
    this.keys = keys;
    this.#lane = lane;
    this.#environment = lane.serving.connection.environment;
    this.sends = new SendLine(nameOfText(keys.sends).length, hasUnread, (revision) => this.#arrival(revision));
  }

  get heapBytes(): number {
    const bytes = (this.contents?.heapBytes ?? 0) + this.sends.heapBytes;
    return this.contents === undefined && bytes === 0 ? 0 : CELL_BYTES + bytes;
  }

  /** Whether the cell is not loaded, and the store has nothing for it to do that the lane would not find again. */
  get isEmpty(): boolean {
    if (this.contents !== undefined || this.#loading !== undefined) return false;
    return this.calls.size === 0 && this.sends.isEmpty && this.wakeUps.size === 0;
  }

  /** Whether it must read before it can work, and so will grow by an unknown size. */
  get needsLoad(): boolean {
    return this.contents === undefined || this.sends.needsPage;
  }

  #arrival(revision: number): Arrival {
    const hasWaitedForOwner = revision < this.#lane.resource.token;
    const environment = this.#environment;
    return { atMs: environment.nowMs(), revision, wallMs: hasWaitedForOwner ? -1 : wallMs(environment) };
  }

  onCall({ name, entry }: Change): void {
    this.changed?.push(name);
    const known = this.calls.stored(name);
    if (known !== undefined) this.removeCall(known);
    if (entry === undefined) return;
    const [method, id] = splitName(textOfName(name).slice(this.keys.calls.length));
    const arrival = this.#arrival(entry.createRevision);
    this.#addCall(new Call({ source: { kind: 'call', name, entry }, method, id, arrival }));
  }

  #addCall(call: Call): void {
    this.calls.add(call);
    this.#lane.serving.gathering.onCall();
  }

  onSend(change: Change): void {
    this.changed?.push(change.name);
    this.#end(this.sends.apply(change));
  }

  onContents(change: Change): void {
    this.changed?.push(change.name);
    this.#loading?.meanwhile.push(change);
    this.#end(this.contents?.apply(change));
  }

  addDirect(source: DirectSource, method: string, id: string): Call {
    const call = new Call({ source, method, id, arrival: this.#arrival(this.#lane.watch.revision) });
    this.#addCall(call);
    return call;
  }

  /** Does nothing for a call that has already been removed. */
  removeCall(call: Call, isAbandoned = false): void {
    if (this.calls.remove(call)) this.#end(call, isAbandoned);
  }

  #end(call: Call | undefined, isAbandoned = false): void {
    if (call !== undefined) this.#ended.push({ call, atMs: this.#environment.nowMs(), isAbandoned });
  }

  /** Ends the calls whose commit has or may have succeeded, but whose events the watch will no longer deliver. */
  endAnswered(): void {
    for (const call of this.calls.all) if (call.answer !== undefined || call.isInDoubt) this.removeCall(call);
    for (const call of this.#unloadable) if (call.answer !== undefined) this.#end(call);
  }

  /** Call it before `unload`, after which nothing would notice that a commit without a response has ended a send or a timer. */
  endDoubted(): void {
    for (const call of this.#unloadable) if (call.isInDoubt) this.#end(call);
  }

  get #unloadable(): Call[] {
    return [...this.sends.window.values(), ...(this.contents?.schedule.calls ?? [])];
  }

  get hasEnded(): boolean {
    return this.#ended.length > 0;
  }

  /** Returns the calls that have left since the last time. No commit may be in flight, because it may still answer them. */
  takeEnded(): Ended[] {
    const ended = this.#ended;
    this.#ended = [];
    for (const one of ended) this.calls.onEnded(one);
    return ended;
  }

  /** The stored call with the method and ID of `call`. A commit of a direct call ends that one too. */
  storedLike({ kind, name }: Call): Call | undefined {
    return kind === 'call' ? this.calls.stored(nameOfText(this.keys.calls + name)) : undefined;
  }

  /** Whether a commit of the call's ID may still be applied. */
  isInDoubt(call: Call): boolean {
    return this.#lane.doubts.has(this.keys.cell, call, this.#environment.nowMs());
  }

  /** Whether the call has neither been withdrawn, nor replaced or ended. */
  has(call: Call): boolean {
    const { source } = call;
    if (source.kind === 'direct' || source.kind === 'call')
      return this.calls.calls.has(call) || this.calls.isExcess(call);
    if (source.kind === 'send') return this.sends.window.get(source.name) === call;
    return this.contents?.schedule.get(source.name) === source.entry;
  }

  /** All who ask share one read. */
  load(): Promise<Contents> {
    invariant(this.contents === undefined, 'service: a cell is loaded twice');
    if (this.#loading === undefined) {
      const meanwhile: Change[] = [];
      this.#loading = { done: this.#read(meanwhile), meanwhile };
    }
    return this.#loading.done;
  }

  async #read(meanwhile: readonly Change[]): Promise<Contents> {
    const { serving, watch } = this.#lane;
    try {
      const [page, misplaced] = await Promise.all([
        watch.readAll(this.keys.loaded),
        serving.places.check(this.keys, watch.signal),
      ]);
      const contents = new Contents(this.keys, page, misplaced);
      for (const change of meanwhile) contents.apply(change);
      this.contents = contents;
      return contents;
    } finally {
      this.#loading = undefined;
    }
  }

  unload(): void {
    this.contents = undefined;
    this.sends.unload();
  }

  areSendsHeld(nowMs: number): boolean {
    return nowMs < this.stalls.sendsHeldUntilMs || (this.contents?.schedule.retryBytes ?? 0) > RETRY_BYTES_MAX;
  }

  /** Whether a call, a send or a timer can run now, or a wake-up can be moved. */
  hasWork(): boolean {
    if (this.calls.size > 0) return true;
    if (!this.sends.isEmpty && !this.areSendsHeld(this.#environment.nowMs())) return true;
    const schedule = this.contents?.schedule;
    if (this.wakeUps.size > 0 && schedule?.hasSetAside !== true) return true;
    return schedule !== undefined && schedule.size > 0 && schedule.isDue(wallMs(this.#environment));
  }

  /** Whether its only work is a few sends, which it has in memory, so that a later commit could take more. */
  get mayGather(): boolean {
    const { sends, contents } = this;
    if (contents === undefined || this.calls.size > 0 || this.wakeUps.size > 0) return false;
    const isFew = sends.unreadAfter === undefined && sends.window.size < GATHERED_SENDS_MAX;
    return isFew && !contents.schedule.isDue(wallMs(this.#environment));
  }

  /** The time until a cell without work has some again, unless the lane will tell it. */
  get restMs(): number | undefined {
    const heldMs = this.stalls.sendsHeldUntilMs - this.#environment.nowMs();
    // The hold may have ended since the caller has looked for work.
    if (heldMs <= 0 && !this.sends.isEmpty && this.hasWork()) return 1;
    const schedule = this.contents?.schedule;
    const asideMs = schedule?.hasSetAside === true ? (schedule.nextMs ?? 0) - wallMs(this.#environment) : undefined;
    const ms = Math.min(heldMs > 0 ? heldMs : Number.POSITIVE_INFINITY, asideMs ?? Number.POSITIVE_INFINITY);
    return Number.isFinite(ms) ? Math.max(1, Math.ceil(ms)) : undefined;
  }

  /** What a commit that starts now may take. The cell must be loaded, and have a window of its sends unless they are held. */
  *inOrder(): Generator<Call> {
    const nowMs = this.#environment.nowMs();
    const isOnlyCalls = this.calls.size > 0 && this.stalls.areCallsFirst(nowMs);
    const hasSends = !isOnlyCalls && !this.areSendsHeld(nowMs);
    const schedule = isOnlyCalls ? undefined : this.contents?.schedule;
    const timeMs = wallMs(this.#environment);
    const { revision } = this.#lane.watch;
    const merged = inOrder({
      calls: this.calls.size > 0 ? this.calls.inOrder(nowMs) : NOTHING,
      sends: hasSends ? this.sends.window.values() : NOTHING,
      due: schedule?.isDue(timeMs) === true ? schedule.dueAt(timeMs, nowMs) : NOTHING,
      unreadAfter: () => (hasSends ? this.sends.unreadAfter : undefined),
    });
    for (const call of merged) {
      // One that has arrived meanwhile may follow another whose line had already ended.
      if (call.dueMs === undefined && call.arrival.revision > revision) return;
      if (call.answer === undefined && this.has(call)) yield call;
    }
  }
}
