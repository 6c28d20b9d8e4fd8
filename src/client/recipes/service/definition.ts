// What a program declares about its service.

import { callback, check, checkOptions, type Kind, keySegment, record } from '../../base/arguments.js';
import type { AttemptCollection } from '../../collection/attempt.js';
import { type Schema, schemaKind } from '../../collection/codec.js';
import type { StmAttempt } from '../../stm/stm.js';
import type { CellCollection } from './state.js';

export type Schemas = Readonly<Record<string, Schema>>;
export type Output<S extends Schema> = NonNullable<S['~standard']['types']>['output'];
export type Input<S extends Schema> = NonNullable<S['~standard']['types']>['input'];

/** The collections of one cell, inside the transaction of a call. */
export type CellState<State extends Schemas, Stored extends Schemas> = {
  readonly [Name in keyof State]: CellCollection<Output<State[Name]>, Input<State[Name]>>;
} & { readonly [Name in keyof Stored]: AttemptCollection<Output<Stored[Name]>, Input<Stored[Name]>> };

/** The first argument of a method: the cell's collections, and the means to reach beyond them. */
export type MethodContext<State extends Schemas, Stored extends Schemas> = CellState<State, Stored> & {
  /** The ID of the cell. */
  readonly cell: string;
  /** The fencing token of the cell's owner. The library checks it, so a method needs it only to record it. */
  readonly token: number;
  /** The call's transaction, for `queue.enqueueIn`, `outbox.addIn`, `collection.in` and any other key. */
  readonly tx: StmAttempt;
  /** Reads the state of another cell. Changes to it are part of the call's transaction. */
  readonly neighbour: (cell: string) => Promise<CellState<State, Stored>>;
  /** Aborts when the method has timed out or the worker loses the cell. */
  readonly signal: AbortSignal;
};

export type Methods<State extends Schemas, Stored extends Schemas> = Readonly<
  Record<string, (context: MethodContext<State, Stored>, input: never) => unknown>
>;

export interface ServiceDefinition<
  State extends Schemas = Schemas,
  Stored extends Schemas = Schemas,
  M = Methods<State, Stored>,
> {
  /** The collections that the owner keeps in memory, each with a schema or `typed<T>()`. */
  readonly state?: State;
  /** The collections that may grow without limit. Methods read them by ID, with one request for each read. */
  readonly stored?: Stored;
  /**
   * Each takes the context and at most one input. Inputs and results are JSON. A method may run again before it commits, so
   * send every effect outside the store through an outbox or a queue.
   */
  readonly methods: M & Methods<State, Stored>;
}

const nameExcept = (...reserved: string[]): Kind => ({
  takes: `${keySegment.takes}, other than ${reserved.join(', ')}`,
  accepts: (name) => keySegment.accepts(name) && !reserved.includes(name as string),
});

export interface Definition {
  readonly state: ReadonlyMap<string, Schema>;
  readonly stored: ReadonlyMap<string, Schema>;
  readonly methods: ReadonlyMap<string, (context: object, input: unknown) => unknown>;
}

function checked<T>(field: string, given: object, names: Kind, values: Kind): Map<string, T> {
  check(`definition.${field}`, given, record);
  for (const [name, value] of Object.entries(given)) {
    check(`a name in definition.${field}`, name, names);
    check(`definition.${field}.${name}`, value, values);
  }
  return new Map(Object.entries(given));
}

/** Throws TypeError for an invalid definition. */
export function parseDefinition(definition: { state?: object; stored?: object; methods: object }): Definition {
  checkOptions(definition, { state: record, stored: record, methods: record }, 'definition');
  const { state = {}, stored = {}, methods } = definition;
  // An object with `then` would be taken for a promise.
  const reserved = ['then', 'cell', 'token', 'tx', 'neighbour', 'signal'];
  const functions = checked<() => unknown>('methods', methods, nameExcept('then'), callback);
  return {
    state: checked('state', state, nameExcept(...reserved), schemaKind),
    stored: checked('stored', stored, nameExcept(...reserved, ...Object.keys(state)), schemaKind),
    methods: new Map([...functions].map(([name, method]) => [name, method.bind(methods)])),
  };
}
