// The cluster under test in a real run: its nodes, how clients reach them, and which faults it supports.

import type { ConnectionOptions } from '../../src/client/index.js';
import type { NodeDisk } from './disk/types.js';
import { type Need, REAL_FAULT_KINDS, REAL_FAULTS, type RealFaultKind } from './faults.js';
import type { ClientProxies } from './network/client-proxies.js';
import type { NetworkFaults } from './network/faults.js';
import type { PeerLinks } from './network/peer-links.js';
import type { Observed } from './observer.js';

/** Controls the nodes' processes. */
export interface Processes {
  /** Starts the node unless it is running. Does not wait until it is ready. */
  start(name: string): Promise<void>;
  /** Kills the node with SIGKILL. */
  kill(name: string): Promise<void>;
  pause(name: string): Promise<void>;
  resume(name: string): Promise<void>;
}

export interface Disks {
  disk(name: string): NodeDisk;
  /** Kills the process and discards unsynced writes. Resolves to a description of what was lost. */
  powerLoss(name: string, random: () => number): Promise<string>;
}

/** Adds and removes machines. The members themselves are added and removed through the cluster's API. */
export interface Machines {
  /** The peer URL of a node, which need not exist yet. */
  peerUrl(name: string): Promise<string>;
  /** Creates, without starting it, the node of a newly added member. */
  addNode(name: string): void;
  /** Drops the node of a removed member from the cluster's nodes. */
  forget(name: string): void;
  /** Kills the node's process and removes its data directory. */
  emptyDisk(name: string): Promise<void>;
  /** Kills the node's process and ignores later requests to start it. */
  retire(name: string): Promise<void>;
}

export interface Target extends Observed {
  readonly partitions: number;
  /** For the title of the run: `3 processes in network namespaces`. */
  readonly description: string;
  readonly processes?: Processes;
  /** IDs of the nodes' local processes. */
  readonly pids?: readonly number[];
  readonly network?: NetworkFaults;
  readonly links?: PeerLinks;
  readonly doors?: ClientProxies;
  readonly disks?: Disks;
  readonly machines?: Machines;
  /** Why some faults are unavailable, e.g. `no disk faults: there is no C compiler`. */
  readonly limits: readonly string[];
  /** Connection options for clients that run on `machine`. */
  access(machine: string): Pick<ConnectionOptions, 'endpoints' | 'environment' | 'tls' | 'credentials'>;
  /** Sets the listener for unexpected node exits. */
  onEnded(fn: (name: string, how: string, lastLines: string) => void): void;
  /** Starts the cluster unless it is already running. */
  start(): Promise<void>;
  /** Shuts down what `start` started. Rejects if something is left behind. */
  close(): Promise<void>;
}

/** The kinds of faults that the target supports. */
export function possibleFaults(target: Target): RealFaultKind[] {
  const has: Readonly<Record<Need, boolean>> = {
    nothing: true,
    processes: target.processes !== undefined,
    network: target.network !== undefined,
    delays: target.network?.canDelay === true,
    links: target.links !== undefined,
    doors: target.doors !== undefined,
    disks: target.disks !== undefined,
    machines: target.machines !== undefined,
    partitions: target.partitions > 1,
  };
  return REAL_FAULT_KINDS.filter((kind) => has[REAL_FAULTS[kind].needs]);
}
