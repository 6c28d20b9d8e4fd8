// Restarts the members of the previous release with this one, and rolls some back, until the plan finishes the upgrade.
// Without the previous release's code, such a member runs today's code and announces the previous cluster version.

import { Frame } from '../../../proto/gen/peer.js';
import { NEWEST_CLUSTER_VERSION } from '../../../src/features.js';
import type { Node } from '../../../src/node/node.js';
import type { SimCluster } from '../../sim/cluster.js';
import type { Activity, Scene } from '../cluster/scene.js';
import type { Dice } from '../model/profile.js';
import { report } from './invariants.js';
import { observeCalls } from './peer-calls.js';
import type { PreviousRelease } from './previous-release.js';

/** A member that has not stopped this long after SIGTERM is killed. */
const STOP_MS = 150;
/** The first byte of an encoded Frame that has a Hello. */
const HELLO_TAG = 0x0a;

export class RollingUpgrade {
  readonly #cluster: SimCluster;
  readonly #release: PreviousRelease;
  /** The members that run the previous release. */
  readonly #previous: Set<string>;
  #isVersionRaised = false;

  constructor(cluster: SimCluster, dice: Dice, release: PreviousRelease) {
    this.#release = release;
    cluster.reconfigure({ firstClusterVersion: release.clusterVersion });
    this.#cluster = cluster;
    const share = dice.pick([0.3, 0.6, 1]);
    this.#previous = new Set(cluster.names.filter(() => dice.chance(share)));
    const { startNode } = cluster;
    cluster.startNode = async (config, runtime, deps) => {
      const start = (this.#previous.has(config.name) && release.startNode) || startNode;
      const node = await start(config, runtime, deps);
      this.#checkEntries(config.name, node);
      return node;
    };
    this.#announcePreviousVersion();
    observeCalls(
      cluster,
      (to) => this.#previous.has(to),
      ({ to, method, name }) => {
        if (!release.methods.has(method)) report(cluster, `${to} runs the previous release, but received ${name}`);
      },
    );
  }

  /** Any member may be rolled back until the upgrade is finished, so none may apply a new kind of entry. */
  #checkEntries(name: string, { services: { router } }: Node): void {
    for (const { id, store } of [router.system, ...router.groups]) {
      store.onApplied(({ kind }) => {
        this.#isVersionRaised ||= router.system.store.clusterVersion > this.#release.clusterVersion;
        if (!this.#isVersionRaised && !this.#release.commands.has(kind))
          report(this.#cluster, `${name} applied command ${kind} in group ${id} before the upgrade was finished`);
      });
    }
  }

  #announcePreviousVersion(): void {
    const { network, nodes } = this.#cluster;
    const { mangle } = network;
    network.mangle = (from, to, bytes) => {
      if (bytes[0] !== HELLO_TAG || !this.#previous.has(from) || !nodes.has(to)) return mangle?.(from, to, bytes);
      const whole = Frame.decode(bytes);
      return [
        {
          frame: Frame.encode({ ...whole, hello: { ...whole.hello, logVersion: this.#release.clusterVersion } }),
          lateMs: 0,
        },
      ];
    };
  }

  async #switchRelease(scene: Scene, name: string): Promise<void> {
    const cluster = this.#cluster;
    const node = cluster.node(name);
    if (node !== undefined && scene.dice.chance(0.8)) {
      const stopped = new Promise((resolve) => cluster.machine(name).run(() => resolve(node.stop())));
      await Promise.race([stopped, scene.sleep(STOP_MS)]);
    }
    cluster.crash(name, false);
    if (!this.#previous.delete(name)) this.#previous.add(name);
    scene.trace?.(`${name} restarts with ${this.#previous.has(name) ? 'the previous' : 'this'} release`);
    void cluster.start(name);
  }

  activity(scene: Scene): Activity {
    const { cluster, dice, scenario } = scene;
    const upgrade = async (name: string): Promise<void> => {
      const switches = (this.#previous.has(name) ? 1 : 0) + (dice.chance(0.1) ? 2 : 0);
      for (let done = 0; done < switches; done++) {
        await scene.sleep(Math.sqrt(dice.float()) * ((scenario.plan.upgradeAtMs ?? 0) / switches - STOP_MS));
        await this.#switchRelease(scene, name);
      }
    };
    const isUpgraded = (name: string): boolean =>
      scene.router(name).system.store.clusterVersion === NEWEST_CLUSTER_VERSION;
    return {
      run: async () => {
        scene.trace?.(`release ${this.#release.name} runs on ${[...this.#previous]}`);
        // The nemesis has replaced the mangler.
        this.#announcePreviousVersion();
        await Promise.all(cluster.names.map(upgrade));
      },
      settle: () => scene.until('the upgrade is finished', () => cluster.names.every(isUpgraded)),
    };
  }
}
