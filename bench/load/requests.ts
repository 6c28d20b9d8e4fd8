// Puts and gets for the closed loop. Each request is encoded once; only its key and value are replaced.

import { KVService } from '../../proto/gen/rpc.js';
import { type Keys, randomValue } from './data.js';

/** The requests of one caller, who has one in flight at a time. */
export interface Requests {
  readonly path: string;
  /** Returns the next encoded request, which is valid until the next call. */
  next(): Uint8Array;
  /** Throws unless `response` is a correct response to the last request. */
  check(response: Buffer): void;
}

/** Puts random values. `choose` returns the number of the next key. */
export function puts(keys: Keys, choose: () => number, valueBytes: number): Requests {
  const [key, value] = [keys.at(0), randomValue(valueBytes)];
  const request = Buffer.from(KVService.put.request.encode({ key, value }));
  const [keyAt, valueAt] = [request.indexOf(key), request.lastIndexOf(value)];
  let revision = 0;
  return {
    path: KVService.put.path,
    next: () => {
      keys.renumber(request, keyAt, choose());
      request.set(randomValue(valueBytes), valueAt);
      return request;
    },
    check: (response) => {
      const found = KVService.put.response.decode(response).header?.revision ?? 0;
      if (found <= revision) throw new Error(`a put returned revision ${found} after revision ${revision}`);
      revision = found;
    },
  };
}

/** Gets keys that must exist with values of `valueBytes`. */
export function gets(keys: Keys, choose: () => number, valueBytes: number, serializable: boolean): Requests {
  const first = keys.at(0);
  const request = Buffer.from(KVService.range.request.encode({ key: first, serializable }));
  const keyAt = request.indexOf(first);
  const key = request.subarray(keyAt, keyAt + first.length);
  return {
    path: KVService.range.path,
    next: () => {
      keys.renumber(request, keyAt, choose());
      return request;
    },
    check: (response) => {
      const [found] = KVService.range.response.decode(response).kvs;
      if (found === undefined || found.value.length !== valueBytes || !key.equals(found.key))
        throw new Error(`a get of ${key} did not return its value of ${valueBytes} bytes`);
    },
  };
}
