// Skips time for the leases of an embedded cluster and for the clients in its process. The clocks of the nodes stay as
// they are, because a jump would start elections and fail the requests in flight.

import { errors } from '../errors.js';
import type { NodeServices } from '../kv/node-services.js';
import { withGroupsInUse } from '../placement/routing/router.js';
import { realClock } from '../runtime/real.js';
import { addTestLink, type LinkedService, type LinkedSession, type SkippedTime } from '../runtime/test-links.js';
import { newestRevision } from '../txn/read-snapshots.js';
import { ServiceWork } from './embedded-services.js';
import { Traffic } from './embedded-traffic.js';

interface Link {
  readonly sessions: Set<LinkedSession>;
  readonly services: Set<LinkedService>;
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

async function anyOf(running: Running): Promise<NodeServices> {
  const [node] = await running();
  if (node === undefined) throw new Error('no node is running');
  return node;
}

export class EmbeddedTime implements SkippedTime {
  readonly listeners = new Set<() => void>();
  readonly traffic = new Traffic();
  readonly #links: Link[] = [];
  /** Oldest first: the newest revision at each step, and how far the clients' time of day was ahead after it. */
  readonly #steps: { readonly revision: number; aheadMs: number }[] = [];
  #skippedMs = 0;
  #aheadMs = 0;
  /** The time of day while it stands still. Otherwise the real duration of each run would shift a chain of timers. */
  #heldMs: number | undefined;
  /** The leases at the last step. */
  #leases = new Set<bigint>();
  /** Resolves when the skips that have been requested are over. */
  #skipping: Promise<void> = Promise.resolve();

  get skippedMs(): number {
    return this.#skippedMs;
  }

  skippedMsBefore(revision: number): number {
    return this.#steps.findLast((step) => step.revision < revision)?.aheadMs ?? 0;
  }

  wallMs(): number {
    return this.#heldMs ?? realClock.wallMs() + this.#aheadMs;
  }

  /** Makes the clients that are created for `endpoints` follow this time. */
  link(endpoints: readonly string[], isConnected = (): boolean => true): void {
    const [sessions, services] = [new Set<LinkedSession>(), new Set<LinkedService>()];
    const remove = addTestLink(endpoints, { time: this, sessions, services });
    this.#links.push({ sessions, services, isConnected, remove });
  }

  /** Skips happen one after another. */
  advance(ms: number, running: Running): Promise<void> {
    const skip = this.#skipping.then(() => this.#advance(ms, running));
    this.#skipping = skip.catch(() => {});
    return skip;
  }

  async #advance(ms: number, running: Running): Promise<void> {
    await anyOf(running);
    // A worker whose handler has just failed must begin its backoff before the skip.
    await this.traffic.quiet();
    const work = new ServiceWork(() => this.#links.flatMap((link) => (link.isConnected() ? [...link.services] : [])));
    if ((await work.firstDueMs()) <= this.wallMs() + ms) await this.#stepThrough(work, ms, running);
    else await this.#step(ms, running);
    await this.traffic.quiet();
  }

  async #stepThrough(work: ServiceWork, ms: number, running: Running): Promise<void> {
    const [endMs, aheadMs] = [this.wallMs() + ms, this.#aheadMs];
    this.#heldMs = endMs - ms;
    try {
      do {
        const nextMs = Math.min(endMs, await work.finish(this.#heldMs));
        await this.#step(nextMs - this.#heldMs, running);
      } while (this.#heldMs < endMs);
      await work.finish(endMs);
    } finally {
      // A skip that has taken longer than it skips must not leave the clients behind, or a later one would miss a time from `Date.now()`.
      const heldAheadMs = this.#heldMs - realClock.wallMs();
      this.#aheadMs = Math.max(aheadMs, heldAheadMs);
      this.#heldMs = undefined;
      const last = this.#steps.at(-1);
      if (last !== undefined) last.aheadMs = this.#aheadMs;
      if (heldAheadMs < aheadMs) for (const listener of this.listeners) listener();
    }
  }

  async #step(ms: number, running: Running): Promise<void> {
    const node = await anyOf(running);
    const leases = new Set(await node.lessor.list());
    // A new lease may be for a session whose client has not received it yet.
    if (!leases.isSubsetOf(this.#leases)) await this.traffic.quiet();
    this.#leases = leases;
    const revision = await withGroupsInUse(node, (groups) => newestRevision(groups, node.revisions));
    for (const lease of leases) if (!this.#isKeptAlive(lease)) await this.#age(lease, ms, node, running);
    this.#skippedMs += ms;
    if (this.#heldMs !== undefined) this.#heldMs += ms;
    this.#aheadMs = this.#heldMs === undefined ? this.#aheadMs + ms : this.#heldMs - realClock.wallMs();
    this.#steps.push({ revision, aheadMs: this.#aheadMs });
    for (const listener of this.listeners) listener();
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
