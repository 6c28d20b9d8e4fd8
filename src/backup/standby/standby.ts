// A member's part in a standby cluster (docs/design/recovery.md). In any other cluster it sets no timer and sends
// nothing.

import {
  StandbyCall,
  type StandbyPromoteRequest,
  StandbyPromoteResponse,
  type StandbyPromoteResponseInit,
  StandbyStatus,
  type StandbyStatusInit,
} from '../../../proto/gen/standby.js';
import { Code, ConfigError, errors, messageOf, type RpcError } from '../../errors.js';
import { features, requireFeature } from '../../features.js';
import { type GroupHandle, PeerMethod } from '../../multiraft/group-handle.js';
import { type LeaderTerm, WhileLeading } from '../../multiraft/leadership/leader-term.js';
import { encodeSource } from '../../mvcc/format/standby-commands.js';
import { CommandKind } from '../../mvcc/state-machine-types.js';
import { StandbyPhase } from '../../mvcc/tables/standby-table.js';
import { isRequestFailure, retry, retryPauses } from '../../runtime/retry.js';
import { proposeTo } from './batch-log.js';
import { Copier, type StandbyServices } from './copier.js';
import { Follower, type StandbySource } from './follower.js';
import { checkPromotion, promoteByForce, promoteWhenCaughtUp } from './promotion.js';

/** By StandbyPhase. */
const STATES = ['none', 'loading', 'following', 'promoted'] as const;
const DIVERGED =
  'The source was rolled back or restored: this standby has changes that the source lost, and lacks those that the source has made since';

interface Leading {
  readonly term: LeaderTerm;
  readonly follower: Follower;
  isPromoting: boolean;
}

export class Standby {
  readonly #services: StandbyServices;
  readonly #source: StandbySource | undefined;
  readonly #partition: GroupHandle;
  readonly #leading: WhileLeading<Leading>;
  #isClosed = false;

  constructor(services: StandbyServices, source: StandbySource | undefined) {
    const { router, runtime } = services;
    const partition = router.groups[0] as GroupHandle;
    const { standby } = partition.store;
    this.#services = services;
    this.#source = source;
    this.#partition = partition;
    this.#leading = new WhileLeading(partition, (term) => {
      const follower = new Follower(new Copier(services, term), source, runtime);
      term.onEnd(() => follower.stop());
      // After promotion, the follower only makes sure that the system group has been promoted too.
      if (standby.phase !== StandbyPhase.none) follower.start();
      return { term, follower, isPromoting: false };
    });
    standby.onChange(() => {
      if (standby.phase === StandbyPhase.loading) this.#leading.now?.follower.start();
    });
    partition.setLeaderHandler(PeerMethod.standby, async (body) => {
      const { promote } = StandbyCall.decode(body);
      const leading = this.#leading.get();
      await partition.confirmState();
      leading.term.check();
      return promote === undefined
        ? StandbyStatus.encode(this.#status(leading.follower))
        : StandbyPromoteResponse.encode(await this.#promote(leading, promote));
    });
  }

  get lag(): Follower['lag'] | undefined {
    return this.#partition.store.standby.isReadOnly ? this.#leading.now?.follower.lag : undefined;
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
      if (standby.phase !== StandbyPhase.none) return undefined;
      // Check the system group first, so that a refusal leaves the partition writable.
      if (users.revision > 1 || limits.revision > 0 || system.store.revision > 1) throw errors.standbyHasData();
      requireFeature(system.store, features.standby);
      for (const group of new Set([this.#partition, system]))
        await proposeTo(group, CommandKind.standbyBegin, encodeSource(0n));
      return undefined;
    };
    const onRetry = (error: unknown): void => {
      if ((error as RpcError).code === Code.failedPrecondition)
        throw new ConfigError(`--standby-of: ${messageOf(error)}`);
    };
    await retry(runtime, { pauseMs: retryPauses.backgroundMs, retries: isRequestFailure, onRetry }, attempt, {
      until: () => this.#isClosed,
    });
  }

  #status(follower: Follower): StandbyStatusInit {
    const { revision, standby } = this.#partition.store;
    const always = { state: STATES[standby.phase], clusterId: standby.source, revision };
    if (!standby.isReadOnly) return always;
    const { sourceRevision, problem, lag } = follower;
    return { ...always, sourceUrls: [...(this.#source?.urls ?? [])], sourceRevision, lagMs: lag.ms, problem };
  }

  async #promote(leading: Leading, request: StandbyPromoteRequest): Promise<StandbyPromoteResponseInit> {
    const { follower, term } = leading;
    const { runtime, checkedClock = runtime.clock } = this.#services;
    const { store } = this.#partition;
    if (store.standby.phase === StandbyPhase.promoted) {
      await follower.copier.roles.align();
      return { alreadyPromoted: true, revision: store.revision };
    }
    if (store.standby.phase !== StandbyPhase.following) {
      const why = follower.problem || `revision ${store.revision} of ${follower.sourceRevision}`;
      throw errors.standbyRejected(`not promoted: the first load is not complete (${why})`);
    }
    if (leading.isPromoting) throw errors.standbyRejected('another promotion is in progress');
    checkPromotion(request, store.revision);
    if (follower.copier.hasDiverged && !request.force)
      throw errors.standbyRejected(`not promoted. ${DIVERGED}. To serve this older timeline instead, use --force`);
    leading.isPromoting = true;
    follower.stop();
    try {
      const done = await (request.force
        ? promoteByForce(follower, request, checkedClock.wallMs())
        : promoteWhenCaughtUp(follower, this.#source, request, runtime));
      const warning = follower.copier.hasDiverged ? `${DIVERGED}. ${done.warning}` : (done.warning ?? '');
      runtime.logger.warn({ revision: done.revision, warning }, 'standby: promoted; accepting writes');
      return { ...done, warning };
    } catch (error) {
      // The next leader repeats the request.
      term.check();
      throw error;
    } finally {
      leading.isPromoting = false;
      if (!term.isOver) follower.start();
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#leading.close();
  }
}
