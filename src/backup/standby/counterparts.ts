// Exchanges roles with the other clusters of a failover (docs/design/failover.md). It belongs to one term of the first
// partition's leader.

import {
  type Counterpart,
  type ExchangeRequest,
  type ExchangeRequestInit,
  type ExchangeResponseInit,
  SwitchoverStep,
} from '../../../proto/gen/standby.js';
import { Code, errors, messageOf, type RpcError } from '../../errors.js';
import { limits } from '../../limits.js';
import type { Runtime } from '../../runtime/ports.js';
import { retryPauses } from '../../runtime/retry.js';
import { sleep } from '../../runtime/sleep.js';
import { within } from '../../runtime/within.js';
import { comesFrom, hasHandedOver, isPrimary, isSameCluster, type Role, roleOf, supersedes } from './epochs.js';
import type { Failover } from './failover.js';
import type { SourceFinder, StandbySource } from './follower.js';
import type { SourceControl } from './source-control.js';

/** How a member reaches other clusters. */
export interface CounterpartAccess {
  readonly standbyOf?: StandbySource | undefined;
  readonly counterpartAt?: ((urls: readonly string[]) => StandbySource) | undefined;
}

export interface Exchanged {
  readonly role: Role;
  readonly followProblem: string;
}

export class Counterparts implements SourceFinder {
  readonly #failover: Failover;
  readonly #access: CounterpartAccess;
  readonly #runtime: Runtime;
  /** Resolves once each known cluster has responded or failed to, or after a short time. */
  asked: Promise<unknown> = Promise.resolve();
  /** As of the last exchange. Such a source still serves its change stream, so its standby sees no lag. */
  isSourceSuperseded = false;

  constructor(failover: Failover, access: CounterpartAccess, runtime: Runtime) {
    this.#failover = failover;
    this.#access = access;
    this.#runtime = runtime;
  }

  get sourceUrls(): readonly string[] {
    const { hasServed, counterpart } = this.#failover.state;
    return (hasServed ? counterpart : this.#access.standbyOf)?.urls ?? [];
  }

  async find(signal: AbortSignal): Promise<StandbySource> {
    const { hasServed, counterpart } = this.#failover.state;
    if (hasServed && counterpart !== undefined) return (await this.#reach(counterpart, {}, signal)).source;
    if (this.#access.standbyOf !== undefined) return this.#access.standbyOf;
    throw errors.standbyRejected('the leader was started without --standby-of; give that flag to every member');
  }

  async learnEpoch(source: StandbySource, signal: AbortSignal): Promise<void> {
    const { counterpart, hasServed } = this.#failover.role.state;
    // `find` has done it for a former primary, and etcd has neither an incarnation nor an epoch.
    if (hasServed || counterpart === undefined || counterpart.incarnationId === 0n) return;
    await this.#exchangeWith(source, counterpart, {}, signal);
  }

  /** Sends this cluster's role, and acts on the other's. Resolves to undefined if either has no epochs. */
  async exchange(
    control: SourceControl | undefined,
    request: ExchangeRequestInit,
    signal: AbortSignal,
  ): Promise<Exchanged | undefined> {
    if (!this.#failover.hasEpochs) return undefined;
    const response = await control?.exchange?.({ ...request, sender: this.#failover.role }, signal);
    if (response?.role === undefined) return undefined;
    const role = roleOf(response.role);
    await this.#failover.learn(role);
    const own = this.#failover.role;
    if (comesFrom(own, role)) this.isSourceSuperseded = role.state.superseded && !comesFrom(role, own);
    return { ...response, role };
  }

  async #exchangeWith(
    source: StandbySource,
    { clusterId }: Counterpart,
    request: ExchangeRequestInit,
    signal: AbortSignal,
  ): Promise<Exchanged | undefined> {
    const control = await source.control?.(clusterId);
    return this.exchange(control, request, signal).finally(() => control?.close());
  }

  /** Also tries --standby-of, because the URLs that a cluster advertises may not be reachable from another site. */
  async #reach(
    cluster: Counterpart,
    request: ExchangeRequestInit,
    signal: AbortSignal,
  ): Promise<{ readonly source: StandbySource; readonly role: Role }> {
    const { standbyOf, counterpartAt } = this.#access;
    const isNamed = cluster.urls.every((url) => standbyOf?.urls.includes(url));
    const sources = [isNamed ? undefined : counterpartAt?.(cluster.urls), standbyOf].filter((one) => one !== undefined);
    const attempts = sources.map(async (source) => {
      const role = (await this.#exchangeWith(source, cluster, request, signal))?.role;
      if (role !== undefined && isSameCluster(cluster, role.cluster)) return { source, role };
      throw errors.standbyRejected(
        `${source.urls.join()} leads to another cluster, or to one that was emptied or restored`,
      );
    });
    return Promise.any(attempts).catch(({ errors: [first] }: AggregateError) => {
      throw first ?? errors.standbyRejected('this member cannot connect to other clusters');
    });
  }

  /** Handles the request of another cluster. */
  async serve({ sender, step, pauseId, limitMs }: ExchangeRequest, signal: AbortSignal): Promise<ExchangeResponseInit> {
    const failover = this.#failover;
    if (sender === undefined || step === SwitchoverStep.PROBE) return { role: failover.role };
    const other = roleOf(sender);
    let followProblem = '';
    await failover.learn(other);
    if (step === SwitchoverStep.PAUSE) await failover.pause(other, limitMs);
    if (step === SwitchoverStep.HAND_OVER) await failover.handOver(other, pauseId);
    if (step === SwitchoverStep.RESUME) await failover.resume(pauseId);
    if (step === SwitchoverStep.SKIP) await failover.skipRevisions(other);
    if (step === SwitchoverStep.CHECK) {
      failover.checkHandOver(other);
      followProblem = await this.#reach(other.cluster, { step: SwitchoverStep.PROBE }, signal).then(
        () => '',
        messageOf,
      );
    }
    return { role: failover.role, followProblem };
  }

  /** Call it at the start of the term, and after each change of the role. */
  start(signal: AbortSignal): void {
    const { role } = this.#failover;
    const { counterpart, standbys } = role.state;
    // A source that has never exchanged roles has no URLs here. It may still be upgraded while it is followed.
    const mayRespond = (one: Counterpart): boolean =>
      one.urls.length > 0 || (!isPrimary(role) && one.incarnationId !== 0n);
    const source =
      counterpart === undefined || standbys.some((one) => isSameCluster(one, counterpart)) ? [] : [counterpart];
    const clusters = [...source, ...standbys].filter(mayRespond);
    if (clusters.length === 0) return;
    const first = clusters.map((cluster) => {
      const told = this.#tell(cluster, signal);
      void this.#repeat(cluster, told, signal);
      return told;
    });
    this.asked = within(Promise.all(first), limits.counterpartWaitMsMax, this.#runtime.timers).catch(() => {});
  }

  /** Exchanges roles with each known cluster now. */
  async askAgain(): Promise<void> {
    const once = new AbortController();
    this.start(once.signal);
    await this.asked;
    once.abort();
  }

  async #repeat(cluster: Counterpart, told: Promise<number | undefined>, signal: AbortSignal): Promise<void> {
    for (let pauseMs = await told; pauseMs !== undefined; pauseMs = await this.#tell(cluster, signal)) {
      await sleep(this.#runtime.timers, pauseMs, signal);
      if (signal.aborted) return;
    }
  }

  /** Resolves to the pause before the next exchange, or to undefined if none is needed. */
  async #tell(cluster: Counterpart, signal: AbortSignal): Promise<number | undefined> {
    try {
      const { role: other } = await this.#reach(cluster, {}, signal);
      const own = this.#failover.role;
      if (supersedes(own, other) || hasHandedOver(own, other)) return retryPauses.unreachableMs;
      return isPrimary(own) ? undefined : limits.counterpartRefreshMs;
    } catch (error) {
      this.#runtime.logger.debug({ urls: cluster.urls, error: messageOf(error) }, 'standby: exchanging roles failed');
      const { code } = error as RpcError;
      const isOutage = code === Code.unavailable || code === Code.deadlineExceeded;
      return isOutage ? retryPauses.unreachableMs : limits.counterpartRefreshMs;
    }
  }
}
