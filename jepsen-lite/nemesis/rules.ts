// Adds and removes routing rules, and splits and merges partitions, during a run.

import { RoutingEdit, RoutingEdited, type RoutingEditInit } from '../../proto/gen/routing.js';
import { type GroupHandle, PeerMethod } from '../../src/multiraft/group-handle.js';
import { sleep } from '../../src/runtime/sleep.js';
import type { SimRandom } from '../runtime/random.js';
import type { SimCluster } from '../sim/cluster.js';

/** Prefixes that each cover a folder of the `cells` workload, or a key of the `register` workload. */
const PREFIXES = ['a', 'b', 'c', 'd', 'e', 'f']
  .map((name) => `cells/${name}/`)
  .concat(['r0', 'r1', 'r2'].map((name) => `register/${name}/`));
const AT_ONCE_MAX = 3;
/** Timeout of a routing change: a request to a node that crashes never completes. */
const TIMEOUT_MS = 5_000;

/** Picks the prefixes whose rules are toggled concurrently. */
export function drawPrefixes(random: SimRandom): string[] {
  const first = random.below(PREFIXES.length);
  const count = 1 + random.below(AT_ONCE_MAX);
  return Array.from({ length: count }, (_, i) => PREFIXES[(first + 2 * i) % PREFIXES.length] as string);
}

/** Keeps adding and removing routing rules. Returns a description of the fault and a function that ends it. */
export function changeRules(
  cluster: SimCluster,
  random: SimRandom,
  prefixes: readonly string[] = drawPrefixes(random),
): readonly [string, () => void] {
  let on = true;
  const isOn = (): boolean => on;
  for (const prefix of prefixes) void toggle(cluster, prefix, random, isOn);
  return [
    prefixes.join(', '),
    () => {
      on = false;
    },
  ];
}

/** Keeps splitting and merging partitions. Returns a description of the fault and a function that ends it. */
export function moveSlots(cluster: SimCluster, random: SimRandom): readonly [string, () => void] {
  let on = true;
  void (async () => {
    while (on) {
      const from = 1 + random.below(cluster.partitions);
      const to = 1 + random.below(cluster.partitions);
      const done = await editWithTimeout(cluster, anySystem(cluster, random), {
        slots: { from, to, all: random.float() < 0.4 },
      });
      await sleep(cluster.world, 10 + random.below(done ? 600 : 60));
    }
  })();
  return [
    'between any partitions',
    () => {
      on = false;
    },
  ];
}

async function editWithTimeout(
  cluster: SimCluster,
  system: GroupHandle | undefined,
  request: RoutingEditInit,
): Promise<boolean> {
  const giveUp = sleep(cluster.world, TIMEOUT_MS).then(() => false);
  return system !== undefined && Promise.race([edit(system, request), giveUp]);
}

async function toggle(cluster: SimCluster, text: string, random: SimRandom, isOn: () => boolean): Promise<void> {
  const prefix = Buffer.from(text);
  while (isOn()) {
    const system = anySystem(cluster, random);
    const rules = system?.store.routing.table.rules ?? [];
    const isThere = rules.some((rule) => Buffer.compare(rule.prefix, prefix) === 0);
    const request = isThere ? { remove: prefix } : { add: { prefix, segments: 1 } };
    const done = await editWithTimeout(cluster, system, request);
    await sleep(cluster.world, 10 + random.below(done ? 400 : 60));
  }
}

function anySystem(cluster: SimCluster, random: SimRandom): GroupHandle | undefined {
  const running = cluster.names.filter((name) => cluster.runs(name));
  const name = running[random.below(Math.max(1, running.length))];
  return name === undefined ? undefined : cluster.node(name)?.services.router.system;
}

/** Resolves to false if the change was refused or its outcome is unknown. */
const edit = (system: GroupHandle, request: RoutingEditInit): Promise<boolean> =>
  system.callLeader(PeerMethod.routingChange, RoutingEdit.encode(request)).then(
    (body) => RoutingEdited.decode(body).keys === 0,
    () => false,
  );

/**
 * Switches the cluster from revisions assigned by its only partition to revisions assigned centrally by the system
 * group's leader (the sequencer). Retries until it succeeds, because the node it uses may fail midway.
 */
export function settle(cluster: SimCluster, random: SimRandom): readonly [string, undefined] {
  const retry = async (): Promise<void> => {
    for (;;) {
      const system = anySystem(cluster, random);
      const giveUp = sleep(cluster.world, TIMEOUT_MS).then(() => false);
      if (system !== undefined && (await Promise.race([edit(system, { settle: true }), giveUp]))) return;
      await sleep(cluster.world, 100);
    }
  };
  void retry();
  return ['revisions come from the sequencer', undefined];
}
