// Makes each commit of a cell record who made it. Only the proof needs this: the library checks the fencing token itself,
// but a comparison leaves nothing in the history.

import type { Keys, MethodContext } from '../../src/client/index.js';
import { signatureKey } from './keys.js';

export interface Signature {
  readonly dispatcher: string;
  /** The fencing token: the create revision of the owner key of the cell's lane. */
  readonly token: number;
}

type Method = (context: MethodContext<Record<never, never>>, input: never) => unknown;

function signed(methods: object, dispatcher: string): Record<string, Method> {
  const sign = (method: Method): Method =>
    function (this: unknown, context, input) {
      const signature: Signature = { dispatcher, token: context.token };
      context.tx.put(signatureKey(context.cell), JSON.stringify(signature));
      return method.call(this, context, input);
    };
  return Object.fromEntries(Object.entries(methods).map(([name, method]) => [name, sign(method)]));
}

/** Returns an object that behaves like `original`, except for one property. */
const replacing = <T extends object>(original: T, name: keyof T, replacement: unknown): T =>
  new Proxy(original, {
    get(_, property) {
      const value = property === name ? replacement : Reflect.get(original, property);
      return typeof value === 'function' ? value.bind(original) : value;
    },
  });

/** Returns the same keys, on which the methods of every service also write their cell's signature. */
export function signing(keys: Keys, dispatcher: string): Keys {
  const group = (name: string): object => {
    const plain = keys.ownership.group(name);
    const service = (definition: { methods: object }): object =>
      plain.service({ ...definition, methods: signed(definition.methods, dispatcher) });
    return replacing(plain, 'service', service);
  };
  return replacing(keys, 'ownership', replacing(keys.ownership, 'group', group));
}
