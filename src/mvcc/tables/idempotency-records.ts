// The in-memory form of idempotency records in `IdempotencyTable`: a namespace for each user, its callers, and their stored
// responses.

import type { Answer, WriteId } from '../../../proto/gen/answers.js';
import { EMPTY } from '../../../proto/wire.js';
import { toName } from '../../bytes.js';
import { crc32 } from '../../checksum.js';
import { CommandKind } from '../state-machine-types.js';
import { otherFormOf } from './retried-deletion.js';

/**
 * An idempotency record with additional in-memory fields. They decide what a key move copies, and never affect a
 * command's outcome.
 */
export interface Kept extends Answer {
  /** Index of the log entry that stored the record. After a restart, the index of its caller's newest write. */
  readonly index: number;
  /** The routing version of a key move that need not copy this record; 0 if there is none. */
  readonly exemptFrom: number;
}

/**
 * Invariant: `bytes` and `answers` are derived only from the stored records, so replicas agree on them regardless of
 * restarts.
 */
export interface Namespace {
  /** SHARED, or a user's name. */
  readonly owner: string;
  /** Appended to a caller's name to form its record key. */
  readonly suffix: string;
  readonly callers: Map<string, Caller>;
  bytes: number;
  answers: number;
}

export const SHARED = '';
/** Separates the caller's name from the owner in a record key. No idempotency key contains it. */
export const SEPARATOR = '\0';

export const newNamespace = (owner: string): Namespace => ({
  owner,
  suffix: owner === SHARED ? '' : `${SEPARATOR}${toName(Buffer.from(owner))}`,
  callers: new Map(),
  bytes: 0,
  answers: 0,
});

export const recordNameOf = ({ name, namespace }: Caller): string => name + namespace.suffix;

export const ownerOf = ({ user, isolated }: WriteId): string => (isolated ? user : SHARED);

export interface Caller {
  readonly name: string;
  readonly namespace: Namespace;
  /**
   * The user who owns the records. Empty if authentication was disabled, or a release before 0.1.0 that names no user
   * logged the writes. [compat:data]
   */
  user: string;
  settled: number;
  /** Log index of the caller's newest write. */
  index: number;
  /**
   * In memory only: the index of the newest log entry whose `settled` (the highest write number that the caller will
   * not retry) a key move has to copy.
   */
  settledIndex: number;
  readonly answers: Map<number, Kept>;
  /** A lower bound for the write numbers in `answers`. */
  first: number;
}

/**
 * A placeholder record that stands for all settled writes of a caller, those that it will not retry. It is never
 * returned, because a late duplicate of a settled write is rejected first.
 */
export const settledRecord = (number: number): Answer => ({
  number,
  fingerprint: 0,
  kind: CommandKind.put,
  revision: 0,
  response: EMPTY,
  copied: 0,
  responseDropped: false,
});

export const toStoredRecord = (answer: Answer, index: number, exemptFrom: number): Kept => {
  const { number, fingerprint, kind, revision, response, copied, responseDropped, bytesInPartition } = answer;
  return {
    number,
    fingerprint,
    kind,
    revision,
    response,
    copied,
    responseDropped,
    bytesInPartition,
    index,
    exemptFrom,
  };
};

const inverted = (fingerprint: number): number => ~fingerprint >>> 0;

export const withoutResponse = (answer: Answer): Answer => ({
  ...answer,
  fingerprint: inverted(answer.fingerprint),
  response: EMPTY,
  responseDropped: true,
});

/** The ID under which another partition stores a copy of one of the caller's records. */
export const idIn = ({ name, user, namespace }: Caller, number: number, settled: number): WriteId => ({
  name,
  number,
  settled,
  user,
  isolated: namespace.owner !== SHARED,
});

/** Returns `answer` in the form that this request expects; undefined if it belongs to a different request. */
export function recordForRequest(answer: Answer, kind: CommandKind, request: Uint8Array): Answer | undefined {
  const fingerprint = answer.responseDropped ? inverted(answer.fingerprint) : answer.fingerprint;
  if (fingerprint === fingerprintOf(kind, request)) return answer;
  const other = otherFormOf(kind, request);
  return other !== undefined && fingerprint === fingerprintOf(other.kind, other.request)
    ? other.translate(answer)
    : undefined;
}

/**
 * Whether the records belong to a user other than that of `id`. If either name is empty, the two may be the same user.
 */
export const belongsToOther = ({ user }: Pick<WriteId, 'user'>, id: WriteId): boolean =>
  user !== '' && id.user !== '' && user !== id.user;

export const fingerprintOf = (kind: number, request: Uint8Array): number => crc32(request, kind);

/**
 * Whether dropping the caller's records up to write number `settled` removes one that the key move of this routing
 * version has to copy, and may not have copied yet.
 */
export function settlesUnexempt({ answers, first }: Caller, settled: number, version: number): boolean {
  const isUnexempt = (number: number): boolean => (answers.get(number)?.exemptFrom ?? version) !== version;
  if (settled - first >= answers.size) return [...answers.keys()].some((n) => n <= settled && isUnexempt(n));
  for (let number = first; number <= settled; number++) if (isUnexempt(number)) return true;
  return false;
}
