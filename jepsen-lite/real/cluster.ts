// A cluster of real kvd processes in a temporary directory, on a network whose links can be cut.

import { existsSync, mkdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { memberFlags } from '../../cli/kvctl/commands/local/cluster/member-process.js';
import type { NodeDisk } from './disk/types.js';
import { removeLeftovers, serversOf, TemporaryFolder } from './leftovers.js';
import { chooseNetwork } from './network/choose.js';
import { output } from './network/command.js';
import type { Network, NetworkKind } from './network/types.js';
import { NodeProcess } from './node-process.js';
import { projectFolder } from './project.js';
import { Security } from './security.js';

interface ClusterOptions {
  /** Number of nodes. Default 3. */
  readonly size?: number;
  /** Default: namespaces if available. */
  readonly network?: NetworkKind;
  /** Peers bypass the proxies of this process, so that its work cannot delay them. Their links cannot be cut then. */
  readonly isDirect?: boolean;
  /** Flags for every node. */
  readonly flags?: readonly string[];
  /** Enables TLS and encryption at rest. Clients must log in once authentication is enabled. */
  readonly secure?: boolean;
  /** False leaves encryption at rest out of `secure`. */
  readonly encrypts?: boolean;
  /** Creates a node's fault-injecting disk. */
  readonly disk?: (dataDir: string, folder: string) => NodeDisk;
  /** Called when a node exits unexpectedly. */
  readonly onEnded?: (name: string, how: string, lastLines: string) => void;
}

export class RealCluster {
  /** Names of the current nodes, excluding removed ones. */
  names: readonly string[];
  /** The node behind each client endpoint. A new node takes over the slot of a removed one. */
  readonly seats: string[];
  readonly network: Network;
  readonly folder: string;
  readonly security: Security | undefined;
  readonly #options: ClusterOptions;
  readonly #folder: TemporaryFolder;
  readonly #nodes = new Map<string, NodeProcess>();
  readonly #disks = new Map<string, NodeDisk>();
  /** Nodes that have been added to the network. */
  readonly #placed: Set<string>;
  /** Per node, the tail of its queue of operations, which run one at a time. */
  readonly #queues = new Map<string, Promise<unknown>>();
  readonly #retired = new Set<string>();
  #closing = false;

  private constructor(names: readonly string[], folder: TemporaryFolder, network: Network, options: ClusterOptions) {
    this.names = names;
    this.#options = options;
    this.#placed = new Set(names);
    this.seats = [...names];
    this.#folder = folder;
    this.folder = folder.path;
    if (options.secure === true) this.security = new Security(folder.path, options.encrypts);
    this.network = network;
    for (const name of names) this.#make(name, 'new');
  }

  #make(name: string, clusterState: 'new' | 'existing'): void {
    const { disk: diskOf, flags: more = [], isDirect, onEnded } = this.#options;
    const dataDir = this.dataDir(name);
    const disk = diskOf?.(dataDir, join(this.folder, `disk-${name}`));
    if (disk !== undefined) this.#disks.set(name, disk);
    const command = [
      'env',
      ...variables({ ...(isDirect ? {} : this.network.environment(name)), ...disk?.environment }),
      process.execPath,
      kvd(),
      ...this.#flags(name, dataDir, clusterState),
      ...more,
    ];
    const ended = (how: string): void => {
      if (!this.#closing) onEnded?.(name, how, node.lastLines());
    };
    const node = new NodeProcess(
      name,
      { command: this.network.place(name, command), env: cleanEnvironment(), output: this.logFile(name) },
      ended,
    );
    this.#nodes.set(name, node);
  }

  /** The node's peer `host:port`. Allocates it if the node does not exist yet. */
  async peerAddress(name: string): Promise<string> {
    if (!this.#placed.has(name)) await this.network.addNode(name);
    this.#placed.add(name);
    return this.network.peerAddress(name);
  }

  /** Creates, without starting it, the node of a newly added member. `peerAddress` must have been called for it. */
  addNode(name: string): void {
    const free = this.seats.findIndex((n) => !this.names.includes(n));
    if (free >= 0) this.seats[free] = name;
    this.names = [...this.names, name];
    this.#make(name, 'existing');
  }

  /** Drops the node of a removed member from `names`. */
  forget(name: string): void {
    this.names = this.names.filter((n) => n !== name);
  }

  /** Creates the network and the directories, but starts nothing. Rejects if the network cannot be created. */
  static async create(options: ClusterOptions = {}): Promise<RealCluster> {
    removeLeftovers();
    const names = Array.from({ length: options.size ?? 3 }, (_, i) => `n${i + 1}`);
    const folder = new TemporaryFolder();
    try {
      mkdirSync(join(folder.path, 'data'));
      const network = await chooseNetwork(names, folder.path, options.network);
      return new RealCluster(names, folder, network, options);
    } catch (error) {
      folder.remove();
      throw error;
    }
  }

  /** The scheme of all client and peer URLs. */
  get scheme(): 'http' | 'https' {
    return this.security === undefined ? 'http' : 'https';
  }

  #flags(name: string, dataDir: string, clusterState: 'new' | 'existing'): string[] {
    const { scheme } = this;
    const initialCluster = this.names.map((n) => `${n}=${scheme}://${this.network.peerAddress(n)}`).join(',');
    const clientUrl = `${scheme}://${this.network.clientAddress(name)}`;
    const peerUrl = `${scheme}://${this.network.peerAddress(name)}`;
    return [
      ...memberFlags({ name, dataDir, clientUrl, peerUrl, initialCluster, clusterState, token: this.folder }),
      ...(this.security?.flags(name, this.network.peerAddress(name)) ?? []),
    ];
  }

  #node(name: string): NodeProcess {
    const node = this.#nodes.get(name);
    if (node === undefined) throw new RangeError(`there is no node "${name}"`);
    return node;
  }

  /** Runs `fn` after all earlier operations on the node have finished. */
  #enqueue<T>(name: string, fn: (node: NodeProcess) => Promise<T> | T): Promise<T> {
    const node = this.#node(name);
    const queued = (this.#queues.get(name) ?? Promise.resolve()).then(() => fn(node));
    this.#queues.set(
      name,
      queued.catch(() => {}),
    );
    return queued;
  }

  isRunning(name: string): boolean {
    return this.#node(name).isRunning;
  }

  isPaused(name: string): boolean {
    return this.#node(name).isPaused;
  }

  get pids(): number[] {
    return [...this.#nodes.values()].flatMap((n) => (n.pid === undefined ? [] : [n.pid]));
  }

  /** Undefined while the node is not running. */
  pid(name: string): number | undefined {
    return this.#node(name).pid;
  }

  dataDir(name: string): string {
    return join(this.folder, 'data', name);
  }

  logFile(name: string): string {
    return join(this.folder, `${name}.log`);
  }

  lastLines(name: string): string {
    return this.#node(name).lastLines();
  }

  disk(name: string): NodeDisk | undefined {
    return this.#disks.get(name);
  }

  /** Starts the node unless it is running. Does not wait until it is ready. */
  start(name: string): Promise<void> {
    return this.#enqueue(name, (node) => {
      if (!this.#closing && !this.#retired.has(name)) node.start();
    });
  }

  /** Gives the data directory of a stopped node an old format, through the node's disk. */
  downgrade(name: string): Promise<unknown> {
    const program = join(projectFolder(), 'dist', 'jepsen-lite', 'old-formats', 'downgrade-main.js');
    const command = [process.execPath, program, this.dataDir(name)];
    return this.#enqueue(name, () => output('env', [...variables(this.disk(name)?.environment ?? {}), ...command]));
  }

  /** Stops the node with SIGTERM. */
  stop(name: string): Promise<void> {
    return this.#enqueue(name, (node) => node.stop());
  }

  /** Kills the node with SIGKILL. */
  kill(name: string): Promise<void> {
    return this.#enqueue(name, (node) => node.kill());
  }

  /**
   * Kills the node and moves its data directory away. The old files are kept because the disk fault library tracks
   * files by inode number, which must not be reused.
   */
  emptyDisk(name: string): Promise<void> {
    return this.#enqueue(name, async (node) => {
      await node.kill();
      renameSync(this.dataDir(name), join(this.folder, `lost-${name}`));
    });
  }

  /** Kills the node and ignores later requests to start it. */
  retire(name: string): Promise<void> {
    this.#retired.add(name);
    return this.kill(name);
  }

  /** Kills the node and discards unsynced writes. Resolves to a description of what was lost. */
  powerLoss(name: string, random: () => number, lost: 'any' | 'olderLogs' = 'any'): Promise<string> {
    const disk = this.#disks.get(name);
    if (disk === undefined) throw new Error(`${name} has no disk that can lose what was not synced`);
    return this.#enqueue(name, async (node) => {
      await node.kill();
      return lost === 'any' ? disk.loseUnsynced(random) : disk.loseOlderLogs(random);
    });
  }

  pause(name: string): Promise<void> {
    return this.#enqueue(name, (node) => node.pause());
  }

  resume(name: string): Promise<void> {
    return this.#enqueue(name, (node) => node.resume());
  }

  async restart(name: string): Promise<void> {
    await this.stop(name);
    await this.start(name);
  }

  /** Kills all nodes and removes the network and the directory. Rejects if a process or the directory remains. */
  async close(): Promise<void> {
    this.#closing = true;
    await Promise.all([...this.#nodes.keys()].map((name) => this.kill(name)));
    const left = serversOf(join(this.folder, 'data'));
    await this.network.close();
    this.#folder.remove();
    if (left.length > 0) throw new Error(`processes are left: ${left.join(', ')}`);
    if (existsSync(this.folder)) throw new Error(`${this.folder} is left`);
  }
}

const variables = (env: Readonly<Record<string, string>>): string[] =>
  Object.entries(env).map(([name, value]) => `${name}=${value}`);

/** The environment without variables through which the user's own settings could affect a server. */
function cleanEnvironment(): NodeJS.ProcessEnv {
  const foreign = /^(ETCD_|VITEST|NODE_OPTIONS$|https?_proxy$|grpc_proxy$)/i;
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => !foreign.test(name)));
}

/** Path of the built server. HEXKEEP_KVD overrides it. */
function kvd(): string {
  const file = process.env['HEXKEEP_KVD'] ?? join(projectFolder(), 'dist', 'cli', 'kvd.cjs');
  if (!existsSync(file)) throw new Error(`${file} does not exist: build it with "npm run build"`);
  return file;
}
