// Draws the arguments of a call from their declared types, and makes the mistakes that a hurried programmer makes.

import { KVService } from '../../../../proto/gen/rpc.js';
import type { ConnectionOptions } from '../../../../src/client/index.js';
import { typed } from '../../../../src/client/index.js';
import type { Scene } from '../scene.js';
import { promiseOf } from './calls.js';
import { GIVEN_TYPES, type Method, STORED } from './methods.js';
import { SCHEMAS } from './schemas.js';
import { isSignature, type Members, plainName, type Shape, type Signature } from './shapes.js';
import { SURFACE } from './surface.js';
import { PREFIXES, type Values } from './values.js';

/** The program has no object of this type yet. */
export class Missing extends Error {
  readonly type: string;

  constructor(type: string) {
    super(`the program has no ${type}`);
    this.type = type;
  }
}

/** What the arguments of one call are made from. */
export interface Supplies {
  readonly scene: Scene;
  readonly values: Values;
  readonly method: Method;
  /** The share of options that are given, and that of arguments with a mistake. */
  readonly optionShare: number;
  readonly mistakeShare: number;
  readonly connection: () => Pick<ConnectionOptions, 'endpoints' | 'environment'>;
  /** An object that the program has got from the library. */
  thing(type: string): unknown;
  /** One of the functions of the service whose method is running, or has run. */
  serviceMethod(): unknown;
  signal(): AbortSignal;
  callback(signature: Signature, name: string, holder: Record<string, unknown> | undefined): unknown;
}

/** With any of these, most requests of a client would fail. */
const RARE_OPTIONS = ['credentials', 'tls', 'tracer', 'onAttempt'];

/** The default timeout and retries would outlast most programs and lost responses, and the default delta is not unique. */
const COMMON_OPTIONS = ['options', 'delta', 'callTimeoutMs', 'attemptsMax', 'retryDelayMs'];
/** Without these, nothing is validated, and a service has no collections or queries. */
const SCHEMA_OPTIONS = ['schema', 'state', 'stored', 'queries'];

/** Values of the types that are declared outside the library, and that no method returns. */
export const FOREIGN: Readonly<Record<string, () => unknown>> = {
  MethodDescriptor: () => KVService.range,
  AlarmMember: () => ({ memberID: 1n, alarm: 1 }),
  Date: () => new Date(0),
  Iterable: () => [['a', 2]],
};

/** Lists the parameters and options that have got a promise instead of its value. */
export function unawaitedIn(value: unknown, name = '', depth = 0): string[] {
  if (typeof value !== 'object' || value === null || STORED.includes(name) || name === 'error' || depth > 3) return [];
  if (value instanceof Promise) return [name];
  const isDrawn = Array.isArray(value) || Object.getPrototypeOf(value) === Object.prototype;
  return isDrawn ? Object.entries(value).flatMap(([part, one]) => unawaitedIn(one, part, depth + 1)) : [];
}

export class Arguments {
  readonly #supplies: Supplies;
  readonly #scene: Scene;

  constructor(supplies: Supplies) {
    this.#supplies = supplies;
    this.#scene = supplies.scene;
  }

  /** Draws parameters or fields. Throws Missing. */
  members(members: Members): Record<string, unknown> {
    const scene = this.#scene;
    const { connection } = this.#supplies;
    const drawn: Record<string, unknown> = {};
    for (const [member, shape] of Object.entries(members)) {
      const name = plainName(member);
      if (name === 'endpoints' || name === 'environment') drawn[name] = connection()[name];
      else if (!member.endsWith('?')) drawn[name] = this.#careless(shape, name, drawn);
      else if (scene.chance(this.#shareOf(shape, name))) drawn[name] = this.#optional(shape, name, drawn);
      else if (scene.chance(0.1)) drawn[name] = undefined;
    }
    return drawn;
  }

  #shareOf(shape: Shape, name: string): number {
    if (RARE_OPTIONS.includes(name)) return 0.02;
    if (SCHEMA_OPTIONS.includes(name)) return 0.85;
    // It turns one request into several, each of which can fail.
    if (name === 'ttlSeconds') return 0.6;
    // A drawn function mostly returns a used session, with which a worker does nothing.
    if (name === 'session') return 0.15;
    return COMMON_OPTIONS.includes(name) || isSignature(shape) ? 0.75 : this.#supplies.optionShare;
  }

  #optional(shape: Shape, name: string, holder: Record<string, unknown>): unknown {
    try {
      return this.#careless(shape, name, holder);
    } catch (error) {
      if (error instanceof Missing && this.#scene.chance(0.7)) return undefined;
      throw error;
    }
  }

  #careless(shape: Shape, name: string, holder?: Record<string, unknown>): unknown {
    const { mistakeShare, method } = this.#supplies;
    const value = this.value(shape, name, holder);
    // A client without its options would have no simulated network. A value of any type has odd forms of its own.
    if (method.name.startsWith('new ') || shape === 'unknown' || !this.#scene.chance(mistakeShare)) return value;
    if (this.#scene.chance(0.4)) return undefined;
    return promiseOf(value);
  }

  value(shape: Shape, name: string, holder?: Record<string, unknown>): unknown {
    const scene = this.#scene;
    const supplies = this.#supplies;
    if (typeof shape === 'string') return this.#named(shape, name);
    if (isSignature(shape)) return supplies.callback(shape, name, holder);
    if ('is' in shape) return shape.is;
    if ('oneOf' in shape) return this.value(scene.pick(shape.oneOf), name, holder);
    if ('promise' in shape) return promiseOf(this.value(shape.promise, name));
    if ('yields' in shape) throw new Error(`${supplies.method.label} takes an iterator, which cannot be drawn`);
    if ('list' in shape)
      return Array.from({ length: scene.pick([0, 1, 1, 2, 2, 2, 3, 3]) }, () => this.#careless(shape.list, name));
    if (name === 'regions') return { here: { ...supplies.connection(), prefixes: Object.values(PREFIXES) } };
    return this.members(shape.fields);
  }

  #named(type: string, name: string): unknown {
    const scene = this.#scene;
    const supplies = this.#supplies;
    const { values, method } = supplies;
    switch (type) {
      case 'void':
        return undefined;
      case 'unknown':
        if (name === 'method' && scene.chance(0.9)) return supplies.serviceMethod();
        return name === 'request' ? { key: values.bytes('key', method) } : values.any(name);
      case 'boolean':
        return scene.chance(0.5);
      case 'number':
        return values.number(name);
      case 'bigint':
        return name === 'delta' || name === 'max' ? BigInt(Math.trunc(values.number(name)) || 0) : this.#id(type, 1n);
      case 'string':
        return name === 'id' ? this.#id(type, values.text(name, method)) : values.text(name, method);
      case 'Uint8Array':
        return values.bytes(name, method);
      case 'Schema':
        // A service's `state` refuses every value if its schema is asynchronous, and few programs get as far as a method.
        return name === 'items' && scene.chance(0.6) ? typed() : scene.pick(SCHEMAS);
      case 'AbortSignal':
        return supplies.signal();
    }
    const declared = SURFACE[type];
    if (declared?.kind === 'interface') return this.members(declared.members);
    const thing = FOREIGN[type]?.() ?? supplies.thing(type);
    if (thing !== undefined) return thing;
    throw GIVEN_TYPES.has(type) ? new Missing(type) : new Error(`${method.label} takes ${type}, which cannot be drawn`);
  }

  #id(type: string, invented: unknown): unknown {
    return (
      (this.#scene.chance(type === 'bigint' ? 0.9 : 0.3) ? this.#supplies.thing(`${type} ID`) : undefined) ?? invented
    );
  }
}
