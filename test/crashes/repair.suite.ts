// Under load, the files of one real member are damaged. It must repair itself, and no acknowledged write may be lost.

import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { KVService, MaintenanceService } from '../../proto/gen/rpc.js';
import { removeFolder, temporaryFolder } from '../support/harness/cleanup.js';
import { Cluster } from '../support/harness/cluster.js';
import type { Member } from '../support/harness/member.js';
import { sleep, until } from '../support/harness/wait.js';

const CALL_MS = 10_000;
/** The scrub visits a file at most once a minute. */
const REPAIR_MS = 100_000;

const DAMAGE: Readonly<Record<string, (file: string) => void>> = {
  flip(file) {
    const bytes = readFileSync(file);
    for (let at = 100; at < bytes.length; at += 3_000) bytes[at] = (bytes[at] as number) ^ 4;
    writeFileSync(file, bytes, { flag: 'r+' });
  },
  truncate: (file) => truncateSync(file, statSync(file).size >> 1),
  delete: (file) => rmSync(file),
};
const FILES = { segment: ['segments', /^[\d-]+$/], table: ['.', /\.ldb$/] } as const;

const keyFolder = temporaryFolder('repair');
writeFileSync(join(keyFolder, 'key'), Buffer.alloc(32, 7).toString('base64'), { mode: 0o600 });
afterAll(() => removeFolder(keyFolder));

const valueFor = (key: string): Buffer => createHash('shake256', { outputLength: 1_000 }).update(key).digest();

class Load {
  readonly acknowledged: string[] = [];
  readonly #writers: Promise<void>[];
  #isOver = false;

  constructor(cluster: Cluster) {
    this.#writers = cluster.members.map(async (member) => {
      for (let i = 0; !this.#isOver; i++) {
        const key = `${member.name}-${i}`;
        const put = cluster
          .caller(member)
          .unary(KVService.put, { key: Buffer.from(key), value: valueFor(key) }, CALL_MS);
        await put.then(
          () => this.acknowledged.push(key),
          () => {},
        );
        await sleep(20);
      }
    });
  }

  async more(count: number): Promise<void> {
    const total = this.acknowledged.length + count;
    await until('more writes', () => this.acknowledged.length >= total, REPAIR_MS);
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    await Promise.all(this.#writers);
  }
}

async function repairsOf(member: Member): Promise<number> {
  const text = await fetch(`http://${member.endpoint}/metrics`)
    .then((response) => response.text())
    .catch(() => '');
  return Number(/^hexkeep_state_repairs_total (\d+)/m.exec(text)?.[1]);
}

async function expectEqualReplicas(cluster: Cluster, acknowledged: readonly string[]): Promise<void> {
  const hashes = new Set<number>();
  let revision: number | undefined;
  for (const member of cluster.members) {
    const caller = cluster.caller(member);
    const all = { key: Buffer.from('n'), rangeEnd: Buffer.from('o') };
    const read = () => caller.unary(KVService.range, all, CALL_MS).catch(() => undefined);
    const { kvs, header } = await until(`${member.name} to respond`, read);
    const intact = new Set(
      kvs.filter(({ key, value }) => valueFor(String(key)).equals(value)).map(({ key }) => String(key)),
    );
    expect(acknowledged.filter((key) => !intact.has(key))).toEqual([]);
    revision ??= header?.revision ?? 0;
    hashes.add((await caller.unary(MaintenanceService.hashKV, { revision, withHistory: true }, CALL_MS)).hash);
    expect((await caller.unary(MaintenanceService.alarm, {}, CALL_MS)).alarms).toEqual([]);
  }
  expect(hashes.size).toBe(1);
}

describe.each([
  ['plain', 'state', []],
  ['encrypted', 'state.encrypted', [`--encryption-key-file=${join(keyFolder, 'key')}`, '--partitions=2']],
])('%s', (_, stateFolder, flags) => {
  it.each([
    ['segment', 'running'],
    ['segment', 'stopped'],
    ['table', 'running'],
    ['table', 'stopped'],
  ] as const)('a damaged %s of a %s member is repaired', { timeout: 4 * REPAIR_MS }, async (kind, when) => {
    const cluster = await Cluster.start({ kind: 'hexkeep', flags: [...flags, '--snapshot-count=100'] });
    const load = new Load(cluster);
    try {
      // It leads at the first damage, and usually follows afterwards.
      const victim = await cluster.leader();
      const state = join(victim.options.dataDir, 'member', stateFolder);
      const [subfolder, pattern] = FILES[kind];
      const folder = join(state, subfolder);
      let repairs = 0;
      for (const [name, damage] of Object.entries(DAMAGE)) {
        await load.more(100);
        // This makes LevelDB write a table.
        const defragment = () => cluster.caller(victim).unary(MaintenanceService.defragment, {}, CALL_MS);
        await until('a defragmentation', () => defragment().catch(() => undefined));
        if (when === 'stopped') await victim.stop();
        const files = readdirSync(folder).flatMap((file) => (pattern.test(file) ? join(folder, file) : []));
        damage(files.sort((a, b) => statSync(b).size - statSync(a).size)[0] ?? expect.fail(`there is no ${kind}`));
        if (when === 'stopped') victim.start();
        repairs++;
        const isRepaired = async (): Promise<boolean> => {
          // A LevelDB compaction that reads a damaged key may fail an assertion. A supervisor restarts the process.
          if (victim.pid === undefined && kind === 'table' && (await victim.exited) === 'SIGABRT') victim.start();
          return victim.pid === undefined || (await repairsOf(victim)) === repairs;
        };
        await until(`the repair after "${name}"`, isRepaired, REPAIR_MS, 500);
        expect(victim.pid, `the member runs after "${name}"`).toBeDefined();
        expect(existsSync(join(state, 'damaged', 'CURRENT'))).toBe(true);
      }
      await load.more(100);
      await load.stop();
      await expectEqualReplicas(cluster, load.acknowledged);
      expect(await Promise.all(cluster.members.map(repairsOf))).toEqual(
        cluster.members.map((m) => (m === victim ? repairs : 0)),
      );
    } catch (error) {
      throw new Error(`${error}\n${cluster.logs()}`, { cause: error });
    } finally {
      await load.stop();
      await cluster.close();
    }
  });
});
