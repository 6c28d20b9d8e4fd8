// The comparisons and writes with which a commit ends one call, send or timer, and ensures that it does so once.

import { serviceErrors } from '../../../../errors/service.js';
import { keyOfName, nameOfText, textOfName } from '../../../base/bytes.js';
import { wallMs } from '../../../base/environment.js';
import type { Read } from '../../../stm/read-set.js';
import { utf8 } from '../../shared/reader.js';
import type { Answer, Call, StoredSource } from '../cell/call.js';
import { updated } from '../deploy/routes.js';
import { assume } from '../method/cached-reads.js';
import type { RunningCell } from '../method/run.js';
import { afterFailure } from '../stored/failures.js';
import { areOfOneInput, carriedHash, isOfOtherInput } from '../stored/input-hash.js';
import { encodeError, isCrashError, isFailure, withFields } from '../stored/results.js';
import { decodeSend, encodeNewSend, encodeSend, type SendKind, type SendRecord } from '../stored/sends.js';
import { stampOf } from '../stored/stamps.js';
import { nextTickMs } from '../stored/timer-times.js';
import { aliasResultsOf } from './conflicts.js';

/** A method may throw any value, also undefined. */
export const failed = (error: unknown): Answer => ({
  result: encodeError(error),
  error: error ?? new Error(String(error)),
});

/** What the store says about a request before it runs. */
export type Precedent =
  | { readonly kind: 'none' }
  /** Its ID has this result, which ends it too. */
  | { readonly kind: 'repeated'; readonly result: Uint8Array }
  /** Its ID has succeeded under another name of its method. */
  | { readonly kind: 'repeatedAsAlias'; readonly result: Uint8Array }
  /** Its ID is in use with another input. */
  | { readonly kind: 'idTaken'; readonly error: Error };

const NONE: Precedent = { kind: 'none' };
const NO_NAMES: readonly string[] = [];

export class Receipt {
  readonly json: Call['json'];
  readonly #cell: RunningCell;
  readonly #call: Call;
  /** The key that holds the request. A direct call also ends a stored one with the same ID. */
  readonly #name: string;
  readonly #stored: Read | undefined;
  readonly #inputHash: string | undefined;
  /** The `nameOf` the key of its result. A timer has none, and a send only with a chosen ID. */
  readonly #result: string | undefined;
  /** The same under the later names of a renamed method, which newer callers use. */
  readonly #aliasResults: readonly string[];

  /** `twin` is the stored call with the ID of a direct one. */
  constructor(cell: RunningCell, call: Call, twin: Call | undefined) {
    const { keys } = cell.memory;
    const source = (twin ?? call).source;
    this.json = call.json;
    this.#cell = cell;
    this.#call = call;
    this.#name = source.kind === 'direct' ? nameOfText(keys.calls + call.name) : source.name;
    this.#stored = source.kind === 'direct' ? undefined : source.entry;
    this.#inputHash = call.kind === 'timer' ? undefined : carriedHash(this.json);
    const hasResult = call.kind === 'call' || this.#inputHash !== undefined;
    this.#result = hasResult ? nameOfText(keys.result(call.method, call.id)) : undefined;
    this.#aliasResults =
      this.#inputHash === undefined ? NO_NAMES : aliasResultsOf(cell.lane, keys, call).map(nameOfText);
  }

  get hasResult(): boolean {
    return this.#result !== undefined;
  }

  /** Whether a key in the store holds the request, as far as the batch knows. */
  get isStored(): boolean {
    return this.#stored !== undefined && !this.#cell.writes.latest.has(this.#name);
  }

  get #marker(): string {
    return nameOfText(this.#cell.memory.keys.ids + this.#call.name);
  }

  /** Makes the commit compare the request, and what is stored for its ID. */
  expect(): Precedent {
    const { kind, source, earlier, name } = this.#call;
    const cell = this.#cell;
    const idTaken = (): Precedent => ({ kind: 'idTaken', error: serviceErrors.idReused(name, cell.memory.keys.cell) });
    if (!cell.reads.has(this.#name)) cell.reads.set(this.#name, this.#stored);
    if (this.#result === undefined) return NONE;
    const result = assume(cell, this.#result, earlier.result);
    if (result !== undefined && !isFailure(result)) {
      // A caller compares the hash itself. A sender cannot be told any more, so its send becomes a dead letter.
      return kind === 'send' && isOfOtherInput(result, this.#inputHash) ? idTaken() : { kind: 'repeated', result };
    }
    // After an error a call runs again, unless that error is from this commit and has replaced the stored call.
    if (result !== undefined && source.kind === 'call' && !this.isStored) return { kind: 'repeated', result };
    for (const [i, aliasResult] of this.#aliasResults.entries()) {
      const other = assume(cell, aliasResult, earlier.aliasResults?.[i]);
      if (other !== undefined && !isFailure(other))
        return isOfOtherInput(other, this.#inputHash) ? idTaken() : { kind: 'repeatedAsAlias', result: other };
    }
    if (kind !== 'call' || this.#inputHash === undefined) return NONE;
    // The call's success would end a send with its ID.
    const marker = assume(cell, this.#marker, earlier.marker);
    return marker !== undefined && !areOfOneInput(utf8(marker), this.#inputHash) ? idTaken() : NONE;
  }

  /** Adds the writes that store `answer`, and returns it as it is stored. `lease` is that of the result, if it has one. */
  record(answer: Answer, precedent: Precedent, lease: bigint): Answer {
    const { kind, source } = this.#call;
    if (kind !== 'call' && source.kind !== 'direct' && answer.error !== undefined)
      return this.#recordFailure(kind, source, answer, precedent);
    // The method of a timer may have set it again.
    if (this.isStored) this.#write(this.#name, kind === 'timer' ? this.#nextTick() : undefined);
    if (this.#result === undefined) return answer;
    if (kind === 'send') this.#write(this.#marker, undefined);
    const inputHash = this.#inputHash;
    if (precedent.kind === 'repeated') return answer;
    const result =
      inputHash && precedent.kind !== 'repeatedAsAlias' ? withFields(answer.result, { inputHash }) : answer.result;
    this.#write(this.#result, result, lease);
    if (precedent.kind === 'none' && answer.error === undefined)
      for (const name of this.#aliasResults) this.#write(name, result, lease);
    return answer;
  }

  /** All ticks that have passed count as the one that has just run. */
  #nextTickMs({ repeat, dueMs = 0 }: SendRecord): number | undefined {
    return repeat && nextTickMs(repeat, Math.max(dueMs, wallMs(this.#cell.lane.serving.connection.environment)));
  }

  /** The value of a timer after a success, if it repeats. */
  #nextTick(): Uint8Array | undefined {
    const { failures: _failures, error: _error, made: _made, ...record } = decodeSend('timer', this.json);
    const dueMs = this.#nextTickMs(record);
    if (dueMs === undefined) return undefined;
    const { routes } = this.#cell.lane.serving;
    try {
      return encodeNewSend({ ...(updated(routes, this.#call.method, record) ?? record), dueMs });
    } catch {
      // The timer must go on. `convertAll` reports why its conversion fails.
      return encodeSend({ ...record, dueMs });
    }
  }

  /** A send becomes a retry, and a retry or a timer is rewritten. After the last attempt, each becomes a dead letter. */
  #recordFailure(kind: SendKind, { entry }: StoredSource, answer: Answer, precedent: Precedent): Answer {
    const { lane, memory } = this.#cell;
    const { name, id, arrival } = this.#call;
    const record = decodeSend(kind, this.json);
    const mayRetry = precedent.kind === 'none' && record.malformed === undefined && !isCrashError(answer.error);
    const revision = kind === 'send' ? arrival.revision : entry.modRevision;
    const made = record.made ?? stampOf(revision, record.order ?? lane.serving.nextOrder(), '');
    const { connection, retryPolicy } = lane.serving;
    const next = afterFailure(connection.environment, { ...record, made }, answer.error, mayRetry, retryPolicy);
    // A timer that repeats goes on at its next tick, with all its attempts.
    const tickMs = mayRetry && kind === 'timer' ? this.#nextTickMs(record) : undefined;
    const dueMs = tickMs === undefined ? next.dueMs : Math.min(tickMs, next.dueMs ?? tickMs);
    const isDeadLetter = dueMs === undefined;
    const live = kind === 'timer' ? textOfName(this.#name) : memory.keys.retries + name;
    const dead = `${memory.keys.dead}${kind === 'timer' ? `timers/${id}` : `sends/${name}`}`;
    this.#write(this.#name, undefined);
    this.#write(
      nameOfText(isDeadLetter ? dead : live),
      encodeSend({ ...next, dueMs, ...(dueMs !== undefined && dueMs === tickMs && { failures: 0 }) }),
    );
    return { ...answer, isDeadLetter };
  }

  #write(name: string, value: Uint8Array | undefined, lease = 0n): void {
    this.#cell.writes.set(name, { key: keyOfName(name), value, lease });
  }
}
