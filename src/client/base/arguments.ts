// Validates arguments at run time, for callers without type checking. Validation happens before any request is sent,
// and an error names the argument, its value and the accepted values.

import { inspect, types } from 'node:util';
import type { AnyCodec, Field } from '../../../proto/wire.js';
import { nearest } from './nearest.js';

/** A type of argument. `takes` describes the accepted values in error messages. */
export interface Kind {
  readonly takes: string;
  readonly accepts: (value: unknown) => boolean;
  /** Error messages do not show the value of a secret argument. */
  readonly isSecret?: boolean;
  /** Set for an option that protects a write or bounds its life: what happens without it. */
  readonly ifAbsent?: string;
}

/**
 * Marks an option that protects a write or bounds its life. `checkOptions` refuses it if it is present but undefined, as in
 * `guard: lock?.guard()`. `ifAbsent` completes the sentence "without it, …".
 */
export const protective = (kind: Kind, ifAbsent = 'the call is not protected'): Kind => ({ ...kind, ifAbsent });

/** Maps each option of an interface to its kind. The compiler reports options that are missing. */
export type Fields<T> = { readonly [Name in keyof T]-?: Kind };

const isNumber = (value: unknown): value is number => typeof value === 'number' && !Number.isNaN(value);

/**
 * Accepts plain objects and class instances from any realm, but not arrays, dates, maps, promises, signals or bytes.
 */
const isRecord = (value: unknown): value is Record<string, unknown> =>
  Object.prototype.toString.call(value) === '[object Object]';

const isPlainObject = (value: unknown): boolean =>
  isRecord(value) && Object.getPrototypeOf(Object.getPrototypeOf(value) ?? value) === null;

const isSignal = (value: unknown): boolean =>
  typeof (value as AbortSignal | null)?.aborted === 'boolean' &&
  typeof (value as AbortSignal).addEventListener === 'function';

const ID_MIN = -(2n ** 63n);
const ID_MAX = 2n ** 64n - 1n;

export const flag: Kind = { takes: 'true or false', accepts: (value) => typeof value === 'boolean' };
export const text: Kind = { takes: 'a string', accepts: (value) => typeof value === 'string' };
export const secret: Kind = { ...text, isSecret: true };
export const wholeNumber: Kind = { takes: 'a whole number', accepts: Number.isSafeInteger };
export const atLeast = (least: number): Kind => ({
  takes: `a whole number, ${least} or more`,
  accepts: (value) => Number.isSafeInteger(value) && (value as number) >= least,
});
export const nonEmptyText: Kind = {
  takes: 'a non-empty string',
  accepts: (value) => typeof value === 'string' && value !== '' && value.isWellFormed(),
};
/** Accepts the name of a recipe whose keys are under `<name>/`. */
export const prefixName: Kind = {
  takes: 'a non-empty string that does not end with "/"',
  accepts: (value) => nonEmptyText.accepts(value) && !(value as string).endsWith('/'),
};
export const keySegment: Kind = {
  takes: 'a non-empty string without "/"',
  accepts: (value) => nonEmptyText.accepts(value) && !(value as string).includes('/'),
};
export const seconds: Kind = { takes: 'a number of seconds', accepts: Number.isFinite };
export const ttl: Kind = {
  takes: 'a whole number of seconds, 1 or more',
  accepts: (value) => Number.isSafeInteger(value) && (value as number) >= 1,
};
export const milliseconds: Kind = { takes: 'a number of milliseconds', accepts: isNumber };
export const callback: Kind = { takes: 'a function', accepts: (value) => typeof value === 'function' };
export const signal: Kind = { takes: 'an AbortSignal', accepts: isSignal };
export const record: Kind = { takes: 'an object', accepts: isRecord };
/** Accepts lease IDs, which are signed, and member IDs, which are unsigned. */
export const id: Kind = {
  takes: 'a bigint of 64 bits, such as 7n',
  accepts: (value) => typeof value === 'bigint' && value >= ID_MIN && value <= ID_MAX,
};
/** The lease to which a key is attached. 0n says that it has none, as in a key that was read. */
export const keyLease: Kind = protective(id, 'the key never expires');
export const bytes: Kind = { takes: 'bytes (a Uint8Array)', accepts: types.isUint8Array };
export const pem: Kind = {
  takes: 'a string or bytes in PEM',
  accepts: (value) => typeof value === 'string' || types.isUint8Array(value),
  isSecret: true,
};
export const texts: Kind = {
  takes: 'an array of strings',
  accepts: (value) => Array.isArray(value) && value.every(text.accepts),
};
export const session: Kind = {
  takes: 'a session (client.lease.session)',
  accepts: (value) => typeof (value as { lease?: unknown } | null)?.lease === 'bigint' && 'signal' in (value as object),
};
/** Accepts a method descriptor of a generated service. */
export const method: Kind = {
  takes: 'a method of a generated service',
  accepts: (value) =>
    typeof (value as { path?: unknown } | null)?.path === 'string' &&
    isRecord((value as { request?: { fields?: unknown } }).request?.fields),
};

/** Accepts a held lock or leadership, or any object with its key and fencing token. */
export const tokenHolder: Kind = {
  takes: 'a held lock or leadership, or an object with its key and token',
  // A comparison with the token 0 would hold while nobody has the lock.
  accepts: (value) =>
    typeof value === 'object' && value !== null && 'key' in value && 'token' in value && value.token !== 0,
};

export const oneOf = (...values: readonly string[]): Kind => ({
  takes: `${values.slice(0, -1).join(', ')} or ${values.at(-1)}`,
  accepts: (value) => values.includes(value as string),
});

const ECHOED_CHARS_MAX = 60;

function describeValue(value: unknown, isSecret = false): string {
  if (isSecret) return `a value of type ${typeof value}`;
  // While an async context is in use, Node.js prints its own symbols with each promise.
  if (types.isPromise(value)) return 'a promise';
  // It would be printed like a string.
  if (types.isDate(value)) return 'a Date';
  const all = inspect(value, { depth: 0, breakLength: Number.POSITIVE_INFINITY, maxStringLength: ECHOED_CHARS_MAX });
  return all.length > ECHOED_CHARS_MAX ? `${all.slice(0, ECHOED_CHARS_MAX)}…` : all;
}

/** Creates the error for an invalid argument: a RangeError for a number that is out of range, otherwise a TypeError. */
export function refusal(name: string, value: unknown, { takes, isSecret }: Omit<Kind, 'accepts'>): Error {
  const advice = types.isPromise(value) ? ' (is an await missing?)' : '';
  const message = `${name} is ${describeValue(value, isSecret)}: give ${takes}${advice}`;
  return typeof value === 'number' && takes.includes('number') ? new RangeError(message) : new TypeError(message);
}

/** Throws TypeError or RangeError unless `value` is of this kind. */
export function check(name: string, value: unknown, kind: Kind): void {
  if (!kind.accepts(value)) throw refusal(name, value, kind);
}

/** Like `check`, but accepts undefined, which selects the default. */
export function checkOption(name: string, value: unknown, kind: Kind): void {
  if (value !== undefined) check(name, value, kind);
}

/** Creates the error for a `protective` option that is present but undefined. */
function unprotected(name: string, option: string, { takes, ifAbsent }: Kind): TypeError {
  const omission = `...(${option} !== undefined && { ${option} })`;
  return new TypeError(
    `${name}.${option} is undefined: give ${takes}. Without it, ${ifAbsent}. If that is intended, leave the option out, as in { ${omission} }`,
  );
}

/** Throws TypeError or RangeError for an unknown or invalid option. An undefined one selects its default, unless it is `protective`. */
export function checkOptions<T>(options: unknown, fields: Fields<T>, name = 'options'): void {
  check(name, options, record);
  for (const [option, value] of Object.entries(options as object)) {
    if (!Object.hasOwn(fields, option)) throw unknown(name, option, Object.keys(fields));
    const kind = fields[option as keyof T];
    if (value === undefined && kind.ifAbsent !== undefined) throw unprotected(name, option, kind);
    checkOption(`${name}.${option}`, value, kind);
  }
}

/**
 * Checks the options among `rest`, the arguments after the required one. A function such as `op.get` may be passed to `map` or
 * `forEach`, and then receives an index and the collection, which are not options.
 */
export function trailingOptions<T>(rest: readonly unknown[], fields: Fields<T>): T {
  const [options = {}, collection] = rest;
  if (typeof options === 'number' || types.isSet(collection) || types.isMap(collection)) return {} as T;
  checkOptions(options, fields);
  return options as T;
}

/**
 * The options of a method that releases something. Such methods serve as callbacks and must do their work whatever they are
 * passed, so invalid options cause a process warning instead of an error.
 */
export function cleanupOptions<T>(options: unknown, fields: Fields<T>): Partial<T> {
  if (!isPlainObject(options)) return {};
  try {
    checkOptions(options, fields);
    return options as T;
  } catch (error) {
    process.emitWarning(`${(error as Error).message} The options are ignored.`, { code: 'HEXKEEP_IGNORED_OPTIONS' });
    return {};
  }
}

/** Makes methods of `target` that take no options throw TypeError if an options object follows their declared parameters. */
export function refuseOptions<T extends object>(target: T, names: readonly (keyof T & string)[]): void {
  for (const name of names) {
    const method = target[name] as (...args: unknown[]) => unknown;
    const checked = function (this: unknown, ...args: unknown[]): unknown {
      if (isPlainObject(args[method.length])) checkOptions(args[method.length], {});
      return method.apply(this, args);
    };
    Object.defineProperties(checked, { name: { value: name }, length: { value: method.length } });
    Object.defineProperty(target, name, { value: checked });
  }
}

/** Advice for options that other etcd clients have, or that belong to another function. */
const ADVICE: ReadonlyMap<string, string> = new Map([
  ['guard', 'a guard is a condition, as in kv.txn().if(guard).do(op.put(key, value)), or an option of atomically'],
  ['limit', 'only reads of a range take it; to end a scan early, leave its loop'],
  ['prefix', 'use a function for prefixes or ranges, such as kv.prefix, op.prefix, op.deletePrefix or when.all'],
  ['ttlSeconds', 'only kv.put takes it; elsewhere, grant a lease and pass that'],
]);

function unknown(name: string, option: string, known: readonly string[]): TypeError {
  const similar = nearest(option, known);
  const all = known.length === 0 ? 'this function takes no options' : `the known ones are ${known.join(', ')}`;
  const suggestion = similar === undefined ? all : `did you mean ${similar}?`;
  const isLongerName = similar?.startsWith(option) === true;
  const advice = isLongerName ? suggestion : (ADVICE.get(option) ?? suggestion);
  return new TypeError(`${name}.${option} is not known: ${advice}`);
}

const SCALARS = { bytes, string: text, bool: flag, number: wholeNumber, bigint: id } as const;

/** Validates a protobuf message. The encoder alone would read a string as base64 and ignore a misspelled field. */
export function checkMessage(name: string, message: unknown, codec: AnyCodec): void {
  check(name, message, record);
  const fields = codec.fields;
  for (const [field, value] of Object.entries(message as object)) {
    const kind = Object.hasOwn(fields, field) ? fields[field] : undefined;
    if (kind === undefined) throw unknown(name, field, Object.keys(fields));
    if (value !== undefined) checkField(`${name}.${field}`, value, kind);
  }
}

function checkField(name: string, value: unknown, kind: Field | readonly [Field]): void {
  if (Array.isArray(kind)) {
    check(name, value, { takes: 'an array', accepts: Array.isArray });
    for (const [i, one] of (value as unknown[]).entries()) checkField(`${name}[${i}]`, one, kind[0]);
  } else if (typeof kind === 'function') checkMessage(name, value, kind());
  else if (typeof kind === 'string') check(name, value, SCALARS[kind]);
  else {
    const names = Object.entries(kind as Readonly<Record<string, number>>);
    const takes = names.map(([word, number]) => `${number} (${word})`).join(', ');
    check(name, value, { takes, accepts: (number) => names.some(([, known]) => known === number) });
  }
}
