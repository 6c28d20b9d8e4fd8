// Draws the ways of a pair in any order. Only a way that the operator could not even try is left out.

import { startBackup } from '../../sim/saved-data.js';
import { Dice } from '../model/profile.js';
import type { Archive } from './archive.js';
import { testCluster } from './copies.js';
import { loginChange, passwordChange, passwordReset, userDeletion } from './logins.js';
import type { Pair } from './pair.js';
import {
  drill,
  lostVolumes,
  outageOfStandby,
  recoveryOfActive,
  recoveryOfOther,
  returnOfOther,
} from './pair-faults.js';
import { attemptedSwitchover, forcedPromotion, interruptedSwitchover, switchover } from './promotions.js';
import { saveData } from './saved.js';
import type { Site } from './site.js';
import { abandonedRejoin, firstStandbyByRejoin, layoutChanges, newStandby, rejoined } from './standby-setup.js';
import { memberOutage, type Way } from './ways.js';

/** A weight, whether the way is possible now, and the way. */
type Choice = readonly [number, boolean, () => Way];

export class PairWays {
  readonly #pair: Pair;
  readonly #archive: Archive;
  readonly #copy: Site;
  readonly #dice: Dice;

  constructor(pair: Pair, archive: Archive, copy: Site) {
    this.#pair = pair;
    this.#archive = archive;
    this.#copy = copy;
    this.#dice = new Dice(pair.scene.random.below(2 ** 31));
  }

  /** Each way must have run before the next is drawn. The last ones lead back to a healthy pair, and use it. */
  *ways(count: number): Generator<Way> {
    const pair = this.#pair;
    yield pair.operator.chance(0.1) ? firstStandbyByRejoin(pair) : newStandby(pair);
    for (let left = count; left > 0; left--) {
      const possible = this.#choices().filter(([, isPossible]) => isPossible);
      const drawn = this.#dice.weighted(Object.fromEntries(possible.map(([weight], i) => [i, weight])));
      yield (possible[Number(drawn)] as Choice)[2]();
    }
    if (pair.otherIs === 'following') return;
    yield rejoined(pair);
    if (this.#dice.chance(0.3)) yield switchover(pair);
  }

  /** Saves the data of either cluster, and the volumes of both. Call it between two ways. */
  async save(): Promise<void> {
    const { active, other, otherIs } = this.#pair;
    const isAtStandby = otherIs === 'following' && this.#dice.chance(0.2);
    if (isAtStandby) await this.#pair.untilFollowing();
    const finishBackup = !isAtStandby && this.#dice.chance(0.15) ? startBackup(active) : undefined;
    const saved = await saveData(isAtStandby ? other : active, finishBackup);
    this.#archive.data.push(...saved.map((one) => ({ ...one, primary: active })));
    for (const site of [active, other]) if (site.isUp && !site.isLoading) this.#archive.saveVolumes(site);
  }

  #choices(): Choice[] {
    const [pair, archive] = [this.#pair, this.#archive];
    const { scene, apps, shape, active, other } = pair;
    const follows = pair.otherIs === 'following';
    const hasUsers = active.credentials !== undefined;
    const isAway = !other.isUp || active.isCutFrom(other);
    // A crash may end a session with a grace period.
    const mayCrash = !apps.hasGrace;
    // docs/reference/standby.md: a standby that has gone back to before a promotion does not outrank its source.
    const hasMissedPromotion = other.epoch < active.epoch;
    return [
      [5, follows, () => switchover(pair)],
      [3, follows && mayCrash, () => interruptedSwitchover(pair)],
      [1, !follows && other.isPromotable && mayCrash, () => attemptedSwitchover(pair)],
      [follows ? 5 : 4, other.isPromotable && !hasMissedPromotion, () => forcedPromotion(pair)],
      [5, true, () => recoveryOfActive(pair, archive)],
      [3, true, () => recoveryOfOther(pair, archive)],
      [1, true, () => lostVolumes(pair)],
      [1, !isAway, () => outageOfStandby(pair)],
      [8, isAway, () => returnOfOther(pair)],
      [1.5, other.isPromotable, () => drill(pair)],
      [2.5, shape !== 'large', () => testCluster(pair, archive, this.#copy)],
      [follows ? 0.3 : 4, true, () => rejoined(pair)],
      [1.5, !follows, () => abandonedRejoin(pair)],
      [0.5, true, () => newStandby(pair)],
      [5, hasUsers, () => passwordChange(pair)],
      [1.5, hasUsers && mayCrash, () => passwordReset(pair)],
      [2.5, hasUsers, () => loginChange(pair)],
      [5, follows && active.requiresLogin, () => userDeletion(pair)],
      [12, follows && shape === 'partitioned', () => layoutChanges(pair)],
      [6, follows && shape === 'large', () => memberOutage(scene, scene.pick([active, other]))],
    ];
  }
}
