// A simulated cluster in which a test changes the state of single replicas.

import { expect } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { AlarmType } from '../../../proto/gen/rpc.js';
import type { NodeConfig } from '../../../src/config.js';
import { writeRepairRecord } from '../../../src/data-directory/repair-record.js';
import type { NodeServices } from '../../../src/kv/node-services.js';
import { limits } from '../../../src/limits.js';
import { currentKey, decodeCurrent, encodeCurrent, Tag } from '../../../src/mvcc/format/state-records.js';
import type { GroupState } from '../../../src/storage/storage-types.js';

export const KEY = Buffer.from('victim');

export class Scenario extends SimCluster {
  static async begin(config: Partial<NodeConfig>, size = 3, seed = 7): Promise<Scenario> {
    const cluster = new Scenario(seed, size, config);
    await cluster.startAll();
    await cluster.wait(cluster.via('n1').kv.put(KEY, 'good'));
    await cluster.world.advance(10_000);
    return cluster;
  }

  wait<T>(promise: Promise<T>): Promise<T> {
    return this.world.wait(promise, 15_000);
  }

  via(...names: string[]): ReturnType<SimCluster['client']> {
    return this.client('c', { endpoints: names.map((name) => `${name}:2379`) });
  }

  servicesOf(name: string): NodeServices {
    return this.node(name)?.services ?? expect.fail(`${name} does not run`);
  }

  get keyLeader(): string {
    const leads = (name: string): boolean => this.servicesOf(name).router.forKey(KEY).leadership.isLeader;
    return this.names.find(leads) ?? expect.fail('nobody leads');
  }

  leadsAnything(name: string): boolean {
    const { system, groups } = this.servicesOf(name).router;
    return [system, ...groups].some(({ leadership }) => leadership.isLeader);
  }

  /** Members with a CORRUPT alarm, according to member `name`. */
  alarmsAt(name: string): bigint[] {
    const { alarms } = this.servicesOf(name).router.system.store;
    return alarms.filter(({ alarm }) => alarm === AlarmType.CORRUPT).map(({ memberID }) => memberID);
  }

  /** Rewrites the record of KEY on one member's disk, with a valid checksum. By default it has used up its repairs. */
  async setOnDisk(name: string, value: string, mayRepair = false): Promise<void> {
    const { disk, clock } = this.machine(name);
    const beganMs = Array.from({ length: limits.repairsMax }, () => clock.wallMs());
    this.sick.add(name);
    if (!mayRepair) await writeRepairRecord(`/${name}`, disk, { beganMs, completed: 0, completedMs: 0 });
    const { state } = this.servicesOf(name).router.forKey(KEY).store as unknown as { state: GroupState };
    const current = decodeCurrent(
      KEY,
      state.getSync(currentKey(Tag.current, KEY)) ?? expect.fail('the key is not on disk'),
    );
    const batch = state.batch();
    batch.put(
      currentKey(Tag.current, KEY),
      encodeCurrent({ ...current, kv: { ...current.kv, value: Buffer.from(value) } }),
    );
    await this.wait(state.write(batch).then(() => state.sync()));
  }

  async restart(name: string): Promise<void> {
    this.crash(name, false);
    void this.start(name);
    await this.world.until(`${name} serves`, 20_000, () => this.serves(name), 1);
  }

  untilAlarm(name: string, withinMs: number): Promise<unknown> {
    return this.world.until('the alarm is raised', withinMs, () => this.alarmsAt(name).length > 0, 50);
  }
}
