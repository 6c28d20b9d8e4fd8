// A member's part in a standby cluster, and in the cluster that it follows (docs/design/standby.md). In any other cluster
// it sets no timer and sends nothing.

import { Standing } from '../../../proto/gen/hexkeep.js';
import {
  ExchangeResponse,
  RejoinResponse,
  StandbyCall,
  StandbyPromoteResponse,
  StandbyStatus,
} from '../../../proto/gen/standby.js';
import { EMPTY } from '../../../proto/wire.js';
import { Code, ConfigError, errors, messageOf, type RpcError } from '../../errors.js';
import { OLDEST_CLUSTER_VERSION } from '../../features.js';
import { limits } from '../../limits.js';
import { type GroupHandle, PeerMethod } from '../../multiraft/group-handle.js';
import { WhileLeading } from '../../multiraft/leadership/leader-term.js';
import { encodeSource } from '../../mvcc/format/standby-commands.js';
import { CommandKind } from '../../mvcc/state-machine-types.js';
import { StandbyPhase } from '../../mvcc/tables/standby-table.js';
import { AGAIN, type Attempt, isRequestFailure, retry, retryPauses } from '../../runtime/retry.js';
import { proposeTo } from './batch-log.js';
import type { StandbyServices } from './copier.js';
import type { CounterpartAccess } from './counterparts.js';
import { hasMetStandby, isRestored, restoredStandbyState, standingOf } from './pairs.js';
import { proposeFirstDemotion } from './roles.js';
import { type StandbyHealth, StandbyLeader } from './standby-leader.js';

const HAS_DATA_ADVICE =
  '. It has already run without the flag, so remove that. To make it a standby, then run "kvctl standby rejoin --source=URLS" there';

export class Standby {
  readonly #services: StandbyServices;
  readonly #partition: GroupHandle;
  readonly #leading: WhileLeading<StandbyLeader>;
  #isClosed = false;

  constructor(services: StandbyServices, access: CounterpartAccess) {
    const partition = services.router.groups[0] as GroupHandle;
    this.#services = services;
    this.#partition = partition;
    this.#leading = new WhileLeading(partition, (term) => new StandbyLeader(services, access, term));
    partition.store.standby.onChange(() => this.#leading.now?.roleChanged());
    partition.setLeaderHandler(PeerMethod.standby, async (body) => {
      const leader = this.#leading.get();
      await partition.confirmState();
      leader.term.check();
      return this.#handle(leader, StandbyCall.decode(body)).catch((error: unknown) => {
        // The next leader repeats the request.
        leader.term.check();
        throw error;
      });
    });
  }

  async #handle(
    leader: StandbyLeader,
    { promote, exchange, rejoin, awaitCounterparts }: StandbyCall,
  ): Promise<Uint8Array> {
    if (promote !== undefined) return StandbyPromoteResponse.encode(await leader.promote(promote));
    if (exchange !== undefined)
      return ExchangeResponse.encode(await leader.counterparts.serve(exchange, leader.termEnd));
    if (rejoin !== undefined) return RejoinResponse.encode(await leader.rejoin.serve(rejoin));
    if (awaitCounterparts) return leader.counterparts.asked.then(() => EMPTY);
    return StandbyStatus.encode(await leader.status());
  }

  /** Undefined unless this member leads the first partition of a standby, or of a cluster with a conflict. */
  get health(): StandbyHealth | undefined {
    return this.#leading.now?.health;
  }

  /** Whether a member that starts must call `awaitCounterparts` before it serves clients. */
  get mayBeSuperseded(): boolean {
    const { isReadOnly, failover } = this.#services.router.system.store.standby;
    return !isReadOnly && (hasMetStandby(failover) || failover.counterpart !== undefined);
  }

  /** Gives the cluster a short time to learn that its standby was promoted while it was down. It never rejects. */
  async awaitCounterparts(): Promise<void> {
    const request = StandbyCall.encode({ awaitCounterparts: true });
    await this.#partition
      .callLeader(PeerMethod.standby, request, limits.counterpartWaitMsMax)
      .then(() => this.#services.router.system.readIndex())
      .catch(() => {});
  }

  /**
   * X8: makes restored data read-only, unless it may have served. Call it before the member publishes its client URLs. A
   * member that has published them before this entry has started without --standby-of, so clients may rely on it.
   */
  async beginIfRestored(sourceUrls: readonly string[]): Promise<void> {
    const { router, runtime, auth } = this.#services;
    const { system } = router;
    const attempt: Attempt<undefined> = async () => {
      await system.readIndex();
      const { standby, memberTable, clusterVersion, users } = system.store;
      // The first leader is about to propose the version.
      if (clusterVersion < OLDEST_CLUSTER_VERSION) return AGAIN;
      const mayHaveServed = [...memberTable.members.values()].some(({ clientURLs }) => clientURLs.length > 0);
      if (mayHaveServed || standingOf(system.store) !== Standing.RESTORED) return undefined;
      const last = standby.role.number;
      // A snapshot has no secret for tokens. The first login would log one, but a standby refuses that entry.
      if (users.enabled && users.secret.length === 0) await auth.enable();
      const state = restoredStandbyState(standby.failover, sourceUrls);
      await proposeFirstDemotion(this.#partition, last, state);
      // The partition's leader tells the system group, which then no longer counts as restored.
      return AGAIN;
    };
    if (!isRestored(system.store.standby.failover) && system.store.abandoned.ranges.length === 0) return;
    await retry(runtime, { pauseMs: retryPauses.requestMs, retries: isRequestFailure }, attempt, {
      until: () => this.#isClosed,
    });
  }

  /**
   * Makes the cluster a standby, unless it is or was one. Call it before the member serves clients. It does not need
   * the source. Rejects with ConfigError if the cluster has data.
   */
  async begin(): Promise<void> {
    const { router, runtime } = this.#services;
    const { system } = router;
    const attempt = async () => {
      await system.readIndex();
      const { standby, users, limits } = system.store;
      if (standby.phase !== StandbyPhase.none || standby.failover.counterpart !== undefined) return undefined;
      // Check the system group first, so that a refusal leaves the partition writable.
      if (users.revision > 1 || limits.revision > 0 || system.store.revision > 1) throw errors.standbyHasData();
      for (const group of new Set([this.#partition, system]))
        await proposeTo(group, CommandKind.standbyBegin, encodeSource(0n));
      return undefined;
    };
    const onRetry = (error: unknown): void => {
      const advice = errors.standbyHasData.is(error) ? HAS_DATA_ADVICE : '';
      if ((error as RpcError).code === Code.failedPrecondition)
        throw new ConfigError(`--standby-of: ${messageOf(error)}${advice}`);
    };
    await retry(runtime, { pauseMs: retryPauses.backgroundMs, retries: isRequestFailure, onRetry }, attempt, {
      until: () => this.#isClosed,
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#leading.close();
  }
}
