// The record of what a program has called, what it was told, and what its callbacks have done.

import type { Method } from './methods.js';
import { plainName } from './shapes.js';

/** `refused` means that the caller was told that nothing has happened. */
export type Outcome = 'pending' | 'done' | 'refused' | 'unknown';

export interface Call {
  /** Calls and invocations are numbered in the order in which they start. */
  readonly id: number;
  readonly method: Method;
  readonly receiver: object;
  /** By the names of the parameters. */
  readonly args: Readonly<Record<string, unknown>>;
  /** The runs of the callbacks in `args`. */
  readonly invocations: Invocation[];
  readonly startMs: number;
  endMs: number;
  outcome: Outcome;
  /** The result or the error. */
  result: unknown;
}

/** One run of a callback. */
export interface Invocation {
  readonly id: number;
  /** The parameter or option that is the callback, and the object that has it, such as a saga's step. */
  readonly name: string;
  readonly holder: Readonly<Record<string, unknown>> | undefined;
  readonly args: readonly unknown[];
  endId: number;
  outcome: 'running' | 'returned' | 'threw';
  /** What it returned or threw. */
  result: unknown;
}

/** Reads a property of a value that need not be an object. */
export const fieldOf = (value: unknown, name: string): unknown =>
  (value as Record<string, unknown> | null | undefined)?.[name];

const contents = new WeakMap<object, unknown>();

/** A resolved promise whose value `contentOf` returns. */
export function promiseOf(value: unknown): Promise<unknown> {
  const promise = Promise.resolve(value);
  contents.set(promise, value);
  return promise;
}

export const contentOf = (value: unknown): unknown => (value instanceof Promise ? contents.get(value) : value);

export const optionOf = ({ args }: Call, name: string): unknown => fieldOf(args['options'], name);

export const titleOf = ({ id, method }: Call): string => `call ${id} (${method.label})`;

/** Every value that a program stores contains a mark of its own, by which the checks find it in the store. */
export const markOf = (id: number): string => `M${id}M`;

/** An error message that quotes a value, and is stored in turn, does not count: its quotes are escaped. */
export const marksIn = (text: string | undefined): string[] =>
  [...(text ?? '').matchAll(/(?<=^|")M\d+M(?="|$)/g)].map(([mark]) => mark);

export function invoke({ method: { name, takes }, receiver, args }: Call): unknown {
  const parameters = Object.keys(takes);
  const given = parameters.slice(0, parameters.findLastIndex((parameter) => plainName(parameter) in args) + 1);
  const list = given.flatMap((parameter) => {
    const value = args[plainName(parameter)];
    return parameter.startsWith('...') && Array.isArray(value) ? value : [value];
  });
  if (name.startsWith('new ')) return Reflect.construct(Reflect.get(receiver, name.slice('new '.length)), list);
  const key = name.startsWith('@') ? Reflect.get(Symbol, name.slice(1)) : name;
  return Reflect.apply(Reflect.get(receiver, key), receiver, list);
}
