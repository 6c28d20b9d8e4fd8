// One lane in its owner: it passes the changes of its keys to their cells, and finds the cells that have work.

import { AsyncLocalStorage } from 'node:async_hooks';
import type { CompareInit } from '../../../../../proto/gen/rpc.js';
import { hasPrefix, nameOfText, textOfName } from '../../../base/bytes.js';
import { whenAborted } from '../../../base/cancellation.js';
import { wallMs } from '../../../base/environment.js';
import { persistently } from '../../../base/timing.js';
import { WatchCompactedError, WatchRestoredError } from '../../../watch/watcher.js';
import { laneOf } from '../../ownership/lanes.js';
import type { OwnedResource } from '../../ownership/owned.js';
import { Cell } from '../cell/cell.js';
import { Doubts } from '../cell/doubts.js';
import { byAge } from '../reads/memory.js';
import type { Change } from '../stored/entry.js';
import { CellKeys, type LaneKeys, laneKeysOf } from '../stored/keys.js';
import type { Resident } from './budget.js';
import { LaneWatch } from './lane-watch.js';
import { PLACES_MAX, Places } from './places.js';
import { SendSearch } from './send-search.js';
import type { LaneAccess, Serving } from './serving.js';
import { WakeUps } from './wake-ups.js';

/** One response of the watch wakes at most so many cells for their sends. The search finds the others. */
const CHANGED_CELLS_MAX = 2 * PLACES_MAX;

/** What lasts for a whole ownership, also if the watch has to begin again. */
type Tenure = Pick<LaneAccess, 'began' | 'unsureCells' | 'doubts'>;

/** Serves a lane until its ownership ends. It rejects if its watch or an assertion fails, and the lane is then acquired anew. */
export async function serveLane(serving: Serving, lanes: Map<string, Lane>, resource: OwnedResource): Promise<void> {
  const { environment } = serving.connection;
  const tenure = {
    began: { atMs: environment.nowMs(), wallMs: wallMs(environment) },
    unsureCells: new Set<string>(),
    doubts: new Doubts(),
  };
  while (!resource.signal.aborted) {
    const reason = await new Lane(serving, resource, tenure).run(lanes);
    const isOnlyCompacted = reason instanceof WatchCompactedError && !(reason instanceof WatchRestoredError);
    if (resource.signal.aborted || serving.connection.closed) return;
    if (!isOnlyCompacted) throw reason;
  }
}

export class Lane implements LaneAccess {
  readonly serving: Serving;
  readonly resource: OwnedResource;
  readonly keys: LaneKeys;
  readonly guards: readonly [CompareInit];
  readonly began: Tenure['began'];
  readonly unsureCells: Set<string>;
  readonly doubts: Doubts;
  readonly watch: LaneWatch;
  readonly places: Places;
  readonly inContext = AsyncLocalStorage.snapshot();
  /** Resolves when it has read its waiting calls. Rejects if it ends before that. */
  readonly ready: Promise<void>;
  #isReady = false;
  /** The cells that are loaded or have work, by their names. */
  readonly #cells = new Map<string, Cell>();
  /** The cells that the current response of the watch has changed. */
  readonly #changed: Cell[] = [];
  readonly #search: SendSearch;
  readonly #wakeUps: WakeUps;
  /** The `nameOf` each prefix. */
  readonly #names: Pick<LaneKeys, 'calls' | 'sends' | 'cells' | 'due'>;

  constructor(serving: Serving, resource: OwnedResource, { began, unsureCells, doubts }: Tenure) {
    const keys = laneKeysOf(serving.layout, resource.id);
    this.serving = serving;
    this.resource = resource;
    this.keys = keys;
    this.guards = [resource.guard()];
    this.began = began;
    this.unsureCells = unsureCells;
    this.doubts = doubts;
    this.watch = new LaneWatch(serving, keys, resource);
    this.places = new Places(serving.budget);
    const [calls, sends] = [nameOfText(keys.calls), nameOfText(keys.sends)];
    this.#names = { calls, sends, cells: nameOfText(keys.cells), due: nameOfText(keys.due) };
    this.#search = new SendSearch(this, (name) => this.#onSendFound(name));
    this.#wakeUps = new WakeUps(this, (name) => this.#onWakeUp(name));
    this.ready = this.#begin();
  }

  /** Whether it can take direct calls and peeks without waiting for `ready`. */
  get isReady(): boolean {
    return this.#isReady;
  }

  get cells(): ReadonlyMap<string, Cell> {
    return this.#cells;
  }

  async #begin(): Promise<void> {
    const { watch } = this;
    const calls = await persistently(this.serving.connection.environment, watch.signal, () => watch.begin());
    watch.signal.throwIfAborted();
    this.#search.request();
    // A read lists keys by name, not by age.
    for (const change of calls.toSorted(byAge)) this.#apply(change);
    this.#isReady = true;
    this.#reviewChanged();
    void watch.follow(
      (change) => this.#apply(change),
      () => this.#reviewChanged(),
    );
    this.#wakeUps.run().catch((error: unknown) => watch.fail(error));
  }

  /** It is in `lanes` while it serves. Resolves to the reason of its end, once no commit is in flight any more. */
  async run(lanes: Map<string, Lane>): Promise<unknown> {
    const { serving, watch, keys } = this;
    lanes.set(keys.lane, this);
    this.ready.catch((error: unknown) => watch.fail(error));
    if (!watch.signal.aborted) await new Promise<void>((resolve) => whenAborted(watch.signal, resolve));
    if (lanes.get(keys.lane) === this) lanes.delete(keys.lane);
    await Promise.all(Array.from(this.#cells.values(), (cell) => cell.close()));
    serving.budget.stopIfEmpty();
    return watch.signal.reason;
  }

  /** Call `review` of a new cell, or load it. The lane must be ready. */
  cell(name: string): Cell {
    const create = (): Cell => new Cell(this, new CellKeys(this.keys, name), !this.#search.isComplete);
    return this.#cells.get(name) ?? this.#cells.getOrInsertComputed(name, create);
  }

  forget(name: string, cell: Resident): void {
    if (this.#cells.get(name) === cell) this.#cells.delete(name);
  }

  /** The name of the cell that begins at `start` of a key. It is undefined if the key is not one that the library writes. */
  #nameAt(name: string, start: number): string | undefined {
    const end = name.indexOf('/', start);
    const segment = name.slice(start, end < 0 ? undefined : end);
    const cell = textOfName(segment);
    return cell !== '' && (cell === segment || nameOfText(cell) === segment) ? cell : undefined;
  }

  /** A commit changes several keys of a cell in a row. */
  #knownAt(name: string, start: number): Cell | undefined {
    const cell = this.#nameAt(name, start);
    const latest = this.#changed.at(-1);
    return latest?.backlog.keys.cell === cell ? latest : this.#cells.get(cell ?? '');
  }

  #cellAt(name: string, start: number): Cell | undefined {
    const cell = this.#nameAt(name, start);
    if (cell === undefined) return undefined;
    return this.#cells.get(cell) ?? (laneOf(cell) === this.keys.lane ? this.cell(cell) : undefined);
  }

  #apply(change: Change): void {
    const { name, entry } = change;
    const { calls, sends, cells, due } = this.#names;
    if (hasPrefix(name, due)) return this.#wakeUps.apply(change);
    const prefix = hasPrefix(name, cells) ? cells : hasPrefix(name, sends) ? sends : calls;
    if (prefix === calls && !hasPrefix(name, calls)) return;
    let cell = this.#knownAt(name, prefix.length);
    if (cell === undefined && entry !== undefined && prefix !== cells) {
      const isCrowded = this.places.isCrowded || this.#changed.length >= CHANGED_CELLS_MAX;
      if (prefix === sends && isCrowded) return this.inContext(() => this.#search.request());
      cell = this.#cellAt(name, prefix.length);
    }
    if (cell === undefined) return;
    if (prefix === cells) cell.backlog.onContents(change);
    else if (prefix === sends) cell.backlog.onSend(change);
    else cell.backlog.onCall(change);
    if (!cell.isChanged) this.#changed.push(cell);
    cell.isChanged = true;
  }

  #reviewChanged(): void {
    for (const cell of this.#changed) {
      cell.isChanged = false;
      cell.review();
    }
    this.#changed.length = 0;
  }

  /** Returns whether the send's cell is new in memory. */
  #onSendFound(name: string): boolean {
    const { size } = this.#cells;
    this.#cellAt(name, this.#names.sends.length)?.review();
    return this.#cells.size > size;
  }

  #onWakeUp(name: string): void {
    const cell = this.#cellAt(name, name.indexOf('/', this.#names.due.length) + 1);
    cell?.backlog.wakeUps.add(name);
    cell?.review();
  }
}
