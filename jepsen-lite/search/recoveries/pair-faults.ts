// What happens to either cluster of a pair between its promotions.

import { Standing } from '../../../proto/gen/hexkeep.js';
import type { Archive } from './archive.js';
import { DISCOVERY_MS, FORCE, type Pair, promote } from './pair.js';
import { elsewhere, type Way } from './ways.js';

/** A stock client writes to the other cluster, which then has the only copy of that key. */
const writeStray = ({ scene, other }: Pair): Promise<boolean> => other.accepts(`strays/${scene.nextId()}`);

/** Lets the clients find a second serving cluster. Only their own rule keeps them away from it. */
async function exposeRival(pair: Pair): Promise<void> {
  if (!pair.other.isWritable) return;
  await writeStray(pair);
  await pair.scene.sleep(DISCOVERY_MS);
  await pair.apps.contend();
}

/** For a cluster that serves in another place than the primary of its snapshot. A standby that reaches it does the same. */
async function promoteRestored(pair: Pair): Promise<void> {
  const { active } = pair;
  await pair.insist(async () => active.standing === Standing.RESTORED && promote(active, FORCE));
}

/** The operator keeps the recovered cluster in charge, also if its volumes are from its time as a standby. */
export function recoveryOfActive(pair: Pair, archive: Archive): Way {
  const { active, other, epochs } = pair;
  // docs/reference/standby.md: on volumes from before a promotion, it would rank below the cluster that it has replaced.
  // An earlier restore may have lowered its own epoch.
  const epochMin = other.mayServe ? Math.max(...epochs.values()) : 0;
  const rivalEpoch = other.mayServe ? (epochs.get(other) ?? 0) : 0;
  // The flag may remain from its time as a standby. It would rightly send clients to a serving cluster that no promotion has replaced.
  const hasRival = other.isWritable && !other.isDetached && pair.otherIs !== 'lost';
  const keepsFlag = pair.operator.chance(0.5) && !hasRival && active.epoch >= rivalEpoch;
  const way = archive.drawWayBack(active, true, epochMin, keepsFlag ? active.standbyOf : undefined, rivalEpoch);
  // Below the rival's epoch, only the cluster's own directories are restored, which need no promotion.
  const needsPromotion = way.restores !== undefined && way.restores.primary !== active && way.epoch >= rivalEpoch;
  const run = async (): Promise<void> => {
    pair.disturb();
    pair.goBack(active, way.epoch);
    await way.run();
    if (!active.isWritable) await promote(active, FORCE);
    else if (needsPromotion) await promoteRestored(pair);
  };
  return { ...way, run };
}

/** Some operators follow the guide of 0.5.0, and restore it without `--standby-of`. */
export function recoveryOfOther(pair: Pair, archive: Archive): Way {
  const { active, other } = pair;
  const standbyOf = pair.operator.chance(0.5) ? active : undefined;
  const { name, epoch, run, restores, loses } = archive.drawWayBack(other, false, 0, standbyOf);
  const isCopy = restores?.primary === active;
  const way = elsewhere(name, async () => {
    pair.disturb();
    pair.goBack(other, epoch);
    pair.otherIsCopy = isCopy;
    await run();
    if (other.isDetached) pair.otherIs = 'independent';
    await exposeRival(pair);
  });
  const mayMislead = restores === undefined || (standbyOf === undefined && !isCopy);
  return { ...way, mayMislead, hidesLoss: loses === 'tokens' };
}

/** Without `--standby-of`, the members found a new cluster at the addresses that the clients know. */
export function lostVolumes(pair: Pair): Way {
  const { other } = pair;
  const way = elsewhere(`the loss of the volumes of ${other.names}`, async () => {
    other.empty();
    pair.goBack(other, 0);
    await other.switchOn();
    pair.otherIs = other.isWritable ? 'independent' : 'astray';
    await exposeRival(pair);
  });
  return { ...way, mayMislead: true };
}

/** The source may compact what its standby has not copied. */
export function outageOfStandby(pair: Pair): Way {
  const { scene, active, other } = pair;
  return elsewhere(`an outage of ${other.names} or of the link`, async () => {
    pair.disturb();
    if (scene.chance(0.5)) pair.cut();
    else other.switchOff();
    if (scene.chance(0.5)) return;
    await active.command(async ({ kv }) => {
      await kv.put('compacted', '');
      await kv.compact((await kv.put('compacted', '')).revision);
    });
  });
}

export function returnOfOther(pair: Pair): Way {
  const { scene, active, other } = pair;
  return elsewhere(`the return of ${other.names}`, async () => {
    if (scene.chance(0.5)) pair.heal();
    await other.switchOn();
    await exposeRival(pair);
    if (scene.chance(0.2)) return;
    pair.heal();
    if (pair.otherIs !== 'lost' || !(active.reaches(other) || other.reaches(active))) return;
    await scene.until(async () => (await other.standbyStatus()).state === 'superseded');
    scene.expect(!(await writeStray(pair)), 'a superseded cluster has accepted a write');
  });
}

export function drill(pair: Pair): Way {
  const { scene, other } = pair;
  return elsewhere(`a drill at ${other.names}`, async () => {
    const skips = scene.chance(0.5) && { ...FORCE, markCompacted: scene.chance(0.5) };
    const detach = (): Promise<unknown> => promote(other, { force: true, detach: true, ...skips });
    await detach();
    await pair.mayRepeat(detach);
    pair.otherIs = 'independent';
    await exposeRival(pair);
  });
}
