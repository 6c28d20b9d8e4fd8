// Everything that has been saved so far, and the ways back in time that it allows.

import type { Scene } from '../library/scene.js';
import { recoverPartition } from './partition-recovery.js';
import { forceNewCluster, rescue, restore, rollBack } from './recovery-guide.js';
import { copyVolumes, type SavedData, type Volumes } from './saved.js';
import type { Shape } from './shapes.js';
import type { Site } from './site.js';
import type { Way } from './ways.js';

export interface WayBack extends Way {
  /** The epoch of the data with which the cluster continues. */
  readonly epoch: number;
  /** Set for a restore. `primary` was in charge when the data was saved, if that is known. */
  readonly restores?: { readonly primary: Site | undefined };
}

export class Archive {
  readonly data: SavedData[] = [];
  readonly #scene: Scene;
  readonly #shape: Shape;
  readonly #volumes = new Map<Site, Volumes[]>();

  constructor(scene: Scene, shape: Shape) {
    this.#scene = scene;
    this.#shape = shape;
  }

  saveVolumes(site: Site): void {
    this.#volumes.getOrInsertComputed(site, () => []).push(copyVolumes(site));
  }

  /**
   * Each returns to its point, however often that has been used. `mustServe`: the cluster is in use. Volumes from before
   * `epochMin` are not drawn, nor those of a drill for a cluster in use, which would refuse the pair's clients.
   * `standbyOf`: restored members start with that flag. `rivalEpoch`: that of another cluster that may serve.
   */
  drawWayBack(site: Site, mustServe: boolean, epochMin = 0, standbyOf?: Site, rivalEpoch = 0): WayBack {
    const [scene, shape] = [this.#scene, this.#shape];
    const way = (name: string, epoch: number, run: Way['run']): WayBack => ({
      name: `${name} at ${site.names}`,
      loses: 'writes',
      epoch,
      run,
    });
    const canLosePartition = site.names.length === 3 && shape !== 'small' && site.isWritable;
    if (canLosePartition && scene.chance(shape === 'unreplicated' ? 0.8 : 0.2))
      return way('a partition recovery', site.epoch, () => recoverPartition(scene, site));
    const saved = scene.pick(this.data);
    const restoring = (name: string, epoch: number, data: () => Promise<SavedData>, primary?: Site): WayBack => ({
      ...way(`a restore ${name}${standbyOf ? ' with --standby-of' : ''}`, epoch, async () =>
        restore(scene, site, await data(), standbyOf),
      ),
      restores: { primary },
    });
    const rescued = restoring('from the directories', site.epoch, () => rescue(site));
    // docs/reference/standby.md: the promotion that follows such a restore would not outrank the lost cluster.
    const isPromoted = standbyOf !== undefined || saved.primary !== site;
    const isTooOld = isPromoted && (saved.epoch + 1 < epochMin || saved.epoch < rivalEpoch);
    const restored = isTooOld ? rescued : restoring(`of ${saved.name}`, saved.epoch, async () => saved, saved.primary);
    const ways = [restored, restored];
    if (shape !== 'large' && site.isUp && !site.isLoading && scene.chance(0.5)) ways.push(rescued);
    const force = (): Promise<void> => forceNewCluster(scene, site);
    if (shape === 'small') ways.push(way('a forced cluster', site.epoch, force));
    const copies =
      this.#volumes.get(site)?.filter(({ epoch, wasDetached }) => epoch >= epochMin && !(mustServe && wasDetached)) ??
      [];
    if (copies.length === 0) return scene.pick(ways);
    const volumes = scene.pick(copies);
    const onVolumes = (name: string, start: Way['run']): WayBack =>
      way(name, volumes.epoch, () => {
        rollBack(site, volumes);
        return start();
      });
    if (shape === 'small') ways.push(onVolumes('a forced cluster on older volumes', force));
    // Nobody overlooks a rollback after which the cluster refuses writes.
    if (volumes.wasWritable || !mustServe)
      ways.push({ ...onVolumes('a rollback of all volumes', () => site.switchOn()), loses: 'tokens' });
    return scene.pick(ways);
  }
}
