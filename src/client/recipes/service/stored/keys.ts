// The keys of a service, all under GROUP/LANE/. The dashboard bundles this file.
//
// The owner of the lane watches these:
//   owner                                    the ownership of the lane
//   owner/calls/CELL/METHOD/ID               a waiting call
//   owner/sends/CELL/STAMP/METHOD[/ID]       a send that waits for its first attempt: see stamps.ts
//   owner/due/MS/CELL[/ID]                   a wake-up: the cell may have a timer or a retry that is due at MS
//   owner/cells/CELL/state/NAME/ID           a value of `state`
//   owner/cells/CELL/timers/NAME             a timer
//   owner/cells/CELL/retries/METHOD/ID       a send that has failed, and waits for its next attempt
//   owner/cells/CELL/wake                    the MS of the cell's wake-up without an ID, as a decimal number
//   owner/cells/CELL/attempts                how often owners have started the calls that they inherited
// It reads these only by their keys:
//   stored/CELL/NAME/ID                      a value of `stored`
//   results/CELL/METHOD/ID                   the result of a call or a send whose ID the program has chosen
//   replies/ID/CELL/METHOD                   the result of a call with a generated ID
//   ids/CELL/METHOD/ID                       the hash of the input of a send with a chosen ID, until it succeeds or is discarded
//   dead/CELL/sends/METHOD/ID                a send without attempts left
//   dead/CELL/timers/NAME                    a timer without attempts left

import { laneOf } from '../../ownership/lanes.js';
import type { Layout } from '../../ownership/layout.js';

/** The prefixes of one lane. In all but `due` and `replies`, the next segment is the cell. */
export interface LaneKeys {
  readonly lane: string;
  /** The prefix of all keys of the lane. */
  readonly prefix: string;
  /** The owner key, which is also the prefix of all keys that the owner watches. */
  readonly owner: string;
  readonly calls: string;
  readonly sends: string;
  readonly due: string;
  readonly cells: string;
  readonly stored: string;
  readonly results: string;
  readonly replies: string;
  readonly ids: string;
  readonly dead: string;
}

const lanesByLayout = new WeakMap<Layout, Map<string, LaneKeys>>();

function newLaneKeys(layout: Layout, lane: string): LaneKeys {
  const [prefix, owner] = [layout.prefix(lane), layout.owner(lane)];
  return {
    lane,
    prefix,
    owner,
    calls: `${owner}/calls/`,
    sends: `${owner}/sends/`,
    due: `${owner}/due/`,
    cells: `${owner}/cells/`,
    stored: `${prefix}stored/`,
    results: `${prefix}results/`,
    replies: `${prefix}replies/`,
    ids: `${prefix}ids/`,
    dead: `${prefix}dead/`,
  };
}

export function laneKeysOf(layout: Layout, lane: string): LaneKeys {
  // Not every browser of the dashboard has `getOrInsertComputed`.
  let lanes = lanesByLayout.get(layout);
  if (lanes === undefined) {
    lanes = new Map();
    lanesByLayout.set(layout, lanes);
  }
  if (!lanes.has(lane)) lanes.set(lane, newLaneKeys(layout, lane));
  return lanes.get(lane) as LaneKeys;
}

/** A due time is padded to this many digits, so that wake-ups sort by it. */
const DUE_DIGITS = 16;

/** A generated ID is `re.TAG.UNIQUE`. The calls of one process share the tag, and with it one watch of each lane's replies. */
const GENERATED_ID = /^(re\.[0-9a-z]{8}\.)[0-9a-z-]+$/;
export const TAG_CHARS = 8;

export const generatedId = (tag: string, unique: string): string => `re.${tag}.${unique}`;

/** The keys and prefixes of one cell. A cell in memory keeps this object, so it builds the rare ones only when they are used. */
export class CellKeys {
  readonly cell: string;
  readonly lane: LaneKeys;
  #loaded: string | undefined;
  #wake: string | undefined;

  constructor(lane: LaneKeys, cell: string) {
    this.lane = lane;
    this.cell = cell;
  }

  get calls(): string {
    return `${this.lane.calls}${this.cell}/`;
  }

  get sends(): string {
    return `${this.lane.sends}${this.cell}/`;
  }

  /** The prefix of what the owner loads with the cell: `state`, `timers`, `retries`, `wake` and `attempts`. */
  get loaded(): string {
    this.#loaded ??= `${this.lane.cells}${this.cell}/`;
    return this.#loaded;
  }

  get state(): string {
    return `${this.loaded}state/`;
  }

  get timers(): string {
    return `${this.loaded}timers/`;
  }

  get retries(): string {
    return `${this.loaded}retries/`;
  }

  get wake(): string {
    this.#wake ??= `${this.loaded}wake`;
    return this.#wake;
  }

  get attempts(): string {
    return `${this.loaded}attempts`;
  }

  get stored(): string {
    return `${this.lane.stored}${this.cell}/`;
  }

  get results(): string {
    return `${this.lane.results}${this.cell}/`;
  }

  get ids(): string {
    return `${this.lane.ids}${this.cell}/`;
  }

  /** The rest of such a key is the `id` of a `SendStatus`. */
  get dead(): string {
    return `${this.lane.dead}${this.cell}/`;
  }

  result(method: string, id: string): string {
    return GENERATED_ID.test(id)
      ? `${this.lane.replies}${id}/${this.cell}/${method}`
      : `${this.results}${method}/${id}`;
  }

  /** The prefix that a caller watches for the result of the call with `id`. */
  resultsLike(id: string): string {
    const tag = GENERATED_ID.exec(id)?.[1];
    return tag === undefined ? this.results : this.lane.replies + tag;
  }

  /** The wake-up that `wake` names. Any other process that stores a timer or a retry adds one with a unique `id`. */
  due(dueMs: number, id?: string): string {
    const ms = String(Math.min(Math.max(0, Math.floor(dueMs)), Number.MAX_SAFE_INTEGER)).padStart(DUE_DIGITS, '0');
    return `${this.lane.due}${ms}/${this.cell}${id === undefined ? '' : `/${id}`}`;
  }
}

export const keysOf = (layout: Layout, cell: string): CellKeys => new CellKeys(laneKeysOf(layout, laneOf(cell)), cell);

/** Splits `METHOD/ID`. The ID may have slashes, and is empty if there is none. */
export function splitName(name: string): [method: string, id: string] {
  const at = name.indexOf('/');
  return at < 0 ? [name, ''] : [name.slice(0, at), name.slice(at + 1)];
}
