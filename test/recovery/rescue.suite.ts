// Damages the state of a real member at random, rescues it, and compares the restored keys with a model.

import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import fs from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import { SimRandom } from '../../jepsen-lite/runtime/random.js';
import { RoutingService } from '../../proto/gen/hexkeep.js';
import { EventType } from '../../proto/gen/kv.js';
import { Compare, CompareTarget, KVService, LeaseService, PutRequest, RequestOp } from '../../proto/gen/rpc.js';
import type { SnapshotBlock } from '../../proto/gen/snapshot.js';
import { withStoppedMembers } from '../../src/backup/offline/stopped-members.js';
import type { Rescue } from '../../src/backup/rescue/rescue.js';
import { restore } from '../../src/backup/restore.js';
import { copyStoppedFolder } from '../../src/disk/os/member-copy.js';
import { removeFolder, temporaryFolder } from '../../src/disk/os/temporary-folder.js';
import { limits } from '../../src/limits.js';
import { getDeferredDeletions } from '../../src/mvcc/format/deferred-deletions.js';
import type { MvccStore } from '../../src/mvcc/state-machine.js';
import { copyState } from '../../src/mvcc/state-transfer.js';
import { freePorts, releasePorts } from '../../src/net/free-ports.js';
import { createFront } from '../../src/net/listener/listener.js';
import { startNode } from '../../src/node/node.js';
import { createNodeConfig } from '../../src/node/node-config.js';
import { createRealRuntime } from '../../src/node/real-runtime.js';
import { openStores } from '../../src/storage/stores.js';
import { writeOldDirectory } from '../support/fakes/old-directory.js';
import { ROOT } from '../support/harness/paths.js';
import { Caller } from '../support/harness/rpc.js';
import { seeds } from '../support/seeds.js';

/** Seed 0 damages nothing, so it does not come first. */
const SEEDS = seeds([1, 0, 2, 3, 4, 5]);
const TIMEOUT = { timeout: 120_000 + 5_000 * SEEDS.length };
const usual = { ...limits };
afterEach(() => void Object.assign(limits, usual));

const runtime = () => createRealRuntime({ logLevel: 'error', logDestination: 'stderr', unsafeNoFsync: true });
const filesIn = (folder: string): string[] =>
  readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .map((name) => join(folder, name))
    .filter((path) => statSync(path).isFile())
    .sort();

interface Kind {
  readonly partitions: number;
  readonly isEncrypted?: boolean;
  /** Its log has entries that its state lacks. */
  readonly hasCrashed?: boolean;
  readonly hasWholeLog?: boolean;
  /** Format 5 has the layout of release 0.1.0. */
  readonly format?: 5;
  /** The run in which keys move between partitions. */
  readonly movesIn?: number;
  /** It has crashed during a mass deletion. */
  readonly isDeleting?: boolean;
}

/** Runs a member three times, so that it has several tables. Its data is then in `<folder>/stopped`. */
async function memberOf({ partitions, isEncrypted, hasCrashed, hasWholeLog, format, movesIn, isDeleting }: Kind) {
  Object.assign(limits, { segmentBytes: 20_000, encryptedTableBytes: 8_000, encryptedPageBytes: 2_048 });
  const [folder, ports, random] = [await temporaryFolder('rescue-'), await freePorts(2), new SimRandom(partitions)];
  onTestFinished(() => removeFolder(folder).then(() => releasePorts(ports)));
  const [client, peer] = ports.map((port) => `http://127.0.0.1:${port}`) as [string, string];
  const encryption = isEncrypted ? { keys: async () => [Buffer.alloc(32, 7)] } : undefined;
  const founding = { name: 'n', clusterToken: 't', initialCluster: [{ name: 'n', peerUrls: [peer] }], partitions };
  const dataDir = `${folder}/data`;
  const model = new Map<string, string>();
  const anyKey = (): Buffer => Buffer.from(`k/${[...String(100 + random.below(200))].join('/')}`);
  const put = (key: Buffer, isApplied = true): RequestOp => {
    const value = Array.from({ length: random.below(3) > 0 ? 10 : 60 }, () => random.uint64().toString(36)).join('');
    if (isApplied) model.set(String(key), value);
    const lease = random.below(20) === 0 ? 1n : 0n;
    return { ...RequestOp.empty(), requestPut: { ...PutRequest.empty(), key, value: Buffer.from(value), lease } };
  };
  for (let run = 0; run < 3; run++) {
    // A merge in the last run would leave no live page in the tables.
    if (run === 2) Object.assign(limits, usual);
    const log = hasWholeLog || run === 2 ? {} : { snapshotCount: 5, catchUpEntries: 0 };
    const urls = { listenPeerUrls: [peer], listenClientUrls: [client] };
    const config = createNodeConfig({
      ...founding,
      ...log,
      ...urls,
      dataDir,
      encryption,
      unsafeNoFsync: true,
    });
    const node = await startNode(config, runtime(), { createFront, processMetrics: false });
    const caller = new Caller(`127.0.0.1:${ports[0]}`);
    try {
      await node.ready;
      if (run === 0) await caller.unary(LeaseService.leaseGrant, { ID: 1n, TTL: 3_600 });
      for (let step = 0; step < (run < 2 ? 25 : 6); step++) {
        const [deleted, compared, written] = [anyKey(), anyKey(), anyKey()];
        const names = new Set(Array.from({ length: run < 2 ? 8 : 1 }, () => String(anyKey())));
        await caller.unary(KVService.txn, { success: [...names].map((name) => put(Buffer.from(name))) });
        const { header } = await caller.unary(KVService.deleteRange, { key: deleted });
        model.delete(String(deleted));
        const value = Buffer.from(model.get(String(compared)) ?? 'none');
        const compare = [{ ...Compare.empty(), key: compared, target: CompareTarget.VALUE, value }];
        const holds = model.has(String(compared));
        await caller.unary(KVService.txn, { compare, success: [put(written, holds)], failure: [put(written, !holds)] });
        if (run === movesIn && step === 3)
          await caller.unary(RoutingService.add, { rule: { prefix: Buffer.from('k/'), segments: 1 } }, 60_000);
        if (run === 1 && step === 15)
          await caller.unary(KVService.compact, { revision: header?.revision ?? 0, physical: true });
      }
      if (run === 2 && isDeleting) {
        Object.assign(limits, { massDeletionKeys: 1, massDeletionSliceKeys: 1, flushRecords: 1 });
        const state = (node.services.router.system.store as MvccStore)['state'];
        caller.unary(KVService.deleteRange, { key: Buffer.from('k/2'), rangeEnd: Buffer.from('l') }).catch(() => {});
        for (const name of model.keys()) if (name >= 'k/2') model.delete(name);
        while (getDeferredDeletions(state).length === 0) await setImmediate();
      }
      if (run === 2 && hasCrashed) copy(dataDir, `${folder}/stopped`);
    } finally {
      caller.close();
      await node.stop();
    }
  }
  if (format !== undefined) await writeOldDirectory(dataDir, runtime());
  if (!hasCrashed) copy(dataDir, `${folder}/stopped`);
  expect(filesIn(dataDir).some((file) => file.includes('segments/'))).toBe(format === undefined);
  return { folder, model, encryption, founding };
}

const copy = (from: string, to: string): void =>
  cpSync(from, to, { recursive: true, filter: (path) => !path.endsWith('/reserve') });

const TARGETS = [/segments\//, /\.ldb$/, /segments\//, /\.ldb$/, /state.*(?:\.log|MANIFEST-\d+|CURRENT)$/];

function damage(dataDir: string, target: RegExp, random: SimRandom): string {
  const files = filesIn(dataDir).filter((path) => target.test(path) && statSync(path).size > 0);
  if (files.length === 0) return 'nothing';
  const file = files[random.below(files.length)] as string;
  const bytes = readFileSync(file);
  const [at, how] = [random.below(bytes.length), ['flip', 'flip', 'zero', 'truncate', 'delete'][random.below(5)]];
  if (how === 'delete') rmSync(file);
  else if (how === 'truncate') truncateSync(file, at);
  else if (how === 'zero') writeFileSync(file, bytes.fill(0, at, Math.min(bytes.length, at + 2_000)));
  else writeFileSync(file, bytes.fill((bytes[at] as number) ^ (1 << random.below(8)), at, at + 1));
  return `${how} ${file.slice(dataDir.length)} at ${at}`;
}

async function valuesIn(blocks: AsyncIterable<SnapshotBlock>): Promise<Map<string, string>> {
  const values = new Map<string, string>();
  const known = new Set([0n]);
  const arrivals = new Set<string>();
  for await (const { leases, events } of blocks) {
    for (const { ID } of leases) known.add(ID);
    for (const { type, kv, came } of events) {
      // The arrival and the departure of a moved key come in either order.
      if (came > 0 && type === EventType.PUT) arrivals.add(`${came} ${kv?.key}`);
      else if (arrivals.has(`${came} ${kv?.key}`)) continue;
      if (type === EventType.PUT && known.has(kv?.lease ?? 0n)) values.set(String(kv?.key), String(kv?.value));
      else values.delete(String(kv?.key));
    }
  }
  return values;
}

it.each<Kind>([
  { partitions: 1 },
  { partitions: 3, hasCrashed: true },
  { partitions: 2, isEncrypted: true },
  { partitions: 1, hasCrashed: true, hasWholeLog: true },
  { partitions: 1, format: 5 },
  { partitions: 3, movesIn: 1 },
  { partitions: 3, movesIn: 2, hasCrashed: true },
  { partitions: 1, isDeleting: true, hasCrashed: true },
])('every key of %j is rescued with its current value, or listed', TIMEOUT, async (kind) => {
  const { folder, model, encryption, founding } = await memberOf(kind);
  for (const seed of SEEDS) {
    const [random, dataDir] = [new SimRandom(seed), `${folder}/${seed}`];
    copy(`${folder}/stopped`, dataDir);
    const targets = Array.from(
      { length: seed === 0 ? 0 : seed % 3 === 0 ? 3 : 1 },
      () => TARGETS[random.below(5)] as RegExp,
    );
    const done = `seed ${seed}: ${targets.map((target) => damage(dataDir, target, random))}`;
    await withStoppedMembers(
      [{ dataDir, original: dataDir, damage: 'found' }],
      encryption,
      runtime(),
      async (_, found) => {
        const rescue = found as Rescue;
        const { losses } = rescue;
        const [saved, unconfirmed] = [await valuesIn(rescue.blocks()), await valuesIn(rescue.unconfirmedBlocks())];
        const isListed = (name: string): boolean =>
          losses.some((one) =>
            one.kind === 'range' ? one.key <= name && name < one.end : 'key' in one && one.key === name,
          );
        const missing = [...model.keys()].filter((name) => !saved.has(name));
        expect(
          [...saved.keys()].filter((name) => saved.get(name) !== model.get(name)),
          done,
        ).toEqual([]);
        expect(
          missing.filter((name) => !isListed(name)),
          done,
        ).toEqual([]);
        if (seed === 0 || kind.hasWholeLog) expect(losses, done).toEqual([]);
        // With intact segments every key has a value left. With intact tables, small values need no segment.
        if (!done.includes('segments/') && kind.format === undefined)
          expect(
            missing.filter((name) => !unconfirmed.has(name)),
            done,
          ).toEqual([]);
        if (targets.every((target) => target.test('segments/')) && !kind.hasCrashed && !kind.isEncrypted)
          expect(
            missing.filter((name) => (model.get(name) as string).length <= limits.inlineValueBytesMax),
            done,
          ).toEqual([]);
        const options = { ...founding, dataDir: `${dataDir}/restored`, bumpRevision: 0, markCompacted: false };
        const lacksLogin = losses.some((one) => one.kind === 'other' && one.note.includes('--root-password-file'));
        const rootPassword = lacksLogin ? 'new' : undefined;
        const { keys } = await restore({ blocks: () => rescue.blocks() }, { ...options, rootPassword }, runtime());
        expect(keys, done).toBe(saved.size);
      },
    );
    await removeFolder(dataDir);
  }
});

it.each([0, 1])(
  'the segments of generation %i are rescued if LevelDB has lost its only log',
  TIMEOUT,
  async (generation) => {
    const { folder, model } = await memberOf({ partitions: 1 });
    const [dataDir, state] = [`${folder}/stopped`, `${folder}/stopped/member/state`];
    // This leaves all records in LevelDB's log, as after a snapshot in a member's first run.
    for (const file of filesIn(state)) if (!file.endsWith('stamp.json')) rmSync(file);
    const [from, to] = [
      await openStores(`${folder}/data/member`, runtime()),
      await openStores(`${dataDir}/member`, runtime()),
    ];
    const [source, replacement] = [await from.state.openGroup(1), (await to.state.openGroup(1)).replace(generation)];
    await copyState(source, replacement);
    await replacement.finish({ index: source.appliedIndex, term: source.appliedTerm });
    await (await to.log.openGroup(1)).continueFromGeneration(generation);
    for (const store of [from.log, from.state, to.log, to.state]) await store.close();
    for (const file of filesIn(state)) if (file.endsWith('.log')) truncateSync(file);
    await withStoppedMembers(
      [{ dataDir, original: dataDir, damage: 'found' }],
      undefined,
      runtime(),
      async (_, rescue) => {
        const unconfirmed = await valuesIn((rescue as Rescue).unconfirmedBlocks());
        expect([...model.keys()].filter((name) => !unconfirmed.has(name))).toEqual([]);
        expect((await valuesIn((rescue as Rescue).blocks())).size).toBe(0);
      },
    );
  },
);

it('kvctl rescues a damaged state, also after a repair has replaced it, and changes nothing', TIMEOUT, async () => {
  const { folder: cwd, model } = await memberOf({ partitions: 1 });
  const kvctl = join(ROOT, JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')).bin.kvctl);
  const snapshot = (line: string): string => {
    const { status, stdout, stderr } = spawnSync(process.execPath, [kvctl, 'snapshot', ...line.split(' ')], { cwd });
    return `${status} ${stdout}${stderr}`;
  };
  const state = `${cwd}/stopped/member/state`;
  copy(`${cwd}/data/member/state`, `${state}/damaged`);
  for (const file of filesIn(`${state}/segments`)) rmSync(file);
  for (const file of filesIn(`${state}/damaged`)) if (file.endsWith('.ldb')) rmSync(file);
  const content = (): string[] => filesIn(`${cwd}/stopped`).map((file) => `${file} ${readFileSync(file, 'base64')}`);
  const before = content();
  const large = [...model].flatMap(([name, value]) => (value.length > limits.inlineValueBytesMax ? name : [])).sort();

  expect(snapshot('save a --data-dir=stopped')).toMatch(
    /^1 .*stopped\/member\/state\/segments.*pass --accept-data-loss/s,
  );
  const report = snapshot('save a --data-dir=stopped --accept-data-loss');
  expect(
    [...report.matchAll(/lost key "(.*)"/g)].map(([, name]) => name),
    report,
  ).toEqual(large);
  expect(snapshot('restore a --data-dir=ra')).toContain(`keys ${model.size - large.length}`);

  const replaced = snapshot('save b --data-dir=stopped/member/state/damaged --accept-data-loss');
  expect(replaced).toMatch(/^0 .*may lose all users and roles/s);
  for (const file of ['b', 'b.unconfirmed'])
    expect(snapshot(`restore ${file} --data-dir=rb`)).toMatch(/^1 .*rescued without its login.*--root-password-file/s);
  writeFileSync(`${cwd}/password`, 'new');
  expect(snapshot('restore b.unconfirmed --data-dir=rb --root-password-file=password')).toContain(
    `keys ${replaced.match(/unconfirmed key "/g)?.length}`,
  );
  expect(content()).toEqual(before);

  writeFileSync(`${cwd}/stopped/member/repair.json`, '{"beganMs":[1],"completed":1,"completedMs":1,"step":"moveOld"}');
  expect(snapshot('save c --data-dir=stopped --accept-data-loss')).toMatch(/^1 .*interrupted repair/s);
});

it('an unreadable page of a table or a segment is copied as zeros, but not one of the log', async () => {
  const folder = await temporaryFolder('rescue-');
  onTestFinished(() => {
    vi.restoreAllMocks();
    syncBuiltinESMExports();
    return removeFolder(folder);
  });
  const names = ['000005.ldb', 'segments/1-0-1'];
  mkdirSync(`${folder}/a/segments`, { recursive: true });
  for (const name of names) writeFileSync(`${folder}/a/${name}`, Buffer.alloc(10_000, 1));
  const [unreadable, { open }] = [Object.assign(new Error('EIO'), { code: 'EIO' }), fs];
  vi.spyOn(fs, 'copyFile').mockRejectedValue(unreadable);
  vi.spyOn(fs, 'open').mockImplementation(async (...given) => {
    const file = await open(...given);
    vi.spyOn(file, 'read').mockRejectedValueOnce(unreadable);
    return file;
  });
  syncBuiltinESMExports();
  await copyStoppedFolder(`${folder}/a`, `${folder}/b`);
  for (const name of names) expect(readFileSync(`${folder}/b/${name}`)).toEqual(Buffer.alloc(10_000).fill(1, 4_096));
  writeFileSync(`${folder}/a/1.segment`, 'entries');
  await expect(copyStoppedFolder(`${folder}/a`, `${folder}/c`)).rejects.toBe(unreadable);
});
