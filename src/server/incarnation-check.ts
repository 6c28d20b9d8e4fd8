// Refuses requests that were made for another history of the cluster (docs/design/membership.md).

import { type DescribeResponse, Standing } from '../../proto/gen/hexkeep.js';
import { formatIdentity, isSameHistory, parseIdentity } from '../../proto/identity.js';
import { INCARNATION, PAIR, PAIR_EXISTS } from '../../proto/metadata.js';
import { standingOf } from '../backup/standby/pairs.js';
import { errors } from '../errors.js';
import type { NodeServices } from '../kv/node-services.js';
import { limits } from '../limits.js';
import { clientIncarnationOf } from '../multiraft/switched-over.js';
import type { Caller } from './caller.js';

type Services = Pick<NodeServices, 'clusterId' | 'router'>;
type Described = Pick<
  DescribeResponse,
  'clusterId' | 'incarnationId' | 'isStandby' | 'sourceClusterId' | 'sourceIncarnationId'
>;

const lossesOf = ({ router }: Services): number =>
  (router.system.store.placement.recovery?.count ?? 0) + router.system.store.standby.failover.lostHistories;

export function describeHistory(services: Services): Described {
  const { clusterId, router } = services;
  const { standby } = router.system.store;
  const incarnationId = clientIncarnationOf(router.system.store);
  // A forced new cluster or a recovery keeps the record, but may have lost writes since the promotion.
  const source = standby.succession?.promotedIncarnationId === incarnationId ? standby.succession : undefined;
  return {
    clusterId,
    incarnationId,
    isStandby: standby.isReadOnly,
    sourceClusterId: source?.clusterId ?? 0n,
    sourceIncarnationId: source?.incarnationId ?? 0n,
  };
}

export class IncarnationCheck {
  readonly #services: Services;
  /** The cluster's own identity, once a request has named it. Only a loss of writes changes it while the node runs. */
  #own: string | undefined;
  #losses: number;
  /** The standbys' histories that this member has caught up for, newest first. */
  #confirmed: readonly string[] = [];

  constructor(services: Services) {
    this.#services = services;
    this.#losses = lossesOf(services);
  }

  /** Calls `listener` when the cluster may have stopped continuing a history. */
  onChange(listener: () => void): void {
    const { standby, placement } = this.#services.router.system.store;
    standby.onChange(listener);
    placement.onChange(listener);
  }

  /** Returns the error that refuses the caller, unless this cluster continues every history that it names. */
  refusalOf({ metadata }: Pick<Caller, 'metadata'>): Error | undefined {
    const pair = metadata.get(PAIR);
    if (pair !== undefined && this.#isOutsidePair(pair)) return errors.outsidePair();
    const names = metadata.get(INCARNATION);
    if (names === undefined) return undefined;
    const losses = lossesOf(this.#services);
    if (names === this.#own && losses === this.#losses) return undefined;
    const history = describeHistory(this.#services);
    if (history.incarnationId !== 0n && names === formatIdentity(history)) {
      this.#own = names;
      this.#losses = losses;
    }
    const source = { clusterId: history.sourceClusterId, incarnationId: history.sourceIncarnationId };
    for (const name of names.split(',')) {
      const named = parseIdentity(name);
      if (named === undefined) return errors.invalidIncarnation();
      const isContinued = isSameHistory(named, history) || (source.clusterId !== 0n && isSameHistory(named, source));
      // A standby accepts no write, and its promotion decides which history it continues.
      if (!isContinued && !history.isStandby) return this.#refusalAfterCatchingUp(name, named.clusterId);
    }
    return undefined;
  }

  /** X2: a client cannot notice in time that the cluster at its endpoints has been emptied or detached. */
  #isOutsidePair(pair: string): boolean {
    const standing = standingOf(this.#services.router.system.store);
    return standing === Standing.DETACHED || (standing === Standing.UNPAIRED && pair === PAIR_EXISTS);
  }

  /** A client may come back from the standby before this member has applied either switchover. It then has to retry. */
  #refusalAfterCatchingUp(name: string, clusterId: bigint): Error {
    const { system } = this.#services.router;
    const isOfStandby = system.store.standby.failover.standbys.some(
      (one) => one.clusterId === clusterId && one.urls.length > 0,
    );
    if (!isOfStandby || this.#confirmed.includes(name)) return errors.otherIncarnation();
    const confirm = (): void => {
      this.#confirmed = [...new Set([name, ...this.#confirmed])].slice(0, limits.refusedHistoriesMax);
    };
    system.readIndex().then(confirm, () => {});
    return errors.noLeader();
  }
}
