// Finds the keys that 0.5.0 and 0.6.0 have stored for a service. [compat:data]
//   GROUP/CELL/owner                   the ownership of the cell
//   GROUP/CELL/owner/attempts          how often owners have started the calls that they inherited
//   GROUP/CELL/owner/calls/METHOD/ID   a waiting call
//   GROUP/CELL/owner/sends/METHOD/ID   a send, also one that has failed
//   GROUP/CELL/owner/state/NAME/ID     a value of `state`
//   GROUP/CELL/owner/timers/NAME       a timer, also one that has failed
//   GROUP/CELL/results/METHOD/ID       the result of a call
//   GROUP/CELL/stored/NAME/ID          a value of `stored`
// Any other key under GROUP/CELL/ is the program's own.

import { isUtf8 } from 'node:buffer';
import type { KeyValue } from '../../../../../proto/gen/kv.js';
import type { RangeResponse } from '../../../../../proto/gen/rpc.js';
import { FROM_KEY, nameOf, prefixEnd } from '../../../base/bytes.js';
import { op } from '../../../kv/txn.js';
import type { GroupAccess } from '../../ownership/context.js';
import { LANES } from '../../ownership/lanes.js';
import { GROUP_SEGMENT } from '../../ownership/layout.js';
import { utf8 } from '../../shared/reader.js';

const PAGE_KEYS = 2_000;
/** The first pages of all ranges share a request. */
const FIRST_PAGE_KEYS = 100;

/** What follows GROUP/CELL/ in each kind of key, up to its `name`. */
const PATHS = {
  owner: /^owner$/,
  attempts: /^owner\/attempts$/,
  call: /^owner\/calls\/(?=.)/s,
  send: /^owner\/sends\/(?=.)/s,
  state: /^owner\/state\/(?=[^/]+\/)/,
  timer: /^owner\/timers\/(?=.)/s,
  result: /^results\/(?=[^/]+\/.)/s,
  stored: /^stored\/(?=[^/]+\/.)/s,
} as const;

export type OldKind = keyof typeof PATHS;

const KINDS = Object.keys(PATHS) as OldKind[];

/** A key as it was listed. The strings of its bytes are those of `nameOf`. */
export interface OldKey {
  readonly key: string;
  readonly cell: string;
  readonly kind: OldKind;
  /** The bytes of `METHOD/ID`, of `NAME/ID`, or of a timer's name. */
  readonly name: string;
  readonly createRevision: number;
  readonly modRevision: number;
}

/** Whether the key belongs to a collection. */
export const isValue = ({ kind }: OldKey): boolean => kind === 'state' || kind === 'stored';

/** The segment after GROUP/, unless it is the last one or no text. */
function segmentOf(groupBytes: number, key: Uint8Array): string | undefined {
  const end = key.indexOf('/'.charCodeAt(0), groupBytes);
  const segment = key.subarray(groupBytes, end);
  return end > groupBytes && isUtf8(segment) ? utf8(segment) : undefined;
}

function parse(groupBytes: number, { key, createRevision, modRevision }: KeyValue): OldKey | undefined {
  const cell = segmentOf(groupBytes, key);
  if (cell === undefined) return undefined;
  const whole = nameOf(key);
  const rest = whole.slice(whole.indexOf('/', groupBytes) + 1);
  const kind = KINDS.find((one) => PATHS[one].test(rest));
  return kind && { key: whole, cell, kind, name: rest.replace(PATHS[kind], ''), createRevision, modRevision };
}

/** Sends a request, perhaps more than once. */
export type Send = <T>(request: (options: { readonly signal?: AbortSignal }) => Promise<T>) => Promise<T>;

type Range = readonly [from: Uint8Array, end: Uint8Array];

/**
 * Yields the old keys in `ranges`, in pages that may be empty. It reads no values, and each page at the latest revision, so a
 * compaction does not end it.
 */
async function* oldKeysIn({ kv, layout }: GroupAccess, ranges: readonly Range[], send: Send): AsyncGenerator<OldKey[]> {
  const groupBytes = Buffer.byteLength(`${layout.name}/`);
  const read = async (some: readonly Range[], limit: number): Promise<(RangeResponse | undefined)[]> => {
    const txn = kv.txn().do(...some.map(([from, end]) => op.range(from, end, { keysOnly: true, limit })));
    const { responses } = await send((options) => txn.commit(options));
    return responses.map(({ responseRange }) => responseRange);
  };
  const firstPages = await read(ranges, FIRST_PAGE_KEYS);
  for (const [i, [, end]] of ranges.entries()) {
    for (let page = firstPages[i]; page !== undefined;) {
      yield page.kvs.flatMap((one) => parse(groupBytes, one) ?? []);
      const last = page.more ? page.kvs.at(-1)?.key : undefined;
      [page] = last === undefined ? [] : await read([[Buffer.concat([last, FROM_KEY]), end]], PAGE_KEYS);
    }
  }
}

/** Each of the `prefixes` must lie within a cell. */
export function oldKeysUnder(access: GroupAccess, prefixes: readonly string[], send: Send): AsyncGenerator<OldKey[]> {
  const ranges = prefixes.map((prefix): Range => [Buffer.from(prefix), prefixEnd(prefix)]);
  return oldKeysIn(access, ranges, send);
}

/** It reads only the 66 gaps around the group's own keys and the lanes, so its cost does not depend on the new keys. */
export function oldKeysOfGroup(access: GroupAccess, send: Send): AsyncGenerator<OldKey[]> {
  const { layout } = access;
  const gaps: Range[] = [];
  let from: Uint8Array = Buffer.from(`${layout.name}/`);
  for (const segment of [GROUP_SEGMENT, ...LANES]) {
    gaps.push([from, Buffer.from(layout.prefix(segment))]);
    from = prefixEnd(layout.prefix(segment));
  }
  return oldKeysIn(access, [...gaps, [from, prefixEnd(`${layout.name}/`)]], send);
}

export async function hasOldKeys(access: GroupAccess, send: Send): Promise<boolean> {
  for await (const page of oldKeysOfGroup(access, send)) if (page.length > 0) return true;
  return false;
}
