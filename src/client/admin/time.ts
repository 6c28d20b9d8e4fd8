// Translates between times and revisions. etcd rejects these requests with UNIMPLEMENTED.

import { TimeService } from '../../../proto/gen/time.js';
import { check, checkOptions, wholeNumber } from '../base/arguments.js';
import type { Connection } from '../connection/connection.js';
import { type CallOptions, callOptions } from '../connection/options.js';

export class Times {
  readonly #connection: Connection;

  /** @internal */
  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /**
   * Returns a revision that includes no write begun after `timeMs` (since the epoch, on the leader's clock). Writes from
   * the last `uncertaintyMs` before that time may be missing. Undefined if the cluster has no record of so early a time.
   */
  async revisionAt(
    timeMs: number,
    options: CallOptions = {},
  ): Promise<{ revision: number; uncertaintyMs: number } | undefined> {
    check('timeMs', timeMs, wholeNumber);
    checkOptions(options, callOptions);
    const found = await this.#connection.unary(TimeService.revisionAt, { timeMs }, 'read', options);
    return found.revision === 0 ? undefined : { revision: found.revision, uncertaintyMs: found.uncertaintyMs };
  }

  /**
   * Returns the interval in which `revision` was written, or undefined for a future revision. `earliestMs` is 0 if the
   * write is older than the cluster's record of times.
   */
  async of(revision: number, options: CallOptions = {}): Promise<{ earliestMs: number; latestMs: number } | undefined> {
    check('revision', revision, wholeNumber);
    checkOptions(options, callOptions);
    const { sample } = await this.#connection.unary(TimeService.timeOf, { revision }, 'read', options);
    return sample && { earliestMs: sample.earliestMs, latestMs: sample.latestMs };
  }
}
