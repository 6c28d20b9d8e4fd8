// Measures the ownership recipe on Hexkeep and on etcd: the balance, the takeover after a worker is killed, and the cells
// that move when one joins. The worker that is killed is a process of its own. The others run here, each with its client.

import { type ChildProcess, fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { Client, type OwnedResource, type OwnershipWorker } from '../../src/client/index.js';
import { track } from '../../test/support/harness/cleanup.js';
import { Cluster } from '../../test/support/harness/cluster.js';
import type { Kind } from '../../test/support/harness/member.js';
import { sleep, until } from '../../test/support/harness/wait.js';
import { benchmark } from '../benchmarks.js';
import { etcdCaption } from '../clusters/etcd-version.js';
import { compactionFlags } from '../clusters/servers.js';
import { atLeast, whole } from '../options.js';

const WORKER = fileURLToPath(new URL('./ownership-worker.js', import.meta.url));
const TTL_SECONDS = 30;
/** The group is at rest when every cell has an owner and none has moved for this long. */
const QUIET_MS = 500;
const WAIT_MS = 120_000;

const command = benchmark('ownership')
  .option('--cells <n>', 'number of cells', whole, 10_000)
  .option('--workers <n>', 'number of workers', atLeast(2), 50)
  .option('--rounds <n>', 'how often a worker joins and is killed', whole, 3)
  .option('--grace-ms <n>', "grace period of the workers' sessions", atLeast(50), 250)
  .parse();
const {
  cells: CELLS,
  workers: WORKERS,
  rounds: ROUNDS,
  graceMs: GRACE_MS,
} = command.opts<Record<'cells' | 'workers' | 'rounds' | 'graceMs', number>>();
if (CELLS < WORKERS) command.error('error: --cells must be at least --workers');

class Group {
  /** How often a worker of this process has acquired a cell, and how often it has had to give one up. */
  readonly counts = { acquired: 0, released: 0 };
  readonly #endpoints: string[];
  readonly #clients: Client[] = [];
  readonly #workers: OwnershipWorker[] = [];
  #victim: ChildProcess | undefined;
  #victimOwns = 0;
  #changedMs = 0;

  constructor(endpoints: string[]) {
    this.#endpoints = endpoints;
  }

  client(): Client {
    const client = new Client({ endpoints: this.#endpoints });
    this.#clients.push(client);
    return client;
  }

  async join(name: string): Promise<void> {
    const { ownership, lease } = this.client();
    const count = (what: keyof typeof this.counts): void => {
      this.counts[what]++;
      this.#changedMs = performance.now();
    };
    const run = ({ signal }: OwnedResource): void => {
      count('acquired');
      signal.addEventListener('abort', () => count('released'));
    };
    this.#workers.push(await ownership.group('cells').join({ name, session: () => lease.session(TTL_SECONDS) }, run));
  }

  async startVictim(): Promise<void> {
    const victim = fork(WORKER, [this.#endpoints.join(','), String(GRACE_MS)]);
    track(victim);
    this.#victim = victim;
    victim.on('message', (owns: number) => {
      if (this.#victim === victim) this.#victimOwns = owns;
    });
    await new Promise((resolve, reject) => {
      victim.once('message', resolve);
      victim.once('exit', () => reject(new Error('the worker exited before it joined the group')));
    });
  }

  /** Returns the milliseconds from the kill until the last of the victim's cells had a new owner. */
  async killVictim(): Promise<number> {
    const beganMs = performance.now();
    this.#victim?.kill('SIGKILL');
    this.#victim = undefined;
    this.#victimOwns = 0;
    return (await this.rest()) - beganMs;
  }

  /** Waits until the group is at rest, and returns the time of the last change. */
  async rest(): Promise<number> {
    const isOwned = (): boolean => this.counts.acquired - this.counts.released + this.#victimOwns === CELLS;
    const hasVictimJoined = (): boolean => this.#victim === undefined || this.#victimOwns > 0;
    const isQuiet = (): boolean => performance.now() - this.#changedMs > QUIET_MS;
    await until('every cell has an owner', () => isOwned() && hasVictimJoined() && isQuiet(), WAIT_MS);
    return this.#changedMs;
  }

  /** The largest deviation of a worker's cells from an equal share, as a fraction of the share. */
  get imbalance(): number {
    const owned = [...this.#workers.map(({ owned }) => owned.length), this.#victimOwns];
    return Math.max(...owned.map((count) => Math.abs(count / (CELLS / WORKERS) - 1)));
  }

  close(): void {
    this.#victim?.kill('SIGKILL');
    for (const client of this.#clients) client.close();
  }
}

const ms = (value: number): string => `${value.toFixed(0)} ms`;

/** Returns the results by row title. */
async function measure(kind: Kind): Promise<Record<string, string>> {
  const cluster = await Cluster.start({ kind, flags: compactionFlags(kind) });
  const group = new Group(cluster.endpoints);
  try {
    // The oldest worker coordinates, so the first kill also replaces the coordinator.
    await group.startVictim();
    for (let i = 1; i < WORKERS; i++) await group.join(`worker-${i}`);
    const beganMs = performance.now();
    const ids = Array.from({ length: CELLS }, (_, i) => `cell-${i}`);
    await group.client().ownership.group('cells').add(ids);
    const assignMs = (await group.rest()) - beganMs;
    const imbalances = [group.imbalance];
    const coordinatorMs = await group.killVictim();
    const [moved, takeovers]: [number[], number[]] = [[], []];
    for (let round = 0; round < ROUNDS; round++) {
      const before = group.counts.released;
      await group.startVictim();
      await group.rest();
      moved.push(group.counts.released - before);
      imbalances.push(group.imbalance);
      // The kill would otherwise always come at the same point between two keep-alives.
      await sleep(Math.random() * QUIET_MS);
      takeovers.push(await group.killVictim());
    }
    return {
      'add all cells and acquire them': ms(assignMs),
      'largest deviation from an equal share': `${(Math.max(...imbalances) * 100).toFixed(1)} %`,
      [`takeover of a killed worker's cells, longest of ${ROUNDS}`]: ms(Math.max(...takeovers)),
      'the same for the coordinating worker': ms(coordinatorMs),
      [`cells moved by a joining worker, whose share is ${(CELLS / WORKERS).toFixed(0)}`]: String(Math.max(...moved)),
    };
  } finally {
    group.close();
    await cluster.close();
  }
}

process.stdout.write(etcdCaption());
const [hexkeep, etcd] = [await measure('hexkeep'), await measure('etcd')];
const rows = Object.keys(hexkeep).map((title) => `| ${title} | ${hexkeep[title]} | ${etcd[title]} |\n`);
process.stdout.write(
  `| ${CELLS} cells, ${WORKERS} workers | Hexkeep | etcd |\n| --- | ---: | ---: |\n${rows.join('')}`,
);
