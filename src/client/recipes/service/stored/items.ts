// Lists what the cells of a service have stored. Each page is read at the latest revision, so a listing outlasts a compaction.

import type { KeyValue } from '../../../../../proto/gen/kv.js';
import { prefixRange } from '../../../base/bytes.js';
import type { CallOptions } from '../../../connection/options.js';
import { PAGE_KEYS_DEFAULT, readPages } from '../../../kv/paged-range.js';
import { op } from '../../../kv/txn.js';
import { type GroupAccess, resourceId } from '../../ownership/context.js';
import { LANES } from '../../ownership/lanes.js';
import { textAfter } from '../../shared/reader.js';
import type { Place } from '../definition.js';
import { CellKeys, type LaneKeys, laneKeysOf, splitName } from './keys.js';
import { decodeSend, parseSendKey, type SendKind, type SendRecord } from './sends.js';

/** The folders of a lane whose next segment is a cell, in the order in which failures move a send. */
const FOLDERS = ['calls', 'sends', 'cells', 'dead', 'stored'] as const;

export type Folder = (typeof FOLDERS)[number];

export interface StoredValue {
  readonly kind: 'value';
  readonly keys: CellKeys;
  readonly place: Place;
  readonly collection: string;
  readonly id: string;
  readonly kv: KeyValue;
}

/** A send or a timer. */
export interface StoredWork {
  readonly kind: SendKind;
  readonly keys: CellKeys;
  /** A send is `queued` until its first attempt. */
  readonly state: 'queued' | 'scheduled' | 'dead';
  /** `METHOD/ID` for a send, and the name of a timer. */
  readonly name: string;
  /** `sends/METHOD/ID` or `timers/NAME`. */
  readonly id: string;
  /** The name under which it is stored. */
  readonly method: string;
  readonly kv: KeyValue;
  readonly record: SendRecord;
}

export function workOf(
  kind: SendKind,
  keys: CellKeys,
  state: StoredWork['state'],
  rest: string,
  kv: KeyValue,
): StoredWork {
  const record = decodeSend(kind, kv.value);
  const queued = state === 'queued' ? parseSendKey(rest) : undefined;
  const name = queued === undefined ? rest : `${queued.method}/${queued.id}`;
  const timerMethod = typeof record.method === 'string' ? record.method : '';
  const method = kind === 'send' ? splitName(name)[0] : timerMethod;
  return { kind, keys, state, name, id: `${kind}s/${name}`, method, kv, record };
}

/** The key without an ID only marks deletions. */
function storedValueOf(keys: CellKeys, place: Place, rest: string, kv: KeyValue): StoredValue | undefined {
  const [collection, id] = splitName(rest);
  return id === '' ? undefined : { kind: 'value', keys, place, collection, id, kv };
}

function itemOf(lane: LaneKeys, folder: Folder, kv: KeyValue): StoredValue | StoredWork | undefined {
  const [cell, path] = splitName(textAfter(lane[folder], kv.key));
  const keys = new CellKeys(lane, cell);
  if (folder === 'sends') return workOf('send', keys, 'queued', path, kv);
  if (folder === 'stored') return storedValueOf(keys, 'stored', path, kv);
  const [part, rest] = splitName(path);
  if (part === 'state') return storedValueOf(keys, 'state', rest, kv);
  if (rest === '') return undefined;
  return workOf(part === 'timers' ? 'timer' : 'send', keys, folder === 'dead' ? 'dead' : 'scheduled', rest, kv);
}

/** The lanes in which the folder has keys. It takes one request. */
async function lanesWith({ kv, layout }: GroupAccess, folder: Folder, options: CallOptions): Promise<LaneKeys[]> {
  const lanes = LANES.map((lane) => laneKeysOf(layout, lane));
  const { responses } = await kv
    .txn()
    .do(...lanes.map((lane) => op.prefix(lane[folder], { keysOnly: true, limit: 1 })))
    .commit(options);
  return lanes.filter((_, i) => (responses[i]?.responseRange?.kvs.length ?? 0) > 0);
}

/** Lists all sends and timers, and the values too if it `hasValues`. A send that fails meanwhile may appear twice. */
export async function* itemsOf(
  access: GroupAccess,
  { hasValues }: { readonly hasValues: boolean },
  options: CallOptions,
): AsyncGenerator<StoredValue | StoredWork> {
  for (const folder of FOLDERS) {
    if (folder === 'calls' || (folder === 'stored' && !hasValues)) continue;
    for (const lane of await lanesWith(access, folder, options)) {
      const { key, rangeEnd } = prefixRange(lane[folder]);
      const pages = readPages({ key, limit: PAGE_KEYS_DEFAULT, revision: 0 }, ({ key: from, limit }) =>
        access.kv.range(from, rangeEnd, { ...options, limit }),
      );
      for await (const { kvs } of pages)
        for (const kv of kvs) {
          const item = itemOf(lane, folder, kv);
          if (item !== undefined && (hasValues || item.kind !== 'value')) yield item;
        }
    }
  }
}

/** These keys may outlast all that a cell has. */
const BOOKKEEPING = /^(attempts|wake|state\/([^/]+\/)?)$/;

/** It reads only keys, and skips the rest of the cell with which a page ends. */
async function addCells(
  { kv }: GroupAccess,
  prefix: string,
  hasBookkeeping: boolean,
  cells: Set<string>,
  options: CallOptions,
) {
  const { key, rangeEnd } = prefixRange(prefix);
  for (let from: Uint8Array | undefined = key; from !== undefined;) {
    const { kvs, more } = await kv.range(from, rangeEnd, { ...options, keysOnly: true, limit: PAGE_KEYS_DEFAULT });
    const found: [string, string][] = kvs.map((one) => splitName(textAfter(prefix, one.key)));
    for (const [cell, path] of found) if (!hasBookkeeping || !BOOKKEEPING.test(path)) cells.add(cell);
    const [lastKey, [last = ''] = []] = [kvs.at(-1)?.key, found.at(-1)];
    if (!more || lastKey === undefined) return;
    const next: Buffer = Buffer.concat([lastKey, Buffer.of(0)]);
    const afterCell = prefixRange(`${prefix}${last}/`).rangeEnd;
    from = cells.has(last) && next.compare(afterCell) < 0 ? afterCell : next;
  }
}

/** Lists the cells that have keys in one of the folders, one lane after the other. */
export async function* cellsOf(
  access: GroupAccess,
  options: CallOptions,
  folders: readonly Folder[] = FOLDERS,
): AsyncGenerator<string> {
  const used = new Map<Folder, readonly LaneKeys[]>();
  for (const folder of folders) used.set(folder, await lanesWith(access, folder, options));
  for (const lane of LANES.map((one) => laneKeysOf(access.layout, one))) {
    const cells = new Set<string>();
    // A call or a send may create the state of its cell, and end, during the listing.
    const isUsed = used.values().some((lanes) => lanes.includes(lane));
    for (const folder of isUsed ? folders : [])
      await addCells(access, lane[folder], folder === 'cells', cells, options);
    yield* [...cells].filter(resourceId.accepts).sort();
  }
}
