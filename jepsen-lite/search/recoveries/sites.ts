// Two clusters that take turns in being the standby of the other.

import { rejoin } from '../../../cli/changes/rejoin.js';
import { type StandbyPromoteRequestInit, StandbyService } from '../../../proto/gen/standby.js';
import { REVISION_MARGIN } from '../../../src/backup/continuation.js';
import { type Client, textOf } from '../../../src/client/index.js';
import { getOrAdd } from '../../../src/collections.js';
import type { SimCluster } from '../../sim/cluster.js';
import { differenceFromSource, haveSameLayout, restartAsStandby } from '../../sim/standby.js';
import type { Scene } from '../library/scene.js';
import type { Applications } from './applications.js';
import { changeLayout } from './layout-changes.js';
import type { Shape } from './shapes.js';
import { memberOutage, operatorOf, startAll, type Way } from './ways.js';

/** Time for every client to reconnect to a cluster, and to ask for its role. */
const DISCOVERY_MS = 3_000;

const atStandby = (name: string, run: Way['run']): Way => ({
  name,
  run,
  loses: 'nothing, unnoticed',
  isAtStandby: true,
});

export class Sites {
  readonly #scene: Scene;
  readonly #apps: Applications;
  readonly #shape: Shape;
  readonly #operators = new Map<SimCluster, Client>();
  #active: SimCluster;
  #other: SimCluster;
  #otherIs: 'new' | 'a standby' | 'lost' = 'new';
  #epoch = 0;

  constructor(scene: Scene, apps: Applications, standby: SimCluster, shape: Shape) {
    this.#scene = scene;
    this.#apps = apps;
    this.#shape = shape;
    this.#active = scene.cluster;
    this.#other = standby;
  }

  /** A random sequence with this many promotions. Each way must have run before the next is drawn. */
  *ways(promotions: number): Generator<Way> {
    const scene = this.#scene;
    const switchover: Way = { name: 'a switchover', loses: 'nothing, unnoticed', run: () => this.#switchOverTwice() };
    const interrupted: Way = { name: 'an interrupted switchover', loses: 'nothing', run: () => this.#interrupted() };
    const forced: Way = { name: 'a forced promotion', loses: 'writes', run: () => this.#force() };
    for (let left = promotions; left > 0; left--) {
      if (this.#otherIs !== 'a standby' || scene.chance(0.15))
        yield atStandby('a standby on empty directories', () => this.#empty());
      if (this.#shape === 'partitioned' && scene.chance(0.6))
        yield { name: 'changes of the layout', loses: 'nothing, unnoticed', run: () => this.#followChanges() };
      if (this.#shape === 'large' && scene.chance(0.3))
        yield memberOutage(scene, scene.pick([this.#active, this.#other]));
      // A crash may end a session with a grace period.
      yield scene.pick([switchover, this.#apps.hasGrace ? switchover : interrupted, forced]);
      if (this.#otherIs !== 'lost' || scene.chance(0.15)) continue;
      yield atStandby('the return of the lost cluster', () => this.#return());
      if (scene.chance(0.8)) yield atStandby('a rejoin', () => this.#rejoin());
    }
  }

  #operator(cluster: SimCluster): Client {
    return getOrAdd(this.#operators, cluster, () => operatorOf(cluster));
  }

  /** Repeats a command that a crash has interrupted, as its operator would. */
  #insist(command: () => Promise<unknown>): Promise<void> {
    return this.#scene.until(() =>
      command().then(
        () => true,
        (error: unknown) => {
          this.#scene.trace?.(`repeating after ${error}`);
          return false;
        },
      ),
    );
  }

  #untilOtherIs(state: string, revision = 0): Promise<void> {
    return this.#scene.until(async () => {
      const status = await this.#operator(this.#other).call(StandbyService.status, {}, 'read');
      this.#scene.trace?.(`the other cluster is ${status.state} at ${status.revision} ${status.problem}`);
      return status.state === state && status.revision >= revision;
    });
  }

  async #compare(): Promise<void> {
    const found = await differenceFromSource(this.#operator(this.#other), this.#operator(this.#active));
    if (found !== undefined) this.#scene.report(found);
    this.#scene.operations++;
  }

  async #untilFollowing(): Promise<void> {
    const { revision } = await this.#operator(this.#active).kv.put('followed', '');
    await this.#untilOtherIs('following', revision);
    if (this.#shape !== 'small') await this.#scene.until(() => haveSameLayout(this.#other, this.#active));
    // The member that gets the serializable read may not have that revision yet.
    await this.#insist(() => this.#compare());
    this.#otherIs = 'a standby';
  }

  /** Crashes a member soon, and restarts it. */
  async #crash(cluster: SimCluster, withinMs: number): Promise<void> {
    const scene = this.#scene;
    await scene.sleep(scene.random.float() * withinMs);
    const victim = (scene.chance(0.6) && cluster.leader) || scene.pick(cluster.names);
    scene.trace?.(`${victim} crashes`);
    this.#apps.traffic.burst();
    cluster.crash(victim);
    await scene.sleep(scene.random.below(1_500));
    await startAll(scene, cluster);
  }

  /** The first setup, and the failback of 0.3.0. */
  async #empty(): Promise<void> {
    const scene = this.#scene;
    restartAsStandby(this.#other, this.#active, this.#shape === 'small' ? scene.random.below(2) : 0);
    scene.cluster.network.healAll();
    await startAll(scene, this.#other);
    if (scene.chance(0.2)) await this.#crash(this.#other, 100);
    await this.#untilFollowing();
  }

  async #followChanges(): Promise<void> {
    const scene = this.#scene;
    const beside = scene.chance(0.6) ? [this.#crash(this.#other, 500)] : [];
    for (let left = 1 + scene.random.below(3); left > 0; left--) {
      beside.push(scene.sleep(scene.random.below(300)).then(() => this.#compare().catch(() => {})));
      await changeLayout(scene, this.#active);
      await scene.sleep(20 + scene.random.below(200));
    }
    await Promise.all(beside);
    await this.#untilFollowing();
  }

  async #promote(cluster: SimCluster, request: StandbyPromoteRequestInit): Promise<void> {
    const { epoch } = await this.#operator(cluster).call(StandbyService.promote, request, 'read');
    if (cluster === this.#active) return;
    this.#scene.expect(epoch > this.#epoch, `a promotion took the epoch from ${this.#epoch} to ${epoch}`);
    this.#epoch = epoch;
    [this.#active, this.#other] = [cluster, this.#active];
  }

  #switchOver(to: SimCluster): Promise<void> {
    return this.#promote(to, { switchover: true, requireSwap: true });
  }

  /** Lets some promotions meet a key move, which may fail because of them. */
  async #beginKeyMove(): Promise<void> {
    if (this.#shape !== 'partitioned' || this.#scene.chance(0.6)) return;
    changeLayout(this.#scene, this.#active).catch(() => {});
    await this.#scene.sleep(this.#scene.random.below(50));
  }

  async #switchOverTwice(): Promise<void> {
    const to = this.#other;
    await this.#beginKeyMove();
    await this.#switchOver(to);
    await this.#switchOver(to);
    await this.#untilFollowing();
  }

  async #interrupted(): Promise<void> {
    const scene = this.#scene;
    const [from, to] = [this.#active, this.#other];
    await this.#beginKeyMove();
    let hasEnded = false;
    const first = Promise.allSettled([this.#switchOver(to)]).then(() => (hasEnded = true));
    // The preparation can take seconds, and the pause only a few round trips.
    const isPaused = (): boolean =>
      from.names.some((name) => from.node(name)?.services.router.groups[0]?.store.standby.isReadOnly);
    if (scene.chance(0.8)) while (!hasEnded && !isPaused()) await scene.sleep(2);
    const victims = scene.pick([[from], [to], [from], [to], [from, to]]);
    await Promise.all([first, ...victims.map((cluster) => this.#crash(cluster, scene.pick([5, 20, 100])))]);
    await this.#insist(() => this.#switchOver(to));
    await this.#untilFollowing();
  }

  /** The link between the clusters stays cut afterwards. Clients reach both. */
  async #force(): Promise<void> {
    const scene = this.#scene;
    const [lost, standby] = [this.#active, this.#other];
    await this.#beginKeyMove();
    for (const one of lost.names) for (const other of standby.names) lost.network.cut(one, other);
    this.#apps.traffic.burst();
    await scene.sleep(scene.random.below(scene.pick([30, 1_000])));
    const keepsRunning = scene.chance(0.2);
    if (!keepsRunning) for (const name of lost.names) lost.crash(name);
    const markCompacted = scene.chance(0.5);
    await this.#promote(standby, { force: true, bumpRevision: REVISION_MARGIN, bumpByClock: true, markCompacted });
    this.#otherIs = 'lost';
    if (keepsRunning) await scene.sleep(DISCOVERY_MS);
  }

  async #return(): Promise<void> {
    const scene = this.#scene;
    const { network } = scene.cluster;
    // While the link is cut, the returned cluster serves, and only the clients' own rule keeps them away from it.
    const staysCut = scene.chance(0.6);
    if (!staysCut) network.healAll();
    await startAll(scene, this.#other);
    if (staysCut) await scene.sleep(DISCOVERY_MS);
    await this.#apps.contend();
    network.healAll();
    await this.#untilOtherIs('superseded');
    const stock = this.#other.client('stock', { callTimeoutMs: 500 });
    const [put] = await Promise.allSettled([stock.kv.put('stale', '')]);
    stock.close();
    scene.expect(put.status === 'rejected', 'a superseded cluster has accepted a write');
  }

  /** Every acknowledged ride that the promotion has lost must be among the saved writes. */
  async #rejoin(): Promise<void> {
    const scene = this.#scene;
    const unsaved = new Set(this.#apps.rides.lost);
    const connection = this.#other.connection('operator');
    const command = () =>
      rejoin(connection, {
        async saveSnapshot(file) {
          for await (const _ of file);
        },
        async save(changes) {
          for await (const { events } of changes) for (const { kv } of events) if (kv) unsaved.delete(textOf(kv.key));
        },
      });
    if (scene.chance(0.7)) await command();
    else await Promise.all([this.#insist(command), this.#crash(this.#other, scene.pick([20, 200]))]);
    connection.close();
    scene.expect(unsaved.size === 0, `the rejoin has not saved ${[...unsaved]}`);
    await this.#untilFollowing();
  }
}
