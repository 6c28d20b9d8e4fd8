// Rewrites the values, timers and failed sends that only `formerly` or `up` lets a definition use, so that those can be removed.

import type { KeyValue } from '../../../../../proto/gen/kv.js';
import type { RequestOpInit } from '../../../../../proto/gen/rpc.js';
import { serviceErrors } from '../../../../errors/service.js';
import { afterEffect } from '../../../../errors.js';
import { messageOf } from '../../../base/callbacks.js';
import { NESTED_PER_TXN_MAX } from '../../../base/limits.js';
import { unwrap } from '../../../collection/decoded.js';
import type { CallOptions } from '../../../connection/options.js';
import { op, when } from '../../../kv/txn.js';
import type { GroupAccess } from '../../ownership/context.js';
import { commitOnce } from '../../shared/commits.js';
import { parsed, utf8 } from '../../shared/reader.js';
import { codecOf, type Definition } from '../definition.js';
import { itemsOf, type StoredValue, type StoredWork } from '../stored/items.js';
import { encodeSend } from '../stored/sends.js';
import { readServed, refuseOtherVersions, type Served } from './check.js';
import { type Forms, formsOf } from './forms.js';
import { conversionsOf, type Description, newestInUse } from './manifest.js';
import { routeOf, updated } from './routes.js';
import { type Published, writtenBy } from './running.js';

/** A request takes no more keys beyond this size. The default limit of a request is 1.5 MiB. */
const REQUEST_BYTES_MAX = 256 * 1024;
const VALUE_BYTES_MAX = 1.4 * 2 ** 20;

const hasLaterForm = (forms: Forms, stored: unknown): boolean =>
  formsOf(stored).some(({ version }) => version > forms.version);

class Converter {
  readonly #definition: Definition;
  readonly #served: Served;

  constructor(definition: Definition, served: Served) {
    this.#definition = definition;
    this.#served = served;
  }

  /** Whether `stored` has a form of a later version, which is no longer in use. */
  #hasLeftOver(one: Pick<Published, 'name' | 'labels' | 'forms'>, kind: keyof Description, stored: unknown): boolean {
    const { forms } = one;
    const { manifest, workers } = this.#served;
    if (forms.usableOf(stored) === undefined || !hasLaterForm(forms, stored)) return false;
    const latest = newestInUse(manifest, kind, one.name);
    return (
      latest?.newest === forms.version && workers.every((worker) => (writtenBy(worker, one)?.[1] ?? 1) <= forms.version)
    );
  }

  /** Only the conversions that are served may replace the former shapes. Those of a stale program may be the mistaken ones. */
  #requireServed(kind: keyof Description, name: string, forms: Forms): void {
    const latest = newestInUse(this.#served.manifest, kind, name);
    if (latest?.newest !== forms.version || latest.conversions !== conversionsOf(forms))
      throw new Error('its former shapes come from another "down", and this definition is not the one that is served');
  }

  /** Resolves to undefined if the key stays as it is, and rejects if its conversion fails. */
  async convert(item: StoredValue | StoredWork): Promise<Uint8Array | undefined> {
    const value = item.kind === 'value' ? await this.#ofValue(item) : this.#ofWork(item);
    if (value !== undefined && value.length > VALUE_BYTES_MAX) throw new RangeError('its forms would exceed 1.4 MiB');
    return value;
  }

  async #ofValue(item: StoredValue): Promise<Uint8Array | undefined> {
    const { keys, place, collection, id, kv } = item;
    const forms = this.#definition[place].has(collection) ? this.#definition.forms.get(collection) : undefined;
    const stored = forms && parsed(kv.value);
    if (forms === undefined || stored === undefined) return undefined;
    const hasLater = hasLaterForm(forms, stored);
    const isRewritable = hasLater
      ? this.#hasLeftOver({ name: collection, labels: [collection], forms }, 'collections', stored)
      : forms.version > 1 && forms.usableOf(stored) !== undefined;
    if (!isRewritable) return undefined;
    const json = forms.openText(utf8(kv.value));
    // This also replaces what a mistaken `down` has written.
    const value = Buffer.from(forms.sealText(json));
    if (value.equals(kv.value)) return undefined;
    if (!hasLater && !forms.isOlder(stored)) this.#requireServed('collections', collection, forms);
    // The result may replace the only copy, and the previous version reads what `down` makes of it.
    const codec = codecOf(this.#definition, keys, place, collection);
    for (const text of new Set([json, forms.roundTripOf(json)])) unwrap(await codec.validate(id, text));
    return value;
  }

  /** A send that waits for its first attempt would lose its place. It runs soon anyway. */
  #ofWork({ state, method, record }: StoredWork): Uint8Array | undefined {
    const { routes } = this.#definition;
    const route = state === 'queued' || record.malformed !== undefined ? undefined : routeOf(routes, method, record);
    if (route === undefined) return undefined;
    const { names, forms } = route;
    const next = updated(routes, method, record) ?? record;
    if (this.#hasLeftOver({ name: route.name, labels: names.map((name) => `${name}()`), forms }, 'methods', next.input))
      return encodeSend({ ...next, input: forms.seal(forms.open(next.input)) });
    if (forms.version > 1 && !hasLaterForm(forms, next.input) && forms.usableOf(next.input) !== undefined) {
      const input = forms.seal(forms.open(next.input));
      if (JSON.stringify(input) !== JSON.stringify(next.input)) {
        this.#requireServed('methods', route.name, forms);
        return encodeSend({ ...next, input });
      }
    }
    return next === record ? undefined : encodeSend(next);
  }
}

/** A key that has changed meanwhile stays as it is. */
const rewrite = ({ key, modRevision, lease }: KeyValue, value: Uint8Array): RequestOpInit => ({
  requestTxn: {
    compare: [when.modRevision(key, '=', modRevision)],
    success: [op.put(key, value, lease === 0n ? {} : { lease })],
  },
});

/** See `Service.convertAll`. */
export async function convertAll(access: GroupAccess, definition: Definition, options: CallOptions): Promise<number> {
  let [count, bytes, lane] = [0, 0, ''];
  const served = await readServed(access, options);
  refuseOtherVersions(definition, served);
  const converter = new Converter(definition, served);
  const compare = [when.modRevision(access.layout.definition, '=', served.manifest.revision)];
  const left = { count: 0, key: '', reason: '' };
  const rewrites: RequestOpInit[] = [];
  const commit = async (): Promise<void> => {
    if (rewrites.length === 0) return;
    const { succeeded, responses } = await commitOnce(
      access.connection,
      { compare, success: rewrites.splice(0) },
      options,
    );
    if (!succeeded) throw serviceErrors.deployedMeanwhile();
    count += responses.filter(({ responseTxn }) => responseTxn?.succeeded === true).length;
    bytes = 0;
  };
  try {
    for await (const item of itemsOf(access, { hasValues: true }, options)) {
      const value = await converter.convert(item).catch((error: unknown) => {
        if (left.count++ === 0) Object.assign(left, { key: utf8(item.kv.key), reason: messageOf(error) });
        return undefined;
      });
      if (value === undefined) continue;
      const size = 2 * item.kv.key.length + value.length;
      // The keys of one lane are in one partition.
      const isFull = rewrites.length === NESTED_PER_TXN_MAX || bytes + size > REQUEST_BYTES_MAX;
      if (isFull || lane !== item.keys.lane.lane) await commit();
      rewrites.push(rewrite(item.kv, value));
      [bytes, lane] = [bytes + size, item.keys.lane.lane];
    }
    await commit();
  } catch (error) {
    throw count === 0 ? error : afterEffect(error, `${count} keys were converted`);
  }
  if (left.count > 0) throw serviceErrors.notConverted(count, left.count, left.key, left.reason);
  return count;
}
