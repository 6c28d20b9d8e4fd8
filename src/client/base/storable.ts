// Decides what can be stored as JSON: values, jobs, messages, inputs and results. See docs/reference/library-details.md.
//
// Invariant: a value that passes is read back with the same fields, items and primitives. Only these are not kept: a property
// that is undefined or not enumerable, the sign of zero, and a prototype that provides nothing.

import { types } from 'node:util';
import { hasLibraryToJson } from './json.js';

/** Far below the depth at which the recursion of a validator or a comparison overflows the stack. */
export const DEPTH_MAX = 500;

/** The property names and list indexes that lead to a part of a value. */
export type Path = readonly (string | number)[];

/** Why a part would not be read back as it is. */
export interface Flaw {
  readonly what: string;
  readonly instead: string;
}

export const CYCLE: Flaw = { what: 'a reference to an object that contains it', instead: 'an ID' };
export const TOO_DEEP: Flaw = { what: `a part below ${DEPTH_MAX} levels of nesting`, instead: 'a flatter value' };

const FIELDS = 'a plain object with the fields that you need';
const ITEMS = 'a plain list, as from Array.from()';

/** Whether this is an object literal or an instance of a program's class, as opposed to a Map, a Response or the like. */
export const isOrdinary = (value: unknown): value is Record<string, unknown> =>
  Object.prototype.toString.call(value) === '[object Object]';

export const hasToJson = (value: unknown): value is { toJSON(): unknown } =>
  typeof (value as { toJSON?: unknown } | null | undefined)?.toJSON === 'function' &&
  !hasLibraryToJson(value as object);

/** Whether the chain of prototypes has nothing more to offer: this is null, or the `Object.prototype` of any realm. */
const endsChain = (prototype: object | null): boolean =>
  prototype === null || (Object.getPrototypeOf(prototype) === null && Object.hasOwn(prototype, 'isPrototypeOf'));

/** The methods, getters and inherited fields of an object, without those that every object has. */
export function inheritedNames(value: object): string[] {
  const names: string[] = [];
  for (let at = Object.getPrototypeOf(value); !endsChain(at); at = Object.getPrototypeOf(at))
    names.push(...Reflect.ownKeys(at).map(String));
  return names.filter((name) => name !== 'constructor');
}

function flawOfInstance(value: object): Flaw {
  if (types.isDate(value) && Number.isNaN(value.getTime()))
    return { what: 'an invalid Date', instead: 'a valid time or null' };
  if (types.isDate(value)) return { what: 'a Date', instead: 'its toISOString() or getTime()' };
  if (types.isPromise(value)) return { what: 'a promise', instead: 'its result (is an await missing?)' };
  if (Error.isError(value)) return { what: 'an Error', instead: 'its message' };
  if (types.isBoxedPrimitive(value)) return { what: 'a boxed primitive', instead: 'its valueOf()' };
  if (ArrayBuffer.isView(value) || types.isAnyArrayBuffer(value)) return { what: 'bytes', instead: 'base64 text' };
  const name: unknown = Object.getPrototypeOf(value)?.constructor?.name;
  const hasClass = typeof name === 'string' && !['', 'Object', 'Array'].includes(name);
  const what = hasClass ? `an instance of ${name}` : 'an object with methods or hidden contents';
  if (hasToJson(value)) return { what, instead: 'the result of its toJSON()' };
  if (types.isRegExp(value)) return { what, instead: 'its source and flags' };
  return { what, instead: Symbol.iterator in value ? ITEMS : FIELDS };
}

/** TypeScript's declarations lack this function. */
const { isRawJSON: isRawJson } = JSON as JSON & { isRawJSON(value: unknown): boolean };

const hasSymbolKey = (value: object): boolean =>
  Object.getOwnPropertySymbols(value).some((key) => Object.prototype.propertyIsEnumerable.call(value, key));

function flawOfObject(value: object): Flaw | undefined {
  const prototype: object | null = Object.getPrototypeOf(value);
  if (Array.isArray(value)) {
    // `Array.prototype` of every realm is itself an array, and the prototype of a subclass is not.
    if (!Array.isArray(prototype) || hasToJson(value)) return flawOfInstance(value);
    const hasNames = Object.values(value).length > value.length || hasSymbolKey(value);
    return hasNames ? { what: 'a list with named properties', instead: ITEMS } : undefined;
  }
  if (prototype === null && isRawJson(value)) return { what: 'raw JSON', instead: 'a string or a number' };
  // Private fields cannot be detected, but a class that has them needs methods or getters to use them.
  const isData = isOrdinary(value) && (endsChain(prototype) || inheritedNames(value).length === 0);
  if (!isData || hasToJson(value)) return flawOfInstance(value);
  return hasSymbolKey(value) ? { what: 'an object with a symbol as a key', instead: FIELDS } : undefined;
}

/** Judges the value itself, but not its fields or items. */
export function flawOf(value: unknown): Flaw | undefined {
  switch (typeof value) {
    case 'string':
    case 'boolean':
      return undefined;
    case 'number':
      return Number.isFinite(value) ? undefined : { what: String(value), instead: 'a finite number or null' };
    case 'object':
      return value === null ? undefined : flawOfObject(value);
    case 'undefined':
      return { what: 'undefined', instead: 'null' };
    case 'bigint':
      return { what: 'a bigint', instead: 'a string or a number' };
    default:
      return { what: `a ${typeof value}`, instead: 'a name for it' };
  }
}

const PATH_STEPS_SHOWN_MAX = 12;

/** Writes a path as a program would, as in `value.stops[2]`. */
export function pathText(name: string, path: Path): string {
  const steps = path
    .slice(0, PATH_STEPS_SHOWN_MAX)
    .map((step) =>
      typeof step === 'string' && /^[a-z_$][\w$]*$/i.test(step) ? `.${step}` : `[${JSON.stringify(step)}]`,
    );
  return name + steps.join('') + (path.length > PATH_STEPS_SHOWN_MAX ? '…' : '');
}

/** Returns what to store for a part that has a flaw, or undefined to refuse it. `path` changes after the call. */
export type Convert = (part: unknown, path: Path, flaw: Flaw) => unknown;

/** Checks one value. It copies only the objects and lists that contain a converted part. */
class Checker {
  readonly #name: string;
  readonly #convert: Convert | undefined;
  readonly #path: (string | number)[] = [];
  readonly #ancestors: unknown[] = [];

  constructor(name: string, convert?: Convert) {
    this.#name = name;
    this.#convert = convert;
  }

  check(original: unknown): unknown {
    const flaw = flawOf(original);
    const part = flaw === undefined ? original : this.#converted(original, flaw);
    if (typeof part !== 'object' || part === null) return part;
    if (this.#ancestors.includes(original)) throw this.#refusal(original, CYCLE);
    if (this.#ancestors.push(original) > DEPTH_MAX) throw this.#refusal(original, TOO_DEEP);
    const checked = Array.isArray(part) ? this.#checkItems(part) : this.#checkFields(part as Record<string, unknown>);
    this.#ancestors.pop();
    return checked;
  }

  #checkItems(list: readonly unknown[]): unknown {
    let copy: unknown[] | undefined;
    for (let i = 0; i < list.length; i++) {
      const item = list[i];
      const checked = this.#checkAt(i, item);
      if (checked === item) continue;
      copy ??= list.slice();
      copy[i] = checked;
    }
    return copy ?? list;
  }

  #checkFields(object: Readonly<Record<string, unknown>>): unknown {
    let copy: Record<string, unknown> | undefined;
    for (const name of Object.keys(object)) {
      const field = object[name];
      const checked = field === undefined ? field : this.#checkAt(name, field);
      if (checked === field) continue;
      copy ??= { ...object };
      copy[name] = checked;
    }
    return copy ?? object;
  }

  #checkAt(step: string | number, part: unknown): unknown {
    if (typeof part === 'string' || Number.isFinite(part)) return part;
    this.#path.push(step);
    const checked = this.check(part);
    this.#path.pop();
    return checked;
  }

  #converted(part: unknown, flaw: Flaw): unknown {
    const converted = this.#convert?.(part, this.#path, flaw);
    if (flawOf(converted) !== undefined) throw this.#refusal(part, flaw);
    return converted;
  }

  #refusal(part: unknown, { what, instead }: Flaw): Error {
    const message = `${pathText(this.#name, this.#path)} is ${what}, which cannot be stored as JSON: give ${instead}`;
    return typeof part === 'number' ? new RangeError(message) : new TypeError(message);
  }
}

/**
 * Serializes a value. Throws a TypeError, or a RangeError for a number, that names the first part which would be read back as
 * something else. `name` begins the path in that error.
 */
export const jsonText = (name: string, value: unknown, convert?: Convert): string =>
  JSON.stringify(new Checker(name, convert).check(value));

/** Returns an input or a result, for a record that is serialized at once. It may be undefined. Otherwise it throws as `jsonText` does. */
export const storable = <T>(name: string, value: T): T =>
  value === undefined ? value : (new Checker(name).check(value) as T);

/** Like `storable`, but returns the value as it will be read back. */
export const jsonCopy = <T>(name: string, value: T): T =>
  value === undefined ? value : JSON.parse(jsonText(name, value));
