// One server process, etcd or Hexkeep, started with the same flags.

import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { type Exit, MemberProcess, memberFlags } from '../../../cli/kvctl/commands/local/cluster/member-process.js';
import { track } from './cleanup.js';
import { ETCD_PROGRAM, KVD } from './paths.js';
import { cleanEnvironment } from './programs.js';
import { INHERITED_OPTIONS } from './short-runs.js';
import { until } from './wait.js';

export type Kind = 'etcd' | 'hexkeep';

export interface MemberOptions {
  readonly kind: Kind;
  readonly name: string;
  /** The IP address of all the member's URLs. Default 127.0.0.1. */
  readonly host?: string;
  readonly clientPort: number;
  readonly peerPort: number;
  readonly dataDir: string;
  readonly initialCluster: string;
  /** Default `new`. */
  readonly clusterState?: 'new' | 'existing';
  readonly token: string;
  readonly flags: readonly string[];
  /** Scheme of all the member's URLs. Default `http`. */
  readonly scheme?: 'http' | 'https';
  /** Node.js options; only for Hexkeep. */
  readonly nodeOptions: readonly string[];
  /** A command such as `ip netns exec NAME`, which executes the server in its own process. */
  readonly launcher?: readonly string[];
}

const LOG_CHARS_MAX = 200_000;
const READY = 'ready to serve client requests';

export class Member extends MemberProcess {
  readonly options: MemberOptions;
  #log = '';
  #readyAfter = 0;
  /** The build of kvd that the next start runs. Upgrade tests set it to an earlier release. */
  kvd = KVD;
  /** Further environment variables for the next start. */
  environment: Readonly<Record<string, string>> = {};
  /** Further flags for the next start. A later flag overrides an earlier one. */
  readonly addedFlags: string[] = [];

  constructor(options: MemberOptions) {
    super();
    this.options = options;
  }

  get name(): string {
    return this.options.name;
  }

  get host(): string {
    return this.options.host ?? '127.0.0.1';
  }

  /** host:port for clients. */
  get endpoint(): string {
    return `${this.host}:${this.options.clientPort}`;
  }

  /** The tail of the member's stdout and stderr, across restarts. */
  get log(): string {
    return this.#log;
  }

  get logOfLastRun(): string {
    return this.#log.slice(this.#readyAfter);
  }

  args(): string[] {
    const { clientPort, peerPort, flags, scheme = 'http', clusterState = 'new' } = this.options;
    const clientUrl = `${scheme}://${this.host}:${clientPort}`;
    const peerUrl = `${scheme}://${this.host}:${peerPort}`;
    return [...memberFlags({ ...this.options, clientUrl, peerUrl, clusterState }), ...flags, ...this.addedFlags];
  }

  /** Starts the process; does not wait until it serves. */
  start(): void {
    if (this.isRunning) throw new Error(`${this.name} is already running`);
    const { kind, nodeOptions, launcher = [] } = this.options;
    const server =
      kind === 'etcd' ? [ETCD_PROGRAM] : [process.execPath, ...INHERITED_OPTIONS, ...nodeOptions, this.kvd];
    const env = { ...cleanEnvironment(), ...this.environment };
    this.#readyAfter = this.#log.length;
    const output = (chunk: Buffer): void => {
      this.#log += chunk.toString();
      const extra = this.#log.length - LOG_CHARS_MAX;
      if (extra <= 0) return;
      this.#log = this.#log.slice(extra);
      this.#readyAfter = Math.max(0, this.#readyAfter - extra);
    };
    track(this.launch({ command: [...launcher, ...server, ...this.args()], env, output }));
  }

  /** Resolves when the server has logged that it is ready to serve clients. */
  async ready(timeoutMs = 20_000): Promise<void> {
    try {
      await until(
        `${this.name} to serve`,
        () => {
          if (this.#log.indexOf(READY, this.#readyAfter) >= 0) return true;
          if (!this.isRunning) throw new Error(`${this.name} exited before it served`);
          return undefined;
        },
        timeoutMs,
      );
    } catch (error) {
      throw new Error(`${(error as Error).message}\n${this.#log.slice(-4_000)}`);
    }
  }

  /** Like `pause`, but waits until no thread runs. On a busy machine, some still respond after the signal was sent. */
  async pauseCompletely(): Promise<void> {
    this.pause();
    const folder = `/proc/${this.pid}/task`;
    if (!existsSync(folder)) return;
    const isStopped = (thread: string): boolean => /\) T /.test(readFileSync(`${folder}/${thread}/stat`, 'utf8'));
    await until(`${this.name} to pause`, () => readdirSync(folder).every(isStopped));
  }

  /** Sends SIGTERM, and resolves to the exit code. */
  stop(): Promise<Exit> {
    this.signal('SIGTERM');
    return this.exited;
  }
}
