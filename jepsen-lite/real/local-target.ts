// A cluster of local processes, with every fault that this machine supports.

import { grpcEnvironment } from '../../src/client/connection/grpc-environment.js';
import type { ClientEnvironment } from '../../src/client/index.js';
import { RealCluster } from './cluster.js';
import { diskShim, ShimDisk } from './disk/shim.js';
import type { NodeDisk } from './disk/types.js';
import { NamespaceNetwork, namespacesAvailable } from './network/namespaces.js';
import { PeerLinks } from './network/peer-links.js';
import type { NetworkKind } from './network/types.js';
import type { Disks, Target } from './target.js';

interface LocalOptions {
  readonly nodes: number;
  readonly partitions: number;
  /** Starts with one partition, which can be split into up to `partitions`. */
  readonly grows?: boolean;
  /** Default: namespaces if available, else proxies. */
  readonly network?: NetworkKind;
  readonly secure?: boolean;
  /** Further flags for every node. */
  readonly flags?: readonly string[];
}

export interface LocalTarget extends Target {
  readonly cluster: RealCluster;
}

/**
 * Membership changes faster than is advisable, because data safety must not depend on etcd's strict reconfiguration
 * check.
 */
const FLAGS = ['--strict-reconfig-check=false', '--replace-after=5s'];

type Ended = (name: string, how: string, lastLines: string) => void;

/** Creates the cluster without starting it. */
export async function localTarget(options: LocalOptions): Promise<LocalTarget> {
  const limits: string[] = [];
  const shim = await diskShim();
  if (!shim.ok) limits.push(`no disk faults: ${shim.why}`);
  const namespaces = await namespacesAvailable();
  const network = options.network ?? (namespaces.ok ? 'namespaces' : 'proxies');
  if (!namespaces.ok && options.network === undefined) limits.push(`no network namespaces: ${namespaces.why}`);
  let endedListener: Ended = () => {};
  const cluster = await RealCluster.create({
    size: options.nodes,
    network,
    secure: options.secure === true,
    flags: [...partitionFlags(options), ...FLAGS, ...(options.flags ?? [])],
    ...(shim.ok && { disk: (dataDir: string, file: string) => new ShimDisk(shim.library, dataDir, file) }),
    onEnded: (name, how, lastLines) => endedListener(name, how, lastLines),
  });
  if (!cluster.network.faults.canDelay) limits.push('no message delays: they need --network proxies');
  const links = await linksOf(cluster);
  if (typeof links === 'string') limits.push(`no resets, narrow links or one-sided dials: ${links}`);
  const { doors } = cluster.network;
  const { security } = cluster;
  return {
    cluster,
    description: describe(options, network),
    get names() {
      return cluster.names;
    },
    partitions: options.partitions,
    limits,
    processes: cluster,
    get pids() {
      return cluster.pids;
    },
    network: cluster.network.faults,
    ...(typeof links !== 'string' && { links }),
    doors,
    machines: {
      peerUrl: async (name) => `${cluster.scheme}://${await cluster.peerAddress(name)}`,
      addNode: (name) => cluster.addNode(name),
      forget: (name) => cluster.forget(name),
      emptyDisk: (name) => cluster.emptyDisk(name),
      retire: (name) => cluster.retire(name),
    },
    ...(shim.ok && { disks: disksOf(cluster) }),
    address: (name) => cluster.network.clientAddress(name),
    isRunning: (name) => cluster.isRunning(name),
    isPaused: (name) => cluster.isPaused(name),
    ...(security !== undefined && { security }),
    access: (machine) => ({
      ...security?.worker,
      endpoints: cluster.seats.map((_, i) => `node:${i}`),
      environment: throughSockets((i) => doors.path(machine, `seat ${i}`, () => cluster.seats[i] as string)),
    }),
    onEnded: (fn) => {
      endedListener = fn;
    },
    start: async () => {
      await Promise.all(cluster.names.map((name) => cluster.start(name)));
    },
    close: () => cluster.close(),
  };
}

/** A fixed replication factor leaves some of five members without a replica, so that replicas can move. */
function partitionFlags({ grows, partitions }: LocalOptions): string[] {
  if (grows === true) return ['--partitions=auto'];
  return [`--partitions=${partitions}`, ...(partitions > 1 ? ['--replication-factor=3'] : [])];
}

function describe({ nodes, partitions, grows, secure }: LocalOptions, network: NetworkKind): string {
  const where = network === 'namespaces' ? 'in network namespaces' : 'behind proxies';
  const parts =
    grows === true ? ` that begin with one partition` : partitions > 1 ? ` with ${partitions} partitions` : '';
  return `${nodes} processes${parts}${secure === true ? ', TLS, users and encrypted disks' : ''}, ${where}`;
}

/** Resolves to the reason if the network cannot have such faults. */
async function linksOf({ network, names: [first = ''] }: RealCluster): Promise<PeerLinks | string> {
  if (!(network instanceof NamespaceNetwork)) return 'they need network namespaces';
  const links = new PeerLinks(network);
  const possible = await links.available(first);
  return possible.ok ? links : possible.why;
}

function disksOf(cluster: RealCluster): Disks {
  return {
    disk: (name) => cluster.disk(name) as NodeDisk,
    powerLoss: (name, random) => cluster.powerLoss(name, random),
  };
}

/** A client environment that connects the address `node:i` to the Unix socket at `path(i)`. */
function throughSockets(path: (index: number) => string): ClientEnvironment {
  return {
    ...grpcEnvironment,
    channel: (address, settings, onChange) =>
      grpcEnvironment.channel(`unix:${path(Number(address.split(':')[1]))}`, settings, onChange),
  };
}
