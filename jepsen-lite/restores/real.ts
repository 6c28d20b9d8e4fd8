// The restore workload on three kvd processes, which `kvctl backup restore` restores. The applications run in this process.

import { join } from 'node:path';
import { Repository } from '../../src/backup/repository/repository.js';
import { Client } from '../../src/client/index.js';
import { DirectoryStore } from '../../src/disk/directory-store.js';
import type { Verdict } from '../checkers/types.js';
import { Recorder } from '../history/recorder.js';
import { RealCluster } from '../real/cluster.js';
import { TemporaryFolder } from '../real/leftovers.js';
import { restoreMembers } from '../real/restore-members.js';
import { becomes, sleep } from '../real/wait.js';
import { SimRandom } from '../runtime/random.js';
import type { RestorePoint, Stage } from './stage.js';
import { AcrossRestores } from './workload.js';

const START_MS = 60_000;
const FAULT_MS_MAX = 3_000;

class RealStage implements Stage {
  readonly random: SimRandom;
  readonly recorder = new Recorder(() => Math.round(performance.now() * 1e6));
  readonly repository: Repository;
  readonly clients: Client[] = [];
  readonly #cluster: RealCluster;
  readonly #backup: string;

  constructor(cluster: RealCluster, backup: string, seed: number) {
    this.#cluster = cluster;
    this.#backup = backup;
    this.random = new SimRandom(seed);
    this.repository = new Repository(new DirectoryStore(backup), { random: this.random.fork() });
  }

  nowMs = (): number => performance.now();
  sleep = sleep;
  machineSleep = (_machine: string, ms: number): Promise<void> => sleep(ms);

  client(): Client {
    const { names, network } = this.#cluster;
    const client = new Client({ endpoints: names.map((name) => network.clientAddress(name)) });
    this.clients.push(client);
    return client;
  }

  async startAll(): Promise<void> {
    for (const name of this.#cluster.names) await this.#cluster.start(name);
  }

  async disturb(): Promise<string> {
    const cluster = this.#cluster;
    const victim = cluster.names[this.random.below(cluster.names.length)] as string;
    const fault = this.random.float() < 0.5 ? 'pause' : 'kill';
    await cluster[fault](victim);
    await sleep(this.random.below(FAULT_MS_MAX));
    return fault;
  }

  async restore({ history, snapshot, revision }: RestorePoint): Promise<number> {
    const flags = [`--history=${history}`, `--from-snapshot=${snapshot}`, `--to-revision=${revision}`];
    const continuesAt = await restoreMembers(this.#cluster, this.#backup, flags);
    await this.startAll();
    return continuesAt;
  }
}

/** Rejects if the cluster does not start, a restore fails, or a member exits by itself. */
export async function restoreRealCluster(seed: number, restores: number): Promise<Verdict> {
  const backup = new TemporaryFolder();
  const exits: string[] = [];
  const cluster = await RealCluster.create({
    network: 'proxies',
    flags: [`--backup-target=${join(backup.path, 'backup')}`],
    onEnded: (name, how, lastLines) => exits.push(`${name} ended with ${how}:\n${lastLines}`),
  });
  const stage = new RealStage(cluster, join(backup.path, 'backup'), seed);
  try {
    await stage.startAll();
    const { kv } = stage.client();
    if (!(await becomes(() => kv.get('ready').then(() => true), START_MS)))
      throw new Error('the cluster does not start');
    const verdict = await new AcrossRestores(stage).run(restores);
    if (exits.length > 0) throw new Error(exits.join('\n'));
    return verdict;
  } finally {
    for (const client of stage.clients) client.close();
    await cluster.close().finally(() => backup.remove());
  }
}
