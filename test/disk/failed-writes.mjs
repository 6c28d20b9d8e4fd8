// Run by failed-writes.long.test.ts under the disk shim. Fails each call of a store's life in turn, opens the store
// again, and prints what is wrong with it.

import fs from 'node:fs';
import { FILE_KINDS } from '../../dist/jepsen-lite/real/disk/call-sites.js';
import { ShimState } from '../../dist/jepsen-lite/real/disk/shim-state.js';
import { avoidMappings } from '../../dist/src/disk/leveldb/no-mmap.js';
import { RealDisk } from '../../dist/src/disk/real-disk.js';

const [call] = process.argv.slice(2);
const folder = `${process.env.JEPSEN_DISK_DIR}/store`;
const shim = new ShimState(process.env.JEPSEN_DISK_STATE, true);
const disk = new RealDisk();
/** Two writers run at once, as two groups do. Their records end within, and reach across, the blocks of LevelDB's log. */
const SIZES = { a: [100, 40_000, 5_000, 20_000], b: [9_000, 50, 33_000, 700] };

const open = () => disk.openStore(folder, { writeBufferBytes: 65_536, patient: true, onDamage: () => {} });
const keyOf = (writer, number) => Buffer.from(`${writer}${number}`);
const valueFor = (writer, number) => Buffer.alloc(SIZES[writer][number], `${writer}${number}`);

async function withStore(use) {
  const store = await open();
  try {
    return await use(store);
  } finally {
    await store.close();
  }
}

/** Creates a store, writes, recovers its log and compacts it. */
async function live(acknowledged) {
  const write = async (store, writer) => {
    for (const number of SIZES[writer].keys()) {
      const batch = store.batch();
      batch.put(keyOf(writer, number), valueFor(writer, number));
      await batch.write({ sync: number % 2 === 1 });
      acknowledged[writer]++;
    }
  };
  await withStore((store) => Promise.allSettled(Object.keys(SIZES).map((writer) => write(store, writer))));
  await withStore((store) => store.compactRange(Buffer.from('a'), Buffer.from('c')));
}

/** The store must have a prefix of each writer's records that includes the acknowledged ones. */
function problemOf(store, acknowledged) {
  for (const [writer, sizes] of Object.entries(SIZES)) {
    const has = sizes.map((_, number) =>
      Number(store.getSync(keyOf(writer, number))?.equals(valueFor(writer, number)) ?? 0),
    );
    if (!new RegExp(`^1{${acknowledged[writer]},}0*$`).test(has.join('')))
      return `${writer} has ${has} after ${acknowledged[writer]} writes`;
  }
}

await avoidMappings();
let injections = 0;
for (const file of FILE_KINDS) {
  for (let nth = 1; ; nth++) {
    fs.rmSync(folder, { recursive: true, force: true });
    const fault = { call, file, nth, error: nth % 2 === 0 ? 'EIO' : 'EDQUOT', every: 0 };
    const [acknowledged, before] = [{ a: 0, b: 0 }, shim.callCounts()(fault).failed];
    shim.failCalls([fault]);
    const error = await live(acknowledged).catch((error) => error);
    shim.failCalls([]);
    if (shim.callCounts()(fault).failed === before) {
      if (error !== undefined) throw error;
      break;
    }
    injections++;
    const problem = await withStore((store) => problemOf(store, acknowledged)).catch((error) => error.message);
    if (problem !== undefined) console.log(`${file} ${nth}: ${problem}`);
  }
}
console.log(injections);
