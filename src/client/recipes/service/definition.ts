// What a program declares about its service.

import { callback, check, checkOptions, type Kind, keySegment, record } from '../../base/arguments.js';
import { inheritedNames } from '../../base/storable.js';
import type { AttemptCollection } from '../../collection/attempt.js';
import { Codec, type ReplaceOptions, type Schema, schemaKind } from '../../collection/codec.js';
import type { StmAttempt } from '../../stm/stm.js';
import { type RetryOptions, type RetryPolicy, retryOptions } from '../shared/retry-policy.js';
import { type Change, Changes, type MethodChange } from './deploy/changes.js';
import type { Forms } from './deploy/forms.js';
import { type Method, type Routes, routesOf } from './deploy/routes.js';
import type { CellCollection } from './method/state.js';
import type { CellView } from './reads/view.js';
import { sendPolicyOf } from './stored/failures.js';
import type { CellKeys } from './stored/keys.js';
import type { TimerTime } from './stored/timer-times.js';

export const PLACES = ['state', 'stored'] as const;
export type Place = (typeof PLACES)[number];

export type Schemas = Readonly<Record<string, Schema>>;
export type Output<S extends Schema> = NonNullable<S['~standard']['types']>['output'];
export type Input<S extends Schema> = NonNullable<S['~standard']['types']>['input'];

/** The collections of one cell, inside the transaction of a call. */
export type CellState<State extends Schemas, Stored extends Schemas> = {
  readonly [Name in keyof State]: CellCollection<Output<State[Name]>, Input<State[Name]>>;
} & { readonly [Name in keyof Stored]: AttemptCollection<Output<Stored[Name]>, Input<Stored[Name]>> };

/** The `state` of one cell, for reading. */
export type CellViews<State extends Schemas> = { readonly [Name in keyof State]: CellView<Output<State[Name]>> };

/** Single values of a collection of any cell, inside the transaction of a call. Only those that it gets can conflict. */
export interface CellValues<T, In = T> {
  /** Resolves to the current value. Rejects with InvalidValueError if it does not fit. */
  get(id: string): Promise<T | undefined>;
  put(id: string, value: In, options?: ReplaceOptions): void;
  delete(id: string): void;
}

/** The input of a method, as a list of arguments. */
export type MethodInput<Method> = Method extends (context: never, ...input: infer Rest) => void ? Rest : never;

/** Sends a call to a cell, as in `send('south', this.report, input)`. It is stored by the commit, and then takes effect once. */
export type Send = <Method extends (context: never, input: never) => void>(
  cell: string,
  method: Method,
  ...input: MethodInput<Method>
) => void;

/** The timers of a method's cell. Their changes commit with the call. */
export interface Timers {
  /** Calls a method of this cell later or repeatedly, as in `set('offer', 15_000, this.expire, id)`. It replaces a timer of that name. */
  set<Method extends (context: never, input: never) => void>(
    name: string,
    when: TimerTime,
    method: Method,
    ...input: MethodInput<Method>
  ): void;
  /** Does nothing if there is no such timer. */
  cancel(name: string): void;
  /** Whether the timer is still to run. It is false for the one that is running unless that repeats, and for one that has failed for good. */
  has(name: string): boolean;
}

/** The part of a method's context that a collection of the same name hides. */
export interface MethodTools<State extends Schemas, Stored extends Schemas> {
  /** The owner's time when the method started, in milliseconds since 1970. `advanceTime` of an embedded cluster moves it. */
  readonly now: number;
  readonly send: Send;
  readonly timers: Timers;
  /** Deletes the values, timers, waiting sends and dead letters of the cell when the method commits, also those that the method itself writes. */
  readonly deleteCell: () => void;
  /** Resolves to a recent copy of a cell's state. The call does not depend on it, so confirm a value with `inCell`. */
  readonly peek: (cell: string) => Promise<CellViews<State>>;
  /** Reads and changes single values of any cell, as part of the call's transaction. */
  readonly inCell: (cell: string) => {
    readonly [Name in keyof (State & Stored)]: CellValues<
      Output<(State & Stored)[Name]>,
      Input<(State & Stored)[Name]>
    >;
  };
}

/** The first argument of a method: the cell's collections, and the means to reach beyond them. */
export type MethodContext<State extends Schemas, Stored extends Schemas = Record<never, never>> = CellState<
  State,
  Stored
> &
  Omit<MethodTools<State, Stored>, keyof State | keyof Stored> & {
    /** The ID of the cell. */
    readonly cell: string;
    /** The fencing token of the owner of the cell's lane. The library checks it, so a method needs it only to record it. */
    readonly token: number;
    /** The call's transaction, for `queue.enqueueIn`, `outbox.addIn`, `collection.in` and any other key. */
    readonly tx: StmAttempt;
    /** Aborts when the method has timed out or the worker loses the cell's lane. */
    readonly signal: AbortSignal;
  };

export type Methods<State extends Schemas, Stored extends Schemas> = Readonly<
  Record<string, (context: MethodContext<State, Stored>, input: never) => unknown>
>;

/** The first argument of a query: the cell's collections at one revision, its ID, and the time in milliseconds since 1970. */
export type QueryContext<State extends Schemas, Stored extends Schemas = Record<never, never>> = CellViews<State> & {
  readonly [Name in keyof Stored]: Pick<CellValues<Output<Stored[Name]>>, 'get'>;
} & Omit<{ readonly cell: string; readonly now: number }, keyof State | keyof Stored>;

export type Queries<State extends Schemas, Stored extends Schemas> = Readonly<
  Record<string, (context: QueryContext<State, Stored>, input: never) => unknown>
>;

/** How a service differs from its earlier versions. Several changes of one name are listed with the oldest first. */
export interface ServiceChanges<Collections extends Schemas = Schemas, M = unknown> {
  /** By the present name of each method that was renamed, or whose input has a new shape. */
  readonly methods?: { readonly [Name in keyof M]?: MethodChange<MethodInput<M[Name]>[0]> | readonly MethodChange[] };
  /** By the name of each collection whose values have a new shape. */
  readonly collections?: {
    readonly [Name in keyof Collections]?: Change<Input<Collections[Name]>> | readonly Change[];
  };
  /** The collections that the service no longer uses. Their values stay until their cells are deleted. */
  readonly dropped?: readonly string[];
}

export interface ServiceDefinition<
  State extends Schemas = Schemas,
  Stored extends Schemas = Schemas,
  M = Methods<State, Stored>,
  Q = unknown,
> extends RetryOptions {
  /** The collections that the owner keeps in memory while the cell is in use, each with a schema or `typed<T>()`. */
  readonly state?: State;
  /** The collections that may grow without limit. Methods read them by ID, with one request for each read. */
  readonly stored?: Stored;
  /**
   * Each takes the context and at most one input. Inputs and results are JSON. A method may run again before it commits, so
   * send every effect outside the store through an outbox or a queue.
   */
  readonly methods: M & Methods<State, Stored> & ThisType<M>;
  /** Functions that only read. Each runs in the process that calls it, sees every acknowledged call, and writes nothing. */
  readonly queries?: Q & Queries<State, Stored>;
  /** Lets this version run beside earlier ones, and use what they have stored. Write it after `methods`, whose types it needs. */
  readonly changes?: NoInfer<ServiceChanges<State & Stored, M>>;
}

const nameExcept = (...reserved: string[]): Kind => ({
  takes: `${keySegment.takes}, other than ${reserved.join(', ')}`,
  accepts: (name) => keySegment.accepts(name) && !reserved.includes(name as string),
});

export interface Definition extends Routes {
  /** That of sends and timers. */
  readonly retryPolicy: RetryPolicy;
  readonly state: ReadonlyMap<string, Schema>;
  readonly stored: ReadonlyMap<string, Schema>;
  /** The versions of each collection's values. */
  readonly forms: ReadonlyMap<string, Forms>;
  readonly dropped: ReadonlySet<string>;
  readonly queries: ReadonlyMap<string, (context: object, input: unknown) => unknown>;
}

/** The codec of one collection of one cell. */
export function codecOf(definition: Definition, keys: CellKeys, place: Place, name: string): Codec<unknown> {
  const schema = definition[place].get(name) as Schema;
  return new Codec(`${keys[place]}${name}/`, schema, 'deep', place === 'state', definition.forms.get(name));
}

function checked<T>(field: string, given: object, names: Kind, values: Kind): Map<string, T> {
  check(`definition.${field}`, given, record);
  const [inherited] = inheritedNames(given);
  if (inherited !== undefined)
    throw new TypeError(
      `definition.${field} inherits ${JSON.stringify(inherited)}, as from a class: give an object literal, and keep the cell's data in its collections`,
    );
  for (const [name, value] of Object.entries(given)) {
    check(`a name in definition.${field}`, name, names);
    check(`definition.${field}.${name}`, value, values);
  }
  return new Map(Object.entries(given));
}

/** Throws TypeError for an invalid definition. */
export function parseDefinition(
  definition: RetryOptions & {
    state?: object;
    stored?: object;
    methods: object;
    queries?: object;
    changes?: object;
  },
): Definition {
  checkOptions(
    definition,
    { state: record, stored: record, methods: record, queries: record, changes: record, ...retryOptions },
    'definition',
  );
  const { state = {}, stored = {}, methods, queries = {}, changes: declared = {} } = definition;
  // An object with `then` would be taken for a promise.
  const reserved = ['then', 'cell', 'token', 'tx', 'signal'];
  const functions = checked<Method>('methods', methods, nameExcept('then'), callback);
  const reading = checked<() => unknown>('queries', queries, nameExcept('then', ...functions.keys()), callback);
  const places = {
    state: checked<Schema>('state', state, nameExcept(...reserved), schemaKind),
    stored: checked<Schema>('stored', stored, nameExcept(...reserved, ...Object.keys(state)), schemaKind),
  };
  const collections = new Set([...places.state.keys(), ...places.stored.keys()]);
  const changes = new Changes(declared, { methods: functions, collections });
  return {
    retryPolicy: sendPolicyOf(definition),
    ...places,
    forms: new Map(collections.values().map((name) => [name, changes.formsOf('collections', name)])),
    dropped: changes.dropped,
    ...routesOf(functions, methods, changes, reading),
    queries: new Map([...reading].map(([name, query]) => [name, query.bind(queries)])),
  };
}
