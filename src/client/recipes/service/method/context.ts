// The first argument of a method: the collections of its cell, and its ways to other cells.

import { check } from '../../../base/arguments.js';
import { AttemptCollection } from '../../../collection/attempt.js';
import type { Codec } from '../../../collection/codec.js';
import { asLibraryRead } from '../../../connection/direct-reads.js';
import { internalsOf } from '../../../stm/internals.js';
import type { StmAttempt } from '../../../stm/stm.js';
import { resourceId } from '../../ownership/context.js';
import { type CellValues, codecOf } from '../definition.js';
import type { Memory } from '../reads/memory.js';
import { CellView } from '../reads/view.js';
import { type CellKeys, keysOf } from '../stored/keys.js';
import type { Serving } from '../worker/serving.js';
import { type Misplaced, NONE_MISPLACED, refusing } from './misplaced.js';
import { Outgoing } from './outgoing.js';
import type { Run, RunningCell } from './run.js';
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

/** The collections of a cell. `ofState` makes those of its `state`. */
function collectionsOf(
  serving: Serving,
  tx: StmAttempt,
  keys: CellKeys,
  misplaced: Misplaced,
  ofState: (codec: Codec<unknown>) => object,
  codecs?: RunningCell['codecs'],
  into: Record<string, unknown> = {},
): Record<string, unknown> {
  for (const name of serving.state.keys()) {
    const create = (): Codec<unknown> => codecOf(serving, keys, 'state', name);
    into[name] = ofState(codecs?.getOrInsertComputed(name, create) ?? create());
  }
  for (const name of serving.stored.keys())
    into[name] = new AttemptCollection(tx, serving.connection, codecOf(serving, keys, 'stored', name));
  for (const [name, error] of misplaced) into[name] = refusing(error);
  return into;
}

/** What a method gets, apart from its `signal`. */
export function contextOf(cell: RunningCell, run: Run): object {
  const { lane, memory, misplaced } = cell;
  const { tx } = run;
  const { send, timers, deleteCell } = new Outgoing(cell, run);
  const context = {
    cell: memory.keys.cell,
    token: lane.resource.token,
    now: run.now,
    tx,
    send,
    timers,
    deleteCell,
    peek: (other: string) => internalsOf(tx).misuse.asRead(asLibraryRead(() => peek(cell, run, other))),
    inCell: (other: string) => inCell(cell, run, other),
  };
  const ofState = (codec: Codec<unknown>): object => new CellCollection(tx, memory, codec, run.use);
  // A collection of 0.5.0 may have the name of a tool, and hides it. Renaming it would rename its keys. [compat:data]
  return collectionsOf(lane.serving, tx, memory.keys, misplaced, ofState, cell.codecs, context);
}

function keysFrom({ lane, memory }: RunningCell, cell: string): CellKeys {
  check('cell', cell, resourceId);
  return cell === memory.keys.cell ? memory.keys : keysOf(lane.serving.layout, cell);
}

function inCell(own: RunningCell, run: Run, cell: string): object {
  const { serving } = own.lane;
  const { tx } = run;
  const keys = keysFrom(own, cell);
  if (keys === own.memory.keys) {
    const ofState = (codec: Codec<unknown>): object => valuesOf(tx, new CellCollection(tx, own.memory, codec, run.use));
    return collectionsOf(serving, tx, keys, own.misplaced, ofState);
  }
  const ofState = (codec: Codec<unknown>): object => new AttemptCollection(tx, serving.connection, codec);
  const all = collectionsOf(serving, tx, keys, NONE_MISPLACED, ofState);
  for (const [name, values] of Object.entries(all))
    all[name] = checkedValues(tx, values as CellValues<unknown>, async () => {
      const error = (await run.misplacedIn(keys)).get(name);
      if (error !== undefined) throw error;
    });
  return all;
}

async function peek(own: RunningCell, run: Run, cell: string): Promise<object> {
  const { serving } = own.lane;
  const keys = keysFrom(own, cell);
  const isOwn = keys === own.memory.keys;
  const memory: Memory = isOwn ? own.memory : await run.awaitStore(serving.recent(keys));
  const misplaced = isOwn ? own.misplaced : await run.misplacedIn(keys);
  const viewOf = (name: string): [string, object] => {
    const error = misplaced.get(name);
    return [name, error ? refusing(error) : new CellView(memory, codecOf(serving, keys, 'state', name), run.tx)];
  };
  return Object.fromEntries(Array.from(serving.state.keys(), viewOf));
}
