// Idempotency records as AnswerTable holds them in memory: a namespace for each user, its callers, and their stored responses.

import { crc32 } from 'node:zlib';
import type { Answer, WriteId } from '../../../proto/gen/answers.js';
import { EMPTY } from '../../../proto/wire.js';
import { toName } from '../../bytes.js';
import { CommandKind } from '../types.js';
import { otherFormOf } from './retried-deletion.js';

/** The additional fields are in memory only. They decide what a key move copies, and never what a command does. */
export interface Kept extends Answer {
  /** Of the log entry that kept it; after a restart, of its caller's newest one. */
  readonly index: number;
  /** The version of a key move that need not copy it; 0: none. */
  readonly exemptFrom: number;
}

/** Invariant: `bytes` and `answers` follow from the stored records alone, so replicas agree on them whenever they started. */
export interface Namespace {
  /** SHARED, or a user's name. */
  readonly owner: string;
  /** Follows a caller's name in the key of its record. */
  readonly suffix: string;
  readonly callers: Map<string, Caller>;
  bytes: number;
  answers: number;
}

export const SHARED = '';
/** No idempotency key contains it. */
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
  /** Empty: users did not count, or members that do not tell have written this. */
  user: string;
  settled: number;
  /** Log entry of its newest write. */
  index: number;
  /** In memory only: the newest log entry whose `settled` a key move has to copy. */
  settledIndex: number;
  readonly answers: Map<number, Kept>;
  /** Of the answers none has a lower number. */
  first: number;
}

/** Stands for all settled writes of a caller. Nobody is given it: a retry of a settled write is rejected first. */
export const settledRecord = (number: number): Answer => ({
  number,
  fingerprint: 0,
  kind: CommandKind.put,
  revision: 0,
  response: EMPTY,
  copied: 0,
  responseDropped: false,
});

export const keptOf = (answer: Answer, index: number, exemptFrom: number): Kept => {
  const { number, fingerprint, kind, revision, response, copied, responseDropped } = answer;
  return { number, fingerprint, kind, revision, response, copied, responseDropped, index, exemptFrom };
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

/** Undefined: `answer` belongs to another request. */
export function answerTo(answer: Answer, kind: CommandKind, request: Uint8Array): Answer | undefined {
  const fingerprint = answer.responseDropped ? inverted(answer.fingerprint) : answer.fingerprint;
  if (fingerprint === fingerprintOf(kind, request)) return answer;
  const other = otherFormOf(kind, request);
  return other !== undefined && fingerprint === fingerprintOf(other.kind, other.request)
    ? other.translate(answer)
    : undefined;
}

/** Where one of the two is empty, they may be one user's. */
export const belongsToOther = ({ user }: Pick<WriteId, 'user'>, id: WriteId): boolean =>
  user !== '' && id.user !== '' && user !== id.user;

export const fingerprintOf = (kind: number, request: Uint8Array): number => crc32(request, kind);

/** Whether `settled` drops a record that the move of this version may not have copied yet. */
export function settlesUnexempt({ answers, first }: Caller, settled: number, version: number): boolean {
  const isUnexempt = (number: number): boolean => (answers.get(number)?.exemptFrom ?? version) !== version;
  if (settled - first >= answers.size) return [...answers.keys()].some((n) => n <= settled && isUnexempt(n));
  for (let number = first; number <= settled; number++) if (isUnexempt(number)) return true;
  return false;
}
