// Run by failed-reads.test.ts under failing-call.c. Fails each system call of an operation in turn, and prints the outcomes.

import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { constants } from 'node:os';
import { isDeepStrictEqual } from 'node:util';
import { ClassicLevel } from 'classic-level';
import { openLevel } from '../../dist/src/disk/leveldb/level-store.js';
import { avoidMappings } from '../../dist/src/disk/leveldb/no-mmap.js';
import { RealDisk } from '../../dist/src/disk/real-disk.js';
import { isFailedRead } from '../../dist/src/errors/failed-reads.js';

const [root, scenario] = process.argv.slice(2);
const [original, folder] = [`${root}/original`, `${root}/store`];
const b = (text) => Buffer.from(text);
const model = new Map();

/** Writes these keys, or deletes them if there is no version. A value fills half a block. */
async function write(db, keys, version) {
  for (const key of keys) {
    if (version === undefined) model.delete(key);
    else model.set(key, version);
    await (version === undefined ? db.del(key) : db.put(key, version.padEnd(2_100)));
  }
}

const versionOf = (value) => value && String(value).trim();
const expected = (keys) => [...keys].filter((key) => model.has(key)).map((key) => [key, model.get(key)]);

/** Stops after `count` entries, as a request with a limit does. */
async function take(iterator, count, step = 2) {
  const found = [];
  try {
    while (found.length < count) {
      const entries = await iterator.nextMany(step);
      if (entries.length === 0) break;
      found.push(...entries.map(([key, value]) => [String(key), versionOf(value)]));
    }
    return found;
  } finally {
    await iterator.close();
  }
}

let faults = 0;

/** Calls `attempt` with a function that runs an operation under the fault, until the fault is beyond its last call. */
async function eachCall(name, part, attempt) {
  const outcomes = new Set();
  for (let skipped = 0, hasFailed = true; hasFailed; skipped++) {
    const code = constants.errno[['EIO', 'EMFILE', 'ENOMEM'][faults++ % 3]];
    fs.rmSync(folder, { recursive: true, force: true });
    fs.cpSync(original, folder, { recursive: true });
    const underFault = async (operation) => {
      process.env.FAULT = `${part} ${skipped} 1 ${code} ${faults}`;
      try {
        return await operation();
      } finally {
        process.env.FAULT = '';
      }
    };
    outcomes.add(await attempt(underFault));
    hasFailed = fs.existsSync(process.env.FAILED);
    if (hasFailed) fs.unlinkSync(process.env.FAILED);
  }
  console.log(`${name}: ${[...outcomes].sort().join(', ')}`);
}

const judge = (found, wanted) => (isDeepStrictEqual(found, wanted) ? 'right' : `wrong ${JSON.stringify(found)}`);
const refusal = (error) => (isFailedRead(error) ? 'refused' : String(error));

async function reads() {
  const db = new ClassicLevel(original, { compression: false });
  await write(db, 'abcdefgz', 'old');
  await db.compactRange('\0', '\0');
  await write(db, 'abdef', 'new');
  await write(db, 'c', undefined);
  await db.compactRange('\0', '\0');
  await db.close();
  const inView = (read) => async (store) => {
    const view = store.snapshot([], b('y'));
    return read(view).finally(() => view.close());
  };
  const operations = {
    getSync: [async (store) => versionOf(store.getSync(b('d'))), 'new'],
    getMany: [async (store) => (await store.getMany([b('a'), b('b')])).map(versionOf), ['new', 'new']],
    'limited scan': [(store) => take(store.iterate({ gte: b('c'), limit: 1 }), 9), expected('d')],
    'abandoned scan': [(store) => take(store.iterate({ fence: b('y'), lt: b('x') }), 6), expected('abdefg')],
    'scan without a fence': [(store) => take(store.iterate({}), 6), expected('abdefg')],
    'reverse scan': [(store) => take(store.iterate({ reverse: true }), 6), expected('zgfedb')],
    'gets of a view': [
      inView((view) => Promise.all([...'cf'].map((key) => view.get(b(key)).then(versionOf)))),
      [undefined, 'new'],
    ],
    'scan of a view': [inView((view) => take(view.iterate({ lt: b('e') }), 9)), expected('abd')],
    'reverse scan of a view': [inView((view) => take(view.iterate({ lte: b('e'), reverse: true }), 2)), expected('ed')],
    'key before a deleted one': [
      inView((view) => take(view.iterate({ lte: b('c'), reverse: true }), 1, 1)),
      expected('b'),
    ],
  };
  for (const [name, [read, wanted]] of Object.entries(operations)) {
    await eachCall(name, '.ldb', async (underFault) => {
      const store = await openLevel(folder, {}, false);
      const outcome = await underFault(() => read(store)).then((found) => judge(found, wanted), refusal);
      const afterwards = judge(await read(store), wanted);
      await store.close();
      return afterwards === 'right' ? outcome : afterwards;
    });
  }
}

/** Two logs, as after a crash while a memtable was being flushed. Each takes LevelDB several reads. */
async function recovery(part = '/store/') {
  const db = new ClassicLevel(original);
  await write(db, 'abcdz', 'table');
  await db.compactRange('\0', '\0');
  await write(db, `${'a'.repeat(16)}bce`, 'first log');
  await db.close();
  fs.cpSync(original, folder, { recursive: true });
  const later = new ClassicLevel(folder);
  await write(later, 'a'.repeat(16), 'second log');
  await write(later, 'cd', undefined);
  await later.close();
  const log = fs.readdirSync(folder).find((name) => name.endsWith('.log'));
  fs.copyFileSync(`${folder}/${log}`, `${original}/${log}`);
  await eachCall('recovery', part, async (underFault) => {
    const outcome = await underFault(openStore).then(judgeStore, refusal);
    const afterwards = await judgeStore(await openStore());
    return afterwards === 'right' ? outcome : afterwards;
  });
}

/** FAT refuses a hard link with EPERM, a security module with EACCES, and a union file system with EXDEV. */
function recoveryWithoutLinks() {
  const error = () => Object.assign(new Error('no links'), { code: ['EPERM', 'EACCES', 'EXDEV'][faults % 3] });
  fs.promises.link = () => Promise.reject(error());
  syncBuiltinESMExports();
  return recovery('.log');
}

const openStore = () => new RealDisk(false).openStore(folder);

async function judgeStore(store) {
  const keys = [...model.keys()].sort();
  const found = [await take(store.iterate({}), 99, 99), keys.map((key) => [key, versionOf(store.getSync(b(key)))])];
  await store.close();
  const leftovers = fs.readdirSync(folder).filter((name) => /replay|damaged/.test(name));
  return judge([...found, leftovers], [expected(keys), expected(keys), []]);
}

await avoidMappings();
await { reads, recovery, recoveryWithoutLinks }[scenario]();
