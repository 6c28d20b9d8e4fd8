// Data from two separate bootstraps ("incarnations") of a cluster never mixes, whichever members lose their disks
// (docs/design/membership.md).

import { describe, expect, it } from 'vitest';
import { peerUrlOf, SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { restore } from '../../../src/backup/restore.js';
import { SnapshotReader } from '../../../src/backup/snapshot-file.js';
import type { NodeConfig } from '../../../src/config.js';

const WAIT_MS = 20_000;
const SETTLE_MS = 6_000;
const BOOTSTRAPPED = /has already been bootstrapped|has been started before/;

class Scene {
  readonly cluster: SimCluster;
  /** Node settings, read again at every start. */
  readonly config: { -readonly [K in keyof NodeConfig]?: NodeConfig[K] };
  /** The reason in each member's last error log line. */
  readonly errors = new Map<string, string>();
  /** Why each member stopped by itself. */
  readonly stops = new Map<string, string>();

  constructor(size: number, config: Partial<NodeConfig> = {}, seed = 1) {
    this.config = { ...config };
    this.cluster = new SimCluster(seed, size, this.config, {
      log: (name, level, _, { reason }) => void (level === 'error' && this.errors.set(name, String(reason))),
      stopped: (name, { message }) => void this.stops.set(name, message),
    });
  }

  wait<T>(promise: Promise<T>): Promise<T> {
    return this.cluster.world.wait(promise, WAIT_MS);
  }

  async serve(names: readonly string[]): Promise<void> {
    for (const name of names) void this.cluster.start(name);
    await this.cluster.world.until(`${names} serve`, WAIT_MS, () => names.every((name) => this.cluster.serves(name)));
  }

  async start(names: readonly string[]): Promise<void> {
    for (const name of names) void this.cluster.start(name);
    await this.cluster.world.advance(SETTLE_MS);
  }

  crash(names: readonly string[]): void {
    for (const name of names) this.cluster.crash(name);
  }

  async empty(names: readonly string[]): Promise<void> {
    this.crash(names);
    for (const name of names) await this.wait(this.cluster.machine(name).disk.remove(`/${name}`));
  }

  async put(name: string, value: string): Promise<void> {
    await this.wait(this.cluster.client('writer', { endpoints: [`${name}:2379`] }).kv.put('key', value));
    await this.cluster.world.advance(500);
  }

  /** What a linearizable read returns at each of these members that can serve one. */
  async values(names: readonly string[]): Promise<(string | undefined)[]> {
    const read = (name: string): Promise<(string | undefined)[]> =>
      this.cluster
        .client('reader', { endpoints: [`${name}:2379`] })
        .kv.getText('key')
        .then(
          (value) => [value],
          () => [],
        );
    return (await this.wait(Promise.all(names.map(read)))).flat();
  }

  incarnation(name: string): bigint | undefined {
    return this.cluster.node(name)?.services.router.system.store.memberTable.incarnation;
  }

  logs(name: string): unknown {
    const { system, groups = [] } = this.cluster.node(name)?.services.router ?? {};
    return [system, ...groups].map((group) => group?.status().lastIndex);
  }
}

describe('a new cluster', () => {
  it.each([1, 4])(
    'has an incarnation once a quorum serves, and admits late founders (%i partitions)',
    async (partitions) => {
      const scene = new Scene(5, { partitions });
      const { names } = scene.cluster;
      await scene.serve(['n2', 'n3', 'n4']);
      const incarnation = scene.incarnation('n2');
      expect(incarnation).toBeGreaterThan(0n);
      await scene.put('n2', 'old');
      // One initial member first starts while the cluster is running; another first starts while the cluster is down.
      await scene.serve(['n1']);
      scene.crash(names);
      await scene.start(['n5']);
      await scene.serve(names);
      expect(names.map((name) => scene.incarnation(name))).toEqual(names.map(() => incarnation));
      expect(await scene.values(names)).toEqual(names.map(() => 'old'));
    },
  );

  it('admits a founder that was emptied before the first election', async () => {
    const scene = new Scene(5);
    await scene.start(['n1', 'n2']);
    await scene.empty(['n1']);
    await scene.start(['n1']);
    await scene.serve(scene.cluster.names);
    expect(scene.cluster.failures).toEqual([]);
  });

  it('agrees on one incarnation whenever its first leader crashes', async () => {
    for (let delayMs = 0; delayMs < 20; delayMs++) {
      const scene = new Scene(3, { partitions: 1 + (delayMs % 2) }, delayMs + 1);
      const { cluster } = scene;
      for (const name of cluster.names) void cluster.start(name);
      while (cluster.leader === undefined) await cluster.world.advance(1);
      const first = cluster.leader;
      const others = cluster.names.filter((name) => name !== first);
      await cluster.world.advance(delayMs / 2);
      for (const name of others) cluster.network.cut(first, name);
      await cluster.world.advance(50);
      scene.crash([first]);
      await scene.serve(others);
      cluster.network.healAll();
      await scene.serve(cluster.names);
      expect(new Set(cluster.names.map((name) => scene.incarnation(name))).size).toBe(1);
      expect([cluster.failures, scene.errors.size]).toEqual([[], 0]);
    }
  });
});

/**
 * The sets of members to empty. The member with the smaller ID dials, so the choice matters: all subsets for up to 3
 * members, and one subset of each size for 5.
 */
function emptiedSets(size: number): string[][] {
  const names = Array.from({ length: size }, (_, i) => `n${i + 1}`);
  if (size === 5)
    return names.flatMap((_, i) => (i === 0 ? [names] : [i % 2 === 0 ? names.slice(0, i) : names.slice(-i)]));
  return Array.from({ length: 2 ** size - 1 }, (_, set) => names.filter((_, i) => ((set + 1) >> i) & 1));
}

const cases = [1, 2, 3, 5].flatMap((size) => emptiedSets(size).map((emptied) => ({ size, emptied })));

describe.each(cases)('of $size members, $emptied lose their data', ({ size, emptied }) => {
  const quorum = Math.floor(size / 2) + 1;

  async function prepare(): Promise<{ scene: Scene; kept: string[] }> {
    const scene = new Scene(size, { partitions: 1 + (emptied.length % 2), replicationFactor: 5 });
    await scene.serve(scene.cluster.names);
    await scene.put('n1', 'old');
    await scene.empty(emptied);
    return { scene, kept: scene.cluster.names.filter((name) => !emptied.includes(name)) };
  }

  async function expectRefused(scene: Scene, kept: readonly string[]): Promise<void> {
    expect([...scene.stops.keys()].sort()).toEqual(emptied);
    for (const reason of scene.stops.values()) expect(reason).toMatch(BOOTSTRAPPED);
    expect(await scene.values(scene.cluster.names)).toEqual(kept.length >= quorum ? kept.map(() => 'old') : []);
  }

  if (emptied.length < size) {
    it.each(['new', 'existing'] as const)(
      'the emptied members refuse to start beside the others, with cluster state %s',
      async (state) => {
        const { scene, kept } = await prepare();
        scene.config.initialClusterState = state;
        await scene.start(emptied);
        await expectRefused(scene, kept);
        for (const name of emptied)
          expect(await scene.wait(scene.cluster.machine(name).disk.exists(`/${name}/member/identity.json`))).toBe(
            false,
          );
      },
    );
  }

  if (emptied.length < quorum) {
    it('the emptied members start first, and stop when the others start', async () => {
      const { scene, kept } = await prepare();
      scene.crash(kept);
      await scene.start(emptied);
      await scene.start(kept);
      await expectRefused(scene, kept);
      scene.stops.clear();
      await scene.start(emptied);
      await expectRefused(scene, kept);
    });
  } else {
    it('the emptied members start first and form a new incarnation, which the others do not join', async () => {
      const { scene, kept } = await prepare();
      const logs = kept.map((name) => scene.logs(name));
      scene.crash(kept);
      await scene.serve(emptied);
      await scene.put(emptied[0] as string, 'new');
      await scene.start(kept);
      expect(await scene.values(scene.cluster.names)).toEqual(emptied.map(() => 'new'));
      expect(scene.cluster.failures).toEqual([]);
      for (const name of kept) expect(scene.errors.get(name)).toMatch(/incarnation mismatch.*Do not delete/);
      expect(kept.map((name) => scene.logs(name))).toEqual(logs);
    });
  }
});

describe('a member from another bootstrap of the cluster', () => {
  it('is not notified of a removal when the new cluster removes its ID', async () => {
    const scene = new Scene(3);
    await scene.serve(scene.cluster.names);
    const { memberId } = scene.cluster.node('n1')?.services ?? { memberId: 0n };
    scene.crash(['n1']);
    await scene.empty(['n2', 'n3']);
    await scene.serve(['n2', 'n3']);
    await scene.wait(scene.cluster.node('n2')?.services.membership.remove(memberId) ?? Promise.reject());
    await scene.start(['n1']);
    await scene.cluster.world.advance(SETTLE_MS);
    expect(scene.cluster.failures).toEqual([]);
    expect(scene.errors.get('n1')).toMatch(/incarnation mismatch/);
  });

  it.each(['a', 'b', 'c', 'd'])(
    'stops if it bootstrapped a grown cluster again on its own (token %s)',
    async (clusterToken) => {
      const scene = new Scene(1, { clusterToken });
      const { cluster } = scene;
      await scene.serve(['n1']);
      for (const name of ['n2', 'n3']) {
        await cluster.world.advance(SETTLE_MS);
        await scene.wait(cluster.client('operator').cluster.add([peerUrlOf(name)]));
        cluster.addNode(name);
        await scene.serve([name]);
      }
      await cluster.world.advance(SETTLE_MS);
      await scene.put('n1', 'old');
      await scene.empty(['n1']);
      await scene.start(['n1']);
      expect([...scene.stops]).toEqual([['n1', expect.stringMatching(/incarnation mismatch/)]]);
      expect(await scene.values(cluster.names)).toEqual(['old', 'old']);
      // The member persists the refusal, so it also stops when no peer is running.
      for (const name of ['n2', 'n3']) cluster.crash(name);
      await scene.start(['n1']);
      expect([...scene.stops]).toEqual([['n1', expect.stringMatching(/holds a second bootstrap/)]]);
    },
  );

  it('also stops if the member that has the data has no quorum', async () => {
    const scene = new Scene(1);
    const { cluster } = scene;
    await scene.serve(['n1']);
    await scene.wait(cluster.client('operator').cluster.add([peerUrlOf('n2')]));
    cluster.addNode('n2');
    await scene.serve(['n2']);
    await scene.empty(['n1']);
    await cluster.world.advance(SETTLE_MS);
    await scene.start(['n1']);
    expect([...scene.stops]).toEqual([['n1', expect.stringMatching(/incarnation mismatch/)]]);
    expect(cluster.runs('n2')).toBe(true);
  });
});

describe('a snapshot that is restored twice', () => {
  it('yields two clusters with different bootstrap IDs (incarnations)', async () => {
    const scene = new Scene(3);
    const { cluster } = scene;
    await scene.serve(cluster.names);
    await scene.put('n1', 'saved');
    const pieces: Uint8Array[] = [];
    const save = async (): Promise<void> => {
      for await (const piece of cluster.client('operator').maintenance.snapshot()) pieces.push(piece);
    };
    await scene.wait(save());
    const initialCluster = cluster.names.map((name) => ({ name, peerUrls: [peerUrlOf(name)] }));
    const how = { clusterToken: 'sim', initialCluster, partitions: 1, bumpRevision: 0, markCompacted: false };
    const restoreAt = async (names: readonly string[]): Promise<void> => {
      await scene.empty(names);
      for (const name of names) {
        const file = new SnapshotReader(
          'snapshot',
          (async function* () {
            yield* pieces;
          })(),
        );
        await scene.wait(restore(file, { name, dataDir: `/${name}`, ...how }, cluster.machine(name).runtime()));
      }
    };
    const incarnations = [scene.incarnation('n1')];
    await restoreAt(cluster.names);
    await scene.serve(cluster.names);
    await scene.put('n1', 'first');
    incarnations.push(scene.incarnation('n1'));

    await restoreAt(['n2', 'n3']);
    await scene.start(['n2', 'n3']);
    expect([...scene.stops.values()]).toEqual([
      expect.stringMatching(BOOTSTRAPPED),
      expect.stringMatching(BOOTSTRAPPED),
    ]);

    scene.crash(['n1']);
    await scene.serve(['n2', 'n3']);
    await scene.start(['n1']);
    incarnations.push(scene.incarnation('n2'));
    expect(new Set([0n, ...incarnations]).size).toBe(4);
    expect(await scene.values(cluster.names)).toEqual(['saved', 'saved']);
    expect(scene.errors.get('n1')).toMatch(/incarnation mismatch/);
  });
});
