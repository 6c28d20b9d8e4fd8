// The transactions that create, update and delete a candidate's key. Each is conditional, so that one candidacy cannot
// change the key of another.

import type { KeyValue } from '../../proto/gen/kv.js';
import {
  type CompareInit,
  CompareResult,
  CompareTarget,
  type RequestOpInit,
  type TxnRequestInit,
  type TxnResponse,
} from '../../proto/gen/rpc.js';

/** A condition on a key's create revision or mod revision. */
type State = Pick<CompareInit, 'target' | 'createRevision' | 'modRevision'>;

/** The key has this create revision. 0 means that the key does not exist. */
export const createdAt = (createRevision: number): State => ({ target: CompareTarget.CREATE, createRevision });
/** The key was last written at this revision. */
export const writtenAt = (modRevision: number): State => ({ target: CompareTarget.MOD, modRevision });

/** A transaction that runs `then` if `key` matches `state`, and otherwise reads the key. */
const ifIs = (key: Uint8Array, state: State, then: RequestOpInit): TxnRequestInit => ({
  compare: [{ key, result: CompareResult.EQUAL, ...state }],
  success: [then],
  failure: [{ requestRange: { key } }],
});

/** Creates the candidate key unless it already exists. */
export const enter = (key: Uint8Array, value: Uint8Array, lease: bigint): TxnRequestInit => write(key, 0, value, lease);

/** Writes the candidate key, with a new or unchanged value, if its create revision is `token`. */
export const write = (key: Uint8Array, token: number, value: Uint8Array, lease: bigint): TxnRequestInit =>
  ifIs(key, createdAt(token), { requestPut: { key, value, lease } });

export const leave = (key: Uint8Array, state: State): TxnRequestInit =>
  ifIs(key, state, { requestDeleteRange: { key } });

/**
 * The key-value that the transaction found when its condition failed. Undefined if it succeeded or the key does not
 * exist.
 */
export const foundBy = ({ succeeded, responses }: TxnResponse): KeyValue | undefined =>
  succeeded ? undefined : responses[0]?.responseRange?.kvs[0];
