// Changes of the member count, and the data and load that make a cluster split, rebalance and merge its partitions. Each
// of these steps needs the one before it and a few calm samples, so the stages here wait for the cluster. Those that have
// begun continue after the faults.

import { AlarmAction, AlarmType, MaintenanceService, PutRequest } from '../../../proto/gen/rpc.js';
import { prefixEnd } from '../../../proto/slots.js';
import { EMPTY } from '../../../proto/wire.js';
import { limits } from '../../../src/limits.js';
import type { Goal } from '../../../src/placement/splits/cluster-load.js';
import type { MemberChanges } from '../../nemesis/members.js';
import { setLimits } from '../../runtime/member-limits.js';
import type { Activity, Scene } from '../cluster/scene.js';
import { compactAll, hasSpaceAlarm, layoutOf, leaderOf, untilMerged, untilSettled } from './growth-invariants.js';
import { VALUE_PREFIX } from './profile.js';
import { MEMBERS_MAX } from './scenario.js';

/** Few ranges of the workload include keys that begin with this. */
const PREFIX = 'G';
const VALUES_PER_QUOTA = 40;
const WRITERS = 8;
const BUSY_KEYS = 16;
const BUSY_PAUSE_MS = 40;
const BUSY_MS_MAX = 2_000;

export function resizes({ cluster, dice, trace }: Scene, timesMs: readonly number[]): Activity {
  return {
    async run({ members: { changes } }) {
      const resize = (): void => {
        const { length } = cluster.names;
        const size = Math.min(MEMBERS_MAX, length + dice.pick([-2, -1, 1, 2, 3]));
        trace?.(`the operator wants ${size} members instead of ${length}`);
        if (size > length) changes.grow(size);
        for (let left = length - size; left > 0; left--) changes.shrink(dice);
      };
      for (const atMs of timesMs) cluster.world.after(atMs, resize);
    },
  };
}

class Stages {
  readonly #scene: Scene;
  readonly #changes: MemberChanges;
  /** Keys with a common first segment cannot be divided until the cluster derives a routing rule. */
  readonly #prefix: string;
  #serial = 0;

  constructor(scene: Scene, changes: MemberChanges) {
    this.#scene = scene;
    this.#changes = changes;
    this.#prefix = scene.dice.pick([PREFIX, PREFIX, `${PREFIX}/`]);
  }

  /** The cluster fills up and gets more members. Then its data becomes uneven, or is deleted. */
  async space(): Promise<void> {
    const [scene, changes] = [this.#scene, this.#changes];
    const { cluster, dice } = scene;
    await this.#fill(dice.pick([0.75, 1.2, 1.2]), () => this.#newKey());
    changes.grow(cluster.names.length + dice.pick([1, 1, 1, 2, 3, 3, dice.pick([4, 6])]));
    await untilSettled(scene, changes);
    if (dice.chance(0.5)) {
      const isInOnePartition = this.#besides(this.#newKey());
      await this.#fill(0.4, () => this.#newKey(isInOnePartition));
      await untilSettled(scene, changes);
      if (scene.haveFaultsEnded) return;
    }
    await this.#deleteAll();
    if (dice.chance(0.3)) changes.shrink(dice);
    await untilMerged(scene);
  }

  /** The members are busy with some keys, then with those of one partition, and then idle. */
  async load(): Promise<void> {
    const scene = this.#scene;
    const keys = Array.from({ length: BUSY_KEYS }, () => this.#newKey());
    await this.#keepBusy(keys);
    await this.#keepBusy(keys.filter(this.#besides(scene.dice.pick(keys))));
    await untilMerged(scene);
  }

  #newKey(isWanted = (_: Buffer): boolean => true): Buffer {
    for (;;) {
      const key = Buffer.from(`${this.#prefix}${this.#serial++}/key`);
      if (isWanted(key)) return key;
    }
  }

  /** Tells whether a key is in the partition of `other`, by the current routing. */
  #besides(other: Buffer): (key: Buffer) => boolean {
    const slots = leaderOf(this.#scene)?.routes.view.slots;
    return (key) => slots?.partitionOf(key) === slots?.partitionOf(other);
  }

  #put(key: Buffer, bytes: number): Promise<boolean> {
    const value = Buffer.from(`${VALUE_PREFIX}${this.#serial++}`.padEnd(bytes));
    return this.#scene.send({ method: 'put', request: { ...PutRequest.empty(), key, value } });
  }

  /** Writes this multiple of the quota, or less if NOSPACE is raised. */
  async #fill(quotas: number, nextKey: () => Buffer): Promise<void> {
    const scene = this.#scene;
    const bytes = (scene.scenario.config.quotaBytes ?? 0) / VALUES_PER_QUOTA;
    let left = quotas * VALUES_PER_QUOTA;
    const isFull = (): boolean => left <= 0 || hasSpaceAlarm(scene);
    const write = async (): Promise<boolean> => {
      while (!isFull()) {
        left--;
        if (await this.#put(nextKey(), bytes)) continue;
        left++;
        return false;
      }
      return true;
    };
    await Promise.all(Array.from({ length: WRITERS }, () => scene.until('the cluster is filled', write)));
  }

  /** Writes steadily until keys have moved. The simulator has no CPUs, so the members are declared busy. */
  async #keepBusy(keys: readonly Buffer[]): Promise<void> {
    const scene = this.#scene;
    const { cluster, dice } = scene;
    const [before, endMs] = [layoutOf(scene), cluster.world.nowMs + BUSY_MS_MAX];
    const writes: Promise<boolean>[] = [];
    for (const { workload } of cluster.nodes.values()) workload.busy = 0.9;
    while (cluster.world.nowMs < endMs && (layoutOf(scene) ?? before) === before) {
      writes.push(this.#put(dice.pick(keys), 0));
      await scene.sleep(BUSY_PAUSE_MS);
    }
    await Promise.all(writes);
    for (const { workload } of cluster.nodes.values()) workload.busy = 0;
  }

  async #deleteAll(): Promise<void> {
    const scene = this.#scene;
    const key = Buffer.from(PREFIX);
    const request = { key, rangeEnd: prefixEnd(key) ?? EMPTY, prevKv: false };
    await scene.until('the keys are deleted', () => scene.send({ method: 'deleteRange', request }));
    await scene.until('the deletion is observed', () => scene.keysAt().every((kv) => kv.key[0] !== key[0]));
    await compactAll(scene);
  }
}

export function automaticGrowth(scene: Scene, goal: Goal): Activity {
  const { cluster } = scene;
  let stages: Promise<void> | undefined;
  return {
    async run({ members: { changes } }) {
      stages = new Stages(scene, changes)[goal]();
      // `settle` reports the failure.
      stages.catch(() => {});
    },
    /** Ends the splits and merges, and raises the quota, so that the last checks can write. */
    async settle() {
      await stages;
      setLimits({ growthSamplesToSplit: Infinity, growthSamplesToMerge: Infinity });
      cluster.reconfigure({ quotaBytes: limits.quotaBytesDefault });
      // An operator would restart the members with another flag, but a restart could hide work that is stuck.
      for (const { system, groups } of cluster.names.map((name) => scene.router(name)))
        for (const { store } of [system, ...groups]) Object.assign(store, { quotaBytes: limits.quotaBytesDefault });
      const client = scene.client();
      await scene.until('the NOSPACE alarms are disarmed', async () => {
        const { alarms } = await client.call(MaintenanceService.alarm, { alarm: AlarmType.NOSPACE }, 'read');
        for (const alarm of alarms)
          await client.call(MaintenanceService.alarm, { ...alarm, action: AlarmAction.DEACTIVATE }, 'read');
        return alarms.length === 0;
      });
    },
  };
}
