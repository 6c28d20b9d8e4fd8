// Keeps the callers, senders and queries of one process away from a group whose keys have not been moved yet. They would take its
// cells for empty, and miss the results of earlier calls. [compat:data]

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
}

export class UpgradeGate {
  readonly #access: GroupAccess;
  /** A revision at which the group was found to be current. It is 0 before that. */
  revision = 0;
  /** The revision since which all keys are in lanes. It is 0 for a group that no worker had served. */
  completeRevision = 0;
  /** The history of the cluster to which `revision` belongs. A restore may bring the old keys back. */
  #binding: GroupAccess['connection']['binding'];
  readonly #waiters = new Set<Waiter>();
  #isLooking = false;
  /** Creates the error that says why the last look has not let the calls pass. */
  #obstacle: (() => RpcError) | undefined;

  constructor(access: GroupAccess) {
    this.#access = access;
  }

  /** Returns undefined once the group is known to be current. Concurrent calls share their requests, and resolve in their order. */
  pass({ timeoutMs, signal }: CallOptions): Promise<void> | undefined {
    if (this.revision > 0 && this.#binding?.isOver !== true) return undefined;
    if (signal?.aborted === true) return Promise.reject(clientErrors.canceled());
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const end = (error?: unknown): void => {
      this.#waiters.delete(waiter);
      timer.cancel();
      stopListening();
      if (error === undefined) resolve();
      else reject(error);
    };
    const waiter = { outlastsOutage: timeoutMs !== undefined, end };
    const timer = this.#access.connection.environment.after(timeoutMs ?? CALL_TIMEOUT_MS_DEFAULT, () =>
      end(this.#obstacle?.() ?? serviceErrors.formatNotRead()),
    );
    const stopListening = whenAborted(signal, () => end(clientErrors.canceled()));
    this.#waiters.add(waiter);
    if (!this.#isLooking) inBackground(() => void this.#lookWhileAnyWaits());
    return promise;
  }

  async #lookWhileAnyWaits(): Promise<void> {
    const { connection } = this.#access;
    this.#isLooking = true;
    this.#obstacle = undefined;
    while (this.#waiters.size > 0) {
      try {
        this.#obstacle = await this.#look();
        if (this.#obstacle === undefined) for (const { end } of this.#waiters) end();
      } catch (error) {
        const mayPass = isTransient(error) && !connection.closed;
        this.#obstacle = () => serviceErrors.formatNotRead(error);
        for (const { end, outlastsOutage } of this.#waiters) if (!mayPass || !outlastsOutage) end(error);
      }
      if (this.#waiters.size > 0) await pause(connection.environment, POLL_MS);
    }
    this.#isLooking = false;
  }

  /** Opens the gate, or resolves to the obstacle. */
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
