// Two clusters of which the operator wants one to serve, and the other to be its standby.

import {
  type StandbyPromoteRequestInit,
  type StandbyPromoteResponse,
  StandbyService,
} from '../../../proto/gen/standby.js';
import { REVISION_MARGIN } from '../../../src/multiraft/clock-revision.js';
import { differenceFromSource, haveSameLayout } from '../../sim/standby.js';
import type { Scene } from '../library/scene.js';
import { Dice } from '../model/profile.js';
import type { Applications } from './applications.js';
import { KeptKeys } from './kept-keys.js';
import type { Shape } from './shapes.js';
import type { Site } from './site.js';

/** Time for every client to reconnect to a cluster, and to ask for its role. */
export const DISCOVERY_MS = 3_000;

/** What `kvctl standby promote --force` sends. */
export const FORCE: StandbyPromoteRequestInit = { force: true, bumpRevision: REVISION_MARGIN, bumpByClock: true };

export const promote = (site: Site, request: StandbyPromoteRequestInit): Promise<StandbyPromoteResponse> =>
  site.command((client) => client.call(StandbyService.promote, request, 'read'));

export class Pair {
  readonly scene: Scene;
  readonly apps: Applications;
  readonly shape: Shape;
  readonly keys: KeptKeys;
  /** Draws the operator's flags, mistakes and repetitions, and the stalls that clients meet. */
  readonly operator: Dice;
  /** The epoch that each cluster had at the last check, or that the data has with which it has continued since. */
  readonly epochs = new Map<Site, number>();
  /** Whether a cluster has been in charge. It has no entry if it has gone back to earlier data since. */
  readonly hasServed = new Map<Site, boolean>();
  /** The cluster that the operator has put in charge. It runs between any two ways. */
  active: Site;
  other: Site;
  /**
   * What the operator has done to `other` since it last followed `active`.
   *
   * - `following`: nothing, so it can take over without a loss.
   * - `lost`: one forced promotion has replaced it, so the clusters know where their histories part.
   * - `independent`: it has been detached or emptied, and so does not belong to the pair.
   * - `astray`: anything else.
   */
  otherIs: 'following' | 'lost' | 'independent' | 'astray' = 'astray';
  /** Whether `other` was restored without `--standby-of` from data that shows `active` as the primary. */
  otherIsCopy = false;
  /** Whether a request of an interrupted rejoin may still wait for the link, and then stop `other`. A rejoin or promotion cancels it. */
  hasWaitingRejoin = false;

  constructor(scene: Scene, apps: Applications, shape: Shape, sites: readonly [Site, Site]) {
    this.scene = scene;
    this.apps = apps;
    this.shape = shape;
    this.keys = new KeptKeys(scene);
    this.operator = new Dice(scene.cluster.world.randomOf('operator').below(2 ** 31));
    [this.active, this.other] = sites;
  }

  /** docs/reference/standby.md: a new client that reaches only a lost or emptied cluster uses it. */
  get otherMayMislead(): boolean {
    return this.other.mayServe && !this.other.isDetached && !this.otherIsCopy;
  }

  /** Runs a step that has succeeded once more, now and then. */
  async mayRepeat(step: () => Promise<unknown>): Promise<void> {
    if (this.operator.chance(0.25)) await step();
  }

  /** Call it for anything that may keep `other` from following. */
  disturb(): void {
    if (this.otherIs !== 'independent') this.otherIs = 'astray';
  }

  /** Call it after a promotion. */
  putInCharge(site: Site): void {
    if (site === this.active) return;
    [this.active, this.other] = [site, this.active];
    this.otherIsCopy = false;
    this.hasWaitingRejoin = false;
    this.epochs.set(site, (this.epochs.get(site) ?? 0) + 1);
  }

  /** For a fault or a procedure that replaces the data of a cluster. */
  goBack(site: Site, epoch: number): void {
    this.keys.forget(site);
    this.hasServed.delete(site);
    if (site === this.other) this.otherIsCopy = false;
    this.epochs.set(site, epoch);
  }

  /** Clients still reach both clusters. */
  cut(): void {
    const { network, names } = this.active;
    for (const one of names) for (const other of this.other.names) network.cut(one, other);
  }

  heal(): void {
    this.active.network.healAll();
  }

  /** Repeats a command that a crash has interrupted, as its operator would. */
  insist(command: () => Promise<unknown>): Promise<void> {
    return this.scene.until(() =>
      command().then(
        () => true,
        (error: unknown) => {
          this.scene.trace?.(`repeating after ${error}`);
          return false;
        },
      ),
    );
  }

  /** Crashes a member soon, and restarts it. */
  async crash(site: Site, withinMs: number): Promise<void> {
    const { scene } = this;
    await scene.sleep(scene.random.float() * withinMs);
    const victim = (scene.chance(0.6) && site.leader) || scene.pick(site.names);
    scene.trace?.(`${victim} crashes`);
    this.apps.traffic.burst();
    site.crash(victim);
    await scene.sleep(scene.random.below(1_500));
    await site.switchOn();
  }

  /** Compares the keys at the standby's revision. Rejects if a read fails. */
  async compare(): Promise<void> {
    const { active, other, scene } = this;
    const found = await other.command((copy) => active.command((original) => differenceFromSource(copy, original)));
    if (found !== undefined) scene.report(found);
    scene.operations++;
  }

  /** Resolves when the pair is healthy. */
  async untilFollowing(): Promise<void> {
    const { active, other, scene } = this;
    const { revision } = await active.command(({ kv }) => kv.put('followed', ''));
    await this.insist(async () => {
      const { state, revision: copied, problem, obstacle } = await other.standbyStatus();
      if (state !== 'following' || copied < revision || problem !== '' || obstacle !== '')
        throw new Error(`the other cluster is ${state} at ${copied} of ${revision}: ${problem || obstacle}`);
    });
    if (this.shape !== 'small') await scene.until(() => haveSameLayout(other, active));
    // The member that gets the serializable read may not have that revision yet.
    await this.insist(() => this.compare());
    this.otherIs = 'following';
  }
}
