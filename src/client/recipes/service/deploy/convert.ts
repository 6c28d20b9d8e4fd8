// Rewrites the values, timers and failed sends that only `formerly` or `up` lets a definition use, so that those can be removed.

import type { KeyValue } from '../../../../../proto/gen/kv.js';
import type { RequestOpInit } from '../../../../../proto/gen/rpc.js';
import { afterEffect } from '../../../../errors.js';
import { NESTED_PER_TXN_MAX } from '../../../base/limits.js';
import type { CallOptions } from '../../../connection/options.js';
import { op, when } from '../../../kv/txn.js';
import type { GroupAccess } from '../../ownership/context.js';
import { commitOnce } from '../../shared/commits.js';
import { utf8 } from '../../shared/reader.js';
import type { Definition } from '../definition.js';
import { itemsOf, type StoredValue, type StoredWork } from '../stored/items.js';
import { encodeSend } from '../stored/sends.js';
import { parsedOf } from './check.js';
import type { Forms } from './forms.js';
import { aliasesOf, routeOf } from './routes.js';

/** A request takes no more keys beyond this size. The default limit of a request is 1.5 MiB. */
const REQUEST_BYTES_MAX = 256 * 1024;

const isOlder = (forms: Forms, stored: unknown): boolean =>
  (forms.usableOf(stored)?.version ?? forms.version) < forms.version;

function convertedValue(definition: Definition, item: StoredValue): Uint8Array | undefined {
  const forms = definition.forms.get(item.collection);
  if (forms === undefined || forms.version === 1) return undefined;
  const stored = parsedOf(item);
  if (stored === undefined || !isOlder(forms, stored)) return undefined;
  return Buffer.from(forms.sealText(forms.openText(utf8(item.kv.value))));
}

/** A send that waits for its first attempt would lose its place. It runs soon anyway. */
function convertedWork({ routes }: Definition, { state, method, record }: StoredWork): Uint8Array | undefined {
  const route = state === 'queued' || record.malformed !== undefined ? undefined : routeOf(routes, method, record);
  if (route === undefined) return undefined;
  const { name, names, forms } = route;
  const [hasName, isOld] = [[method, ...aliasesOf(record)].includes(name), isOlder(forms, record.input)];
  if (hasName && !isOld) return undefined;
  const aliases = hasName ? record.aliases : names.filter((one) => one !== method);
  return encodeSend({ ...record, aliases, input: isOld ? forms.seal(forms.open(record.input)) : record.input });
}

/** Whoever has changed the key meanwhile has written the newer value. */
const rewrite = ({ key, modRevision, lease }: KeyValue, value: Uint8Array): RequestOpInit => ({
  requestTxn: {
    compare: [when.modRevision(key, '=', modRevision)],
    success: [op.put(key, value, lease === 0n ? {} : { lease })],
  },
});

/** See `Service.convertAll`. */
export async function convertAll(access: GroupAccess, definition: Definition, options: CallOptions): Promise<number> {
  let [count, bytes, lane] = [0, 0, ''];
  const rewrites: RequestOpInit[] = [];
  const commit = async (): Promise<void> => {
    if (rewrites.length === 0) return;
    const { responses } = await commitOnce(access.connection, { success: rewrites.splice(0) }, options);
    count += responses.filter(({ responseTxn }) => responseTxn?.succeeded === true).length;
    bytes = 0;
  };
  try {
    for await (const item of itemsOf(access, { hasValues: true }, options)) {
      const value = item.kind === 'value' ? convertedValue(definition, item) : convertedWork(definition, item);
      if (value === undefined) continue;
      const size = 2 * item.kv.key.length + value.length;
      // A request within one lane needs only one partition.
      const isFull = rewrites.length === NESTED_PER_TXN_MAX || bytes + size > REQUEST_BYTES_MAX;
      if (isFull || lane !== item.keys.lane.lane) await commit();
      rewrites.push(rewrite(item.kv, value));
      [bytes, lane] = [bytes + size, item.keys.lane.lane];
    }
    await commit();
  } catch (error) {
    throw count === 0 ? error : afterEffect(error, `${count} keys were converted`);
  }
  return count;
}
