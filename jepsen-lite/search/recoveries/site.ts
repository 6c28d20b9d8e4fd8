// A cluster as its operator sees it: machines, settings, and commands that are run as root.

import { Standing } from '../../../proto/gen/hexkeep.js';
import { StandbyService, type StandbyStatus } from '../../../proto/gen/standby.js';
import { isRestoredElsewhere, othersIn, standingOf } from '../../../src/backup/standby/pairs.js';
import type { Client, ConnectionOptions } from '../../../src/client/index.js';
import type { NodeConfig } from '../../../src/config.js';
import { errors } from '../../../src/errors.js';
import type { MvccStore } from '../../../src/mvcc/state-machine.js';
import { StandbyPhase } from '../../../src/mvcc/tables/standby-table.js';
import { sleep } from '../../../src/runtime/sleep.js';
import { ROOT } from '../../sim/authentication.js';
import { type ClusterEvents, peerUrlOf, SimCluster } from '../../sim/cluster.js';
import { sourceAt } from '../../sim/node-deps.js';
import { emptyVolume } from '../../sim/restore-in-place.js';
import { Passwords } from './passwords.js';

const POLL_MS = 50;
const COMMAND_MS = 40_000;

const withoutPartitions = ({ grows: _, ...config }: NodeConfig): NodeConfig => ({ ...config, partitions: 0 });

export class Site extends SimCluster {
  readonly urls = this.names.map((name) => `http://${name}:2379`);
  readonly passwords: Passwords;
  /** `--standby-of`, from the next start on. */
  standbyOf: Site | undefined;
  /** The content of `--standby-password-file`, which is read for each connection. Undefined without that flag. */
  standbyPassword: string | undefined;
  /** `--partitions` would keep the members from starting on the data of another cluster. */
  hasPartitionsFlag = true;
  /** What the members have logged as warnings or errors. */
  readonly warnings: string[] = [];
  #wasWritable = false;

  constructor(seed: number | Site, size: number, config: Partial<NodeConfig>, events: ClusterEvents) {
    super(seed, size, config, {
      log: (name, level, message, fields) => {
        if (level === 'warn' || level === 'error') this.warnings.push(message);
        events.log?.(name, level, message, fields);
      },
    });
    this.passwords = typeof seed === 'number' ? new Passwords() : seed.passwords;
    const { startNode } = this;
    const members = { connectionOptions: this.#optionsOfMembers };
    this.startNode = (settings, runtime, deps) =>
      startNode(this.hasPartitionsFlag ? settings : withoutPartitions(settings), runtime, {
        ...deps,
        standbyOf: this.standbyOf && sourceAt(members, runtime, this.standbyOf.urls),
        counterpartAt: (urls) => sourceAt(members, runtime, urls),
      });
  }

  readonly #optionsOfMembers: SimCluster['connectionOptions'] = (machine, given) => {
    const { credentials: _, ...options } = this.connectionOptions(machine, given);
    const password = this.standbyPassword;
    return password === undefined ? options : { ...options, credentials: { ...ROOT, password } };
  };

  /** Clients log in with the password that root has here, unless their options name another login. */
  override connectionOptions(machine: string, options: Partial<ConnectionOptions> = {}): ConnectionOptions {
    const credentials = () => ({ ...ROOT, password: this.rootPassword });
    return super.connectionOptions(machine, { ...(this.credentials !== undefined && { credentials }), ...options });
  }

  get #system(): MvccStore | undefined {
    return this.node(this.leader ?? (this.names[0] as string))?.services.router.system.store;
  }

  get rootPassword(): string {
    const hash = this.#system?.users.users.get(ROOT.username)?.password;
    return hash === undefined ? ROOT.password : this.passwords.of(hash);
  }

  get requiresLogin(): boolean {
    return this.#system?.users.enabled === true;
  }

  isCutFrom(other: Site): boolean {
    return this.network.isApart(this.names[0] as string, other.names[0] as string);
  }

  /** Whether the members can connect to `other` and log in there. */
  reaches(other: Site): boolean {
    const isConnected = this.isUp && other.isUp && !this.isCutFrom(other);
    return isConnected && (!other.requiresLogin || this.standbyPassword === other.rootPassword);
  }

  get epoch(): number {
    return this.#system?.standby.failover.epoch ?? 0;
  }

  /** Rises when the cluster stops, begins or ends a load, or is promoted. */
  get roleNumber(): number {
    return this.#system?.standby.role.since ?? 0;
  }

  get isUp(): boolean {
    return this.names.some((name) => this.runs(name));
  }

  get isWritable(): boolean {
    return this.#system?.standby.isReadOnly === false;
  }

  /** Whether it accepts writes, or would once it is switched on. */
  get mayServe(): boolean {
    return this.isUp ? this.isWritable : this.#wasWritable;
  }

  get isDetached(): boolean {
    return this.#system?.standby.failover.detached === true;
  }

  get isRestoredElsewhere(): boolean {
    return this.#system !== undefined && isRestoredElsewhere(this.#system);
  }

  get standing(): Standing {
    return this.#system === undefined ? Standing.UNKNOWN : standingOf(this.#system);
  }

  /** Whether it has stored a URL of `other`. A restore stores none, and may since have met only a third cluster. */
  knowsUrlOf(other: Site): boolean {
    const known = this.#system === undefined ? [] : othersIn(this.#system.standby.failover);
    return known.some(({ urls }) => urls.some((url) => other.urls.includes(url)));
  }

  get revision(): number {
    return Math.max(0, ...this.names.map((name) => this.node(name)?.services.router.groups[0]?.store.revision ?? 0));
  }

  get isLoading(): boolean {
    return this.#system?.standby.phase === StandbyPhase.loading;
  }

  get isPromotable(): boolean {
    return this.isUp && !this.isWritable && !this.isLoading;
  }

  /** Like `kvctl`, each command has its own connection and login. */
  async command<T>(run: (client: Client) => Promise<T>, callTimeoutMs = COMMAND_MS): Promise<T> {
    const client = this.client('operator', { callTimeoutMs });
    return run(client).finally(() => client.close());
  }

  standbyStatus(): Promise<StandbyStatus> {
    return this.command((client) => client.call(StandbyService.status, {}, 'read'));
  }

  /** Resolves to whether a stock client's write is acknowledged. */
  accepts(key: string): Promise<boolean> {
    return this.command(({ kv }) => kv.put(key, ''), 2_000).then(
      () => true,
      () => false,
    );
  }

  async switchOn(): Promise<void> {
    for (const name of this.names) void this.start(name);
    while (!this.names.every((name) => this.isReady(name))) await sleep(this.world, POLL_MS);
  }

  switchOff(): void {
    if (this.isUp) this.#wasWritable = this.isWritable;
    for (const name of this.names) this.crash(name);
  }

  empty(): void {
    for (const name of this.names) emptyVolume(this, name);
  }

  /** As in etcd, a cluster adds no member until the others have been connected for a while. */
  async #addMember(name: string): Promise<bigint | undefined> {
    for (; ; await sleep(this.world, 10 * POLL_MS)) {
      try {
        return (await this.command(({ cluster }) => cluster.add([peerUrlOf(name)])))?.ID;
      } catch (error) {
        if (!errors.unhealthy.is(error)) throw error;
      }
    }
  }

  /** Adds a member that the cluster has removed once more, with an empty directory. */
  async addAgain(name: string): Promise<void> {
    emptyVolume(this, name);
    this.addNode(name, await this.#addMember(name));
    this.reconfigure({ initialClusterState: 'existing' });
    await this.switchOn();
    this.reconfigure({ initialClusterState: 'new' });
    while (!this.isPlaced) await sleep(this.world, POLL_MS);
  }
}
