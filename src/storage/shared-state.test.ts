import { crc32 } from 'node:zlib';
import { describe, expect, it, vi } from 'vitest';
import { SimDisk } from '../../jepsen-lite/runtime/sim-disk.js';
import { SimWorld } from '../../jepsen-lite/runtime/sim-world.js';
import { seeds } from '../../test/support/seeds.js';
import { CorruptionError } from '../errors.js';
import { openStateStore, StateStore } from './shared-state.js';
import type { GroupState } from './storage-types.js';

const b = (text: string): Buffer => Buffer.from(text);

class Machine {
  readonly world: SimWorld;
  readonly disk: SimDisk;
  store!: StateStore;
  state!: GroupState;

  constructor(seed = 1) {
    this.world = new SimWorld(seed);
    this.disk = new SimDisk(this.world);
  }

  async open(): Promise<this> {
    this.store = await this.run(openStateStore({ disk: this.disk }, 'state'));
    this.state = await this.run(this.store.openGroup(1));
    return this;
  }

  async reopen(): Promise<this> {
    this.disk.crash();
    return this.open();
  }

  run<T>(promise: Promise<T>): Promise<T> {
    return this.world.wait(promise, 1_000);
  }

  async put(pairs: Record<string, string>, index: number): Promise<void> {
    const batch = this.state.batch();
    for (const [key, value] of Object.entries(pairs)) batch.put(b(key), b(value));
    await this.run(this.state.commit(batch, { index, term: 1 }));
  }

  async contents(state: Pick<GroupState, 'iterate'> = this.state): Promise<Record<string, string>> {
    const iterator = state.iterate({ lt: Buffer.from([0xff]) });
    const out: Record<string, string> = {};
    const next = () => this.run(iterator.nextMany(9));
    for (let batch = await next(); batch.length > 0; batch = await next()) {
      for (const [key, value] of batch) out[Buffer.from(key).toString()] = Buffer.from(value).toString();
    }
    return out;
  }
}

describe('the state of a group', () => {
  it('stays consistent with its applied position across crashes', async () => {
    for (const seed of seeds(40)) {
      const m = await new Machine(seed).open();
      const commits = 1 + m.world.random.below(8);
      for (let i = 1; i <= commits; i++) await m.put({ last: `v${i}`, [`k${i}`]: 'x' }, i);
      await m.reopen();
      const at = m.state.appliedIndex;
      const found = await m.contents();
      expect(found['last'], `seed ${seed}`).toBe(at === 0 ? undefined : `v${at}`);
      expect(Object.keys(found).filter((k) => k.startsWith('k'))).toHaveLength(at);
    }
  });

  it('is durable up to the last sync', async () => {
    const m = await new Machine(3).open();
    await m.put({ a: '1' }, 1);
    await m.put({ a: '2' }, 2);
    await m.run(m.state.sync());
    await m.put({ a: '3' }, 3);
    await m.reopen();
    expect(m.state.appliedIndex).toBeGreaterThanOrEqual(2);
  });

  it('refuses to lower its applied index', async () => {
    const m = await new Machine().open();
    await m.put({ a: '1' }, 5);
    await expect(m.put({ a: '2' }, 4)).rejects.toThrow('applied index would go from 5 to 4');
  });

  it('is not visible to another group', async () => {
    const m = await new Machine().open();
    const other = await m.run(m.store.openGroup(2));
    await m.put({ a: '1' }, 1);
    expect(other.getSync(b('a'))).toBeUndefined();
    expect(await m.contents(other)).toEqual({});
  });

  it('detects a misdirected record of another group', async () => {
    const m = await new Machine().open();
    const other = await m.run(m.store.openGroup(2));
    const batch = other.batch();
    batch.put(b('a'), b('of the other'));
    await m.run(other.commit(batch, { index: 90, term: 1 }));
    await m.put({ a: '1' }, 1);
    await m.store.close();
    const raw = await m.disk.openStore('state');
    const placeOf = (group: number): Buffer => Buffer.from([0, 0, 0, group, 0, 0, 0, 0, ...b('a')]);
    const moved = raw.batch();
    moved.put(placeOf(1), raw.getSync(placeOf(2)) as Uint8Array);
    await m.run(moved.write({ sync: true }));
    await raw.close();
    await m.open();
    const view = m.state.snapshot();
    const reads = [
      async () => m.state.getSync(b('a')),
      () => view.get(b('a')),
      async () => view.getLatest(b('a')),
      () => m.run(m.state.getMany([b('a')])),
      () => m.contents(),
      () => m.contents(view),
    ];
    for (const read of reads) {
      // Each kind of read also stops the member.
      const failures: Error[] = [];
      m.store.onFailure((error) => failures.push(error));
      await expect(read()).rejects.toThrow('the record "a" is damaged');
      expect(failures).toMatchObject([{ name: 'CorruptionError', file: 'state' }]);
    }
  });

  it('is rewritten with location-dependent checksums if an early release wrote it', async () => {
    const m = new Machine();
    const raw = await m.disk.openStore('state');
    const batch = raw.batch();
    const put = (name: Buffer, value: Buffer): void => {
      const sum = Buffer.alloc(4);
      sum.writeUInt32LE(crc32(value, crc32(name)));
      batch.put(Buffer.concat([Buffer.from([0, 0, 0, 1, 0, 0, 0, 0]), name]), Buffer.concat([sum, value]));
    };
    const position = Buffer.alloc(16);
    position.writeDoubleLE(7, 0);
    position.writeDoubleLE(2, 8);
    put(b('a'), b('1'));
    put(b('b'), b('2'));
    put(Buffer.from([0xff, 0x01]), position);
    await m.run(batch.write({ sync: true }));
    await raw.close();
    for (let times = 0; times < 2; times++) {
      await m.open();
      expect([m.state.appliedIndex, m.state.appliedTerm]).toEqual([7, 2]);
      expect(await m.contents()).toEqual({ a: '1', b: '2' });
      m.disk.crash();
    }
  });

  it('is frozen in a snapshot, with its position', async () => {
    const m = await new Machine().open();
    await m.put({ a: '1' }, 1);
    const view = m.state.snapshot();
    await m.put({ a: '2' }, 2);
    expect([view.appliedIndex, view.appliedTerm]).toEqual([1, 1]);
    expect(await m.contents(view)).toEqual({ a: '1' });
    expect(Buffer.from((await view.get(b('a'))) as Uint8Array).toString()).toBe('1');
    expect(Buffer.from(view.getLatest(b('a')) as Uint8Array).toString()).toBe('2');
    await view.close();
  });

  it('keeps a replaced generation until its last view has closed', async () => {
    const m = await new Machine().open();
    await m.put({ a: '1' }, 1);
    const [view, other] = [m.state.snapshot(), m.state.snapshot()];
    await m.run(m.state.replace().finish({ index: 5, term: 1 }));
    await other.close();
    // A compaction waits for queued removals.
    await m.run(m.store.compactAll());
    expect(Buffer.from(view.getLatest(b('a')) as Uint8Array).toString()).toBe('1');
    await view.close();
    await m.run(m.store.compactAll());
    expect(view.getLatest(b('a'))).toBeUndefined();
  });

  it('keeps a replaced generation for a view that its holder opens afterwards', async () => {
    const m = await new Machine().open();
    await m.put({ a: '1' }, 1);
    const old = m.state.hold();
    await m.run(m.state.replace().finish({ index: 5, term: 1 }));
    const view = old.snapshot();
    old.release();
    await m.run(m.store.compactAll());
    expect(view.getLatest(b('a'))).toBeDefined();
    await view.close();
    await m.run(m.store.compactAll());
    expect(view.getLatest(b('a'))).toBeUndefined();
  });

  it('stays replaced, even if a sync was in flight during the replacement', async () => {
    for (const seed of seeds(20)) {
      const m = await new Machine(seed).open();
      await m.put({ old: '1' }, 3);
      const replacement = m.state.replace();
      await m.run(replacement.put([[b('new'), b('1')]]));
      await m.run(Promise.all([m.state.sync(), replacement.finish({ index: 9, term: 2 })]));
      await m.reopen();
      expect(m.state.appliedIndex, `seed ${seed}`).toBe(9);
      expect(await m.contents()).toEqual({ new: '1' });
    }
  });

  it('is replaced atomically', async () => {
    for (const seed of seeds(60)) {
      const m = await new Machine(seed).open();
      await m.put({ old: '1', both: 'old' }, 3);
      await m.run(m.state.sync());
      const replacement = m.state.replace();
      const work = (async () => {
        await replacement.put([
          [b('both'), b('new')],
          [b('new'), b('1')],
        ]);
        await replacement.finish({ index: 9, term: 2 });
      })();
      work.catch(() => {});
      await m.world.advance(m.world.random.float() * 4);
      await m.reopen();
      await m.world.advance(50);
      const found = await m.contents();
      if (m.state.appliedIndex === 9) expect(found, `seed ${seed}`).toEqual({ both: 'new', new: '1' });
      else expect([m.state.appliedIndex, found], `seed ${seed}`).toEqual([3, { old: '1', both: 'old' }]);
    }
  });

  it('continues in the new generation, and the old one is removed completely', async () => {
    const m = await new Machine().open();
    await m.put({ old: '1' }, 1);
    const replacement = m.state.replace();
    await m.run(replacement.put([[b('new'), b('1')]]));
    await m.run(replacement.finish({ index: 7, term: 2 }));
    await m.put({ more: '1' }, 8);
    await m.world.advance(50);
    await m.run(m.state.sync());
    await m.reopen();
    expect(await m.contents()).toEqual({ new: '1', more: '1' });
    await m.store.close();
    const store = await m.disk.openStore('state');
    const iterator = store.iterate({});
    const keys: string[] = [];
    const next = () => m.run(iterator.nextMany(9));
    for (let batch = await next(); batch.length > 0; batch = await next()) {
      keys.push(...batch.map(([key]) => Buffer.from(key).subarray(8).toString('latin1')));
    }
    expect(keys).not.toContain('old');
  });

  it('is kept when a replacement is aborted', async () => {
    const m = await new Machine().open();
    await m.put({ a: '1' }, 1);
    const replacement = m.state.replace();
    await m.run(replacement.put([[b('a'), b('2')]]));
    await m.run(replacement.abort());
    await m.world.advance(50);
    expect(await m.contents()).toEqual({ a: '1' });
    const second = m.state.replace();
    await m.run(second.put([[b('c'), b('3')]]));
    await m.run(second.finish({ index: 2, term: 1 }));
    expect(await m.contents()).toEqual({ c: '3' });
  });
});

describe('the block files of a group', () => {
  const START = { number: 0, offset: 0 };
  const RUN = { file: '1', ...START, lengths: [3] };
  const filesOn = ({ disk }: Machine): string[] => [...disk.blockFiles('state').keys()].sort();

  it('are not visible to another group', async () => {
    const m = await new Machine().open();
    const [one, other] = [m.state.hold(), (await m.run(m.store.openGroup(11))).hold()];
    await m.run(one.files.append('1', START, [b('one')]));
    for (const file of ['1', '2']) await m.run(other.files.append(file, START, [b('two')]));
    expect(await m.run(one.files.list())).toEqual(['1']);
    await m.run(other.files.remove(['1']));
    expect([filesOn(m), String(one.files.readSync(RUN))]).toEqual([['1-0-1', '11-0-2'], 'one']);
  });

  it('are logged if they cannot be removed, also those of a replaced generation', async () => {
    const m = new Machine();
    const inner = await m.disk.openStore('state');
    vi.spyOn(inner.files, 'remove').mockRejectedValue(new Error('EPERM'));
    const [warn, other] = [vi.fn(), vi.fn()];
    const logger = { debug: other, info: other, warn, error: other, child: () => logger };
    const store = new StateStore(inner, logger);
    store.onFailure(other);
    const state = await m.run(store.openGroup(1));
    const { files, release } = state.hold();
    await m.run(files.append('1', START, [b('old')]));
    await expect(files.remove(['1'])).rejects.toThrow('EPERM');
    release();
    await m.run(state.replace().finish({ index: 5, term: 1 }));
    await m.run(store.compactAll());
    const line = [{ reason: 'Error: EPERM' }, 'failed to remove an unused segment file; it still takes disk space'];
    expect([warn.mock.calls, other.mock.calls]).toEqual([[line, line], []]);
  });

  it('of a replaced generation stay until it is released', async () => {
    const m = await new Machine().open();
    const old = m.state.hold();
    await m.run(old.files.append('1', START, [b('old')]));
    const replacement = m.state.replace();
    await m.run(replacement.append('1', START, [b('new')]));
    await m.run(replacement.finish({ index: 5, term: 1 }));
    // A compaction waits for queued removals.
    await m.run(m.store.compactAll());
    expect([old, m.state.hold()].map(({ files }) => String(files.readSync(RUN)))).toEqual(['old', 'new']);
    old.release();
    await m.run(m.store.compactAll());
    expect(filesOn(m)).toEqual(['1-1-1']);
  });

  it.each(['is aborted', 'a crash interrupts'])('of a replacement that %s are removed', async (how) => {
    const m = await new Machine().open();
    await m.run(m.state.hold().files.append('1', START, [b('old')]));
    const replacement = m.state.replace();
    await m.run(replacement.append('2', START, [b('new')]));
    expect(filesOn(m)).toEqual(['1-0-1', '1-1-2']);
    await (how === 'is aborted' ? m.run(replacement.abort()) : m.reopen());
    await m.run(m.store.compactAll());
    expect(filesOn(m)).toEqual(['1-0-1']);
  });

  it('stop the member when a block is damaged', async () => {
    const m = await new Machine().open();
    const failures: Error[] = [];
    m.store.onFailure((error) => failures.push(error));
    const { files } = m.state.hold();
    await m.run(files.append('1', START, [b('one')]));
    const stored = m.disk.blockFiles('state').get('1-0-1') as Buffer;
    stored.write('x', stored.indexOf('one'));
    await expect(m.run(files.read([RUN]))).rejects.toThrow(CorruptionError);
    expect(failures).toEqual([expect.any(CorruptionError)]);
  });
});
