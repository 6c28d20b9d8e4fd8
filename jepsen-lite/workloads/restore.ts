// Runs a continuous backup to an unreliable target during writes, then restores it to random revisions.

import { LeaseService, RangeRequest } from '../../proto/gen/rpc.js';
import { BackupRunner } from '../../src/backup/continuous/runner.js';
import { MemoryStore } from '../../src/backup/repository/memory-store.js';
import { Repository } from '../../src/backup/repository/repository.js';
import { openBackup } from '../../src/backup/repository/restore-point.js';
import { restore as restoreMember } from '../../src/backup/restore.js';
import type { SnapshotSource } from '../../src/backup/snapshot-source.js';
import { type Client, type KeyValue, op } from '../../src/client/index.js';
import { errors } from '../../src/errors.js';
import { openMvcc } from '../../src/mvcc/state-machine.js';
import { remoteSource } from '../../src/remote-cluster/remote-source.js';
import type { Runtime } from '../../src/runtime/ports.js';
import { backoffMs } from '../../src/runtime/retry.js';
import { openStores } from '../../src/storage/stores.js';
import { checkRestore, type Restored, type RestoredKey, type Write } from '../checkers/restore.js';
import { lastWorker, NoEffect, operate, settled, textOf, workload } from './operate.js';
import type { Worker, World } from './types.js';

const PREFIX = 'restore-';
const KEYS = 12;
const RESTORES = 20;
/** No lease expires during a run. */
const TTL_SECONDS_MIN = 3_600;
/** The share of the target's operations that fail, and the longest that one takes. */
const TARGET_FAILURE_SHARE = 0.1;
const TARGET_DELAY_MS_MAX = 200;
/** A distant bucket takes up to this much longer for every operation. */
const SLOW_TARGET_MS_MAX = 600;
/** How long the backup may take to reach a revision in a healthy cluster. It covers the longest retry pause. */
const CATCH_UP_MS = 45_000;

export const restore = workload(
  'restore',
  'writes and leases during a continuous backup: restores to 20 random revisions equal the history (simulator only)',
  4,
  (world, clients) => {
    if (world.host === undefined) throw new RangeError('the workload "restore" runs only in the simulator');
    const { runtime, connection } = world.host('backup');
    const store = new MemoryStore();
    const repository = new Repository(store, { random: runtime.random });
    const source = remoteSource(connection);
    const stop = new AbortController();
    const { signal } = new AbortController();
    const writer = new Writer(world);
    const runner = new BackupRunner({ source, repository, runtime });
    let running = Promise.resolve();

    const ranges = async () => (await repository.catalogs(signal)).flatMap((catalog) => catalog.ranges);
    /** Makes a write, and waits until the backup covers it. */
    async function catchUp(): Promise<void> {
      const { revision } = await settled(world, () => clients[0].kv.put('end-of-restore', ''));
      const startMs = world.nowMs();
      while (!(await ranges()).some(({ end }) => end.revision >= revision)) {
        // Each further failure of a full snapshot doubles the pause before the next.
        const allowedMs = backoffMs(Math.max(0, runner.stats.failures.full - 1), CATCH_UP_MS, 4 * CATCH_UP_MS);
        if (world.nowMs() > startMs + allowedMs) throw new Error(`the backup did not reach revision ${revision}`);
        await world.sleep(250);
      }
    }

    async function restoreTo(revision: number, dataDir: string): Promise<Restored> {
      const found = await openBackup(repository, { revision }, signal)
        .then((backup) => restoredState(backup.source, dataDir, runtime))
        .catch((error: Error) => {
          throw new NoEffect(error.message);
        });
      const differing = await settled(world, () => differingAt(clients[0], revision, found.kvs));
      return { revision: found.revision, keys: found.keys, differing };
    }

    return {
      async prepare() {
        running = runner.run(stop.signal);
        await catchUp();
        const latencyMs = world.random.below(2) * world.random.below(SLOW_TARGET_MS_MAX);
        store.concurrency = 1 + world.random.below(store.concurrency);
        store.before = async () => {
          await world.sleep(latencyMs + world.random.float() * TARGET_DELAY_MS_MAX);
          if (world.random.float() < TARGET_FAILURE_SHARE) throw new Error('the target is unreachable');
        };
      },
      step: (worker, client) => writer.step(worker, client),
      async finish() {
        store.before = () => {};
        try {
          await catchUp();
        } finally {
          stop.abort();
          await running;
          await source.close();
        }
        // A compaction during an outage leaves a gap between the ranges. Revisions are sparse, so prefer written ones.
        const covered = await ranges();
        const candidates = [...covered.map(({ end }) => end.revision), ...writer.revisions].filter((revision) =>
          covered.some(({ full, end }) => full.revision <= revision && revision <= end.revision),
        );
        for (let i = 0; i < RESTORES; i++) {
          const revision = candidates[world.random.below(candidates.length)] as number;
          await operate(world, lastWorker(), 'restore', revision, 'read', () => restoreTo(revision, `/restored-${i}`));
        }
        await settled(world, () => revokeLongLeases(clients[0]));
      },
      check: (history) => [checkRestore(history)],
    };
  },
);

/** Their checkpoints would keep the groups from becoming quiescent. Listing also finds grants whose response was lost. */
async function revokeLongLeases({ lease }: Client): Promise<void> {
  for (const id of await lease.list())
    if ((await lease.timeToLive(id)).grantedTtlSeconds >= TTL_SECONDS_MIN) await lease.revoke(id);
}

/** Puts and deletes shared keys, and attaches new keys to leases, some of which it revokes later. */
class Writer {
  /** The revisions of the acknowledged writes. */
  readonly revisions: number[] = [];
  readonly #world: World;
  readonly #leases: { readonly id: bigint; readonly keys: readonly string[] }[] = [];
  #count = 0;

  constructor(world: World) {
    this.#world = world;
  }

  async step(worker: Worker, client: Client): Promise<unknown> {
    const { random } = this.#world;
    const choice = random.float();
    const value = `v${++this.#count}`;
    const keys = [...new Set([0, 1].map(() => `k${random.below(KEYS)}`))];
    if (choice < 0.55) return this.#write(worker, client, { keys, value });
    if (choice < 0.7) return this.#write(worker, client, { keys, value: null });
    if (choice < 0.8) return this.#revoke(worker, client);
    const ttl = TTL_SECONDS_MIN + this.#count;
    const lease = await client.lease.grant(ttl).catch(() => undefined);
    if (lease === undefined) return undefined;
    const leased = [`${value}a`, `${value}b`];
    await this.#write(worker, client, { keys: leased, value, ttl }, lease.id);
    return this.#leases.push({ id: lease.id, keys: leased });
  }

  #write(worker: Worker, { kv }: Client, write: Write, lease = 0n): Promise<unknown> {
    const { keys, value } = write;
    const ops = keys.map((key) => (value === null ? op.delete(PREFIX + key) : op.put(PREFIX + key, value, { lease })));
    return operate(this.#world, worker, 'write', write, 'write', async () => {
      const { header } = await kv
        .txn()
        .do(...ops)
        .commit();
      const revision = header?.revision ?? 0;
      this.revisions.push(revision);
      return { revision };
    });
  }

  async #revoke(worker: Worker, client: Client): Promise<unknown> {
    const lease = this.#leases.shift();
    if (lease === undefined) return undefined;
    return operate(this.#world, worker, 'revoke', { keys: lease.keys, value: null }, 'write', async () => {
      const { header } = await client.call(LeaseService.leaseRevoke, { ID: lease.id }, 'write');
      return { revision: header?.revision ?? 0 };
    });
  }
}

/** Restores a single member with one partition, and reads its state store. */
async function restoredState(source: SnapshotSource, dataDir: string, runtime: Runtime) {
  const initialCluster = [{ name: 'r', peerUrls: ['http://r:2380'] }];
  const member = { name: 'r', dataDir, initialCluster, clusterToken: 'restored', partitions: 1, grows: false };
  const options = { ...member, bumpRevision: 0, markCompacted: false, dropsPlacement: true };
  const { revision } = await restoreMember(source, options, runtime);
  const { state, log } = await openStores(`${dataDir}/member`, runtime);
  const mvcc = await openMvcc({ self: 1n, state: await state.openGroup(1), quotaBytes: 0 });
  try {
    const { kvs } = await mvcc.range({ ...RangeRequest.empty(), key: Buffer.of(0), rangeEnd: Buffer.of(0) });
    const keys: Record<string, RestoredKey> = {};
    for (const kv of kvs.filter(({ key }) => textOf(key).startsWith(PREFIX))) {
      const lease = mvcc.lease(kv.lease);
      const ttl = lease === undefined || lease.revoking ? null : lease.ttlSeconds;
      keys[textOf(kv.key).slice(PREFIX.length)] = { value: textOf(kv.value), revision: kv.modRevision, ttl };
    }
    return { revision, kvs, keys };
  } finally {
    await mvcc.close();
    await state.close();
    await log.close();
  }
}

/** Compares all keys, including those of other workloads. Resolves to null if the revision has been compacted. */
async function differingAt({ kv }: Client, revision: number, restored: readonly KeyValue[]): Promise<string[] | null> {
  const shown = (kvs: readonly KeyValue[]): Map<string, string> =>
    new Map(kvs.map((k) => [textOf(k.key), `${k.createRevision} ${k.modRevision} ${k.version} ${k.lease} ${k.value}`]));
  try {
    const [ours, theirs] = [shown(restored), shown((await kv.prefix('', { revision })).kvs)];
    return [...new Set([...ours.keys(), ...theirs.keys()])].filter((key) => ours.get(key) !== theirs.get(key));
  } catch (error) {
    if (errors.compacted.is(error)) return null;
    throw error;
  }
}
