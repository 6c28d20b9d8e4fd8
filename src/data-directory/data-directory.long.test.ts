// These tests use real folders, because they are about symlinks, copies and other programs' files.

import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { SimNetwork } from '../../jepsen-lite/runtime/sim-network.js';
import { SimNode } from '../../jepsen-lite/runtime/sim-node.js';
import { SimWorld } from '../../jepsen-lite/runtime/sim-world.js';
import { config as base } from '../../test/support/fakes/node.js';
import { LONG_WAIT } from '../../test/support/harness/wait.js';
import type { NodeConfig } from '../config.js';
import { RealDisk } from '../disk/real-disk.js';
import { createRealRuntime } from '../node/real-runtime.js';
import { EntryType } from '../raft/raft-types.js';
import type { Disk, Runtime } from '../runtime/ports.js';
import { type DataDirectory, openDataDirectory } from './data-directory.js';

const SECRET = 'acknowledged secret';
const KEY = Buffer.from('key');
const ENCRYPTED = { encryption: { keys: async () => [Buffer.alloc(32, 7)] } };
const DECRYPTED = { encryption: { ...ENCRYPTED.encryption, isOff: true } };
const IN_USE = 'is in use by another process';

let root: string;
let runtime: Runtime;
let warnings: string[];
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'hexkeep-directory-'));
  warnings = [];
  const real = createRealRuntime({ logLevel: 'error', logDestination: 'stderr', unsafeNoFsync: true });
  const logger = { ...real.logger, info: () => {}, warn: (_: object, text: string) => void warnings.push(text) };
  runtime = { ...real, logger };
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

const at = (path: string): string => join(root, path);
const copy = (from: string, to: string): void => cpSync(at(from), at(to), { recursive: true });
const remove = (path: string): void => rmSync(at(path), { recursive: true, force: true });
const filesIn = (path: string): string[] =>
  readdirSync(at(path), { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name));

type Settings = Partial<NodeConfig>;

const configOf = (settings: Settings): NodeConfig => ({
  ...base,
  name: 'a',
  initialCluster: [{ name: 'a', peerUrls: ['http://a:2380'] }],
  dataDir: at('data'),
  ...settings,
});
const open = (settings: Settings = {}): Promise<DataDirectory> => openDataDirectory(configOf(settings), runtime);
const close = (data: DataDirectory): Promise<void> => data.close((error) => expect.unreachable(String(error)));

async function fill({ stores }: DataDirectory): Promise<void> {
  const log = await stores.log.openGroup(1);
  const entries = [{ index: 1, term: 1, type: EntryType.normal, data: Buffer.from(SECRET) }];
  await new Promise<void>((done) => log.submit({ entries, hardState: undefined, snapshot: undefined }, true, done));
  const state = await stores.state.openGroup(1);
  const batch = state.batch();
  batch.put(KEY, Buffer.from(SECRET));
  await state.commit(batch, { index: 1, term: 1 });
  await state.sync();
}

async function contentsOf({ stores }: DataDirectory): Promise<string[]> {
  const [log, state] = [await stores.log.openGroup(1), await stores.state.openGroup(1)];
  return [log.entries(1, 2, 1_000)[0]?.data, state.getSync(KEY)].map((data) => Buffer.from(data ?? []).toString());
}

async function create(settings: Settings = {}): Promise<void> {
  const data = await open(settings);
  await fill(data);
  await close(data);
}

async function expectWhole(settings: Settings = {}): Promise<void> {
  const data = await open(settings);
  try {
    expect(await contentsOf(data)).toEqual([SECRET, SECRET]);
    expect(await data.usedBytes()).toBeGreaterThanOrEqual(1024 * 1024);
  } finally {
    await close(data);
  }
}

/** Removes the stamp files, which earlier releases do not write. */
function removeStamps(): void {
  for (const file of filesIn('data')) if (/stamps?\.json$/.test(file)) rmSync(file);
}

describe.each(['log', 'state'])('a start refuses a %s', (part) => {
  const folder = `data/member/${part}`;

  it.each<[what: string, replace: () => unknown, message: RegExp]>([
    ['on a disk that is not mounted', () => mkdirSync(at(folder)), /is missing\. If its disk is not mounted/],
    ['behind a dangling link', () => symlinkSync(at('nowhere'), at(folder)), /is missing/],
    ['of which only the stamp is left', () => copy('kept/stamp.json', `${folder}/stamp.json`), /is missing/],
    ['from before the last run', () => copy('backup', folder), /is an old copy: the member has run since/],
    [
      'from before the upgrade',
      () => [copy('backup', folder), remove(`${folder}/stamp.json`)],
      /lacks the file stamp.json, .* so it is an old copy/,
    ],
    [
      'of another data directory, even of the same member',
      () => create({ dataDir: at('other') }).then(() => copy(`other/member/${part}`, folder)),
      /belongs to another data directory, of member \w+ of cluster \w+\. Check the mounts/,
    ],
  ])('%s, also before encrypting, and succeeds once the correct folder is back', async (_, replace, message) => {
    await create();
    copy(folder, 'backup');
    await expectWhole();
    renameSync(at(folder), at('kept'));
    await replace();
    for (const settings of [{}, ENCRYPTED]) {
      await expect(open(settings)).rejects.toMatchObject({ file: at(folder), message: expect.stringMatching(message) });
    }
    remove(folder);
    renameSync(at('kept'), at(folder));
    await expectWhole();
  });

  it('that was copied during the last run', async () => {
    const data = await open();
    copy(`${folder}/stamp.json`, 'stamp');
    await close(data);
    copy('stamp', `${folder}/stamp.json`);
    await expect(open()).rejects.toThrow('is an old copy');
  });

  it('that is missing at the upgrade', async () => {
    await create();
    removeStamps();
    remove(folder);
    await expect(open()).rejects.toThrow(`the ${part} of this member is missing`);
  });
});

describe('a start refuses', () => {
  it('the identity of another member', async () => {
    await create();
    await create({ dataDir: at('other'), clusterToken: 'other' });
    copy('other/member/identity.json', 'data/member/identity.json');
    await expect(open()).rejects.toThrow(/identity\.json: it describes member \w+ .* but the log and the state belong/);
  });

  it.each([{}, ENCRYPTED])('data without an identity', async (settings) => {
    await create(settings);
    remove('data/member/identity.json');
    await expect(open(settings)).rejects.toThrow('member identity file is missing');
  });

  it.each(['wal', 'snap'])('an etcd data directory with member/%s, and leaves it untouched', async (name) => {
    mkdirSync(at(`data/member/${name}`), { recursive: true });
    await expect(open(ENCRYPTED)).rejects.toThrow(/^data directory .* belongs to etcd, /);
    expect(readdirSync(at('data/member'))).toEqual([name]);
  });

  it('a directory that another process is converting, at every step of the conversion', async () => {
    await create();
    const { disk } = runtime;
    const second = { ...runtime, disk: new RealDisk() };
    const clear = disk.clear.bind(disk);
    const steps = vi.spyOn(disk, 'clear').mockImplementation(async (path) => {
      await expect(openDataDirectory(configOf(ENCRYPTED), second)).rejects.toThrow(IN_USE);
      await clear(path);
    });
    await expectWhole(ENCRYPTED);
    expect(steps).toHaveBeenCalledWith(at('data/member/log.encrypted'));
  });

  it('a directory whose state an earlier release has open, before it writes a key', async () => {
    await create();
    const earlier = await runtime.disk.openStore(at('data/member/state'));
    await expect(open(ENCRYPTED)).rejects.toThrow(IN_USE);
    await earlier.close();
    await expectWhole();
  });
});

it('data that an earlier release has encrypted after a rollback opens, although its stamps are gone', async () => {
  await create();
  copy('data/member/stamps.json', 'record');
  await expectWhole(ENCRYPTED);
  removeStamps();
  copy('record', 'data/member/stamps.json');
  await expectWhole(DECRYPTED);
  await expectWhole();
});

describe.each([
  ['plain', {}, 'log', 'wal'],
  ['encrypted', ENCRYPTED, 'log.encrypted', 'wal/encrypted'],
])('--wal-dir with %s data', (_, encryption, inside, outside) => {
  const wal = (path = 'wal'): Settings => ({ ...encryption, walDir: at(path) });

  it('can be added, changed and dropped only together with a move of the log', async () => {
    await create(encryption);
    await expect(open(wal())).rejects.toThrow(`move the files of that folder to ${at(outside)}, or start without`);
    copy(`data/member/${inside}`, outside);
    remove(`data/member/${inside}`);
    await expectWhole(wal());
    for (const settings of [encryption, wal('moved')]) {
      await expect(open(settings)).rejects.toThrow(`last ran with --wal-dir=${at('wal')}`);
    }
    copy('wal', 'moved');
    await expectWhole(wal('moved'));
    await expect(open(wal())).rejects.toThrow('is an old copy');
    copy(outside.replace('wal', 'moved'), `data/member/${inside}`);
    await expectWhole(encryption);
  });

  it('is not shared, and not reused after the data directory was emptied', async () => {
    const other = { ...wal(), dataDir: at('other') };
    const data = await open(wal());
    await expect(open(other)).rejects.toThrow(IN_USE);
    await fill(data);
    await close(data);
    await expect(open(other)).rejects.toThrow('empty the WAL directory too');
    await expectWhole(wal());
    remove('data');
    remove('wal');
    await create(wal('data/member/wal'));
    await expectWhole(wal('data/member/wal'));
  });
});

it.each(['links', 'a WAL directory'])(
  'conversion with %s keeps unrelated files and leaves no plaintext',
  async (layout) => {
    const foreign = ['data', 'log-disk', 'state-disk', 'spool-disk'].flatMap((disk) =>
      ['lost+found/1', 'backup.log', 'notes'].map((name) => at(`${disk}/${name}`)),
    );
    for (const file of foreign) {
      mkdirSync(join(file, '..'), { recursive: true });
      writeFileSync(file, 'foreign');
    }
    mkdirSync(at('data/member'));
    symlinkSync(at('state-disk'), at('data/member/state'));
    symlinkSync(at('spool-disk'), at('data/spool'));
    if (layout === 'links') symlinkSync(at('log-disk'), at('data/member/log'));
    const settings = layout === 'links' ? {} : { walDir: at('log-disk') };
    const withSecret = (path: string): string[] => filesIn(path).filter((file) => readFileSync(file).includes(SECRET));
    await create(settings);
    writeFileSync(at('spool-disk/000003.log'), SECRET);
    expect(warnings).toEqual([]);
    await expectWhole({ ...settings, ...ENCRYPTED });
    expect(withSecret('')).toEqual([]);
    expect(warnings).toEqual([]);
    expect(filesIn('log-disk/encrypted').join()).toContain('.segment');
    expect(filesIn('state-disk/encrypted').join()).toContain('CURRENT');
    // Earlier releases read format 1 only. They would remove member/state with the encrypted state in it.
    expect(JSON.parse(readFileSync(at('data/member/encryption.json'), 'utf8')).format).toBe(2);
    await expectWhole({ ...settings, ...ENCRYPTED });
    await expectWhole({ ...settings, ...DECRYPTED });
    await expectWhole(settings);
    expect(withSecret('log-disk')).toHaveLength(1);
    expect(foreign.map((file) => readFileSync(file, 'utf8'))).toEqual(foreign.map(() => 'foreign'));
  },
);

describe.each(['log', 'state'])('a %s on a volume of its own', (part) => {
  const folder = `data/member/${part}`;
  const moveToVolume = (path: string): void => {
    renameSync(at(path), at('volume'));
    symlinkSync(at('volume'), at(path));
  };

  it('is reported missing while the volume is not mounted, and opens in a copy without symlinks', async () => {
    await create();
    moveToVolume(folder);
    await expectWhole(ENCRYPTED);
    renameSync(at('volume'), at('kept'));
    mkdirSync(at('volume'));
    await expect(open(ENCRYPTED)).rejects.toThrow('If its disk is not mounted');
    remove(folder);
    renameSync(at('kept'), at(folder));
    await expectWhole(ENCRYPTED);
  });

  it('stays where an earlier release has encrypted it', async () => {
    await create(ENCRYPTED);
    mkdirSync(at('volume'));
    symlinkSync(at('volume'), at(folder));
    await expectWhole(ENCRYPTED);
    expect(warnings.join()).toContain('separate disk');
  });

  it.each<[other: string, settings: Settings, used: string]>([
    [`${folder}.encrypted`, {}, folder],
    [folder, ENCRYPTED, `${folder}.encrypted`],
    ['data/spool', {}, folder],
  ])('is not removed through the second path %s', async (other, settings, used) => {
    await create(settings);
    moveToVolume(used);
    symlinkSync(at('volume'), at(other));
    await expect(open(ENCRYPTED)).rejects.toThrow('are the same folder');
    remove(other);
    await expectWhole(settings);
  });
});

it('the identity follows a rotation of the data key', async () => {
  const keyId = (): number =>
    Buffer.from(JSON.parse(readFileSync(at('data/member/identity.json'), 'utf8')).sealed, 'base64').readUInt32BE(1);
  await create(ENCRYPTED);
  let rotate = (_: boolean): void => {};
  const keys = async () => [Buffer.alloc(32, 8), ...(await ENCRYPTED.encryption.keys())];
  const onChange = (fn: typeof rotate): void => {
    rotate = fn;
  };
  const data = await open({ encryption: { keys, onChange } });
  expect(keyId()).toBe(2);
  rotate(true);
  await vi.waitFor(() => expect(keyId()).toBe(3), LONG_WAIT);
  await close(data);
  await expectWhole({ encryption: { keys } });
});

describe.each([undefined, '/wal'])('a power failure at any step, with the WAL directory %s', (walDir) => {
  it.each<[what: string, before: Settings | undefined, after: Settings, isStamped: boolean]>([
    ['the first start', undefined, {}, false],
    ['the first start with encryption', undefined, ENCRYPTED, false],
    ['a restart', {}, {}, true],
    ['an upgrade', {}, {}, false],
    ['an upgrade that encrypts', {}, ENCRYPTED, false],
    ['encryption', {}, ENCRYPTED, true],
    ['decryption', ENCRYPTED, DECRYPTED, true],
  ])('of %s leaves a directory that opens', async (_, before, after, isStamped) => {
    let step = 0;
    for (let hasCrashed = true; hasCrashed; step++) {
      const world = new SimWorld(step);
      const node = new SimNode('a', world, new SimNetwork(world));
      const wait = <T>(work: Promise<T>): Promise<T> => world.wait(work, 60_000);
      const start = (settings: Settings, on = node.runtime()): Promise<DataDirectory> =>
        openDataDirectory(configOf({ ...settings, dataDir: '/a', walDir }), on);
      if (before !== undefined) {
        const data = await wait(start(before));
        await wait(fill(data).then(() => close(data)));
        const stamps = [
          '/a/member/stamps.json',
          '/a/member/state/stamp.json',
          `${walDir ?? '/a/member/log'}/stamp.json`,
        ];
        if (!isStamped) for (const file of stamps) await node.disk.remove(file);
      }
      // Crash twice, because a start that recovers from one failure may be interrupted by another.
      for (let times = 0; times < 2; times++) {
        const life = node.runtime();
        const crashed = new Promise<boolean>((resolve) => {
          const disk = failingAt(step, life.disk, () => [node.crash(), resolve(true)]);
          start(after, { ...life, disk })
            .then(close)
            .then(
              () => resolve(false),
              (error) => resolve(Promise.reject(error)),
            );
        });
        const outcome = await wait(crashed);
        if (times === 0) hasCrashed = outcome;
      }
      const data = await wait(start(after));
      if (before !== undefined) expect(await wait(contentsOf(data)), `step ${step}`).toEqual([SECRET, SECRET]);
      await wait(close(data));
      await node.disk.clear('/a/member/state');
      await node.disk.clear('/a/member/state.encrypted');
      await expect(wait(start(after))).rejects.toThrow('the state of this member is missing');
    }
    expect(step).toBeGreaterThan(8);
  });
});

/** Wraps the disk so that write operation number `step` calls `crash` instead. */
function failingAt(step: number, disk: Disk, crash: () => void): Disk {
  let left = step;
  const change =
    <A extends unknown[], T>(call: (...args: A) => Promise<T>) =>
    (...args: A): Promise<T> => {
      if (left-- === 0) crash();
      return call(...args);
    };
  const { openStore, openLog, writeFile, clear } = disk;
  return {
    ...disk,
    openStore: change(openStore),
    openLog: change(openLog),
    writeFile: change(writeFile),
    remove: change(disk.remove),
    clear: change(clear),
  };
}
