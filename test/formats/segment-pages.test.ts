// Checks that a program can still open the directory that it has written on a disk without block files.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import * as server from '../../src/node/index.js';
import type { Disk } from '../../src/runtime/ports.js';
import { contentsOf, historyOf } from './answers.js';
import { connect, EXPECTED_FILE, Fixture } from './fixture.js';
import { type ExpectedOfOwnDisk, OWN_DISK_MEMBER, only, startOnOwnDisk } from './own-disk.js';
import { THIS_RELEASE } from './release.js';

/** A complete disk, whose stores have no `files`. */
const withoutBlockFiles = (disk: Disk): object => ({
  ...only(disk, 'hasStore', 'removeStore', 'exists', 'writeFile', 'readFile', 'remove', 'usedBytes'),
  ...only(disk, 'lock', 'openLog', 'hasLog', 'clear'),
  async openStore(...args: Parameters<Disk['openStore']>) {
    const store = await disk.openStore(...args);
    const reads = only(store, 'getSync', 'getMany', 'iterate', 'snapshot', 'approximateBytes');
    return { ...reads, ...only(store, 'batch', 'clear', 'compactRange', 'close'), path: store.path };
  },
});

it('segment-pages-0.6.0: a member on such a disk answers as its release did, and stores more', async () => {
  await using fixture = Fixture.unpack('segment-pages-0.6.0');
  expect(existsSync(join(fixture.folder, OWN_DISK_MEMBER, 'member', 'state', 'segment-pages'))).toBe(true);
  const { contents, history } = fixture.readJson<ExpectedOfOwnDisk>(EXPECTED_FILE);
  const value = 'new'.padEnd(3_000);
  {
    await using member = await startOnOwnDisk(server, fixture, withoutBlockFiles);
    using client = connect(THIS_RELEASE, [member]);
    expect(await contentsOf(THIS_RELEASE, client)).toEqual(contents);
    expect(await historyOf(THIS_RELEASE, client, contents.revision)).toEqual(history);
    await client.kv.put('new', value);
  }
  await using member = await startOnOwnDisk(server, fixture, withoutBlockFiles);
  using client = connect(THIS_RELEASE, [member]);
  expect(await client.kv.getText('a/large')).toBe('a/'.padEnd(3_000));
  expect(await client.kv.getText('new')).toBe(value);
});
