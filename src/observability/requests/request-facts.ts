// Describes a finished request for the slow-request log and for traces. Only key ranges are taken from the request, so
// values, passwords and tokens cannot appear in either.

import { isUtf8 } from 'node:buffer';
import { EMPTY } from '../../../proto/wire.js';
import { asBuffer } from '../../bytes.js';
import type { LogTimeline } from '../../multiraft/timing/log-timeline.js';
import type { NodeId } from '../../raft/raft-types.js';
import type { CallRecord } from '../../rpc/call-record.js';
import type { MethodInfo } from '../../server/method-info.js';
import { escapeControlCharacters } from '../../terminal-text.js';
import { type Breakdown, breakdownOf } from './stages.js';

/** Longer keys are truncated. */
export const KEY_BYTES_MAX = 256;

/** What the stage times need of a Raft group. */
export interface TimedGroup {
  readonly isHere: boolean;
  readonly leadership: { readonly leader: NodeId };
  readonly timing: { readonly timeline: LogTimeline };
}

export type GroupOf = (id: number) => TimedGroup | undefined;

/** RangeStream is the only stream that has a record. */
export const isRead = ({ request }: CallRecord, method: MethodInfo<unknown>): boolean =>
  (method.isBulk || method.isStream) && request !== undefined && !method.isWrite(request);

export function stagesOf(call: CallRecord, method: MethodInfo<unknown>, groupOf: GroupOf): Breakdown {
  return breakdownOf(call, isRead(call, method), (id) => {
    const group = groupOf(id);
    return group?.isHere === true ? group.timing.timeline : undefined;
  });
}

/** Returns copies of the bounds of the request's first key range, and the number of its ranges. */
export function keysOf(
  { request }: CallRecord,
  method: MethodInfo<unknown>,
): { readonly key: Uint8Array; readonly rangeEnd: Uint8Array; readonly ranges: number } {
  const ranges = request === undefined ? [] : method.keys(request);
  const { key = EMPTY, rangeEnd = EMPTY } = ranges[0] ?? {};
  const copy = (bytes: Uint8Array): Uint8Array => new Uint8Array(bytes.subarray(0, KEY_BYTES_MAX));
  return { key: copy(key), rangeEnd: copy(rangeEnd), ranges: ranges.length };
}

/** Returns a key as text that is safe on a terminal. If it is not UTF-8, bytes outside ASCII become `\xNN`. */
export function keyText(key: Uint8Array): string {
  const bytes = asBuffer(key);
  if (isUtf8(bytes)) return escapeControlCharacters(bytes.toString());
  return bytes
    .toString('latin1')
    .replace(/[^ -~]/g, (byte) => `\\x${byte.charCodeAt(0).toString(16).padStart(2, '0')}`);
}
