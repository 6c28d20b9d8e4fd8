// The first argument of the methods of one commit: the collections of their cell, and their ways to other cells.

import { check } from '../../../base/arguments.js';
import { unlessAborted } from '../../../base/cancellation.js';
import { AttemptCollection } from '../../../collection/attempt.js';
import { Codec, type Schema } from '../../../collection/codec.js';
import { asLibraryRead } from '../../../connection/direct-reads.js';
import { internalsOf } from '../../../stm/internals.js';
import type { StmAttempt } from '../../../stm/stm.js';
import { resourceId } from '../../ownership/context.js';
import type { CellValues } from '../definition.js';
import type { Memory } from '../reads/memory.js';
import { type Misplaced, NONE_MISPLACED, refusing } from './misplaced.js';
import { type CellKeys, keysOf } from '../stored/results.js';
import { CellView } from '../reads/view.js';
import type { Run, RunOutput } from './outgoing.js';
import type { Serving } from '../worker/serving.js';
import { CellCollection } from './state.js';

/** The values of the method's own cell need no request, and count against its limits. */
const valuesOf = (tx: StmAttempt, collection: CellCollection<unknown>): CellValues<unknown> => ({
  get: (id) => internalsOf(tx).misuse.asRead(Promise.try(() => collection.get(id))),
  put: (id, value, options) => collection.put(id, value, options),
  delete: (id) => void collection.delete(id),
});

/** Makes the reads and the commit wait for `check`, and fail with its error. */
function checkedValues(tx: StmAttempt, values: CellValues<unknown>, check: () => Promise<void>): CellValues<unknown> {
  const { misuse, writes } = internalsOf(tx);
  return {
    get: (id) => misuse.asRead(Promise.all([values.get(id), check()]).then(([value]) => value)),
    put: (id, value, options) => {
      values.put(id, value, options);
      writes.require(check);
    },
    delete: (id) => {
      values.delete(id);
      writes.require(check);
    },
  };
}

export class MethodContexts {
  readonly #serving: Serving;
  readonly #memory: Memory;
  readonly #token: number;
  /** The checks of the other cells that methods have used. A timeout of a method may cancel one, so no later method may run. */
  readonly #checks = new Map<string, Promise<Misplaced>>();
  #misplaced = NONE_MISPLACED;

  constructor(serving: Serving, memory: Memory, token: number) {
    this.#serving = serving;
    this.#memory = memory;
    this.#token = token;
  }

  /** Call it before the first method. */
  async checkPlaces(signal: AbortSignal): Promise<void> {
    this.#misplaced = (await this.#serving.places.ofOwn(this.#memory, signal)) ?? NONE_MISPLACED;
  }

  async #misplacedIn(keys: CellKeys, signal: AbortSignal): Promise<Misplaced> {
    if (keys === this.#memory.keys) return this.#misplaced;
    return this.#checks.getOrInsertComputed(keys.cell, () => this.#serving.places.ofOther(keys, signal));
  }

  of({ tx, now }: Run, { send, timers }: RunOutput, signal: AbortSignal): object {
    const { misuse } = internalsOf(tx);
    return {
      cell: this.#memory.keys.cell,
      token: this.#token,
      now,
      tx,
      signal,
      send,
      timers,
      peek: (cell: string) => misuse.asRead(asLibraryRead(() => this.#peek(tx, cell, signal))),
      inCell: (cell: string) => this.#inCell(tx, cell, signal),
      // A collection of 0.5.0 may have the name of a tool, and hides it. Renaming it would rename its keys. [compat:data]
      ...this.#all(tx, this.#memory.keys, this.#misplaced, (codec) => new CellCollection(tx, this.#memory, codec)),
    };
  }

  #keysOf(cell: string): CellKeys {
    check('cell', cell, resourceId);
    const own = this.#memory.keys;
    return cell === own.cell ? own : keysOf(this.#serving.layout, cell);
  }

  /** The collections of a cell. `ofState` makes those of its `state`. */
  #all(
    tx: StmAttempt,
    keys: CellKeys,
    misplaced: Misplaced,
    ofState: (codec: Codec<unknown>) => object,
  ): Record<string, object> {
    const { state, stored, connection } = this.#serving;
    const all: Record<string, object> = {};
    for (const [name, schema] of state)
      all[name] = ofState(new Codec(`${keys.state}${name}/`, schema, undefined, true));
    for (const [name, schema] of stored)
      all[name] = new AttemptCollection(tx, connection, new Codec(`${keys.stored}${name}/`, schema));
    for (const [name, error] of misplaced) all[name] = refusing(error);
    return all;
  }

  #inCell(tx: StmAttempt, cell: string, signal: AbortSignal): object {
    const keys = this.#keysOf(cell);
    if (keys === this.#memory.keys)
      return this.#all(tx, keys, this.#misplaced, (codec) => valuesOf(tx, new CellCollection(tx, this.#memory, codec)));
    const all = this.#all(
      tx,
      keys,
      NONE_MISPLACED,
      (codec) => new AttemptCollection(tx, this.#serving.connection, codec),
    );
    for (const [name, values] of Object.entries(all))
      all[name] = checkedValues(tx, values as CellValues<unknown>, async () => {
        const error = (await this.#misplacedIn(keys, signal)).get(name);
        if (error !== undefined) throw error;
      });
    return all;
  }

  async #peek(tx: StmAttempt, cell: string, signal: AbortSignal): Promise<object> {
    const { copies, state } = this.#serving;
    const keys = this.#keysOf(cell);
    const memory = keys === this.#memory.keys ? this.#memory : await unlessAborted(copies.recent(keys), signal);
    const misplaced = await this.#misplacedIn(keys, signal);
    const viewOf = ([name, schema]: [string, Schema]): [string, object] => {
      const error = misplaced.get(name);
      return [name, error ? refusing(error) : new CellView(memory, new Codec(`${keys.state}${name}/`, schema), tx)];
    };
    return Object.fromEntries(Array.from(state, viewOf));
  }
}
