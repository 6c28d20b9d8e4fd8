// Polls every node's status, to track the leader and record role changes.

import { Client } from '../../src/client/index.js';
import type { NodeChange, NodeRole } from '../report/types.js';
import type { Security } from './security.js';
import { becomes, sleep } from './wait.js';

const POLL_EVERY_MS = 100;
const STATUS_TIMEOUT_MS = 500;
const LOGIN_MS = 5_000;

export interface Observed {
  readonly names: readonly string[];
  /** The node's `host:port`, on a route that client network faults do not affect. */
  address(name: string): string;
  /** Also false for a node that was never started. */
  isRunning(name: string): boolean;
  isPaused(name: string): boolean;
  /** Undefined if encryption and authentication are disabled. */
  readonly security?: Security;
}

interface View {
  readonly role: NodeRole;
  readonly term: number;
  readonly commit?: number;
  readonly id: bigint;
}

export class Observer {
  readonly changes: NodeChange[] = [];
  readonly #cluster: Observed;
  readonly #nowMs: () => number;
  readonly #pollEveryMs: number;
  readonly #clients = new Map<string, Client>();
  readonly #views = new Map<string, View>();
  readonly #loops: Promise<void>[] = [];
  #closed = false;

  constructor(cluster: Observed, nowMs: () => number, pollEveryMs = POLL_EVERY_MS) {
    this.#pollEveryMs = pollEveryMs;
    this.#cluster = cluster;
    this.#nowMs = nowMs;
  }

  start(): void {
    for (const name of this.#cluster.names) this.watch(name);
  }

  /** Starts polling a node, until it leaves the cluster. */
  watch(name: string): void {
    this.#loops.push(this.#watch(name));
  }

  /** A client that connects only to this node. */
  client(name: string): Client {
    const known = this.#clients.get(name);
    if (known !== undefined) return known;
    const client = new Client({
      endpoints: [this.#cluster.address(name)],
      // Password verification is slow on a busy machine.
      callTimeoutMs: this.#cluster.security === undefined ? STATUS_TIMEOUT_MS : LOGIN_MS,
      ...this.#cluster.security?.operator,
    });
    this.#clients.set(name, client);
    return client;
  }

  /** The node that reports itself as leader; the one with the highest commit index if several do. */
  get leader(): string | undefined {
    let found: { readonly name: string; readonly commit: number } | undefined;
    for (const [name, { role, commit = 0 }] of this.#views) {
      if (role === 'leader' && commit >= (found?.commit ?? 0)) found = { name, commit };
    }
    return found?.name;
  }

  /** Zero if the node has never responded. */
  memberId(name: string): bigint {
    return this.#views.get(name)?.id ?? 0n;
  }

  async #watch(name: string): Promise<void> {
    while (!this.#closed && this.#cluster.names.includes(name)) {
      this.#note(name, await this.#poll(name));
      await sleep(this.#pollEveryMs);
    }
    if (!this.#closed) this.#note(name, { role: 'down', term: this.#views.get(name)?.term ?? 0, id: 0n });
  }

  async #poll(name: string): Promise<View> {
    const last = this.#views.get(name) ?? { role: 'down', term: 0, id: 0n };
    if (!this.#cluster.isRunning(name)) return { ...last, role: 'down' };
    if (this.#cluster.isPaused(name)) return { ...last, role: 'frozen' };
    try {
      const { leader, raftTerm, raftIndex, header } = await this.client(name).maintenance.status({
        timeoutMs: STATUS_TIMEOUT_MS,
      });
      const id = header?.memberId ?? 0n;
      const role = leader === 0n ? 'candidate' : leader === id ? 'leader' : 'follower';
      return { role, term: Number(raftTerm), commit: raftIndex, id };
    } catch {
      // The node is starting or busy, so keep its last known state.
      if (!this.#cluster.isRunning(name)) return { ...last, role: 'down' };
      return this.#cluster.isPaused(name) ? { ...last, role: 'frozen' } : last;
    }
  }

  #note(name: string, view: View): void {
    const last = this.#views.get(name);
    this.#views.set(name, view);
    if (last !== undefined && last.role === view.role && last.term === view.term) return;
    this.changes.push({ atMs: this.#nowMs(), node: name, role: view.role, term: view.term });
  }

  async close(): Promise<void> {
    this.#closed = true;
    for (const client of this.#clients.values()) client.close();
    await Promise.all(this.#loops);
  }
}

// Consistency check: all members must have the same history and state.

const CALL_MS = 5_000;
/** A hash reads the whole history, which has over 100 MB in the power-failure rounds. */
const HASH_MS = 30_000;

/**
 * Describes how the members differ, or resolves to undefined if they agree. Rejects if a member does not respond in
 * time.
 */
export async function differences(observer: Observer, names: readonly string[]): Promise<string | undefined> {
  // A linearizable read ensures that the member has applied every acknowledged write.
  const reads = names.map((n) => observer.client(n).kv.range('compare', 'comparf', { timeoutMs: CALL_MS }));
  const revision = Math.max(...(await Promise.all(reads)).map((r) => r.header?.revision ?? 0));
  let found: string[] = [];
  const compare = async (): Promise<boolean> => {
    const options = { timeoutMs: HASH_MS, withHistory: true };
    const responses = await Promise.all(names.map((n) => observer.client(n).maintenance.hashKv(revision, options)));
    found = responses.map((a) => `${a.hash} above ${a.compactRevision}`);
    return new Set(found).size === 1;
  };
  // A member may still be compacting.
  if (await becomes(compare, CALL_MS)) return undefined;
  if (found.length === 0) throw new Error('no member returned a hash');
  return `members differ at revision ${revision}: ${names.map((n, i) => `${n} ${found[i]}`).join(', ')}`;
}
