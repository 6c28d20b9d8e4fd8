// A simulated cluster with default settings, and helper steps for tests of key moves.

import { RoutingEdit, type RoutingEditInit, type RoutingTable } from '../../proto/gen/routing.js';
import { SlotMap } from '../../proto/slots.js';
import type { NodeServices } from '../../src/kv/node-services.js';
import { type GroupHandle, PeerMethod } from '../../src/multiraft/group-handle.js';
import { SimCluster } from './cluster.js';

const WAIT_MS = 30_000;

/** The keys that the cluster starts with, sorted. Each has the value `acknowledged`. */
export const KEYS = Array.from({ length: 120 }, (_, i) => `k${i}/x`).sort();

/** Whether the first split of a cluster moves the key to the new partition. */
export const leavesInSplit = (key: string): boolean => new SlotMap(2).partitionOf(Buffer.from(key)) === 2;

export class SplittingCluster {
  readonly cluster: SimCluster;
  /** The messages that the members have logged. */
  readonly logged: string[] = [];

  private constructor(size: number) {
    const config = { partitions: 0, grows: true, replicationFactor: 3 };
    this.cluster = new SimCluster(1, size, config, { log: (_node, _level, message) => void this.logged.push(message) });
  }

  static async start(size: number): Promise<SplittingCluster> {
    const started = new SplittingCluster(size);
    await started.cluster.startAll();
    const { kv } = started.cluster.client('filler');
    await started.wait(Promise.all(KEYS.map((key) => kv.put(key, 'acknowledged'))));
    return started;
  }

  wait<T>(promise: Promise<T>): Promise<T> {
    return this.cluster.world.wait(promise, WAIT_MS);
  }

  until(what: string, holds: () => boolean): Promise<void> {
    return this.cluster.world.until(what, WAIT_MS, holds);
  }

  services(name = 'n1'): NodeServices {
    const node = this.cluster.node(name);
    if (node === undefined) throw new Error(`${name} is down`);
    return node.services;
  }

  get table(): RoutingTable {
    return this.services().router.system.store.routing.table;
  }

  group(name: string, id: number): GroupHandle {
    const { system, groups } = this.services(name).router;
    return groups[id - 1] ?? system;
  }

  /** Resolves when all partitions have logged the change. */
  begin(edit: RoutingEditInit): Promise<unknown> {
    return this.services().router.system.callLeader(PeerMethod.routingChange, RoutingEdit.encode(edit));
  }

  async split(from: number, to: number): Promise<void> {
    await this.wait(this.begin({ slots: { from, to } }));
    await this.cluster.world.advance(20);
    await this.until('the keys have moved', () => !this.table.pending);
  }

  /** Moves replicas until exactly these members vote in the partition. */
  async place(partition: number, names: readonly string[]): Promise<void> {
    const wanted = names.map((name) => this.services(name).memberId);
    for (;;) {
      await this.cluster.world.advance(500);
      await this.until('the replicas are placed', () => this.cluster.isPlaced);
      const voters = this.cluster.confOf(partition)?.voters ?? [];
      const fromMember = voters.find((id) => !wanted.includes(id));
      const toMember = wanted.find((id) => !voters.includes(id));
      if (fromMember === undefined || toMember === undefined) return;
      // The move is refused while the balancer is moving a replica; the loop retries.
      await this.wait(this.services().placement.move({ partition, fromMember, toMember })).catch(() => {});
    }
  }

  async lead(id: number, name: string): Promise<void> {
    const leader = () => this.cluster.names.find((n) => this.cluster.runs(n) && this.group(n, id).leadership.ready);
    await this.until(`group ${id} has a leader`, () => leader() !== undefined);
    if (leader() === name) return;
    await this.wait(this.group(leader() as string, id).transferLeadership(this.services(name).memberId));
    await this.until(`${name} leads group ${id}`, () => leader() === name);
  }
}
