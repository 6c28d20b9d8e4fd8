// Two ways to give each member a slow machine of its own: emulation, and the kernel's CPU quotas.

import { connect } from 'node:net';
import { createInterface } from 'node:readline';
import type { Cluster } from '../../test/support/harness/cluster.js';
import type { Member } from '../../test/support/harness/member.js';
import { CpuShares } from '../clusters/cgroup.js';
import { threadsCpuUs } from '../measure/cpu.js';
import type { AgentSettings, Order, Reading } from './member/agent.js';
import { realMs, slowClock } from './slow-clock.js';

export const AGENT_OPTION = `--import=${new URL('./member/agent.js', import.meta.url)}`;

/** The benchmark's side of the connection to a member's agent. Create it before the member starts. */
export class Agent {
  readonly #settings: AgentSettings;
  readonly #member: Member;
  #exchange: ((line: string) => Promise<string | undefined>) | undefined;

  constructor(member: Member, { members }: Cluster) {
    this.#member = member;
    this.#settings = { socket: `${member.options.dataDir}.sock`, peerPorts: members.map((m) => m.options.peerPort) };
    // `--import` starts libuv's thread pool before kvd can set this size.
    member.environment = { UV_THREADPOOL_SIZE: '16', HEXKEEP_BENCH_AGENT: JSON.stringify(this.#settings) };
  }

  async send(order: Order): Promise<Reading> {
    if (this.#exchange === undefined) {
      const socket = connect(this.#settings.socket).on('error', () => {});
      const lines = createInterface(socket)[Symbol.asyncIterator]();
      this.#exchange = async (line) => {
        socket.write(line);
        return (await lines.next()).value;
      };
    }
    const response = await this.#exchange(`${JSON.stringify(order)}\n`);
    if (response === undefined) throw new Error(`${this.#member.name} has exited:\n${this.#member.log.slice(-1_500)}`);
    return JSON.parse(response) as Reading;
  }
}

export interface Machines {
  /** Lets the members use all CPU time, for a warm-up. */
  release(): Promise<void>;
  limit(): Promise<void>;
  read(): Promise<Reading[]>;
  /** Call it after the members have exited. */
  close(): Promise<void>;
}

/** Without a limit, members that share the real cores run about as fast as if there were a core for three of them. */
const MEMBERS_AT_FULL_SPEED = 3;

/** The members' clocks and event loops run `slowdown` times slower. So does the clock of the clients in this process. */
export function emulatedMachines(agents: readonly Agent[], slowdown: number): Machines {
  const sendAll = (order: Order): Promise<Reading[]> => Promise.all(agents.map((agent) => agent.send(order)));
  const slow = async (order: Extract<Order, { slowdown: number }>): Promise<void> => {
    slowClock(order.slowdown);
    await sendAll(order);
  };
  return {
    release: () => slow({ do: 'slow-clock', slowdown: Math.max(1, agents.length / MEMBERS_AT_FULL_SPEED) }),
    limit: () => slow({ do: 'slow-clock-and-core', slowdown }),
    read: () => sendAll({ do: 'read' }),
    close: async () => slowClock(1),
  };
}

/** All threads of a member share `1 / slowdown` of a core, and clocks are real. etcd's members have no agents. */
export function machinesWithQuotas(agents: readonly Agent[], slowdown: number, pids: readonly number[]): Machines {
  const shares = new CpuShares(1 / slowdown);
  for (const pid of pids) shares.add(pid);
  const read = async (pid: number, i: number): Promise<Reading> => {
    const [atMs, cpuUs] = [realMs(), [...threadsCpuUs(pid).values()].reduce((sum, us) => sum + us, 0)];
    return {
      frames: 0,
      bytes: 0,
      lateMs: 0,
      loopMs: 0,
      ...(await agents[i]?.send({ do: 'read' })),
      atMs,
      cpuMs: cpuUs / 1_000,
    };
  };
  return {
    release: async () => {
      for (const pid of pids) shares.free(pid);
    },
    limit: async () => {
      for (const pid of pids) shares.limit(pid);
    },
    read: () => Promise.all(pids.map(read)),
    close: () => shares.close(),
  };
}
