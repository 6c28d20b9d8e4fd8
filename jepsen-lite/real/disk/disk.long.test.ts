import { mkdirSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { RealDisk } from '../../../src/disk/real-disk.js';
import { openStateStore } from '../../../src/storage/shared-state.js';
import { TemporaryFolder } from '../leftovers.js';
import { output } from '../network/command.js';
import { diskShim, ShimDisk } from './shim.js';
import { FIELDS } from './shim-state.js';

const shim = await diskShim();

it.runIf(process.platform === 'linux')('explains that disk faults need a C compiler', async () => {
  const url = pathToFileURL(resolve('dist/jepsen-lite/real/disk/shim.js')).href;
  const script = `import('${url}').then(async ({ diskShim }) => console.log(JSON.stringify(await diskShim())))`;
  const printed = await output('env', ['PATH=/nonexistent', process.execPath, '-e', script]);
  expect(JSON.parse(printed)).toEqual({ ok: false, why: 'there is no C compiler: apt-get install gcc libc6-dev' });
});

describe.runIf(shim.ok)('a disk that can fail', () => {
  let folder: TemporaryFolder;
  let data: string;
  let disk: ShimDisk;

  beforeEach(() => {
    folder = new TemporaryFolder();
    data = join(folder.path, 'data');
    mkdirSync(data);
    disk = new ShimDisk(shim.ok ? shim.library : '', data, join(folder.path, 'state'));
  });
  afterEach(() => folder.remove());

  /** Runs a script with the shim loaded and resolves to its output. */
  const run = (script: string): Promise<string> => {
    const env = Object.entries(disk.environment).map(([name, value]) => `${name}=${value}`);
    const prelude = `const fs = require('node:fs'); const data = ${JSON.stringify(data)};`;
    return output('env', [...env, process.execPath, '-e', prelude + script]);
  };
  const size = (name: string): number => statSync(join(data, name)).size;

  it('undoes what was not synced, and keeps what was', async () => {
    await run(`
      const f = fs.openSync(data + '/log', 'w');
      fs.writeSync(f, 'a'.repeat(1000)); fs.fdatasyncSync(f); fs.writeSync(f, 'b'.repeat(500));
      fs.writeFileSync(data + '/never', 'c'.repeat(100));
      const g = fs.openSync(data + '/whole', 'w'); fs.writeSync(g, 'd'.repeat(50)); fs.fsyncSync(g);
      process.kill(process.pid, 'SIGKILL');`).catch(() => {});
    expect(disk.loseUnsynced(() => 0)).toBe('600 of 600 unsynced bytes lost');
    expect([size('log'), size('never'), size('whole')]).toEqual([1000, 0, 50]);
    expect(readFileSync(join(data, 'log'), 'utf8')).toBe('a'.repeat(1000));
  });

  it('keeps what a sync has covered, even if an earlier sync of that file ends after it', async () => {
    disk.slow(400);
    await run(`const f = fs.openSync(data + '/log', 'w');
      fs.writeSync(f, 'a'.repeat(100)); fs.fdatasync(f, () => {});
      setTimeout(() => {
        fs.writeSync(fs.openSync(process.env.JEPSEN_DISK_STATE, 'r+'), Buffer.alloc(4), 0, 4, ${FIELDS.syncDelayMs});
        fs.writeSync(f, 'b'.repeat(100)); fs.fdatasyncSync(f); fs.writeSync(f, 'c'.repeat(100));
      }, 100);`);
    disk.loseUnsynced(() => 0);
    expect(size('log')).toBeGreaterThanOrEqual(200);
  });

  it('tears the last write at any place', async () => {
    await run(`const f = fs.openSync(data + '/log', 'w');
      fs.writeSync(f, 'a'.repeat(100)); fs.fsyncSync(f); fs.writeSync(f, 'b'.repeat(100));`);
    expect(disk.loseUnsynced(() => 0.667)).toBe('50 of 100 unsynced bytes lost');
    expect(size('log')).toBe(150);
  });

  it('reverts arbitrary sectors of unsynced overwrites', async () => {
    await run(`const { O_RDWR, O_DSYNC } = fs.constants;
      fs.writeFileSync(data + '/log', 'a'.repeat(4096)); const f = fs.openSync(data + '/log', 'r+'); fs.fsyncSync(f);
      fs.writeSync(f, 'b'.repeat(1024), 0); fs.fdatasyncSync(f); fs.writeSync(f, 'c'.repeat(1536), 512);
      const g = fs.openSync(data + '/log', O_RDWR | O_DSYNC); fs.writeSync(g, 'd'.repeat(512), 3072);`);
    let sector = 0;
    expect(disk.loseUnsynced(() => (sector++ === 1 ? 1 : 0))).toBe('1024 of 1536 unsynced bytes lost');
    const kept = readFileSync(join(data, 'log'), 'latin1').match(/(.)\1*/g);
    expect(kept?.map((part) => part.charAt(0) + part.length)).toEqual(['b1024', 'c512', 'a1536', 'd512', 'a512']);
  });

  it('follows a file through renames, and resets it on truncation', async () => {
    await run(`const write = (name, text, sync) => {
        const f = fs.openSync(data + '/' + name, 'w'); fs.writeSync(f, text); if (sync) fs.fsyncSync(f); fs.closeSync(f);
      };
      write('a.new', 'first', true); fs.renameSync(data + '/a.new', data + '/a');
      write('a.new', 'second', false); fs.renameSync(data + '/a.new', data + '/a');
      write('b', 'synced', true); write('b', 'not', false);
      write('c', 'synced', true);`);
    disk.loseUnsynced(() => 0);
    expect([size('a'), size('b'), size('c')]).toEqual([0, 0, 6]);
  });

  it('keeps what an earlier process synced', async () => {
    await run(`const f = fs.openSync(data + '/log', 'w'); fs.writeSync(f, 'old'); fs.fsyncSync(f);`);
    await run(`const f = fs.openSync(data + '/log', 'a'); fs.writeSync(f, 'new');`);
    disk.loseUnsynced(() => 0);
    expect(size('log')).toBe(3);
  });

  it('undoes the creations and removals of block files until their folder is synced', async () => {
    await run(`const folder = data + '/segments'; fs.mkdirSync(folder);
      const { O_RDWR, O_CREAT, O_DSYNC } = fs.constants;
      const create = (name) => fs.writeSync(fs.openSync(folder + '/' + name, O_RDWR | O_CREAT | O_DSYNC), 'block', 0);
      for (const name of ['1', '2', '3']) create(name);
      fs.unlinkSync(folder + '/1');
      fs.fsyncSync(fs.openSync(folder, 'r'));
      fs.unlinkSync(folder + '/2');
      create('4');
      fs.writeSync(fs.openSync(folder + '/3', 'r+'), 'unsynced', 5);`);
    expect(disk.loseUnsynced(() => 0)).toBe('8 of 8 unsynced bytes lost, 2 creations and removals undone');
    expect(readdirSync(join(data, 'segments')).sort()).toEqual(['2', '3']);
    expect([size('segments/2'), size('segments/3')]).toEqual([5, 5]);
  });

  it.each([
    [true, ['first', 'second']],
    [false, []],
  ])('keeps the acknowledged blocks of a store if it syncs (%s)', async (sync, kept) => {
    const url = pathToFileURL(resolve('dist/src/disk/real-disk.js')).href;
    await run(`import(${JSON.stringify(url)}).then(async ({ RealDisk }) => {
        const { files } = await new RealDisk(${sync}).openStore(data + '/db');
        await files.append('1', { number: 0, offset: 0 }, [Buffer.from('first')]);
        await files.append('1', { number: 1, offset: 5 }, [Buffer.from('second')]);
        process.kill(process.pid, 'SIGKILL');
      });`).catch(() => {});
    disk.loseUnsynced(() => 0);
    const store = await new RealDisk().openStore(join(data, 'db'));
    expect((await store.files.intactBlocks('1')).map(String)).toEqual(kept);
    await store.close();
  });

  it('sees what LevelDB writes', async () => {
    const level = import.meta.resolve('classic-level');
    await run(`import(${JSON.stringify(level)}).then(async ({ ClassicLevel }) => {
        const db = new ClassicLevel(data + '/db');
        for (let i = 0; i < 50; i++) await db.put('synced' + i, 'x'.repeat(100), { sync: true });
        for (let i = 0; i < 50; i++) await db.put('unsynced' + i, 'x'.repeat(100));
        process.kill(process.pid, 'SIGKILL');
      });`).catch(() => {});
    const lost = disk.loseUnsynced(() => 0);
    expect(Number(/^\d+/.exec(lost)?.[0])).toBeGreaterThan(5_000);
    const keys = await run(`import(${JSON.stringify(level)}).then(async ({ ClassicLevel }) => {
        const db = new ClassicLevel(data + '/db');
        console.log((await db.keys().all()).join());
      });`);
    const expected = Array.from({ length: 50 }, (_, i) => `synced${i}`).sort();
    expect(keys.trim().split(',')).toEqual(expected);
  });

  it('keeps everything written to a store before a synced write, even in older LevelDB logs', async () => {
    const url = pathToFileURL(resolve('dist/src/disk/real-disk.js')).href;
    const count = join(folder.path, 'count');
    // The older log exists until its records are flushed to a table, which takes two syncs.
    disk.slow(300);
    await run(`import(${JSON.stringify(url)}).then(async ({ RealDisk }) => {
        const store = await new RealDisk().openStore(data + '/db', { writeBufferBytes: 65536 });
        let written = 0;
        const put = async (sync) => {
          const batch = store.batch();
          batch.put(Buffer.from('key' + written++), Buffer.alloc(1000, 'x'));
          await batch.write({ sync });
        };
        while (fs.readdirSync(data + '/db').filter((name) => name.endsWith('.log')).length < 2) await put(false);
        await put(true);
        fs.writeFileSync(${JSON.stringify(count)}, String(written));
        process.kill(process.pid, 'SIGKILL');
      });`).catch(() => {});
    disk.slow(0);
    disk.loseOlderLogs(() => 0);
    const store = await new RealDisk().openStore(join(data, 'db'));
    const written = Number(readFileSync(count, 'utf8'));
    expect(written).toBeGreaterThan(30);
    const keys = Array.from({ length: written }, (_, i) => Buffer.from(`key${i}`));
    expect((await store.getMany(keys)).filter((value) => value === undefined)).toEqual([]);
    await store.close();
  });

  it('leaves a state that a member can start from after being briefly full', async () => {
    const built = (path: string): string => JSON.stringify(pathToFileURL(resolve('dist', path)).href);
    const told = join(folder.path, 'told');
    await run(`Promise.all([
        import(${built('src/disk/real-disk.js')}),
        import(${built('src/storage/shared-state.js')}),
      ]).then(async ([{ RealDisk }, { openStateStore }]) => {
        const store = await openStateStore({ disk: new RealDisk() }, data + '/db');
        const groups = [await store.openGroup(1), await store.openGroup(2)];
        const state = fs.openSync(process.env.JEPSEN_DISK_STATE, 'r+');
        const full = (is) => fs.writeSync(state, Buffer.from([is]), 0, 1, ${FIELDS.full});
        const commit = async (group, index) => {
          const batch = groups[group].batch();
          for (let i = 0; i < 100; i++) batch.put(Buffer.from('key' + i), Buffer.alloc(1000, 'x'));
          return groups[group].commit(batch, { index, term: 1 }).then(() => 'written', () => 'failed');
        };
        const told = [await commit(0, 1), await commit(1, 1)];
        full(1);
        told.push(await commit(0, 2));
        full(0);
        // Later records would follow a truncated record.
        for (let index = 2; index < 9; index++) told.push(await commit(1, index));
        fs.writeFileSync(${JSON.stringify(told)}, told.join(' '));
        process.kill(process.pid, 'SIGKILL');
      });`).catch(() => {});
    expect(readFileSync(told, 'utf8')).toBe(`written written${' failed'.repeat(8)}`);
    const store = await openStateStore({ disk: new RealDisk() }, join(data, 'db'));
    const applied = [(await store.openGroup(1)).appliedIndex, (await store.openGroup(2)).appliedIndex];
    expect(applied).toEqual([1, 1]);
    await store.close();
  });

  it('is slow, fails syncs, and is full, on command', async () => {
    const script = `const f = fs.openSync(data + '/log', 'a');
      const tell = (fn) => { const t = performance.now(); try { fn(); return Math.floor(performance.now() - t); } catch (e) { return e.code; } };
      console.log(tell(() => fs.writeSync(f, 'x')), tell(() => fs.fdatasyncSync(f)), tell(() => fs.fsyncSync(f)));`;
    disk.slow(150);
    const [, first, second] = (await run(script)).split(' ').map(Number);
    expect(first).toBeGreaterThanOrEqual(149);
    expect(second).toBeGreaterThanOrEqual(149);
    disk.slow(0);
    disk.failSyncs(true);
    expect(await run(script)).toMatch(/^\d+ EIO EIO/);
    disk.failSyncs(false);
    disk.full(true);
    expect(await run(script)).toMatch(/^ENOSPC \d+ \d+/);
    disk.full(false);
    expect(await run(script)).toMatch(/^\d+ \d+ \d+/);
    disk.loseUnsynced(() => 0);
    expect(size('log')).toBe(3);
  });

  it('throws for files that the shim has not seen', async () => {
    expect(() => disk.loseUnsynced(() => 0)).toThrow('the shim was not loaded');
    await run(`fs.mkdirSync(data + '/sub')`);
    const { writeFileSync } = await import('node:fs');
    writeFileSync(join(data, 'sub', 'stranger'), 'x');
    expect(() => disk.loseUnsynced(() => 0)).toThrow('did not see');
  });
});
