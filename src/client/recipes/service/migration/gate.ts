// Keeps the callers, senders and queries of one process away from a group whose keys have not been moved yet. They would take its
// cells for empty, and miss the results of earlier calls. [compat:data]
//
// The gate stays open only for a group whose format is current. In one that no worker has served, an old one may still start. There,
// each call passes only after a look that has begun after the call.

import { serviceErrors } from '../../../../errors/service.js';
import { clientErrors, type RpcError } from '../../../../errors.js';
import { whenAborted } from '../../../base/cancellation.js';
import { isTransient, pause } from '../../../base/timing.js';
import { inBackground } from '../../../connection/direct-writes.js';
import { CALL_TIMEOUT_MS_DEFAULT, type CallOptions } from '../../../connection/options.js';
import type { GroupAccess } from '../../ownership/context.js';
import { decodeWorker } from '../../ownership/records.js';
import { describeProgress } from './format.js';
import { hasOldKeys } from './old-keys.js';
import { POLL_MS, readGroup } from './prepare.js';

interface Waiter {
  /** A call without a timeout of its own ends with the first request that fails. */
  readonly outlastsOutage: boolean;
  readonly end: (error?: unknown) => void;
  /** Creates the error for what the last look has found, if that has begun after the call. */
  obstacle?: (() => RpcError) | undefined;
}

export class UpgradeGate {
  readonly #access: GroupAccess;
  /** That of the last look which has let calls pass. */
  revision = 0;
  /** The revision since which all keys are in lanes. It is 0 for a group that no worker had served. */
  completeRevision = 0;
  /** The history of the cluster to which `revision` belongs. A restore may bring the old keys back. */
  #binding: GroupAccess['connection']['binding'];
  readonly #waiters = new Set<Waiter>();
  #isLooking = false;
  /** Why the last look has not let the calls pass. */
  #cause: unknown;

  constructor(access: GroupAccess) {
    this.#access = access;
  }

  /** Returns undefined once the group is known to be current. Concurrent calls share their requests, and resolve in their order. */
  pass({ timeoutMs, signal }: CallOptions): Promise<void> | undefined {
    if (this.completeRevision > 0 && this.#binding?.isOver !== true) return undefined;
    if (signal?.aborted === true) return Promise.reject(clientErrors.canceled());
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const end = (error?: unknown): void => {
      this.#waiters.delete(waiter);
      timer.cancel();
      stopListening();
      if (error === undefined) resolve();
      else reject(error);
    };
    const waiter: Waiter = { outlastsOutage: timeoutMs !== undefined, end };
    const timer = this.#access.connection.environment.after(timeoutMs ?? CALL_TIMEOUT_MS_DEFAULT, () =>
      end(waiter.obstacle?.() ?? serviceErrors.formatNotRead(this.#cause)),
    );
    const stopListening = whenAborted(signal, () => end(clientErrors.canceled()));
    this.#waiters.add(waiter);
    if (!this.#isLooking) inBackground(() => void this.#lookWhileAnyWaits());
    return promise;
  }

  async #lookWhileAnyWaits(): Promise<void> {
    const { connection } = this.#access;
    this.#isLooking = true;
    this.#cause = undefined;
    while (this.#waiters.size > 0) {
      try {
        const earlier = [...this.#waiters];
        const obstacle = await this.#look();
        this.#cause = obstacle?.();
        for (const waiter of earlier) waiter.obstacle = obstacle;
        if (obstacle === undefined) {
          for (const { end } of this.completeRevision > 0 ? this.#waiters : earlier) end();
          continue;
        }
      } catch (error) {
        const mayPass = isTransient(error) && !connection.closed;
        this.#cause = error;
        for (const waiter of this.#waiters) waiter.obstacle = undefined;
        for (const { end, outlastsOutage } of this.#waiters) if (!mayPass || !outlastsOutage) end(error);
      }
      if (this.#waiters.size > 0) await pause(connection.environment, POLL_MS);
    }
    this.#isLooking = false;
  }

  /** Resolves to the obstacle, if there is one. */
  async #look(): Promise<(() => RpcError) | undefined> {
    const { connection, layout } = this.#access;
    const { binding } = connection;
    const { format, formatRevision, strangers, revision } = await readGroup(this.#access);
    if (format.state === 'moving')
      return () => serviceErrors.stillUpgrading(layout.name, describeProgress(format.progress));
    if (format.state === 'missing') {
      const hasOldWorkers = strangers.some(({ value }) => decodeWorker(value).service !== undefined);
      if (hasOldWorkers || (await hasOldKeys(this.#access, (request) => request({}))))
        return () => serviceErrors.notUpgraded(layout.name);
      // A migration may have begun, and moved the keys ahead of the search.
      if ((await readGroup(this.#access)).format.state !== 'missing') return await this.#look();
    }
    this.revision = revision;
    this.completeRevision = formatRevision;
    this.#binding = binding;
    return undefined;
  }
}
