// What a client can do with sagas without knowing their steps: read them, wait for them, retry and forget them.

import { type RequestOpInit, SpaceReserve } from '../../../../proto/gen/rpc.js';
import { queueErrors } from '../../../errors/queue-errors.js';
import { check, checkOptions, nonEmptyText, oneOf, protective } from '../../base/arguments.js';
import { within } from '../../base/cancellation.js';
import { persistently } from '../../base/timing.js';
import { type CallOptions, callOptions } from '../../connection/options.js';
import { op, when } from '../../kv/txn.js';
import { firstEvent } from '../../watch/watcher.js';
import { createOps } from '../queue/layout.js';
import { readerOf } from '../shared/connection-reader.js';
import { recordOf, type Space } from '../shared/space.js';
import { isActive, type Progress, RECORDS, type SagaState, type SagaStatus, STUCK, statusOf } from './progress.js';
import { forgetOverdueOp } from './running-calls.js';
import { tombstoneOp } from './runs.js';
import { readSagas, type SagaSummary } from './status.js';

export function recordKey(space: Space, id: string): Uint8Array {
  check('id', id, nonEmptyText);
  return space.key(RECORDS, id);
}

/** Stores `progress` with a new job. The job has no limit of its own, because the runner limits the attempts of each step. */
export async function runOps<Input>(
  space: Space,
  id: string,
  progress: Omit<Progress<Input>, 'job'>,
  options: CallOptions,
): Promise<RequestOpInit[]> {
  const job = await space.newId(options);
  const put = op.put(recordKey(space, id), JSON.stringify({ ...progress, job }));
  return [put, ...createOps(space, job, JSON.stringify(id), Number.MAX_SAFE_INTEGER)];
}

/** The stored sagas of one name. */
export class SagaRecords<Input = unknown> {
  readonly #space: Space;

  /** @internal */
  constructor(space: Space) {
    this.#space = space;
  }

  /** Resolves to undefined if there is no such saga. */
  async status(id: string, options: CallOptions = {}): Promise<SagaStatus<Input> | undefined> {
    checkOptions(options, callOptions);
    const kv = await this.#space.kv.get(recordKey(this.#space, id), options);
    return kv && statusOf(id, recordOf<Progress<Input>>(kv));
  }

  /** Waits until the saga is completed, compensated or stuck. By default there is no timeout. Rejects with NOT_FOUND. */
  async wait(id: string, options: CallOptions = {}): Promise<SagaStatus<Input>> {
    check('id', id, nonEmptyText);
    checkOptions(options, callOptions);
    const { environment, kv, watch } = this.#space;
    const key = this.#space.prefix(RECORDS) + id;
    return within(environment, undefined, options, async (stop) => {
      for (;;) {
        const { kvs, header } = await persistently(environment, stop, (call) => kv.range(key, `${key}\0`, call));
        if (kvs[0] === undefined) throw queueErrors.sagaNotFound(id);
        const progress = recordOf<Progress<Input>>(kvs[0]);
        if (!isActive(progress)) return statusOf(id, progress);
        await firstEvent(watch.key(key, { startRevision: (header?.revision ?? 0) + 1, signal: stop }));
      }
    });
  }

  /** Lists the sagas by ID. It is not a snapshot, so the loop may retry and forget them. */
  async *list(options: CallOptions = {}): AsyncGenerator<SagaStatus<Input>> {
    checkOptions(options, callOptions);
    const space = this.#space;
    for await (const kv of space.entries(RECORDS, options))
      yield statusOf(space.idOf(RECORDS, kv), recordOf<Progress<Input>>(kv));
  }

  /** Counts the sagas by state, and reads the first stuck ones. It reads a bounded number of records. */
  async summary(options: CallOptions = {}): Promise<SagaSummary<Input>> {
    checkOptions(options, callOptions);
    return readSagas(readerOf(this.#space.connection, options), this.#space.name);
  }

  /** Resumes the compensation of a stuck saga, with new attempts. Resolves to false if the saga is not stuck. */
  retry(id: string, options: CallOptions = {}): Promise<boolean> {
    return this.#change(id, options, async (progress) => {
      if (progress.state !== 'stuck') return undefined;
      return runOps(
        this.#space,
        id,
        { ...progress, state: 'compensating', spent: 0, compensationError: undefined },
        options,
      );
    });
  }

  /**
   * Deletes the record of a saga, which frees its ID. Resolves to false if there is none, it is still in progress, or
   * it is not in the given `state`. Pass the state that you have seen, because the ID may have run again since.
   *
   * A saga that is started again gets new idempotency keys. For this, each of the first 100,000 calls leaves a small
   * key, so a full etcd refuses them.
   */
  async forget(id: string, options: CallOptions & { readonly state?: SagaState | undefined } = {}): Promise<boolean> {
    const finished = protective(
      oneOf('completed', 'compensated', 'stuck'),
      'the record is deleted in any of these states',
    );
    checkOptions(options, { ...callOptions, state: finished });
    const { state, ...call } = options;
    return this.#change(id, call, async (progress, key) => {
      if (isActive(progress) || (state !== undefined && progress.state !== state)) return undefined;
      return [op.delete(key), tombstoneOp(this.#space, id)];
    });
  }

  async #change(
    id: string,
    options: CallOptions,
    opsOf: (progress: Progress<Input>, key: Uint8Array) => Promise<RequestOpInit[] | undefined>,
  ): Promise<boolean> {
    checkOptions(options, callOptions);
    const key = recordKey(this.#space, id);
    const stored = await this.#space.kv.get(key, options);
    const ops = stored && (await opsOf(recordOf(stored), key));
    if (stored === undefined || ops === undefined) return false;
    const txn = this.#space.txn(SpaceReserve.HALF_RESERVE).if(when.modRevision(key, '=', stored.modRevision));
    // A worker of 0.5.0 or earlier may have ended the saga, and has then left these keys. [compat:data]
    const overdue = forgetOverdueOp(this.#space, recordOf<Progress<Input>>(stored).job);
    return (await txn.do(...ops, op.delete(this.#space.key(STUCK, id)), overdue).commit(options)).succeeded;
  }
}
