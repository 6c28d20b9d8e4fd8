// A call of 0.6.0 is copied to its lane, because its caller still waits at the old keys, and may withdraw it there. [compat:data]
//
// Invariant: the copy takes effect only in a commit that deletes the original, and stores the result at the old key too. So the old caller
// gets the true outcome, and an old sender finds a success only if there was one.

import type { KeyValue } from '../../../../../proto/gen/kv.js';
import { nameOfText, toBytes } from '../../../base/bytes.js';
import type { Call } from '../cell/call.js';
import type { Precedent } from '../commit/receipt.js';
import type { RunningCell } from '../method/run.js';
import { objectOf } from '../stored/results.js';

const START_OF_COPY = '{"originalRevision":';

/** A value that is no JSON object stays as it is, and never runs. */
export function copyOf({ value, modRevision }: KeyValue): Uint8Array {
  const request = objectOf<object>(value);
  return request === undefined ? value : Buffer.from(JSON.stringify({ originalRevision: modRevision, ...request }));
}

export const isCopy = (call: Call): boolean =>
  call.source.kind === 'call' && call.source.entry.startsWith(START_OF_COPY);

/** It ends a copy whose original no longer waits, and stores no result. */
export const WITHDRAWN: Precedent = { kind: 'repeated', result: Buffer.from('{"error":{},"withdrawn":true}') };

/** Adds the writes that end the original of a call with `result`. */
export type EndOriginal = (result: Uint8Array, lease: bigint) => void;

/** Makes the commit compare the original of `copy`. Resolves to undefined if that no longer waits. */
export async function readOriginal(
  { lane, memory, reads, writes }: RunningCell,
  copy: Call,
): Promise<EndOriginal | undefined> {
  const { kv, layout } = lane.serving;
  const { cell } = memory.keys;
  const [callKey, resultKey] = [
    `${layout.owner(cell)}/calls/${copy.name}`,
    `${layout.prefix(cell)}results/${copy.name}`,
  ];
  const original = await kv.get(callKey, { signal: lane.watch.signal });
  // A later call with the same ID may have another input, and gets a copy of its own.
  if (original?.modRevision !== objectOf<{ originalRevision?: unknown }>(copy.json)?.originalRevision) return undefined;
  reads.set(nameOfText(callKey), original);
  return (result, lease) => {
    writes.set(nameOfText(callKey), { key: toBytes(callKey, 'key'), value: undefined, lease: 0n });
    writes.set(nameOfText(resultKey), { key: toBytes(resultKey, 'key'), value: result, lease });
  };
}
