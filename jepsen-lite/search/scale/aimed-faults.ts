// A step of a transaction takes a millisecond and involves few members, so a fault at a random time and member rarely meets
// one. These faults wait for a request between members, and hit its sender, its receiver or a voter of the system group.
// Others follow the steps of automatic growth.

import type { FaultKind } from '../../nemesis/types.js';
import type { Activity, Scene } from '../cluster/scene.js';
import { observeCalls } from './peer-calls.js';

const KINDS: readonly FaultKind[] = [
  'crash',
  'crash',
  'freeze',
  'isolate',
  'reset',
  'slowDisk',
  'moveLeader',
  'moveLeader',
];
const METHODS = [
  /^txn/,
  /^txn(?!Execute)/,
  /^txn(?!Execute|Prepare|Read)/,
  /^txn(Prepare|Stage)/,
  /^txnStage/,
  /^(txnMove|lease|read|follow|submit)/,
];
const GROWTH_STEP = /^(splitting|moving slots|merging two|adding a routing rule|created a Raft group)/;
const GROWTH_DELAY_MS_MAX = 100;
/** With the network's round trip, this is about one round of consensus. */
const DELAY_MS_MAX = 4;

export function aimedFaults({ cluster, dice, trace }: Scene, timesMs: readonly number[]): Activity {
  const { world } = cluster;
  const isSystemVoter = (name: string): boolean => {
    const services = cluster.node(name)?.services;
    return services?.router.system.store.confState.voters.includes(services.memberId) === true;
  };
  return {
    async run(nemesis) {
      const hit = (members: readonly string[], delayMsMax: number): void => {
        const victim = dice.pick([...members, cluster.leader, dice.pick(cluster.names.filter(isSystemVoter))]);
        const fault = { kind: dice.pick(KINDS), forMs: dice.scale(20, 2_500), seed: dice.below(2 ** 31) };
        world.after(dice.float() ** 2 * delayMsMax, () => nemesis.begin(fault, victim));
      };
      cluster.onLog = (message) => {
        if (GROWTH_STEP.test(message) && dice.chance(0.2)) hit([dice.pick(cluster.names)], GROWTH_DELAY_MS_MAX);
      };
      let wanted: RegExp | undefined;
      for (const atMs of timesMs) {
        world.after(atMs, () => {
          wanted = dice.pick(METHODS);
        });
      }
      observeCalls(
        cluster,
        () => wanted !== undefined,
        ({ from, to, name }) => {
          if (!wanted?.test(name) || dice.chance(0.6)) return;
          wanted = undefined;
          trace?.(`a fault follows ${name} from ${from} to ${to}`);
          hit([from, from, to, to], DELAY_MS_MAX + cluster.network.slowness);
        },
      );
    },
  };
}
