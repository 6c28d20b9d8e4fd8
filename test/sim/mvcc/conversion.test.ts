// The conversion to segments after an upgrade, and the data format that must precede them (docs/design/membership.md).

import { describe, expect, it, vi } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { withLimits } from '../../../jepsen-lite/sim/tight-limits.js';
import { BEFORE_SEGMENTS, isConverted } from '../../../jepsen-lite/sim/upgrading.js';
import { DiagnosticsService } from '../../../proto/gen/diagnostics.js';
import { UpgradeService } from '../../../proto/gen/upgrade.js';
import { withStoppedMembers } from '../../../src/backup/offline/stopped-members.js';
import { restore } from '../../../src/backup/restore.js';
import { SnapshotReader } from '../../../src/backup/snapshot-file.js';
import type { Client } from '../../../src/client/index.js';
import type { NodeConfig } from '../../../src/config.js';
import { writeEarlierFormat } from '../../../src/data-directory/compat/downgrade-data.js';
import { formatOf, identityFileIn, readIdentity } from '../../../src/data-directory/member-identity.js';
import { NEWEST_CLUSTER_VERSION as NEWEST } from '../../../src/features.js';
import { hasLeftovers, layoutIn } from '../../../src/mvcc/history/open-history.js';
import { sleep } from '../../../src/runtime/sleep.js';
import { openStores } from '../../../src/storage/stores.js';

const WAIT_MS = 60_000;
const KEYS = 12;
const STARTED = 'converting the data to segments';
const ENDED = 'converted the data to segments';
const BLOCKED = 'cannot convert the data to segments; retrying';

/** Every member waits for its turn, and its conversion takes seconds. */
const SLOW = {
  conversionTurnBytesMin: 0,
  conversionTurnStalledMs: 30_000,
  conversionSliceMs: 0,
  conversionPauseMsMin: 200,
  conversionWriteRecords: 2,
  rangeBatchKeys: 2,
};
const slowly = (test: () => Promise<void>) => (): Promise<void> => withLimits(SLOW, test);

class Scene {
  readonly cluster: SimCluster;
  /** Read whenever a member starts. */
  readonly config: { -readonly [K in keyof NodeConfig]?: NodeConfig[K] };
  readonly client: Client;
  /** The log lines about conversions. */
  readonly lines: [member: string, message: string][] = [];

  constructor(size: number, config: Partial<NodeConfig>) {
    this.config = { ...config };
    const log = (name: string, _: string, message: string): void => {
      if (message.includes('convert')) this.lines.push([name, message]);
    };
    this.cluster = new SimCluster(1, size, this.config, { log });
    this.client = this.cluster.client('c', { retryWrites: true, callTimeoutMs: 20_000 });
  }

  wait<T>(work: Promise<T>): Promise<T> {
    return this.cluster.world.wait(work, WAIT_MS);
  }

  until(what: string, holds: () => boolean, withinMs = WAIT_MS): Promise<void> {
    return this.cluster.world.until(what, withinMs, holds);
  }

  async fill(): Promise<this> {
    await this.cluster.startAll();
    for (let i = 0; i < 2 * KEYS; i++) await this.wait(this.client.kv.put(`k${i % KEYS}`, String(i).repeat(50 * i)));
    await this.wait(this.client.kv.delete('k3'));
    return this;
  }

  /** A member's keys now and at an old revision. */
  contents(name = 'n1') {
    const { kv } = this.cluster.client('c', { endpoints: [`${name}:2379`] });
    return this.wait(Promise.all([0, KEYS].map(async (revision) => (await kv.prefix('k', { revision })).kvs)));
  }

  layouts(name: string): string[] {
    return this.cluster.node(name)?.services.router.groups.map(({ store }) => store.layout) ?? [];
  }

  status(name: string) {
    return this.cluster.node(name)?.services.conversion?.status();
  }

  get converting(): string | undefined {
    return this.cluster.names.find((name) => this.status(name)?.isConverting);
  }

  finish() {
    return this.wait(this.client.call(UpgradeService.finish, {}, 'read'));
  }

  async converted(): Promise<void> {
    await this.until('all members have converted', () => isConverted(this.cluster));
    expect(this.cluster.failures).toEqual([]);
  }

  async stop(name: string): Promise<void> {
    await this.wait(this.cluster.node(name)?.stop() ?? Promise.resolve());
    this.cluster.crash(name, false);
  }

  /** Call before the member starts. */
  limitSpace(name: string): { spareBytes: number } {
    const { disk } = this.cluster.machine(name);
    const space = { spareBytes: 0 };
    const reserve = { shortage: undefined, start() {}, async close() {}, spareBytes: async () => space.spareBytes };
    vi.spyOn(disk, 'openReserve').mockResolvedValue(reserve);
    return space;
  }

  /** The format of a stopped member's directory, the layout of its first partition, and whether that has leftovers. */
  async stored(name: string): Promise<[number, string, boolean]> {
    const runtime = this.cluster.machine(name).runtime();
    const { log, state } = await this.wait(openStores(`/${name}/member`, runtime));
    const disk = (await this.wait(state.openGroup(1))).hold();
    const found = [layoutIn(disk), await this.wait(hasLeftovers(disk, layoutIn(disk)))] as const;
    await this.wait(Promise.all([log.close(), state.close()]));
    return [formatOf(await this.wait(readIdentity(`/${name}`, runtime.disk))), ...found];
  }

  /** Delays the writes of a member's identity file that record the new format. Returns whether one has completed. */
  delayFormat(name: string): () => boolean {
    const { disk } = this.cluster.machine(name);
    const write = disk.writeFile.bind(disk);
    let isWritten = false;
    vi.spyOn(disk, 'writeFile').mockImplementation(async (path, data) => {
      const isNew =
        !isWritten && path === identityFileIn(`/${name}`) && Buffer.from(data).includes(`"format":${NEWEST}`);
      if (isNew) await sleep(this.cluster.world, 500);
      await write(path, data);
      isWritten ||= isNew;
    });
    return () => isWritten;
  }
}

describe('the data format precedes segments', () => {
  it.each([
    [1, {}],
    [3, {}],
    [1, BEFORE_SEGMENTS],
    [3, BEFORE_SEGMENTS],
  ])('on %i members with %j, and a new cluster needs no conversion', async (size, config) => {
    const scene = new Scene(size, config);
    const formats = scene.cluster.names.map((name) => [name, scene.delayFormat(name)] as const);
    const early = new Set<string>();
    const check = (): void => {
      for (const [name, isWritten] of formats)
        if (scene.layouts(name).includes('segments') && !isWritten()) early.add(name);
      scene.cluster.world.after(10, check);
    };
    check();
    await scene.fill();
    await scene.finish();
    await scene.converted();
    expect([...early]).toEqual([]);
    for (const name of scene.cluster.names) expect(scene.layouts(name)).toEqual(['segments']);
    expect(scene.lines.length).toBe(config === BEFORE_SEGMENTS ? 2 * size : 0);
  });
});

describe('after an upgrade', () => {
  it(
    'members convert one at a time, keep their data and history, and leave no old records',
    slowly(async () => {
      const scene = await new Scene(3, { ...BEFORE_SEGMENTS, partitions: 2 }).fill();
      const before = await scene.contents();
      expect(scene.layouts('n1')).toEqual(['records', 'records']);
      const { members } = await scene.finish();
      expect(members.map(({ conversion }) => conversion?.isPending)).toEqual([true, true, true]);
      await scene.converted();
      expect(scene.lines.map(([, message]) => message)).toEqual([STARTED, ENDED, STARTED, ENDED, STARTED, ENDED]);
      for (const name of scene.cluster.names) expect(await scene.contents(name)).toEqual(before);
      await scene.stop('n1');
      expect(await scene.stored('n1')).toEqual([NEWEST, 'segments', false]);
    }),
  );

  it.each(['dies', 'hangs'])('a member that %s during its turn does not hold up the others', (how) =>
    withLimits(SLOW, async () => {
      const scene = await new Scene(3, BEFORE_SEGMENTS).fill();
      const before = await scene.contents();
      const stores = scene.cluster.names.map((name) => scene.cluster.node(name)!.services.router.system.store);
      await scene.finish();
      await scene.until('a member converts', () => scene.converting !== undefined);
      const first = scene.converting as string;
      // Its removal of the old records never seems to end.
      if (how === 'hangs')
        vi.spyOn(stores[scene.cluster.names.indexOf(first)]!, 'hasLeftovers', 'get').mockReturnValue(true);
      else scene.cluster.crash(first);
      const isDone = (name: string): boolean => name === first || scene.status(name)?.isPending === false;
      await scene.until(
        'the others convert',
        () => scene.cluster.names.every(isDone),
        how === 'dies' ? 25_000 : 120_000,
      );
      scene.cluster.crash(first);
      await scene.cluster.startAll();
      await scene.converted();
      expect(await scene.contents(first)).toEqual(before);
    }),
  );

  it(
    'a member without space says so, is passed over, and converts once it has space',
    slowly(async () => {
      const scene = new Scene(3, BEFORE_SEGMENTS);
      const space = scene.limitSpace('n2');
      await scene.fill();
      await scene.finish();
      await scene.until(
        'the others convert',
        () => scene.lines.filter(([, message]) => message === ENDED).length === 2,
      );
      const { members } = await scene.wait(scene.client.call(UpgradeService.status, {}, 'read'));
      const problem = expect.stringMatching(/^it needs .* of free disk space beyond the reserve$/);
      expect(members.map(({ conversion }) => conversion?.problem)).toEqual(['', problem, '']);
      const { findings } = await scene.wait(scene.client.call(DiagnosticsService.doctor, {}, 'read'));
      expect(findings.filter(({ check }) => check === 'conversion')).toMatchObject([{ members: ['n2'] }]);
      expect(scene.lines.filter(([name]) => name === 'n2')).toEqual([['n2', BLOCKED]]);
      space.spareBytes = 1e9;
      await scene.converted();
    }),
  );

  it('a member checks for space again before each partition', async () => {
    const scene = new Scene(1, { ...BEFORE_SEGMENTS, partitions: 2 });
    const space = scene.limitSpace('n1');
    await scene.fill();
    const { store } = scene.cluster.node('n1')!.services.router.groups[0]!;
    const convert = store.convert.bind(store);
    vi.spyOn(store, 'convert').mockImplementation((...args) => {
      space.spareBytes = 0;
      return convert(...args);
    });
    space.spareBytes = 1e9;
    await scene.finish();
    await scene.cluster.world.advance(20_000);
    expect(scene.layouts('n1')).toEqual(['segments', 'records']);
    expect(scene.status('n1')?.problem).toMatch(/^it needs .* of free disk space/);
    space.spareBytes = 1e9;
    await scene.converted();
  });

  it('a member retries after failures, with growing pauses', async () => {
    const scene = await new Scene(1, BEFORE_SEGMENTS).fill();
    const { store } = scene.cluster.node('n1')!.services.router.system;
    const convert = vi.spyOn(store, 'convert').mockRejectedValue(new Error('too many open files'));
    await scene.finish();
    await scene.cluster.world.advance(20_000);
    expect(convert).toHaveBeenCalledTimes(5);
    expect(scene.status('n1')?.problem).toBe('the last attempt failed: Error: too many open files');
    convert.mockRestore();
    await scene.converted();
  });

  it('a replica that gets a snapshot with the old records converts again', async () => {
    const scene = new Scene(3, { ...BEFORE_SEGMENTS, snapshotCount: 10, catchUpEntries: 2 });
    for (const name of ['n1', 'n2']) scene.limitSpace(name);
    await scene.fill();
    await scene.finish();
    await scene.until('n3 converts', () => scene.status('n3')?.isPending === false);
    await scene.stop('n3');
    for (let i = 0; i < 60; i++) await scene.wait(scene.client.kv.put('k0', String(i)));
    // The log is truncated by the first write after a flush.
    await scene.cluster.world.advance(6_000);
    await scene.wait(scene.client.kv.put('k0', 'last'));
    await scene.cluster.startAll();
    await scene.until('n3 converts again', () => scene.lines.filter(([, message]) => message === ENDED).length === 2);
    expect(scene.cluster.names.flatMap((name) => scene.layouts(name))).toEqual(['records', 'records', 'segments']);
    expect(await scene.contents('n3')).toEqual(await scene.contents('n1'));
  });

  it.each([
    ['copies', 'records'],
    ['removes the old records', 'segments'],
  ])('a member stops without finishing while it %s, and continues at its next start', (_, layout) =>
    withLimits(SLOW, async () => {
      const scene = await new Scene(1, BEFORE_SEGMENTS).fill();
      const before = await scene.contents();
      await scene.finish();
      await scene.cluster.world.advance(1_000);
      scene.cluster.machine('n1').disk.slowness = 100;
      await scene.until('the step begins', () => scene.layouts('n1')[0] === layout);
      await scene.stop('n1');
      scene.cluster.machine('n1').disk.slowness = 1;
      expect(await scene.stored('n1')).toEqual([NEWEST, layout, true]);
      await scene.cluster.startAll();
      await scene.converted();
      expect([scene.lines.at(-1)?.[1], await scene.contents()]).toEqual([ENDED, before]);
      await scene.stop('n1');
      expect(await scene.stored('n1')).toEqual([NEWEST, 'segments', false]);
    }),
  );
});

describe('offline tools', () => {
  const OPTIONS = { partitions: 0, bumpRevision: 0, markCompacted: false };

  it.each([{ partitions: 2 }, { partitions: 0, grows: true }])(
    'a restore of %j writes segments and format 7, which a downgrade undoes',
    async (config) => {
      const source = await new Scene(1, config).fill();
      const pieces: Uint8Array[] = [];
      const save = async (): Promise<void> => {
        for await (const piece of source.client.maintenance.snapshot()) pieces.push(piece);
      };
      await source.wait(save());
      async function* file(): AsyncGenerator<Uint8Array> {
        yield* pieces;
      }
      for (const isDowngraded of [false, true]) {
        const scene = new Scene(1, config);
        const runtime = scene.cluster.machine('n1').runtime();
        const { name, dataDir, clusterToken, initialCluster } = scene.cluster.copyOfConfig('n1');
        const options = { name, dataDir, clusterToken, initialCluster, ...OPTIONS };
        await scene.wait(restore(new SnapshotReader('file', file()), options, runtime));
        if (isDowngraded) await scene.wait(writeEarlierFormat(dataDir, runtime, 4));
        expect(await scene.stored('n1')).toEqual(isDowngraded ? [4, 'records', false] : [7, 'segments', false]);
        await scene.cluster.startAll();
        await scene.converted();
        expect([await scene.contents(), scene.lines.length]).toEqual([await source.contents(), isDowngraded ? 2 : 0]);
        expect(scene.cluster.node('n1')?.services.router.system.store.clusterVersion).toBe(NEWEST);
      }
    },
  );

  it.each([
    [6, 'records', 1],
    [6, 'records', 2],
    [NEWEST, 'segments', 1],
    [7, 'segments', 2],
  ])('read format %i, and a forced cluster keeps its %s (%i partitions)', async (format, layout, partitions) => {
    const scene = await new Scene(3, { firstClusterVersion: format, partitions }).fill();
    const before = await scene.contents();
    for (const name of scene.cluster.names) scene.cluster.crash(name);
    const runtime = scene.cluster.machine('n1').runtime();
    const events = withStoppedMembers([{ dataDir: '/n1', original: 'n1' }], undefined, runtime, async (data) => {
      let count = 0;
      for await (const block of data.blocks()) count += block.events.length;
      return count;
    });
    expect(await scene.wait(events)).toBe(2 * KEYS + 1);
    Object.assign(scene.config, { forceNewCluster: true, forceBumpRevision: 1_000 });
    void scene.cluster.start('n1');
    await scene.until('n1 serves', () => scene.cluster.serves('n1'));
    expect([await scene.contents(), scene.lines]).toEqual([before, []]);
    await scene.stop('n1');
    expect(await scene.stored('n1')).toEqual([format, layout, false]);
  });
});
