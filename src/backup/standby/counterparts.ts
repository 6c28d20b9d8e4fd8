// Exchanges roles with the other clusters of a failover (docs/design/standby.md). It belongs to one term of the first
// partition's leader.

import type { DescribeResponse } from '../../../proto/gen/hexkeep.js';
import {
  Counterpart,
  type ExchangeRequest,
  type ExchangeRequestInit,
  type ExchangeResponseInit,
  SwitchoverStep,
} from '../../../proto/gen/standby.js';
import { isLaterHistory, isSameHistory } from '../../../proto/identity.js';
import { Code, errors, messageOf, type RpcError } from '../../errors.js';
import { limits } from '../../limits.js';
import type { Runtime } from '../../runtime/ports.js';
import { retryPauses } from '../../runtime/retry.js';
import { sleep } from '../../runtime/sleep.js';
import { runWithin } from '../../runtime/within.js';
import { comesFrom, describedRole, hasHandedOver, isPrimary, type Role, roleOf } from './epochs.js';
import type { Failover } from './failover.js';
import type { SourceFinder, StandbySource } from './follower.js';
import { isSameCluster, leadsTo, othersIn, sharesUrl } from './pairs.js';
import { Sightings } from './sightings.js';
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

/** A response from the URLs of a counterpart. It has no role if that is etcd, or below cluster version 9. */
export interface Meeting {
  readonly role: Role | undefined;
}

export const IS_COPY =
  'this cluster runs on a copy of the volumes of the source\'s standby. To use it separately, promote it with --force --detach. To make it a standby, run "kvctl standby rejoin --source" here';

const PROBE = { step: SwitchoverStep.PROBE };

const isOutage = (error: unknown): boolean =>
  (error as RpcError).code === Code.unavailable || (error as RpcError).code === Code.deadlineExceeded;

const isAt = (source: StandbySource, { urls }: Counterpart): boolean => urls.some((url) => source.urls.includes(url));

const leadsElsewhere = ({ urls }: StandbySource): RpcError =>
  errors.standbyRejected(`${urls.join()} leads to another cluster`);

async function withControl<T>(
  source: StandbySource,
  { clusterId }: Counterpart,
  use: (control: SourceControl | undefined) => Promise<T>,
): Promise<T> {
  const control = await source.control?.(clusterId);
  return use(control).finally(() => control?.close());
}

const describe = (source: StandbySource, of: Counterpart, signal: AbortSignal): Promise<DescribeResponse | undefined> =>
  withControl(source, of, async (control) => control?.describe?.(signal));

export class Counterparts implements SourceFinder {
  readonly #failover: Failover;
  readonly #access: CounterpartAccess;
  readonly #runtime: Runtime;
  readonly #sightings: Sightings;
  /** The present role's routine exchanges: what ends them, and the clusters that they have been started for. */
  #routine: { readonly signal: AbortSignal; readonly clusters: Set<Counterpart> } | undefined;
  #found: StandbySource | undefined;
  /** Resolves once each known cluster has responded or failed to, or after a short time. */
  asked: Promise<unknown> = Promise.resolve();
  /** As of the last exchange. Such a source still serves its change stream, so its standby sees no lag. */
  isSourceSuperseded = false;
  /** Whether the counterpart has said in the last exchange that this cluster is not the one that it knows. */
  isCopy = false;

  constructor(failover: Failover, access: CounterpartAccess, runtime: Runtime) {
    this.#failover = failover;
    this.#access = access;
    this.#runtime = runtime;
    this.#sightings = new Sightings(runtime);
  }

  /** Empty unless another cluster of the pair serves beside this one. */
  get conflict(): string {
    return this.#sightings.conflict(this.#failover.role);
  }

  get #source(): Counterpart {
    return this.#failover.role.state.counterpart ?? Counterpart.empty();
  }

  get sourceUrls(): readonly string[] {
    return (this.#found ?? this.#waysTo(this.#source)[0])?.urls ?? [];
  }

  /** Includes --standby-of, because the URLs that a cluster advertises may not be reachable from another site. */
  #waysTo({ urls }: Counterpart): StandbySource[] {
    const { standbyOf, counterpartAt } = this.#access;
    const stored = urls.every((url) => standbyOf?.urls.includes(url)) ? undefined : counterpartAt?.(urls);
    const ways = this.#failover.state.hasServed ? [stored, standbyOf] : [standbyOf, stored];
    return ways.filter((one) => one !== undefined);
  }

  async find(signal: AbortSignal): Promise<StandbySource> {
    const known = this.#source;
    const own = this.#failover.role.cluster;
    const ways = this.#waysTo(known);
    let found = ways[0];
    if (found === undefined)
      throw errors.standbyRejected('the leader was started without --standby-of; give that flag to every member');
    let stranger: StandbySource | undefined;
    for (const way of known.urls.length > 0 ? ways : []) {
      const described = await describe(way, known, signal).catch(() => 'unreachable' as const);
      if (described === 'unreachable' || (described !== undefined && isLaterHistory(described, own))) continue;
      if (described === undefined || isSameHistory(described, known) || isLaterHistory(described, known)) {
        [found, stranger] = [way, undefined];
        break;
      }
      // An outdated --standby-of says nothing about a source that is down.
      if (ways.length === 1 || way !== this.#access.standbyOf) stranger = way;
    }
    if (stranger !== undefined)
      throw errors.standbyDiverged(
        `the source has been restored or recovered, or ${stranger.urls} leads to another cluster`,
      );
    this.#found = found;
    return found;
  }

  async learnEpoch(source: StandbySource, signal: AbortSignal): Promise<void> {
    // etcd has neither an incarnation nor an epoch.
    if (this.#source.incarnationId === 0n) return;
    await withControl(source, this.#source, (control) => this.exchange(control, {}, signal));
  }

  /** Sends this cluster's role, and acts on the other's. Resolves to undefined if the other has no epochs. */
  async exchange(
    control: SourceControl | undefined,
    request: ExchangeRequestInit,
    signal: AbortSignal,
  ): Promise<Exchanged | undefined> {
    const response = await control?.exchange?.({ ...request, sender: this.#failover.role }, signal);
    if (response?.role === undefined) return undefined;
    const role = roleOf(response.role);
    if (request.step === SwitchoverStep.PROBE) return { ...response, role };
    if (leadsTo(this.#source, role.cluster) && !this.#isSelf(role)) this.isCopy = response.isCopy;
    await this.#learnFromResponse(role);
    return { ...response, role };
  }

  /** A counterpart that advertises the default URL, which is on localhost, leads a member to its own cluster. */
  #isSelf({ cluster }: Role): boolean {
    return isLaterHistory(cluster, this.#failover.role.cluster);
  }

  /** A primary may have stored a copy while the original was down, and then asks it too. */
  async #learnFromResponse(other: Role): Promise<void> {
    const isCopy = isPrimary(this.#failover.role) && isPrimary(other) && (await this.#runsOnCopy(other));
    if (isCopy) this.#sightings.note(this.#failover.role, other);
    else await this.#learn(other);
  }

  async #learn(other: Role): Promise<void> {
    if (this.#isSelf(other)) return;
    await this.#failover.learn(other);
    const own = this.#failover.role;
    if (comesFrom(own, other)) this.isSourceSuperseded = other.state.superseded && !comesFrom(other, own);
    this.#sightings.note(own, other);
    void this.#startRoutine();
  }

  /**
   * A changed password must not keep two clusters serving. A login proves nothing about the cluster that responds, so its
   * public description is trusted as much as its response to an exchange.
   */
  async #meetAt(source: StandbySource, known: Counterpart, signal: AbortSignal): Promise<Role | undefined> {
    try {
      const exchanged = await withControl(source, known, (control) => this.exchange(control, {}, signal));
      return exchanged?.role;
    } catch (error) {
      if (isOutage(error)) throw error;
      const role = await this.#describedAt(source, known, signal);
      if (role !== undefined) await this.#learnFromResponse(role);
      return role;
    }
  }

  async #describedAt(source: StandbySource, known: Counterpart, signal: AbortSignal): Promise<Role | undefined> {
    const described = await describe(source, known, signal);
    if (described === undefined) return undefined;
    const role = describedRole(described, known, this.#failover.role.cluster);
    // Only the stored URLs show that another cluster has taken the place of the known one.
    if (role.cluster !== known && !isAt(source, known)) throw leadsElsewhere(source);
    return role;
  }

  /** Tries every way to `known`. `use` resolves to the role of the cluster that it finds. */
  #reach(known: Counterpart, use: (source: StandbySource) => Promise<Role | undefined>): Promise<Meeting> {
    const attempts = this.#waysTo(known).map(async (source) => {
      const role = await use(source);
      const isKnown = role === undefined ? isAt(source, known) : leadsTo(known, role.cluster) && !this.#isSelf(role);
      if (isKnown || known.urls.length === 0) return { role };
      throw leadsElsewhere(source);
    });
    return Promise.any(attempts).catch(({ errors: [first] }: AggregateError) => {
      throw first ?? errors.standbyRejected('this member cannot connect to other clusters');
    });
  }

  /** Resolves to the role of the cluster at the URLs of `known`. Neither cluster acts on it. */
  async #probe(known: Counterpart, signal: AbortSignal): Promise<Role> {
    const { role } = await this.#reach(known, async (source) => {
      const found = await withControl(source, known, (control) => this.exchange(control, PROBE, signal));
      if (found === undefined) throw errors.standbyRejected(`${source.urls.join()} leads to a cluster without epochs`);
      return found.role;
    });
    return role as Role;
  }

  /** Resolves to undefined if `work` fails, or takes more than a short time. */
  #briefly<T>(work: (signal: AbortSignal) => Promise<T>, waitMs = limits.counterpartWaitMsMax): Promise<T | undefined> {
    return runWithin(work, waitMs, this.#runtime.timers).catch(() => undefined);
  }

  /** Exchanges roles now with the cluster that this one follows, or has taken over from. Undefined if that fails. */
  meetSource(waitMs?: number): Promise<Meeting | undefined> {
    const known = this.#source;
    return this.#briefly((signal) => this.#reach(known, (source) => this.#meetAt(source, known, signal)), waitMs);
  }

  /** Unlike an exchange, this needs no login, leader or log entry there, so a busy cluster responds too. */
  reachesSource(): Promise<boolean> {
    const known = this.#source;
    return this.#briefly((signal) => this.#reach(known, (way) => this.#describedAt(way, known, signal))).then(Boolean);
  }

  /** X7: whether `other` has the cluster ID of a counterpart, but runs on a copy of that one's volumes. */
  async #runsOnCopy(other: Role): Promise<boolean> {
    const { cluster } = other;
    const twins = othersIn(this.#failover.state).filter(
      (one) => one.clusterId === cluster.clusterId && one.urls.length > 0,
    );
    if (twins.length === 0 || other.isLoading) return false;
    const at = twins.findIndex((one) => isSameCluster(one, cluster) && sharesUrl(one, cluster));
    const isAnother = (found: Counterpart): boolean => !isSameCluster(found, cluster) || !sharesUrl(found, cluster);
    const isHeard = (one: Counterpart): boolean => isAnother(this.#sightings.of(one)?.role.cluster ?? cluster);
    // It may have been stored while the original was down.
    if (at >= 0) return twins.slice(at + 1).some((one) => isSameCluster(one, cluster) && isHeard(one));
    // A forced recovery changes the incarnation, and a move changes the URLs. A copy for another purpose needs both.
    const original = twins.find((one) => leadsTo(one, cluster));
    if (original === undefined) return true;
    const found = await this.#briefly((signal) => this.#probe(original, signal));
    return found === undefined ? isHeard(original) : isSameCluster(original, found.cluster) && isAnother(found.cluster);
  }

  /** Handles the request of another cluster. */
  async serve({ sender, step, pauseId, limitMs }: ExchangeRequest, signal: AbortSignal): Promise<ExchangeResponseInit> {
    const failover = this.#failover;
    if (sender === undefined || step === SwitchoverStep.PROBE) return { role: failover.role };
    const other = roleOf(sender);
    if (await this.#runsOnCopy(other)) {
      if (step !== SwitchoverStep.NONE) throw errors.standbyRejected(IS_COPY);
      this.#sightings.note(failover.role, other);
      return { role: failover.role, isCopy: true };
    }
    let followProblem = '';
    await this.#learn(other);
    if (failover.isStopping && isPrimary(other)) {
      // A promotion takes the response to mean that no partition accepts writes.
      await failover.awaitStop(signal);
      if (failover.isStopping) throw errors.timeout();
    }
    if (step === SwitchoverStep.PAUSE) await failover.pause(other, limitMs);
    if (step === SwitchoverStep.HAND_OVER) await failover.handOver(other, pauseId);
    if (step === SwitchoverStep.RESUME) await failover.resume(pauseId);
    if (step === SwitchoverStep.SKIP) await failover.skipRevisions(other);
    if (step === SwitchoverStep.CHECK) {
      failover.checkHandOver(other);
      followProblem = await this.#probe(other.cluster, signal).then(
        ({ cluster }) =>
          isSameCluster(cluster, other.cluster) ? '' : `${other.cluster.urls} leads to another cluster`,
        messageOf,
      );
    }
    return { role: failover.role, followProblem };
  }

  /** Call it at the start of the term, and after each change of the role. */
  start(signal: AbortSignal): void {
    this.#routine = { signal, clusters: new Set() };
    this.#found = undefined;
    const first = this.#startRoutine();
    if (first.length > 0) this.asked = this.#briefly(() => Promise.all(first));
  }

  /** Exchanges roles with each known cluster now. */
  async askAgain(): Promise<void> {
    await this.#briefly((signal) => Promise.all(this.#known.map((cluster) => this.#tell(cluster, signal))));
  }

  get #known(): Counterpart[] {
    const { role } = this.#failover;
    // A source that has never exchanged roles has no URLs here. It may still be upgraded while it is followed.
    return othersIn(role.state).filter((one) => one.urls.length > 0 || (!isPrimary(role) && one.incarnationId !== 0n));
  }

  /** Starts the exchanges with each known cluster that has none yet, and returns the first of each. */
  #startRoutine(): Promise<unknown>[] {
    const routine = this.#routine;
    if (routine === undefined || routine.signal.aborted) return [];
    return this.#known.flatMap((cluster) => {
      if ([...routine.clusters].some((one) => isAskedWith(one, cluster))) return [];
      routine.clusters.add(cluster);
      const told = this.#tell(cluster, routine.signal);
      void this.#repeat(cluster, told, routine.signal).then(
        () => routine.clusters.delete(cluster) && this.#startRoutine(),
      );
      return [told];
    });
  }

  async #repeat(first: Counterpart, told: Promise<number>, signal: AbortSignal): Promise<void> {
    for (let pauseMs = await told; ;) {
      await sleep(this.#runtime.timers, pauseMs, signal);
      const cluster = this.#known.find((one) => isAskedWith(first, one));
      if (signal.aborted || cluster === undefined) return;
      // Each exchange costs a login, so a primary leaves it to a standby that it hears from.
      const heard = this.#sightings.of(cluster);
      const isRecent = heard !== undefined && this.#runtime.clock.monotonicMs() - heard.atMs < pauseMs;
      if (!isRecent || isPrimary(heard.role) || !isPrimary(this.#failover.role))
        pauseMs = await this.#tell(cluster, signal);
    }
  }

  /** Resolves to the pause before the next exchange. */
  async #tell(cluster: Counterpart, signal: AbortSignal): Promise<number> {
    try {
      const { role } = await this.#reach(cluster, (source) => this.#meetAt(source, cluster, signal));
      const isUrgent =
        role !== undefined && (this.#sightings.isInDoubt(role.cluster) || hasHandedOver(this.#failover.role, role));
      return isUrgent ? retryPauses.unreachableMs : limits.counterpartRefreshMs;
    } catch (error) {
      this.#runtime.logger.debug({ urls: cluster.urls, error: messageOf(error) }, 'standby: exchanging roles failed');
      return isOutage(error) ? retryPauses.unreachableMs : limits.counterpartRefreshMs;
    }
  }
}

/** Whether asking `a` also asks `b`. */
const isAskedWith = (a: Counterpart, b: Counterpart): boolean =>
  sharesUrl(a, b) || (a.urls.length === 0 && isSameCluster(a, b));
