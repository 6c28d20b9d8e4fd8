// Finds the partitions that a backup must continue without.

import type { MissingPartition } from '../../../proto/gen/snapshot.js';
import type { NodeServices } from '../../kv/node-services.js';
import { limits } from '../../limits.js';
import type { GroupHandle } from '../../multiraft/group-handle.js';
import { placedIn } from '../../placement/regions/placed-prefixes.js';
import { isUnavailable, retry, retryPauses } from '../../runtime/retry.js';
import { sleep } from '../../runtime/sleep.js';

/** A new stream trusts a failure for this long. An open stream renews it sooner. */
const FAILURE_KEPT_MS = 2 * limits.requestTimeoutMs;

export class Reachability {
  readonly #services: Pick<NodeServices, 'router' | 'runtime'>;
  /** By partition: when it last failed to respond, on the monotonic clock, unless it has responded since. */
  readonly #failedAtMs = new Map<number, number>();

  constructor(services: Pick<NodeServices, 'router' | 'runtime'>) {
    this.#services = services;
  }

  /**
   * The partitions in use that have not responded for a request timeout, as lacking the changes `after` a revision. It
   * returns none if that would leave no keys to copy.
   */
  async missing(after: number): Promise<MissingPartition[]> {
    const { router, runtime } = this.#services;
    const groups = router.inUse;
    if (groups.length === 1) return [];
    const nowMs = runtime.clock.monotonicMs();
    const hasJustFailed = ({ id }: GroupHandle): boolean =>
      nowMs - (this.#failedAtMs.get(id) ?? Number.NEGATIVE_INFINITY) < FAILURE_KEPT_MS;
    // A snapshot without a partition is of less use than a late one, so it relies on no earlier failure.
    const responds = await Promise.all(groups.map((one) => !(after > 0 && hasJustFailed(one)) && this.#responds(one)));
    const silent = groups.filter((_, i) => !responds[i]).map(({ id }) => id);
    const { owners, table } = router.routes.view;
    if (owners.every((id) => silent.includes(id))) return [];
    return silent.map((partition) => ({ partition, after, prefixes: placedIn(table, partition) }));
  }

  /** Resolves when one of the partitions responds, `signal` aborts or the member stops. */
  async untilOneResponds(missing: readonly MissingPartition[], signal: AbortSignal): Promise<void> {
    const { router, runtime } = this.#services;
    const groups = router.groups.filter(({ id }) => missing.some(({ partition }) => partition === id));
    const watch = async (group: GroupHandle): Promise<void> => {
      while (!signal.aborted && !(await this.#responds(group)))
        await sleep(runtime.timers, retryPauses.unreachableMs, signal);
    };
    await Promise.race(groups.map((group) => watch(group).catch(() => {})));
  }

  async #responds(group: GroupHandle): Promise<boolean> {
    const { runtime } = this.#services;
    const deadlineMs = runtime.clock.monotonicMs() + limits.requestTimeoutMs - retryPauses.unreachableMs;
    try {
      await retry(runtime, { pauseMs: retryPauses.unreachableMs, deadlineMs, retries: isUnavailable }, () =>
        group.reader.closedRevision(),
      );
      this.#failedAtMs.delete(group.id);
      return true;
    } catch (error) {
      if (!isUnavailable(error)) throw error;
      this.#failedAtMs.set(group.id, runtime.clock.monotonicMs());
      return false;
    }
  }
}
