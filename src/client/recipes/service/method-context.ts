// The first argument of the methods of one commit: the collections of their cell, and their ways to other cells.

import { getOrAdd } from '../../../collections.js';
import { check } from '../../base/arguments.js';
import { unlessAborted } from '../../base/cancellation.js';
import { AttemptCollection } from '../../collection/attempt.js';
import { Codec, type Schema } from '../../collection/codec.js';
import { internalsOf } from '../../stm/internals.js';
import type { StmAttempt } from '../../stm/stm.js';
import { resourceId } from '../ownership/context.js';
import type { CellValues } from './definition.js';
import { Memory } from './memory.js';
import { type CellKeys, keysOf } from './protocol.js';
import { CellView } from './reads/view.js';
import type { Run, RunOutput } from './sends/outgoing.js';
import type { Serving } from './serving.js';
import { CellCollection } from './state.js';

/** The values of the method's own cell need no request, and count against its limits. */
const valuesOf = (collection: CellCollection<unknown>): CellValues<unknown> => ({
  get: async (id) => collection.get(id),
  put: (id, value) => collection.put(id, value),
  delete: (id) => void collection.delete(id),
});

export class MethodContexts {
  readonly #serving: Serving;
  readonly #memory: Memory;
  readonly #token: number;
  /** A timeout of a method may cancel such a read, so no later method may run. */
  readonly #neighbours = new Map<string, Promise<Memory>>();

  constructor(serving: Serving, memory: Memory, token: number) {
    this.#serving = serving;
    this.#memory = memory;
    this.#token = token;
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
      peek: (cell: string) => misuse.asRead(this.#peek(tx, cell, signal)),
      inCell: (cell: string) => this.#inCell(tx, cell),
      neighbour: (cell: string) => misuse.asRead(this.#neighbour(tx, cell, signal)),
      // A collection may have one of the names that release 0.5.0 had not reserved. [compat:program]
      ...this.#collections(tx, this.#memory),
    };
  }

  #keysOf(cell: string): CellKeys {
    check('cell', cell, resourceId);
    const own = this.#memory.keys;
    return cell === own.cell ? own : keysOf(this.#serving.layout, cell);
  }

  /** The collections of a cell. `ofState` makes those of its `state`. */
  #all(tx: StmAttempt, keys: CellKeys, ofState: (codec: Codec<unknown>) => object): object {
    const { state, stored, connection } = this.#serving;
    const all: Record<string, object> = {};
    for (const [name, schema] of state)
      all[name] = ofState(new Codec(`${keys.state}${name}/`, schema, undefined, true));
    for (const [name, schema] of stored)
      all[name] = new AttemptCollection(tx, connection, new Codec(`${keys.stored}${name}/`, schema));
    return all;
  }

  #collections(tx: StmAttempt, memory: Memory): object {
    return this.#all(tx, memory.keys, (codec) => new CellCollection(tx, memory, codec));
  }

  #inCell(tx: StmAttempt, cell: string): object {
    const keys = this.#keysOf(cell);
    if (keys === this.#memory.keys)
      return this.#all(tx, keys, (codec) => valuesOf(new CellCollection(tx, this.#memory, codec)));
    return this.#all(tx, keys, (codec) => new AttemptCollection(tx, this.#serving.connection, codec));
  }

  async #peek(tx: StmAttempt, cell: string, signal: AbortSignal): Promise<object> {
    const { copies, state } = this.#serving;
    const keys = this.#keysOf(cell);
    const memory = keys === this.#memory.keys ? this.#memory : await unlessAborted(copies.recent(keys), signal);
    const viewOf = ([name, schema]: [string, Schema]) => [
      name,
      new CellView(memory, new Codec(`${keys.state}${name}/`, schema), tx),
    ];
    return Object.fromEntries(Array.from(state, viewOf));
  }

  async #neighbour(tx: StmAttempt, cell: string, signal: AbortSignal): Promise<object> {
    const keys = this.#keysOf(cell);
    const load = async (): Promise<Memory> => {
      if (keys === this.#memory.keys) return this.#memory;
      const { kvs, header } = await this.#serving.kv.prefix(keys.state, { signal });
      return new Memory(keys, kvs, header?.revision ?? 0);
    };
    return this.#collections(tx, await getOrAdd(this.#neighbours, cell, load));
  }
}
