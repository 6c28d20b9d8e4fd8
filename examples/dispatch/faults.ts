// Injects the faults of a run and reports what they affected.

import type { LocalCluster } from '../../cli/kvctl/commands/local/cluster/local-cluster.js';
import { pause } from '../../src/timer.js';
import type { Fleet } from './fleet.js';
import type { CityLines } from './lines.js';
import type { Observer } from './observer.js';
import { settles } from './waiting.js';

/** How long a dispatcher is paused or partitioned. This is longer than the default TTL of its lease. */
const AWAY_MS = 5_000;
const NODE_DOWN_MS = 3_000;

export const FAULTS = [
  'kill a dispatcher',
  'kill the leading node',
  'pause a dispatcher',
  'kill a node',
  'cut off a dispatcher',
  'cut off a node',
  'pause a node',
] as const;
export type Fault = (typeof FAULTS)[number];

export interface Scene {
  readonly fleet: Fleet;
  readonly observer: Observer;
  /** The observers of all cities. A fault of a node can affect any of them. */
  readonly observers: readonly Observer[];
  /** Undefined for an external cluster, whose nodes the demo leaves alone. */
  readonly cluster: LocalCluster | undefined;
  /** The names of the members that have become ready. Only they are targets of faults. */
  readonly nodes: ReadonlySet<string>;
  readonly lines: CityLines;
  /** Returns the name of the cluster's leader. */
  readonly leader: () => Promise<string | undefined>;
  readonly say: (line: string) => void;
  readonly random: () => number;
  /** A node is down, paused or partitioned. A fault on a second node could lose quorum. */
  nodeIsAway: boolean;
}

/** Injects one fault, and resolves when the recovery from it has started. */
export async function inject(fault: Fault, scene: Scene): Promise<void> {
  if (fault === 'kill a dispatcher') return killDispatcher(scene);
  if (fault === 'pause a dispatcher') return pauseDispatcher(scene);
  if (fault === 'cut off a dispatcher') return cutOffDispatcher(scene);
  const { cluster, nodes } = scene;
  if (cluster === undefined || nodes.size < 3) return;
  if (scene.nodeIsAway) return killDispatcher(scene);
  scene.nodeIsAway = true;
  let leader: string | undefined;
  // The cluster may be electing a leader, or be led by a node that is still joining.
  await settles(async () => {
    const leading = await scene.leader().catch(() => undefined);
    leader = leading !== undefined && nodes.has(leading) ? leading : undefined;
    return leader !== undefined || fault !== 'kill the leading node';
  });
  const others = [...nodes].filter((name) => name !== leader);
  const name = (fault === 'kill the leading node' ? leader : undefined) ?? (pick(others, scene.random) as string);
  if (fault === 'pause a node') await pauseNode(cluster, name, scene);
  else if (fault === 'cut off a node') await cutOffNode(name, scene);
  else await killNode(cluster, name, name === leader, scene);
  scene.nodeIsAway = false;
}

const pick = <T>(list: readonly T[], random: () => number): T | undefined => list[Math.floor(random() * list.length)];

/** Picks a running dispatcher that leads at least one cell. */
const pickDispatcher = (scene: Scene): string | undefined =>
  pick(
    scene.fleet.running.filter((name) => scene.observer.cellsOf(name).length > 0),
    scene.random,
  );

async function killDispatcher(scene: Scene): Promise<void> {
  const name = pickDispatcher(scene);
  if (name === undefined) return;
  const cells = scene.observer.faultAt(name, 'dispatcher killed');
  scene.fleet.signal(name, 'SIGKILL');
  scene.say(`killed ${name}: ${cells} cells without a leader`);
}

async function pauseDispatcher(scene: Scene): Promise<void> {
  const name = pickDispatcher(scene);
  if (name === undefined) return;
  // When the dispatcher resumes, it still has the state and the timers of its former cells in memory.
  const cells = scene.observer.faultAt(name, 'dispatcher paused');
  scene.fleet.signal(name, 'SIGSTOP');
  scene.say(`paused ${name} for ${AWAY_MS / 1_000} s: ${cells} cells without a leader`);
  await pause(AWAY_MS);
  const backMs = performance.now();
  scene.fleet.signal(name, 'SIGCONT');
  scene.say(`${name} resumed`);
  await pause(1_000);
  scene.observer.backSince(name, backMs);
}

/** Partitions a dispatcher from the cluster. */
async function cutOffDispatcher(scene: Scene): Promise<void> {
  const name = pickDispatcher(scene);
  if (name === undefined) return;
  const cells = scene.observer.faultAt(name, 'dispatcher cut off');
  const heal = await scene.lines.cutOff(name);
  scene.say(`cut ${name} off from the cluster for ${AWAY_MS / 1_000} s: ${cells} cells without a leader`);
  await pause(AWAY_MS);
  const backMs = performance.now();
  await heal();
  scene.say(`${name} is connected again`);
  await pause(1_000);
  scene.observer.backSince(name, backMs);
}

function beginNodeFault({ observers }: Scene, fault: string): void {
  for (const each of observers) each.nodeFault(fault);
}

/** Partitions a node from the other nodes and from the dispatchers. */
async function cutOffNode(name: string, scene: Scene): Promise<void> {
  beginNodeFault(scene, 'node cut off');
  const heal = await scene.lines.cutOff(name);
  scene.say(`cut ${name} off from the network for ${NODE_DOWN_MS / 1_000} s`);
  await pause(NODE_DOWN_MS);
  await heal();
  scene.say(`${name} is connected again`);
}

async function pauseNode(cluster: LocalCluster, name: string, scene: Scene): Promise<void> {
  const member = cluster.member(name);
  beginNodeFault(scene, 'node paused');
  cluster.kill(member, 'SIGSTOP');
  scene.say(`paused ${name} for ${NODE_DOWN_MS / 1_000} s`);
  await pause(NODE_DOWN_MS);
  cluster.kill(member, 'SIGCONT');
  scene.say(`${name} resumed`);
}

async function killNode(cluster: LocalCluster, name: string, led: boolean, scene: Scene): Promise<void> {
  const member = cluster.member(name);
  beginNodeFault(scene, led ? 'leading node killed' : 'other node killed');
  cluster.kill(member);
  scene.say(`killed ${name}${led ? ', the cluster leader' : ''}`);
  await pause(NODE_DOWN_MS);
  await cluster.restart(member);
  scene.say(`${name} is back`);
}
