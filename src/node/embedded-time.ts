// Skips time for the leases of an embedded cluster and for the clients in its process. The clocks of the nodes stay as
// they are, because a jump would start elections and fail the requests in flight.

import { errors } from '../errors.js';
import type { NodeServices } from '../kv/node-services.js';
import { withGroupsInUse } from '../placement/routing/router.js';
import { addTestLink, type LinkedSession, type SkippedTime } from '../runtime/test-links.js';
import { newestRevision } from '../txn/read-snapshots.js';
import { Traffic } from './embedded-traffic.js';

interface Link {
  readonly sessions: Set<LinkedSession>;
  readonly isConnected: () => boolean;
  readonly remove: () => void;
}

/** Resolves when the keys of the lease are deleted. It may have ended already. */
export async function endLease({ lessor }: NodeServices, lease: bigint): Promise<void> {
  try {
    await lessor.revoke(lease);
  } catch (error) {
    if (!errors.leaseNotFound.is(error)) throw error;
  }
}

/** Lists the nodes that run now. One may start, and become a leader, during a skip. */
type Running = () => Promise<readonly NodeServices[]>;

export class EmbeddedTime implements SkippedTime {
  readonly listeners = new Set<() => void>();
  readonly traffic = new Traffic();
  readonly #links: Link[] = [];
  /** Oldest first: the newest revision at each skip, and the sum of the skips up to it. */
  readonly #skips: { readonly revision: number; readonly totalMs: number }[] = [];

  get skippedMs(): number {
    return this.#skips.at(-1)?.totalMs ?? 0;
  }

  skippedMsBefore(revision: number): number {
    return this.#skips.findLast((skip) => skip.revision < revision)?.totalMs ?? 0;
  }

  /** Makes the clients that are created for `endpoints` follow this time. */
  link(endpoints: readonly string[], isConnected = (): boolean => true): void {
    const sessions = new Set<LinkedSession>();
    this.#links.push({ sessions, isConnected, remove: addTestLink(endpoints, { time: this, sessions }) });
  }

  async advance(ms: number, running: Running): Promise<void> {
    const [node] = await running();
    if (node === undefined) throw new Error('no node is running');
    // A worker whose handler has just failed must begin its backoff before the skip.
    await this.traffic.quiet();
    const leases = await node.lessor.list();
    // A listed lease may be for a session whose client has not received it yet.
    await this.traffic.quiet();
    const revision = await withGroupsInUse(node, (groups) => newestRevision(groups, node.revisions));
    for (const lease of leases) if (!this.#isKeptAlive(lease)) await this.#age(lease, ms, node, running);
    this.#skips.push({ revision, totalMs: this.skippedMs + ms });
    for (const listener of this.listeners) listener();
    await this.traffic.quiet();
  }

  async #age(lease: bigint, ms: number, node: NodeServices, running: Running): Promise<void> {
    // Only the leader has the deadline, and there may be an election.
    while ((await node.lessor.timeToLive(lease, false)).ttlSeconds >= 0) {
      const leftMs = (await running()).flatMap(({ lessor }) => lessor.age(lease, ms) ?? []);
      if (leftMs.length === 0) continue;
      if (Math.min(...leftMs) > 0) return;
      // As in real time, a session ends before its locks are passed on.
      for (const { session } of this.#sessionsOf(lease)) session.gone();
      return endLease(node, lease);
    }
  }

  #sessionsOf(lease: bigint): { readonly session: LinkedSession; readonly link: Link }[] {
    return this.#links.flatMap((link) =>
      [...link.sessions].filter((session) => session.lease === lease).map((session) => ({ session, link })),
    );
  }

  /** The streams alone would miss a session before its first renewal, and would count one that is abandoned. */
  #isKeptAlive(lease: bigint): boolean {
    const known = this.#sessionsOf(lease);
    if (known.length === 0) return this.traffic.renews(lease);
    return known.some(({ session, link }) => session.alive && link.isConnected());
  }

  close(): void {
    for (const { remove } of this.#links.splice(0)) remove();
  }
}
