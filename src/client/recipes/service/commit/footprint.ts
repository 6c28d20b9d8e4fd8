// What the transaction of a batch uses, which decides with which others it may share a request.

import type { RequestOpInit } from '../../../../../proto/gen/rpc.js';
import { hasPrefix, nameOf, nameOfText } from '../../../base/bytes.js';
import type { Connection } from '../../../connection/connection.js';
import { isAbsoluteKey } from '../../../connection/guard.js';
import type { OuterAttempt } from '../../../stm/internals.js';
import type { StmPart } from '../../../stm/write-set.js';
import type { Layout } from '../../ownership/layout.js';
import type { CellKeys } from '../stored/keys.js';
import { accessesOf } from './part-order.js';

/** The lane of a key of the group, and its cell if it has values or timers. */
const KEY_OF_LANE = /\/(\.lane-\d\d)\/(?:(?:owner\/cells|stored)\/([^/]+)\/|(?:owner|results|replies|ids|dead)\/)/y;

/** A *unit* is a cell of the group, as the `nameOf` its name, or another key, as a slash and the `nameOf` its stored form. */
export class Footprint {
  /** Whether each unit is written. Calls, sends, results and wake-ups need none, because only their cell's commits change them. */
  readonly units = new Map<string, boolean>();
  /** The lanes of the group, apart from the cell's own. */
  readonly otherLanes = new Set<string>();
  /** The `nameOf` the stored form of each key that belongs to no cell. */
  readonly otherKeys: string[] = [];
  /** Whether it uses a range that belongs to no cell. */
  hasRange = false;
  /** The size of its writes. */
  readonly bytes: number;
  readonly #lane: string;
  readonly #loaded: string;
  readonly #group: string;
  readonly #namespace: string;

  constructor(
    { connection, layout }: { readonly connection: Connection; readonly layout: Layout },
    keys: CellKeys,
    { reads, writes }: OuterAttempt,
    parts: readonly StmPart[],
  ) {
    this.bytes = writes.bytes;
    this.#lane = keys.lane.lane;
    this.#loaded = nameOfText(keys.loaded);
    this.#group = nameOfText(layout.name);
    this.#namespace = connection.namespace === undefined ? '' : nameOf(connection.namespace.prefix);
    this.units.set(nameOfText(keys.cell), true);
    for (const name of reads.entries.keys()) this.#add(name, false);
    for (const name of writes.latest.keys()) this.#add(name, true);
    for (const { key = Buffer.of(), rangeEnd } of reads.expected.values()) {
      if (rangeEnd === undefined) this.#add(nameOf(key), false);
      else this.hasRange ||= !nameOf(key).startsWith(this.#loaded) || !nameOf(rangeEnd).startsWith(this.#loaded);
    }
    for (const { op, guard = [] } of parts) this.#addPart({ requestTxn: { compare: [guard].flat(), success: [op] } });
  }

  get staysInLane(): boolean {
    return this.otherLanes.size === 0 && this.otherKeys.length === 0 && !this.hasRange;
  }

  #add(name: string, isWrite: boolean): void {
    if (hasPrefix(name, this.#loaded)) return;
    KEY_OF_LANE.lastIndex = this.#group.length;
    const [, lane, cell] = (hasPrefix(name, this.#group) && KEY_OF_LANE.exec(name)) || [];
    if (lane === undefined) return this.#addOther(this.#namespace + name, isWrite);
    if (lane !== this.#lane) this.otherLanes.add(lane);
    if (cell !== undefined) this.#use(cell, isWrite);
  }

  #addOther(stored: string, isWrite: boolean): void {
    if (!this.units.has(`/${stored}`)) this.otherKeys.push(stored);
    this.#use(`/${stored}`, isWrite);
  }

  #use(unit: string, isWrite: boolean): void {
    this.units.set(unit, isWrite || this.units.get(unit) === true);
  }

  #addPart(part: RequestOpInit): void {
    for (const { key = Buffer.of(), rangeEnd, isWrite } of accessesOf(part)) {
      const stored = (isAbsoluteKey(key) ? '' : this.#namespace) + nameOf(key);
      if ((rangeEnd?.length ?? 0) > 0) this.hasRange = true;
      else if (stored.startsWith(this.#namespace)) this.#add(stored.slice(this.#namespace.length), isWrite);
      else this.#addOther(stored, isWrite);
    }
  }
}
