// Commits the cluster version of a new cluster together with its incarnation ID, a random ID that tells apart two
// bootstraps with the same cluster ID, and raises a cluster whose version is too old to be served (docs/design/membership.md).

import { ClusterVersionChange } from '../../proto/gen/upgrade.js';
import type { Caller } from '../../proto/gen/users.js';
import { invariant } from '../errors.js';
import { NEWEST_CLUSTER_VERSION, OLDEST_CLUSTER_VERSION } from '../features.js';
import { limits } from '../limits.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import type { Lineage } from '../multiraft/transport/lineage.js';
import type { Peer } from '../multiraft/transport/peer.js';
import { withCaller } from '../mvcc/apply/authorization.js';
import { CommandKind } from '../mvcc/state-machine-types.js';
import { NO_NODE } from '../raft/raft-types.js';
import type { Runtime } from '../runtime/ports.js';

export interface VersionProposerOptions {
  readonly system: GroupHandle;
  readonly runtime: Pick<Runtime, 'random'>;
  readonly lineage: () => Omit<Lineage, 'directories'>;
  readonly peers: () => Iterable<Pick<Peer, 'up' | 'clusterVersion'>>;
  /** The version of a new cluster. Default: the newest. */
  readonly firstVersion?: number | undefined;
}

/** After a downgrade, the cluster's previous ID is used again, because some member may not have applied it yet. */
export const newIncarnation = (lineage: Omit<Lineage, 'directories'>, { random }: Pick<Runtime, 'random'>): bigint =>
  lineage.incarnation || lineage.formerIncarnation || random.uint64() || 1n;

/** Raises the cluster version, and sets the incarnation unless there is one. Rejects with RpcError. */
export async function proposeVersion(
  system: GroupHandle,
  clusterVersion: number,
  incarnationId: bigint,
  { term, caller }: { readonly term?: number; readonly caller?: Caller | undefined } = {},
): Promise<void> {
  const payload = withCaller(ClusterVersionChange.encode({ clusterVersion, incarnationId }), caller);
  const { error } = await system.propose(CommandKind.raiseClusterVersion, payload, limits.requestTimeoutMs, term);
  if (error !== undefined) throw error;
}

export class VersionProposer {
  readonly #options: VersionProposerOptions;
  #isProposing = false;
  /** Whether `propose` was called during the current proposal. */
  #isDue = false;

  constructor(options: VersionProposerOptions) {
    this.#options = options;
  }

  /** Call whenever the leadership, the applied state or a peer's connection may have changed. */
  propose(): void {
    this.#isDue = this.#isProposing;
    if (this.#isProposing) return;
    const { system } = this.#options;
    const { ready, leader } = system.leadership;
    if (this.#isStateBehind) {
      if (leader !== NO_NODE) this.#run(this.#proposeAgain());
    } else if (ready && system.store.clusterVersion === 0) this.#run(this.#bootstrap());
  }

  get #isStateBehind(): boolean {
    return this.#options.system.store.clusterVersion < this.#options.lineage().clusterVersion;
  }

  /** A failed proposal is retried after any later call of `propose`. */
  #run(proposal: Promise<unknown>): void {
    this.#isProposing = true;
    const done = (): void => {
      this.#isProposing = false;
    };
    proposal.then(done, () => {
      done();
      if (this.#isDue) this.propose();
    });
  }

  /**
   * A connected founder of an earlier release lowers the version. One that connects later is refused. A cluster from before
   * 0.1.0 gets the oldest version, like all old data, so that an operator decides when its upgrade is finished.
   */
  #bootstrap(): Promise<void> {
    const { system, runtime, lineage, peers, firstVersion = NEWEST_CLUSTER_VERSION } = this.#options;
    const supported = [...peers()].filter(({ up }) => up).map(({ clusterVersion }) => clusterVersion);
    const version = lineage().legacy ? OLDEST_CLUSTER_VERSION : Math.min(firstVersion, ...supported);
    invariant(version >= OLDEST_CLUSTER_VERSION, `cannot found a cluster at version ${version}`);
    return proposeVersion(system, version, newIncarnation(lineage(), runtime), { term: system.leadership.term });
  }

  /**
   * Proposes the version of the lineage if the up-to-date local state lacks it. That happens after old data was converted, and
   * after this member alone was downgraded. A follower proposes it too, because the leader may not know it. A
   * repeated entry changes nothing.
   */
  async #proposeAgain(): Promise<void> {
    const { system, runtime, lineage } = this.#options;
    await system.readIndex();
    if (this.#isStateBehind) await proposeVersion(system, lineage().clusterVersion, newIncarnation(lineage(), runtime));
  }
}
