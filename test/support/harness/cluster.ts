// A cluster of real etcd or Hexkeep processes on loopback.

import { join } from 'node:path';
import { ClusterService, KVService, MaintenanceService, type StatusResponse } from '../../../proto/gen/rpc.js';
import { freePorts, releasePorts } from '../../../src/net/free-ports.js';
import { removeFolder, temporaryFolder } from './cleanup.js';
import { type Kind, Member } from './member.js';
import { Caller, type Identity } from './rpc.js';
import { until } from './wait.js';

export interface ClusterOptions {
  readonly kind: Kind;
  /** Default 3. */
  readonly size?: number;
  /** Flags for every member. */
  readonly flags?: readonly string[];
  /** Scheme of all URLs. With `https`, `flags` must name the certificates. Default `http`. */
  readonly scheme?: 'http' | 'https';
  /** The CA certificate, in PEM, that `caller` trusts with `https`. */
  readonly ca?: string;
  /** The client certificate that `caller` presents. */
  readonly identity?: Identity;
  /** Node.js options; only for Hexkeep. */
  readonly nodeOptions?: readonly string[];
  /** Additional environment variables of every member. */
  readonly environment?: Readonly<Record<string, string>>;
  /** Path of another build of kvd; default: this build. */
  readonly kvd?: string;
}

let clusters = 0;

export class Cluster {
  readonly kind: Kind;
  readonly folder: string;
  readonly members: readonly Member[];
  /** Metadata sent with the calls made through `caller`. */
  readonly metadata: Record<string, string> = {};
  readonly #options: ClusterOptions;
  readonly #callers = new Map<Member, Caller>();
  /** The reserved ports. The first `close` releases them. */
  readonly #ports: number[];

  private constructor(options: ClusterOptions, folder: string, members: readonly Member[], ports: number[]) {
    this.#ports = ports;
    this.#options = options;
    this.kind = options.kind;
    this.folder = folder;
    this.members = members;
  }

  /** Resolves when every member serves. On failure it cleans up and rejects with the members' logs. */
  static async start(options: ClusterOptions): Promise<Cluster> {
    const cluster = await Cluster.create(options);
    try {
      await cluster.startAll();
      return cluster;
    } catch (error) {
      await cluster.close();
      throw error;
    }
  }

  /** Like `start`, but does not start the processes. */
  static async create(options: ClusterOptions): Promise<Cluster> {
    const { size = 3, scheme = 'http' } = options;
    const ports = await freePorts(2 * size);
    const folder = temporaryFolder(options.kind);
    const indexes = Array.from({ length: size }, (_, i) => i);
    const peer = (i: number): number => ports[2 * i + 1] as number;
    const initialCluster = indexes.map((i) => `n${i + 1}=${scheme}://127.0.0.1:${peer(i)}`).join(',');
    const token = `${process.pid}-${++clusters}`;
    const members = indexes.map(
      (i) =>
        new Member({
          kind: options.kind,
          name: `n${i + 1}`,
          clientPort: ports[2 * i] as number,
          peerPort: peer(i),
          dataDir: join(folder, `n${i + 1}`),
          initialCluster,
          token,
          flags: options.flags ?? [],
          scheme,
          nodeOptions: options.nodeOptions ?? [],
        }),
    );
    if (options.kvd !== undefined) for (const member of members) member.kvd = options.kvd;
    for (const member of members) member.environment = options.environment ?? {};
    return new Cluster(options, folder, members, ports);
  }

  /** Starts the stopped members and waits until they serve. */
  async startAll(timeoutMs = 30_000): Promise<void> {
    const stopped = this.members.filter((m) => m.pid === undefined);
    for (const member of stopped) member.start();
    await Promise.all(stopped.map((m) => m.ready(timeoutMs)));
  }

  get endpoints(): string[] {
    return this.members.map((m) => m.endpoint);
  }

  get pids(): number[] {
    return this.members.flatMap((m) => (m.pid === undefined ? [] : [m.pid]));
  }

  /** A connection to one member, closed with the cluster. */
  caller(member: Member): Caller {
    let caller = this.#callers.get(member);
    if (caller === undefined) {
      caller = new Caller(member.endpoint, this.#options.ca, this.metadata, this.#options.identity);
      this.#callers.set(member, caller);
    }
    return caller;
  }

  status(member: Member, timeoutMs = 1_000): Promise<StatusResponse> {
    return this.caller(member).unary(MaintenanceService.status, {}, timeoutMs);
  }

  /** Waits for a running member that reports itself as the leader. */
  leader(timeoutMs = 15_000): Promise<Member> {
    return until(
      'a leader',
      async () => {
        for (const member of this.members) {
          if (member.pid === undefined) continue;
          const status = await this.status(member).catch(() => undefined);
          if (status !== undefined && status.leader !== 0n && status.leader === status.header?.memberId) return member;
        }
        return undefined;
      },
      timeoutMs,
    );
  }

  /** Waits until `members` serve linearizable reads. Their local state then includes every completed change. */
  async caughtUp(members = this.members): Promise<void> {
    const read = async (caller: Caller): Promise<unknown> => {
      // Hexkeep keeps keys and members in different Raft groups.
      await caller.unary(KVService.range, { key: Buffer.of(0) });
      return caller.unary(ClusterService.memberList, { linearizable: true });
    };
    for (const member of members)
      await until(`${member.name} to catch up`, () => read(this.caller(member)).catch(() => false));
  }

  /** The tail of each member's log, for failure messages. */
  logs(chars = 3_000): string {
    return this.members.map((m) => `--- ${this.kind} ${m.name}\n${m.log.slice(-chars)}`).join('\n');
  }

  /** Kills all members and removes their data. */
  async close(): Promise<void> {
    for (const caller of this.#callers.values()) caller.close();
    this.#callers.clear();
    await Promise.all(this.members.map((m) => m.kill()));
    releasePorts(this.#ports.splice(0));
    removeFolder(this.folder);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}
