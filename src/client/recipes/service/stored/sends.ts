// The stored form of sends and timers. A timer is a send with a name and a due time.

import { serviceErrors } from '../../../../errors/service.js';
import { keySegment } from '../../../base/arguments.js';
import { storable } from '../../../base/storable.js';
import type { TraceFields } from '../../../connection/trace-parent.js';
import type { Write } from '../../../stm/write-set.js';
import { splitName } from './keys.js';
import { objectOf } from './results.js';
import type { TimerRepeat } from './timer-times.js';

const MALFORMED_BYTES_MAX = 300;
/** A record must still fit in a request, by default of 1.5 MiB, when a failure has enlarged it. */
const SEND_MIB_MAX = 1;

export type SendKind = 'send' | 'timer';

/** The value of a send, a retry, a timer or a dead letter. */
export interface SendRecord extends TraceFields {
  readonly input?: unknown;
  /** Only a timer has it. The method of a send is part of its key. */
  readonly method?: string | undefined;
  /** The later names of a renamed method. */
  readonly aliases?: readonly string[] | undefined;
  readonly repeat?: TimerRepeat | undefined;
  /** For a timer, the `traceparent` of the run that has set it. */
  readonly link?: string | undefined;
  /** Orders the timers and retries that have one due time and one revision. */
  readonly order?: number | undefined;
  /** The program has chosen the ID of the send, so it stores a result like a call. See input-hash.ts. */
  readonly inputHash?: string | undefined;
  /** A timer or a retry does not run before this time, in milliseconds since 1970. */
  readonly dueMs?: number | undefined;
  /** The number of failed attempts, and the error of the last one. */
  readonly failures?: number | undefined;
  readonly error?: string | undefined;
  /** The first failure sets it, because failures move the record. It sorts dead letters in the order in which they were made. */
  readonly made?: string | undefined;
  /** The start of a stored value that is no record. Such a send never runs. */
  readonly malformed?: string | undefined;
}

/** The put of a timer may name its due time, which saves parsing its value. */
export interface TimedWrite extends Write {
  readonly dueMs?: number;
}

/** Throws TypeError if JSON cannot hold the input, and RESOURCE_EXHAUSTED if it is too large. */
export function encodeNewSend(record: SendRecord): Uint8Array {
  const value = encodeSend({ ...record, input: storable('input', record.input) });
  if (value.length > SEND_MIB_MAX * 2 ** 20) throw serviceErrors.sendTooLarge(SEND_MIB_MAX);
  return value;
}

/** For a record whose input has been checked, or comes from the store. */
export const encodeSend = (record: SendRecord): Uint8Array => Buffer.from(JSON.stringify(record));

const isOptionalNumber = (value: unknown): boolean => value === undefined || Number.isFinite(value);

/** Any value is accepted. */
export function decodeSend(kind: SendKind, value: Uint8Array | string): SendRecord {
  const record = objectOf<SendRecord>(value);
  const isValid =
    record !== undefined &&
    isOptionalNumber(record.order) &&
    isOptionalNumber(record.dueMs) &&
    isOptionalNumber(record.failures) &&
    (kind === 'send' || record.malformed !== undefined || keySegment.accepts(record.method));
  return isValid ? record : { malformed: Buffer.from(value).toString('utf8', 0, MALFORMED_BYTES_MAX) };
}

/** Parses the part of a waiting send's key after its cell: `STAMP/METHOD[/ID]`. Without a chosen ID, the stamp is the ID. */
export function parseSendKey(rest: string): { stamp: string; method: string; id: string } {
  const [stamp, name] = splitName(rest);
  const [method, id] = splitName(name);
  return { stamp, method, id: id || stamp };
}
