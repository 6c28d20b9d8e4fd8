// A watch on an idle partition has missed no events, so no compaction cancels it.

import { describe, expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { RoutingEdit } from '../../../proto/gen/routing.js';
import { PeerMethod } from '../../../src/multiraft/group-handle.js';

const WAIT_MS = 30_000;
/**
 * Much shorter than the time for which a leader keeps open the long poll for events from a member without a replica.
 */
const AFTER_COMPACTION_MS = 100;
const IDLE = 2;

/** Four members, two partitions with three replicas each. */
class Scene {
  readonly cluster = new SimCluster(1, 4, { partitions: 2, replicationFactor: 3 });

  wait<T>(promise: Promise<T>): Promise<T> {
    return this.cluster.world.wait(promise, WAIT_MS);
  }

  until(what: string, holds: () => boolean): Promise<void> {
    return this.cluster.world.until(what, WAIT_MS, holds);
  }

  services(name = 'n1') {
    const node = this.cluster.node(name);
    if (node === undefined) throw new Error(`${name} is down`);
    return node.services;
  }

  keyIn(partition: number): string {
    const keys = Array.from({ length: 20 }, (_, i) => `k${i}`);
    return keys.find((key) => this.services().router.forKey(Buffer.from(key)).id === partition) as string;
  }

  hasReplica(name: string): boolean {
    return this.services(name).router.groups[IDLE - 1]?.isHere === true;
  }

  member(hasReplica: boolean): string {
    return this.cluster.names.find((name) => this.hasReplica(name) === hasReplica) as string;
  }

  async merge(): Promise<void> {
    const { system } = this.services().router;
    const { version } = system.store.routing.table;
    await this.wait(
      system.callLeader(PeerMethod.routingChange, RoutingEdit.encode({ slots: { from: IDLE, to: 1, all: true } })),
    );
    await this.until(
      'the keys have moved',
      () => system.store.routing.table.version > version && !system.store.routing.table.pending,
    );
  }

  async moveReplica(): Promise<void> {
    const [from, to] = [this.member(true), this.member(false)];
    const move = { partition: IDLE, fromMember: this.services(from).memberId, toMember: this.services(to).memberId };
    await this.wait(this.services().placement.move(move));
    await this.until('the replica has moved', () => this.hasReplica(to) && !this.hasReplica(from));
  }
}

describe.each([true, false])('an up-to-date watch (its member has a replica: %s)', (hasReplica) => {
  it.each<[string, (scene: Scene) => Promise<void>]>([
    ['its partition is merged', (scene) => scene.merge()],
    ['a replica of its partition moves', (scene) => scene.moveReplica()],
  ])('survives a compaction when %s', async (_, happen) => {
    const scene = new Scene();
    const { cluster } = scene;
    await cluster.startAll();
    await scene.until('replicas are placed', () => cluster.isPlaced);
    const [watched, busy] = [scene.keyIn(IDLE), scene.keyIn(1)];
    const watcher = cluster.client('watcher', { endpoints: [`${scene.member(hasReplica)}:2379`] }).watch.key(watched);
    const seen: string[] = [];
    const read = async (): Promise<void> => {
      for await (const { events } of watcher) seen.push(...events.map(({ kv }) => String(kv?.value)));
    };
    read().catch((error: unknown) => seen.push(String(error)));
    await cluster.world.advance(500);

    const { kv } = cluster.client('writer');
    let revision = 0;
    for (let i = 0; i < 10; i++) ({ revision } = await scene.wait(kv.put(busy, 'value')));
    await scene.wait(kv.compact(revision));
    await cluster.world.advance(AFTER_COMPACTION_MS);
    await happen(scene);
    await scene.wait(kv.put(watched, 'news'));
    await cluster.world.advance(1_000);
    cluster.closeClients();
    expect(seen).toEqual(['news']);
    expect(cluster.failures).toEqual([]);
  });
});
