// Turns encryption on and off for a state whose segment files are damaged or torn.

import { describe, expect, it } from 'vitest';
import { SimDisk } from '../../jepsen-lite/runtime/sim-disk.js';
import { SimNetwork } from '../../jepsen-lite/runtime/sim-network.js';
import { SimNode } from '../../jepsen-lite/runtime/sim-node.js';
import { SimWorld } from '../../jepsen-lite/runtime/sim-world.js';
import { KeyValue } from '../../proto/gen/kv.js';
import { START } from '../../test/support/compliance/block-cases.js';
import type { EncryptionConfig } from '../config.js';
import { encryptedPath } from '../disk/encryption/encrypted-disk.js';
import { keyFileIn, openDisk } from '../disk/encryption/open-disk.js';
import { openHistory } from '../mvcc/history/segments/segment-history.js';
import { SegmentList } from '../mvcc/history/segments/segment-list.js';
import { openStateStore, type StateStore } from '../storage/shared-state.js';
import { dataIn, identityFileIn } from './member-identity.js';

const STATE = '/data/member/state';
const ON = { keys: async () => [Buffer.alloc(32, 1)] };
const OFF = { ...ON, isOff: true };
const GROUPS = [0, 7];
const REVISIONS = [2, 3, 4];
/** The live segment of the last group, whose state has been replaced once. */
const LIVE = '7-1-1';

/** Writes a live segment with one block for each revision, a dropped segment, and a file without records. */
async function fill(store: StateStore, group: number): Promise<void> {
  const state = await store.openGroup(group);
  if (group > 0) await state.replace().finish({ index: 1, term: 1 });
  const list = new SegmentList(state.hold());
  list.use();
  const [live, dropped] = [list.create(), list.create()];
  for (const revision of [1, ...REVISIONS]) {
    const segment = revision === 1 ? dropped : live;
    segment.add({ type: 'put', kv: { ...KeyValue.empty(), modRevision: revision }, revision, sub: 0 }, undefined);
    if (segment.blocks === 1) list.insert(segment);
    if (segment === dropped) list.drop([segment]);
    list.changed(segment);
    const batch = state.batch();
    await list.write(batch);
    await state.write(batch);
  }
  await list.disk.files.append('3', START, [Buffer.from('unrecorded')]);
  await state.sync();
}

async function revisionsIn(store: StateStore, group: number): Promise<number[]> {
  const history = await openHistory((await store.openGroup(group)).hold());
  const found: number[] = [];
  for await (const changes of history.open().scan({ revision: 0, sub: 0 }, 9))
    found.push(...changes.map(({ revision }) => revision));
  return found;
}

function flipped(bytes: Buffer, at: number): Buffer {
  return Buffer.from(bytes).fill((bytes[at] as number) ^ 1, at, at + 1);
}

describe.each([
  ['encryption', undefined, ON, STATE],
  ['decryption', ON, OFF, encryptedPath(STATE)],
])('%s of existing segments', (_, before, after, source) => {
  async function filled() {
    const world = new SimWorld(1);
    const disk = new SimDisk(world);
    const runtime = { ...new SimNode('n1', world, new SimNetwork(world)).runtime(), disk };
    const forGroups = async <T>(
      encryption: EncryptionConfig | undefined,
      use: (store: StateStore, group: number) => Promise<T>,
    ): Promise<T[]> => {
      const opened = await world.wait(openDisk(runtime, { encryption, ...dataIn('/data') }), 60_000);
      const store = await world.wait(openStateStore(opened, STATE), 60_000);
      const results = await world.wait(Promise.all(GROUPS.map((group) => use(store, group))), 60_000);
      await world.wait(store.close(), 60_000);
      return results;
    };
    await disk.writeFile(identityFileIn('/data'), Buffer.from('{}'));
    await forGroups(before, fill);
    const contents = async () => [
      [STATE, encryptedPath(STATE)].map((path) => [new Map(disk.contents(path)), new Map(disk.blockFiles(path))]),
      await disk.readFile(keyFileIn('/data')),
      await disk.readFile(identityFileIn('/data')),
    ];
    return { files: disk.blockFiles(source), contents, convert: () => forGroups(after, revisionsIn) };
  }

  it.each<[string, (bytes: Buffer) => Buffer | undefined]>([
    ['a damaged first block', (bytes) => flipped(bytes, 10)],
    ['a damaged last block', (bytes) => flipped(bytes, bytes.length - 1)],
    ['a file that ends after its first block', (bytes) => bytes.subarray(0, 8 + bytes.readUInt32LE(0))],
    ['a missing file', () => undefined],
  ])('refuses %s, names the file and changes nothing', async (_, damage) => {
    const { files, contents, convert } = await filled();
    const intact = files.get(LIVE) as Buffer;
    const damaged = damage(intact);
    if (damaged === undefined) files.delete(LIVE);
    else files.set(LIVE, damaged);
    const expected = await contents();
    await expect(convert()).rejects.toMatchObject({ name: 'CorruptionError', file: `${source}/segments/${LIVE}` });
    expect(await contents()).toEqual(expected);
    files.set(LIVE, intact);
    expect(await convert()).toEqual([REVISIONS, REVISIONS]);
  });

  it('accepts a torn tail, and damage in files that no read needs', async () => {
    const { files, convert } = await filled();
    files.set(LIVE, Buffer.concat([files.get(LIVE) as Buffer, Buffer.from('a torn tail')]));
    for (const file of ['7-1-2', '7-1-3']) files.set(file, flipped(files.get(file) as Buffer, 10));
    expect(await convert()).toEqual([REVISIONS, REVISIONS]);
  });
});
