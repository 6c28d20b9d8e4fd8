// A member with a damaged state copies it from its peers, or leaves it as it is.

import { describe, expect, it } from 'vitest';
import { peerUrlOf, SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import type { NodeConfig } from '../../../src/config.js';
import { type RepairRecord, readRepairRecord } from '../../../src/data-directory/repair-record.js';
import { limits } from '../../../src/limits.js';
import { DiskFullError } from '../../../src/runtime/io-errors.js';

const VALUE = 'v'.repeat(2_000);
const ENCRYPTED = { encryption: { keys: async () => [Buffer.alloc(32, 1)] } };

class Scenario extends SimCluster {
  stops: string[] = [];
  suffix = '';
  readonly #keys: string[] = [];

  static async begin(config: Partial<NodeConfig> = {}, size = 3): Promise<Scenario> {
    const settings = { snapshotCount: 5, catchUpEntries: 2, ...config };
    const cluster: Scenario = new Scenario(3, size, settings, {
      stopped: (_, { message }) => cluster.stops.push(message),
    });
    if (config.encryption !== undefined) cluster.suffix = '.encrypted';
    await cluster.startAll();
    await cluster.write('n1', 12);
    await cluster.world.advance(6_000);
    return cluster;
  }

  via(name: string): ReturnType<SimCluster['client']> {
    return this.client('c', { endpoints: [`${name}:2379`], retryWrites: true, callTimeoutMs: 15_000 });
  }

  async write(name: string, count: number): Promise<void> {
    const { kv } = this.via(name);
    for (let i = 0; i < count; i++) {
      const key = `k${this.#keys.length}`;
      await this.world.wait(kv.put(key, VALUE), 20_000);
      this.#keys.push(key);
    }
    this.closeClients();
  }

  stateOf(name: string): string {
    return `/${name}/member/state${this.suffix}`;
  }

  /** Stops the member and deletes its segments. */
  damage(name: string): void {
    this.crash(name, false);
    this.sick.add(name);
    const files = this.machine(name).disk.blockFiles(this.stateOf(name));
    expect(files.size).toBeGreaterThan(0);
    files.clear();
  }

  record(name: string): Promise<RepairRecord> {
    return readRepairRecord(`/${name}`, this.machine(name).disk);
  }

  async expectRepaired(name: string, completed = 1): Promise<void> {
    void this.start(name);
    await this.world.until(`${name} serves`, 30_000, () => this.serves(name));
    const { kv } = this.via(name);
    const found = await this.world.wait(Promise.all(this.#keys.map((key) => kv.get(key))), 20_000);
    expect(found.map((each) => String(each?.value))).toEqual(this.#keys.map(() => VALUE));
    this.sick.delete(name);
    expect(await this.record(name)).toMatchObject({ completed });
    expect([this.failures, this.corruptMember]).toEqual([[], undefined]);
    this.closeClients();
  }

  async failedStart(name: string): Promise<string | undefined> {
    await this.world.wait(this.start(name), 2 * limits.repairWaitMs);
    return this.stops.pop();
  }
}

describe('a member with a damaged state', () => {
  it.each([
    ['plain', {}],
    ['encrypted', ENCRYPTED],
  ])('survives a power failure at every write of its repair (%s)', async (_, config) => {
    const cluster = await Scenario.begin({ partitions: 2, ...config });
    const { disk } = cluster.machine('n1');
    const steps = new Set<RepairRecord['step']>();
    for (let point = 0; !steps.has('disarm'); point++) {
      cluster.damage('n1');
      await disk.remove('/n1/member/repair.json');
      await cluster.write('n2', 1);
      let writes = 0;
      const isAt = (): boolean => writes++ === point >> 1;
      disk.stop = { isAt, when: point % 2 === 0 ? 'before' : 'after', end: () => cluster.crash('n1') };
      void cluster.start('n1');
      await cluster.world.until('the crash', 10_000, () => disk.stop === undefined);
      steps.add((await cluster.record('n1')).step);
      await cluster.expectRepaired('n1');
    }
    expect([...steps]).toEqual([undefined, 'moveOld', 'moveNew', 'disarm']);
    expect(cluster.stops).toEqual([]);
  });

  it('stops if its disk is full at any write of the copy, and is repaired once there is space', async () => {
    const cluster = await Scenario.begin();
    const { disk } = cluster.machine('n1');
    for (let point = 0, isCopied = false; !isCopied; point++) {
      cluster.damage('n1');
      await disk.remove('/n1/member/repair.json');
      let writes = 0;
      disk.onData = (path) => {
        if (path.includes('/repair') && writes++ === point) disk.failure = new DiskFullError('no space left');
      };
      expect(await cluster.failedStart('n1'), `write ${point}`).toContain('no space for a second copy');
      disk.onData = disk.failure = undefined;
      isCopied = (await cluster.record('n1')).step !== undefined;
      await cluster.expectRepaired('n1');
    }
  });

  it('repairs itself once there is space, however often it has lacked it', async () => {
    const cluster = await Scenario.begin();
    const { disk } = cluster.machine('n1');
    cluster.damage('n1');
    disk.onData = (path) => {
      if (path.includes('/state/repair')) throw new DiskFullError('no space left');
    };
    for (let i = 0; i <= limits.repairsMax; i++)
      expect(await cluster.failedStart('n1')).toContain('no space for a second');
    disk.onData = undefined;
    await cluster.expectRepaired('n1');
  });

  it('takes a configuration and a term that its log lacks, and is then needed for a quorum', async () => {
    const cluster = await Scenario.begin({ partitions: 2 }, 4);
    const { id } = cluster.node('n4')?.services.router.system.status() ?? expect.fail('it does not run');
    cluster.damage('n1');
    await cluster.write('n2', 1);
    cluster.sick.add('n4');
    await cluster.world.advance(6_000);
    await cluster.world.wait(cluster.via('n2').cluster.remove(id), 30_000);
    await cluster.world.advance(6_000);
    await cluster.write('n2', 10);
    for (const name of ['n3', 'n4']) cluster.crash(name);
    await cluster.expectRepaired('n1');
  });

  it('keeps its vote, and an entry that only it and the lost leader have', async () => {
    const cluster = await Scenario.begin({ snapshotCount: 1_000 });
    const leader = cluster.leader ?? '';
    const [bad = '', behind = ''] = cluster.names.filter((name) => name !== leader);
    const status = () => cluster.node(bad)?.services.router.system.status() ?? expect.fail('it does not run');
    cluster.crash(behind, false);
    await cluster.write(leader, 1);
    const { term, vote, lastIndex } = status();
    cluster.crash(leader);
    cluster.damage(bad);
    void cluster.start(behind);
    expect(await cluster.world.wait(cluster.start(bad).then(status), 20_000)).toMatchObject({ term, vote, lastIndex });
    await cluster.expectRepaired(bad);
  });

  it('waits for a peer whose state reaches the beginning of its log', async () => {
    const cluster = await Scenario.begin();
    cluster.crash('n3', false);
    await cluster.write('n1', 20);
    await cluster.world.advance(6_000);
    await cluster.write('n1', 10);
    cluster.crash('n2');
    cluster.damage('n1');
    for (const name of ['n1', 'n3']) void cluster.start(name);
    await cluster.world.advance(10_000);
    expect((await cluster.record('n1')).beganMs).toEqual([]);
    void cluster.start('n2');
    await cluster.expectRepaired('n1');
  });

  it('is repaired together with another, from the only healthy member', async () => {
    const cluster = await Scenario.begin({ partitions: 0, grows: true });
    for (const name of ['n1', 'n2']) cluster.damage(name);
    void cluster.start('n2');
    for (const name of ['n1', 'n2']) await cluster.expectRepaired(name);
  });

  it('finds a peer that its flags do not name', async () => {
    const cluster = await Scenario.begin({}, 1);
    await cluster.world.wait(cluster.via('n1').cluster.add([peerUrlOf('n2')]), 10_000);
    cluster.addNode('n2');
    await cluster.startAll();
    await cluster.world.advance(3_000);
    cluster.damage('n1');
    await cluster.expectRepaired('n1');
  });

  it.each([1, 3])('keeps its data and names the rescue if all of %i members are damaged', async (size) => {
    const cluster = await Scenario.begin({}, size);
    for (const name of cluster.names) cluster.damage(name);
    const contents = () => new Map(cluster.machine('n1').disk.contents(cluster.stateOf('n1')));
    const before = contents();
    for (const name of cluster.names.slice(1)) void cluster.start(name);
    await cluster.world.wait(cluster.start('n1'), 2 * limits.repairWaitMs);
    expect(cluster.stops.join()).toContain('kvctl snapshot save FILE --data-dir /n1 --accept-data-loss');
    expect(cluster.stops.join()).toMatch(
      size === 1 ? /no other member/ : /start the other members.*--force-new-cluster/,
    );
    expect(contents()).toEqual(before);
  });

  it('stops after too many repairs, also across restarts, and removes the old state in time', async () => {
    const cluster = await Scenario.begin();
    const { disk, clock } = cluster.machine('n1');
    for (let count = 1; count <= limits.repairsMax; count++) {
      cluster.damage('n1');
      await cluster.expectRepaired('n1', count);
    }
    cluster.damage('n1');
    for (let i = 0; i < 2; i++) expect(await cluster.failedStart('n1')).toContain('probably failing');
    clock.wallOffsetMs += limits.repairWindowMs;
    await cluster.expectRepaired('n1', limits.repairsMax + 1);
    for (const isKept of [true, false]) {
      await cluster.world.advance(2 * limits.damagedStateCheckMs);
      expect(await disk.hasStore('/n1/member/state/damaged')).toBe(isKept);
      clock.wallOffsetMs += limits.damagedStateKeepMs;
    }
  });

  it.each([
    ['repair.json', 'Delete the file'],
    ['state/stamp.json', 'replace this one'],
  ])('begins no repair for an empty %s', async (file, remedy) => {
    const cluster = await Scenario.begin();
    cluster.damage('n1');
    await cluster.machine('n1').disk.writeFile(`/n1/member/${file}`, Buffer.alloc(0));
    const message = await cluster.failedStart('n1');
    expect(message).toContain(remedy);
    expect(message).not.toContain('not repaired');
  });

  it('is an anomaly of the simulation unless a fault explains it', async () => {
    const cluster = await Scenario.begin();
    cluster.damage('n1');
    cluster.sick.clear();
    await cluster.startAll();
    expect(cluster.failures).toEqual([expect.stringContaining('n1 began a repair without injected damage')]);
  });
});
