// The tables of a member's store, under faults that need a process of their own.
// Needs: cc

import { execFileSync, spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ClassicLevel } from 'classic-level';
import { expect, it, onTestFinished } from 'vitest';
import { removeFolder, temporaryFolder } from '../../src/disk/os/temporary-folder.js';
import { ROOT } from '../support/harness/paths.js';

/** Each table has 20 keys from `1000-a` on, in a block each. */
async function storeWith(tables: number): Promise<{ folder: string; table: string }> {
  const folder = await temporaryFolder('tables-');
  onTestFinished(() => removeFolder(folder));
  const db = new ClassicLevel(folder, { compression: false });
  for (let i = 0; i < tables; i++) {
    const keys = [...'abcdefghijklmnopqrst'].map((letter) => `${1_000 + i}-${letter}`);
    await db.batch(keys.map((key) => ({ type: 'put', key, value: 'v'.repeat(4_096) })));
    await db.compactRange('\0', '\0');
  }
  await db.close();
  return { folder, table: join(folder, readdirSync(folder).find((name) => name.endsWith('.ldb')) as string) };
}

/** Runs `body` on the store, as a member with more tables than a start verifies. The scrub has not reached any of them. */
function run(folder: string, body: string, env: NodeJS.ProcessEnv = {}): string {
  const script = `
    import fs from 'node:fs';
    import { setTimeout as sleep } from 'node:timers/promises';
    import { RealDisk } from './dist/src/disk/real-disk.js';
    import { limits } from './dist/src/limits.js';
    Object.assign(limits, { unverifiedReadBytes: 0, scrubRoundMs: 10 });
    const [disk, folder] = [new RealDisk(false), process.argv[1]];
    Object.assign(limits, { readRetryMs: 5, unreadableAfterMs: 50 });
    let damage;
    await disk.openReserve([]);
    try {
      const store = await disk.openStore(folder, { writeBufferBytes: 65_536, onDamage: (error) => (damage = error) });
      ${body}
      await store.close();
    } catch (error) {
      console.log(error.name, error.file);
    }`;
  const node = [process.execPath, '--input-type=module', '-e', script, folder];
  const options = { cwd: ROOT, env: { ...process.env, ...env }, timeout: 25_000 };
  const { signal, stdout, stderr } = spawnSync(
    'sh',
    ['-c', 'ulimit -c 0; ulimit -n 1024; exec "$@"', 'sh', ...node],
    options,
  );
  return signal ?? `${stdout}${stderr}`.trim();
}

/** Makes LevelDB compact the first table by itself. */
const OVERWRITE = `
  const value = (await import('node:crypto')).randomBytes(500_000);
  for (let i = 0; i < 200; i++) {
    const batch = store.batch();
    batch.put(Buffer.from('1000-b' + i), value);
    batch.put(Buffer.from('1000-a'), Buffer.of(1));
    await batch.write({ sync: false });
  }`;

it('tables are not mapped, and take no descriptors from block files or clients', async () => {
  const { folder } = await storeWith(160);
  const body = `
    for (let i = 0; i < 160; i++) store.getSync(Buffer.from(1_000 + i + '-a'));
    console.log(fs.readFileSync('/proc/self/maps', 'utf8').includes(folder));
    const links = fs.readdirSync('/proc/self/fd').map((fd) => '/proc/self/fd/' + fd);
    const targetOf = (link) => { try { return fs.readlinkSync(link); } catch { return ''; } };
    console.log(links.filter((link) => targetOf(link).endsWith('.ldb')).length);`;
  const [isMapped, open] = run(folder, body).split('\n');
  expect(isMapped).toBe('false');
  // LevelDB rounds the size of its cache up to a multiple of 16.
  expect(Number(open)).toBeLessThan(1_024 / 5 - 1_024 / 32 + 16);
});

it('a table that fails an assertion in LevelDB is reported by the next start', async () => {
  const { folder, table } = await storeWith(1);
  const bytes = readFileSync(table);
  bytes.write('1000-c', bytes.indexOf('1000-k'));
  writeFileSync(table, bytes);
  expect([run(folder, OVERWRITE), run(folder, OVERWRITE)]).toEqual(['SIGABRT', `CorruptionError ${table}`]);
});

it('a start verifies no table after a clean stop, or after a run that has verified all', async () => {
  const { folder } = await storeWith(1);
  const isMarked = `fs.existsSync(folder + '/UNVERIFIED')`;
  const scrubAndExit = `limits.unverifiedReadBytes = 1; while (${isMarked}) await sleep(10); process.exit();`;
  for (const end of ['', scrubAndExit, '']) expect(run(folder, `console.log(${isMarked}); ${end}`)).toBe('true');
});

it.each([
  ['a lookup', `store.getSync(Buffer.from('1000-c'));`],
  ['a scan', 'for (const scan = store.iterate({}); (await scan.nextMany(100)).length > 0; );'],
  ['a compaction', OVERWRITE],
])('an unreadable sector that %s meets fails it, and counts as damage while it lasts', async (_, operation) => {
  const { folder, table } = await storeWith(1);
  const library = join(folder, 'unreadable.so');
  execFileSync('cc', ['-shared', '-fPIC', '-o', library, join(ROOT, 'test/disk/unreadable.c')]);
  const body = `
    try { ${operation} } catch (error) { console.log(error.code, error.syscall); }
    while (damage === undefined) await sleep(10);
    console.log(damage.name, damage.file, damage.ended.aborted);
    process.env.UNREADABLE = '';
    while (!damage.ended.aborted) await sleep(10);`;
  expect(run(folder, body, { LD_PRELOAD: library, UNREADABLE: table })).toBe(
    `EIO read\nCorruptionError ${table} false`,
  );
  expect(readdirSync(folder).filter((name) => name.endsWith('.damaged'))).toEqual([]);
});
