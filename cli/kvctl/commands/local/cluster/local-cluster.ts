// A local cluster of kvd processes in one directory. `cluster.json` in that directory records the members, so that
// later commands can find the cluster.

import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { get } from 'node:http';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { ConfigError, REMOVED } from '../../../../../src/errors.js';
import { freePorts, isFree } from '../../../../../src/net/free-ports.js';
import { pause } from '../../../../../src/timer.js';
import { isRunning, lastLine, newMessagesOf, POLL_MS, startInBackground, untilExited } from './background.js';
import { memberFlags } from './member-process.js';
import { type AllowedPages, pageFlags } from './page-flags.js';
import { StallTimer } from './stall-timer.js';

export interface LocalMember {
  readonly name: string;
  readonly clientUrl: string;
  readonly peerUrl: string;
  readonly dataDir: string;
  readonly logFile: string;
  /** True if the member was added to an existing cluster. */
  readonly joined?: boolean;
  /** True if the member was removed from the cluster; it cannot be started again. */
  removed?: boolean;
  /** Process ID; 0 if the member is stopped. */
  pid: number;
  /** The --cors and --host-whitelist of its last start. */
  pageFlags?: readonly string[];
}

interface Record {
  readonly format: 1;
  readonly token: string;
  readonly flags: string[];
  readonly members: LocalMember[];
  /** It is not a part of `flags`, because 0.5.0 would refuse every host if it started the cluster again. */
  pages?: AllowedPages;
}

/** Describes a new member. `number` starts at 1. */
function newMember(folder: string, number: number, [clientPort, peerPort]: readonly number[]): LocalMember {
  const name = `node${number}`;
  return {
    name,
    clientUrl: `http://127.0.0.1:${clientPort}`,
    peerUrl: `http://127.0.0.1:${peerPort}`,
    dataDir: join(folder, name),
    logFile: join(folder, `${name}.log`),
    pid: 0,
  };
}

export interface UpOptions {
  /** Number of members, from 1 to 9. */
  readonly nodes: number;
  /** Member i (from 0) uses basePort + 10 * i for clients and the next port for peers. 0 picks free ports. */
  readonly basePort: number;
  /** Extra flags for every kvd process. */
  readonly flags?: readonly string[];
}

const NODES_MAX = 9;
const PORT_MAX = 65_535;
/** How long members that listen may stay unhealthy without logging anything new. */
const READY_TIMEOUT_MS = 20_000;
/** The same before they listen. A process that is still loading logs nothing, and waits only for the machine. */
export const LOADING_TIMEOUT_MS = 300_000;

/** Path of the kvd executable in the build output. */
const kvdPath = (): string => join(dirname(fileURLToPath(import.meta.url)), '../../../../kvd.cjs');

const runs = ({ pid, dataDir }: LocalMember): boolean => isRunning(pid, dataDir);

/** Returns a client port and a peer port for each member. Throws ConfigError if any is in use. */
async function portsFrom(basePort: number, nodes: number): Promise<number[]> {
  const ports = Array.from({ length: nodes * 2 }, (_, i) => basePort + 10 * (i >> 1) + (i & 1));
  const last = ports.at(-1) as number;
  if (last > PORT_MAX) throw new ConfigError(`--base-port: ${nodes} nodes would need ports up to ${last}`);
  for (const port of ports)
    if (!(await isFree(port)))
      throw new ConfigError(`--base-port: port ${port} is in use; choose another, or 0 to pick free ports`);
  return ports;
}

function readRecord(file: string): Record {
  let record: Partial<Record>;
  try {
    record = JSON.parse(readFileSync(file, 'utf8')) as Partial<Record>;
  } catch (error) {
    throw new ConfigError(`${file} cannot be read: ${(error as Error).message}`);
  }
  if (record.format === 1 && Array.isArray(record.members)) return { flags: [], ...record } as Record;
  throw new ConfigError(`${file} is damaged, or another release of kvctl wrote it: choose another --dir`);
}

/** With 0, a local cluster keeps all history, also at its quota. */
export const retentionFlag = (historyMs: number): string => `--auto-compaction-retention=${historyMs}ms`;

/** Controls a local cluster. Its methods report failures as ConfigError, with a message for the user. */
export class LocalCluster {
  readonly folder: string;
  readonly #record: Record;
  /** Returns extra environment variables for a member. Applies to members started from now on. */
  environmentOf: (member: LocalMember) => NodeJS.ProcessEnv = () => ({});
  /** Options for Node itself. They apply to members started from now on. */
  execArgv: readonly string[] = [];
  /** Returns a count of work that the cluster has done. A wait for healthy members goes on while it rises. */
  otherProgress: () => number = () => 0;
  #closing = false;

  private constructor(folder: string, record: Record) {
    this.folder = folder;
    this.#record = record;
  }

  /** Opens the cluster in a directory. Throws ConfigError if there is none. */
  static open(folder: string): LocalCluster {
    const file = join(folder, 'cluster.json');
    if (!existsSync(file)) {
      throw new ConfigError(
        `there is no local cluster in ${folder}: start one with "kvctl cluster up", or name its folder with --dir`,
      );
    }
    const cluster = new LocalCluster(folder, readRecord(file));
    cluster.#noticeRemoved();
    return cluster;
  }

  /** Starts a new cluster, or the stopped members of an existing one, and waits until it is healthy. */
  static async up(folder: string, options: UpOptions, pages: AllowedPages = {}): Promise<LocalCluster> {
    const exists = existsSync(join(folder, 'cluster.json'));
    const cluster = exists ? LocalCluster.open(folder) : await LocalCluster.create(folder, options);
    await cluster.start(pages);
    return cluster;
  }

  /**
   * Starts the stopped members and waits until all are healthy. Each list in `pages` replaces the recorded one, and
   * running members that were started with other lists are restarted one at a time.
   */
  async start(pages: AllowedPages = {}): Promise<void> {
    this.#record.pages = { ...this.#record.pages, ...pages };
    const outdated = Object.keys(pages).length === 0 ? [] : this.members.filter((member) => this.#isOutdated(member));
    for (const member of this.members) if (!runs(member)) this.#spawn(member);
    this.#save();
    await this.#untilRemainingAreHealthy();
    for (const member of outdated) await this.restart(member);
  }

  /** Whether the member runs with other --cors or --host-whitelist than it would get now. */
  #isOutdated(member: LocalMember): boolean {
    return runs(member) && member.pageFlags?.join() !== pageFlags(this.#record.pages, process.env).join();
  }

  async #untilRemainingAreHealthy(): Promise<void> {
    for (;;) {
      try {
        return await this.waitUntilHealthy();
      } catch (error) {
        // A member that was removed while stopped learns this from its peers and exits. Wait again without it.
        if (!this.#noticeRemoved()) throw error;
        this.#save();
      }
    }
  }

  /** Marks stopped members as removed if their last log line says so. Returns whether any were newly marked. */
  #noticeRemoved(): boolean {
    const found = this.members.filter((member) => !runs(member) && lastLine(member.logFile).includes(REMOVED));
    for (const member of found) member.removed = true;
    return found.length > 0;
  }

  /** Creates a cluster without starting its members. */
  static async create(folder: string, options: UpOptions): Promise<LocalCluster> {
    const { nodes, basePort } = options;
    if (!Number.isInteger(nodes) || nodes < 1 || nodes > NODES_MAX)
      throw new ConfigError(`--nodes: ${nodes} is not between 1 and ${NODES_MAX}`);
    const ports = basePort > 0 ? await portsFrom(basePort, nodes) : await freePorts(nodes * 2);
    mkdirSync(folder, { recursive: true });
    const members = Array.from({ length: nodes }, (_, i) => newMember(folder, i + 1, ports.slice(2 * i)));
    return new LocalCluster(folder, {
      format: 1,
      token: `local-${process.pid}-${ports[0]}`,
      flags: [...(options.flags ?? [])],
      members,
    });
  }

  /**
   * Adds a member: `admit` registers it with the running cluster, and then it is started. Resolves when it is healthy.
   */
  async join(admit: (member: LocalMember) => Promise<void>, timeoutMs = READY_TIMEOUT_MS): Promise<LocalMember> {
    const ports = await freePorts(2);
    const member = { ...newMember(this.folder, this.#record.members.length + 1, ports), joined: true };
    await admit(member);
    this.#record.members.push(member);
    this.#spawn(member);
    this.#save();
    await this.waitUntilHealthy(timeoutMs, [member]);
    return member;
  }

  get members(): readonly LocalMember[] {
    return this.#record.members.filter(({ removed }) => removed !== true);
  }

  /** Members that were removed from the cluster. */
  get removed(): readonly LocalMember[] {
    return this.#record.members.filter(({ removed }) => removed === true);
  }

  get endpoints(): string[] {
    return this.members.map((m) => m.clientUrl);
  }

  runs(member: LocalMember): boolean {
    return runs(member);
  }

  /** Looks up a member by name. Throws ConfigError for an unknown name. */
  member(name: string): LocalMember {
    const found = this.members.find((m) => m.name === name);
    if (found !== undefined) return found;
    throw new ConfigError(`there is no member "${name}": write one of ${this.members.map((m) => m.name).join(', ')}`);
  }

  #save(): void {
    writeFileSync(join(this.folder, 'cluster.json'), `${JSON.stringify(this.#record, null, 2)}\n`);
  }

  #spawn(member: LocalMember): void {
    // A restart may still be in progress when `down` is called.
    if (this.#closing) throw new ConfigError('the cluster is being stopped');
    const initialCluster = this.members.map((m) => `${m.name}=${m.peerUrl}`).join(',');
    const { token, flags } = this.#record;
    const clusterState = member.joined === true ? 'existing' : undefined;
    member.pageFlags = pageFlags(this.#record.pages, process.env);
    const args = [
      ...this.execArgv,
      kvdPath(),
      ...memberFlags({ ...member, initialCluster, token, clusterState }),
      ...member.pageFlags,
      // Only a cluster that was asked to keep all history may fill its quota with it.
      ...(flags.includes(retentionFlag(0)) ? [] : ['--compact-before-quota']),
      ...flags,
    ];
    member.pid = startInBackground(args, member.logFile, { ...process.env, ...this.environmentOf(member) });
  }

  /**
   * Waits until `members` are healthy. Rejects with ConfigError if one exits (quoting its last log line), or if none
   * makes progress for `timeoutMs`. A member makes progress when it starts to listen, logs a new message, or becomes
   * healthy.
   */
  async waitUntilHealthy(timeoutMs = READY_TIMEOUT_MS, members = this.members): Promise<void> {
    const logs = members.map(({ logFile }) => newMessagesOf(logFile));
    const stall = new StallTimer();
    for (let waiting = members.filter(({ pid }) => pid !== 0); ; await pause(POLL_MS)) {
      const states = await Promise.all(waiting.map(({ clientUrl }) => healthOf(clientUrl, STARTED)));
      const loading = waiting.filter((_, i) => states[i] === 'not listening');
      waiting = waiting.filter((_, i) => states[i] !== 'healthy');
      const slowest = loading[0] ?? waiting[0];
      if (slowest === undefined) return;
      const exited = waiting.find((member) => !runs(member));
      if (exited !== undefined) throw new ConfigError(`${exited.name} exited: ${lastLine(exited.logFile)}`);
      const progress =
        logs.reduce((sum, count) => sum + count(), this.otherProgress()) - loading.length - waiting.length;
      const limitMs = loading.length > 0 ? Math.max(timeoutMs, LOADING_TIMEOUT_MS) : timeoutMs;
      if (stall.poll(progress) <= limitMs) continue;
      throw new ConfigError(
        `${slowest.name} is not healthy, and has made no progress for ${Math.round(limitMs / 1_000)} s: see ${slowest.logFile}`,
      );
    }
  }

  kill(member: LocalMember, signal: NodeJS.Signals = 'SIGKILL'): void {
    if (!runs(member)) throw new ConfigError(`${member.name} is not running`);
    process.kill(member.pid, signal);
  }

  /** Waits for a signalled member to exit, and sends SIGKILL if that takes too long. */
  async ended(member: LocalMember): Promise<void> {
    await untilExited(member.pid, member.dataDir);
    member.pid = 0;
    this.#save();
  }

  async restart(member: LocalMember): Promise<void> {
    if (runs(member)) process.kill(member.pid, 'SIGTERM');
    await this.ended(member);
    this.#spawn(member);
    this.#save();
    await this.waitUntilHealthy(READY_TIMEOUT_MS, [member]);
  }

  /** Stops every member. With `remove`, also deletes the directory with all data. */
  async down(remove: boolean): Promise<void> {
    this.#closing = true;
    for (const member of this.members) {
      if (!runs(member)) continue;
      // A suspended process does not handle SIGTERM, so resume it first.
      process.kill(member.pid, 'SIGCONT');
      process.kill(member.pid, 'SIGTERM');
    }
    for (const member of this.members) await this.ended(member);
    if (remove) rmSync(this.folder, { recursive: true, force: true });
  }
}

/** A former primary has started, although it refuses its clients. */
const STARTED = '/health?exclude=SWITCHOVER';

function healthOf(clientUrl: string, path = '/health'): Promise<'healthy' | 'unhealthy' | 'not listening'> {
  return new Promise((resolve) => {
    // With NODE_USE_ENV_PROXY, the default agent would send this through a proxy.
    const request = get(`${clientUrl}${path}`, { timeout: 2_000, agent: false }, (response) => {
      response.resume();
      resolve(response.statusCode === 200 ? 'healthy' : 'unhealthy');
    });
    request.on('timeout', () => request.destroy());
    request.on('error', ({ code }: NodeJS.ErrnoException) =>
      resolve(code === 'ECONNREFUSED' ? 'not listening' : 'unhealthy'),
    );
  });
}

export const isHealthy = async (clientUrl: string): Promise<boolean> => (await healthOf(clientUrl)) === 'healthy';
