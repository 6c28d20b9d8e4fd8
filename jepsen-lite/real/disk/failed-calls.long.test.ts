import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { TemporaryFolder } from '../leftovers.js';
import { output } from '../network/command.js';
import { CALLS, type CallFault, FILE_KINDS } from './call-sites.js';
import { diskShim, ShimDisk } from './shim.js';

const shim = await diskShim();

describe.runIf(shim.ok)('single system calls that fail', () => {
  let folder: TemporaryFolder;
  let data: string;
  let disk: ShimDisk;

  beforeEach(() => {
    folder = new TemporaryFolder();
    data = join(folder.path, 'data');
    mkdirSync(join(data, 'segments'), { recursive: true });
    disk = new ShimDisk(shim.ok ? shim.library : '', data, join(folder.path, 'state'));
  });
  afterEach(() => folder.remove());

  /** Runs a script with the shim loaded. Resolves to the outcomes of its calls of `attempt`. */
  async function run(script: string): Promise<string[]> {
    const env = Object.entries(disk.environment).map(([name, value]) => `${name}=${value}`);
    const program = `const fs = require('node:fs'); const data = ${JSON.stringify(data)};
      const attempt = async (fn) => {
        try { await fn(); console.log('ok'); } catch (e) { console.log(e.syscall ? e.code : (e.cause ?? e).message); }
      };
      (async () => { ${script} })();`;
    return (await output('env', [...env, process.execPath, '-e', program])).trim().split('\n');
  }

  const fault = (fields: Partial<CallFault>): CallFault => ({
    ...{ call: 'read', file: 'small file', error: 'EIO', nth: 1, every: 0 },
    ...fields,
  });

  const fourTimes = `for (let i = 0; i < 4; i++) await attempt(() => {
    const f = fs.openSync(data + '/file', 'w+'); fs.writeSync(f, 'x'); fs.fsyncSync(f); fs.readSync(f, Buffer.alloc(1), 0, 1, 0);
  });`;

  it.each(CALLS)('fails only the nth %s, and counts it', async (call) => {
    const one = fault({ call, error: 'ENOMEM', nth: 3 });
    disk.failCalls([one]);
    expect(await run(fourTimes)).toEqual(['ok', 'ok', 'ENOMEM', 'ok']);
    expect(disk.callCounts()(one)).toEqual({ seen: 4, failed: 1 });
  });

  it('keeps a lasting fault across restarts, and counts from its replacement', async () => {
    disk.failCalls([fault({ nth: 3, every: 1 })]);
    expect(await run(fourTimes)).toEqual(['ok', 'ok', 'EIO', 'EIO']);
    expect(await run(fourTimes)).toEqual(['EIO', 'EIO', 'EIO', 'EIO']);
    disk.failCalls([fault({ call: 'write', nth: 2 })]);
    expect(await run(fourTimes)).toEqual(['ok', 'EIO', 'ok', 'ok']);
    expect(disk.callCounts()(fault({}))).toEqual({ seen: 11, failed: 6 });
  });

  it('lets the calls between intermittent failures succeed', async () => {
    disk.failCalls([fault({ every: 3 })]);
    expect(await run(fourTimes)).toEqual(['EIO', 'ok', 'ok', 'EIO']);
  });

  it('tells the kinds of files apart, and spares other folders', async () => {
    const errors = ['EIO', 'EMFILE', 'ENFILE', 'ENOMEM', 'EACCES', 'EROFS', 'ENOSPC'] as const;
    disk.failCalls(FILE_KINDS.map((file, i) => fault({ call: 'open', file, error: errors[i] ?? 'EIO', every: 1 })));
    const names = ['1.segment', '3.log', '5.ldb', 'MANIFEST-2', 'segments/0-0-1', 'CURRENT', 'segments', '../5.ldb'];
    const script = `for (const path of ${JSON.stringify(names.map((name) => join(data, name)))})
      await attempt(() => fs.promises.writeFile(path, ''));
      await attempt(() => fs.promises.readdir(data + '/segments'));`;
    expect(await run(script)).toEqual([...errors, 'ok', 'ENOSPC']);
  });

  it('fails the sync of an O_DSYNC write after the data has reached the file', async () => {
    disk.failCalls([fault({ call: 'sync' })]);
    const script = `const { O_RDWR, O_CREAT, O_DSYNC } = fs.constants;
      await attempt(() => fs.writeSync(fs.openSync(data + '/file', O_RDWR | O_CREAT | O_DSYNC), 'x', 0));`;
    expect(await run(script)).toEqual(['EIO']);
    expect(readFileSync(join(data, 'file'), 'utf8')).toBe('x');
  });

  it('spares a socket that reuses the descriptor of a file', async () => {
    writeFileSync(join(data, 'file'), '');
    disk.failCalls([fault({ every: 1 })]);
    const script = `Array.from({ length: 20 }, () => fs.openSync(data + '/file')).forEach((f) => fs.closeSync(f));
      await attempt(() => require('node:child_process').execFileSync('echo', ['text']));`;
    expect(await run(script)).toEqual(['ok']);
    expect(disk.callCounts()(fault({}))).toEqual({ seen: 0, failed: 0 });
  });

  it.each([
    ['open', 'table'],
    ['write', 'LevelDB log'],
    ['write', 'table'],
    ['sync', 'manifest'],
    ['read', 'manifest'],
  ] as const)("reaches LevelDB's %s of a %s", async (call, file) => {
    disk.failCalls([fault({ call, file, every: 1 })]);
    const [outcome] = await run(`await attempt(async () => {
      const db = new (require('classic-level').ClassicLevel)(data + '/db');
      await db.open(); await db.put('key', 'value'); await db.close(); await db.open();
    });`);
    expect(outcome).toContain('Input/output error');
  });
});
