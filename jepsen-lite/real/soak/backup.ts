// The continuous backup of a soak test: records states of the cluster, and compares restores with them.

import { createHash, randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Repository } from '../../../src/backup/repository/repository.js';
import { Client } from '../../../src/client/index.js';
import { DirectoryStore } from '../../../src/disk/directory-store.js';
import { SimRandom } from '../../runtime/random.js';
import { settled, textOf } from '../../workloads/operate.js';
import { RealCluster } from '../cluster.js';
import { restoreMembers } from '../restore-members.js';
import { becomes, sleep } from '../wait.js';

/** Short, so that the backup reaches its final size early in a run. */
export const RETENTION_MS = 10 * 60_000;
const FULL_INTERVAL = '3m';
/** Covers the backup's longest retry pause, and the full snapshot that follows a gap. */
const CATCH_UP_MS = 120_000;
const POLL_MS = 500;
const START_MS = 60_000;
const CALL_MS = 20_000;
/** A page must fit in the memory budget of a small member. */
const PAGE_KEYS = 200;
const SHOWN_KEYS_MAX = 5;

/** All keys with their metadata and a checksum of their value, and all leases with their TTL. */
type State = ReadonlyMap<string, string>;

export interface Recorded {
  readonly revision: number;
  readonly state: State;
}

async function stateOf({ kv, lease }: Client, revision = 0): Promise<State> {
  const state = new Map<string, string>();
  for await (const { key, value, createRevision, modRevision, version, lease } of kv.scan('', {
    revision,
    pageKeys: PAGE_KEYS,
  })) {
    const checksum = createHash('sha1').update(value).digest('base64');
    state.set(`key ${textOf(key)}`, `${createRevision} ${modRevision} ${version} ${lease} ${checksum}`);
  }
  for (const id of await lease.list()) state.set(`lease ${id}`, `${(await lease.timeToLive(id)).grantedTtlSeconds}`);
  return state;
}

export class SoakBackup {
  readonly target: string;
  readonly #keyFile: string;
  readonly #repository: Repository;

  constructor(folder: string) {
    this.target = join(folder, 'backup');
    this.#keyFile = join(folder, 'backup.key');
    const key = randomBytes(32);
    writeFileSync(this.#keyFile, key.toString('hex'));
    this.#repository = new Repository(new DirectoryStore(this.target), { keys: [key], random: new SimRandom(0) });
  }

  /** The flags of every member. */
  get flags(): string[] {
    return [
      `--backup-target=${this.target}`,
      `--backup-encryption-key-file=${this.#keyFile}`,
      `--backup-full-interval=${FULL_INTERVAL}`,
      `--backup-retention=${RETENTION_MS}ms`,
    ];
  }

  /** Records the state at a revision that the backup covers. Nothing else may write, and no lease may be about to end. */
  async record(client: Client): Promise<Recorded> {
    // After a gap, the backup resumes with a full snapshot that may be newer than the first write.
    await this.#writeAndWait(client);
    const revision = await this.#writeAndWait(client);
    return { revision, state: await settled({ sleep }, () => stateOf(client, revision)) };
  }

  async #writeAndWait({ kv }: Client): Promise<number> {
    const { revision } = await settled({ sleep }, () => kv.put('end-of-round', ''));
    const deadlineMs = performance.now() + CATCH_UP_MS;
    for (; performance.now() < deadlineMs; await sleep(POLL_MS)) {
      const [catalog, other] = await this.#repository.catalogs(new AbortController().signal);
      if (other !== undefined) throw new Error('the backup has begun a second history, although nothing was restored');
      if (catalog?.ranges.some(({ end }) => end.revision >= revision) === true) return revision;
    }
    throw new Error(`the backup does not reach revision ${revision} within ${CATCH_UP_MS / 1_000} s`);
  }

  /** Restores a new single member, and rejects unless it serves the recorded state to the recorded operator. */
  async verify({ revision, state }: Recorded): Promise<void> {
    const cluster = await RealCluster.create({ size: 1, network: 'proxies', secure: true });
    const [name = ''] = cluster.names;
    const endpoints = [cluster.network.clientAddress(name)];
    let client: Client | undefined;
    try {
      await restoreMembers(cluster, this.target, [
        `--to-revision=${revision}`,
        `--encryption-key-file=${this.#keyFile}`,
      ]);
      await cluster.start(name);
      client = new Client({ endpoints, callTimeoutMs: CALL_MS, ...cluster.security?.operator });
      const { users } = client;
      if (!(await becomes(async () => (await users.list()).length > 0, START_MS)))
        throw new Error(`a restore to revision ${revision} does not serve its users:\n${cluster.lastLines(name)}`);
      const restored = await stateOf(client);
      const differing = [...new Set([...state.keys(), ...restored.keys()])]
        .filter((item) => state.get(item) !== restored.get(item))
        .map((item) => `${item} is ${restored.get(item) ?? 'missing'}, and was ${state.get(item) ?? 'missing'}`);
      if (differing.length === 0) return;
      const shown = differing.slice(0, SHOWN_KEYS_MAX).join('; ');
      throw new Error(`a restore to revision ${revision} has ${differing.length} differences: ${shown}`);
    } finally {
      client?.close();
      await cluster.close();
    }
  }
}
