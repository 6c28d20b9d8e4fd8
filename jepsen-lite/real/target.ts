// What a run needs of a cluster of real processes: who is there, how clients reach it, and which
// faults it can be given.

import type { ConnectionOptions } from '../../src/client/index.js';
import type { NodeDisk } from './disk/types.js';
import { type Need, REAL_FAULT_KINDS, REAL_FAULTS, type RealFaultKind } from './faults.js';
import type { ClientDoors } from './network/doors.js';
import type { NetworkFaults } from './network/types.js';
import type { Observed } from './observer.js';

/** Power over the processes of nodes. */
export interface Processes {
  /** Does not wait until it serves; nothing happens if it runs. */
  start(name: string): Promise<void>;
  /** SIGKILL. */
  kill(name: string): Promise<void>;
  pause(name: string): Promise<void>;
  resume(name: string): Promise<void>;
}

export interface Disks {
  disk(name: string): NodeDisk;
  /** Kills the process, and what was not synced is gone. Resolves to what was lost, for a reader. */
  powerLoss(name: string, random: () => number): Promise<string>;
}

/** Power over who belongs to the cluster, as far as machines go: members are added and removed by its API. */
export interface Machines {
  /** Where others reach a node of that name, which need not be there yet. */
  peerUrl(name: string): Promise<string>;
  /** A node more, for a member that was added; not started. */
  addNode(name: string): void;
  /** The member was removed: its node is none of the cluster any more. */
  forget(name: string): void;
  /** Kills its process and takes its data directory away. */
  emptyDisk(name: string): Promise<void>;
  /** Kills its process, and ignores later requests to start it. */
  retire(name: string): Promise<void>;
}

export interface Target extends Observed {
  readonly partitions: number;
  /** For the title of the run: `3 processes in network namespaces`. */
  readonly description: string;
  readonly processes?: Processes;
  /** Of the nodes' processes that run on this machine. */
  readonly pids?: readonly number[];
  readonly network?: NetworkFaults;
  readonly doors?: ClientDoors;
  readonly disks?: Disks;
  readonly machines?: Machines;
  /** Why things are missing, for the reader: `disks: there is no C compiler`. */
  readonly limits: readonly string[];
  /** Endpoints and outside world of clients that run on `machine`. */
  access(machine: string): Pick<ConnectionOptions, 'endpoints' | 'environment' | 'tls' | 'credentials'>;
  /** Nodes that ended and nobody asked for it are told here from now on. */
  onEnded(fn: (name: string, how: string, lastLines: string) => void): void;
  /** Starts it, unless it runs already. */
  start(): Promise<void>;
  /** Ends what `start` began. Rejects when something is left behind. */
  close(): Promise<void>;
}

/** Kinds of faults that this cluster can be given. */
export function possibleFaults(target: Target): RealFaultKind[] {
  const has: Readonly<Record<Need, boolean>> = {
    nothing: true,
    processes: target.processes !== undefined,
    network: target.network !== undefined,
    delays: target.network?.canDelay === true,
    doors: target.doors !== undefined,
    disks: target.disks !== undefined,
    machines: target.machines !== undefined,
    partitions: target.partitions > 1,
  };
  return REAL_FAULT_KINDS.filter((kind) => has[REAL_FAULTS[kind].needs]);
}
