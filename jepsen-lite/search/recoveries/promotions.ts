// Switchovers and forced promotions (docs/guide/standby.md).

import type { StandbyPromoteResponse } from '../../../proto/gen/standby.js';
import { changeLayout } from './layout-changes.js';
import { DISCOVERY_MS, FORCE, type Pair, promote } from './pair.js';
import type { Site } from './site.js';
import type { Way } from './ways.js';

const SWITCHOVER = { switchover: true, requireSwap: true };

async function switchOver(pair: Pair, to: Site): Promise<void> {
  await promote(to, SWITCHOVER);
  pair.putInCharge(to);
}

/** Lets some promotions meet a key move, which may fail because of them. */
async function beginKeyMove({ scene, shape, active }: Pair): Promise<void> {
  if (shape !== 'partitioned' || scene.chance(0.6)) return;
  changeLayout(scene, active).catch(() => {});
  await scene.sleep(scene.random.below(50));
}

export function switchover(pair: Pair): Way {
  const run = async (): Promise<void> => {
    const to = pair.other;
    await beginKeyMove(pair);
    await switchOver(pair, to);
    await switchOver(pair, to);
    await pair.untilFollowing();
  };
  return { name: 'a switchover', loses: 'nothing, unnoticed', run };
}

export function interruptedSwitchover(pair: Pair): Way {
  const { scene, active: from, other: to } = pair;
  const run = async (): Promise<void> => {
    await beginKeyMove(pair);
    let hasEnded = false;
    const first = Promise.allSettled([switchOver(pair, to)]).then(() => (hasEnded = true));
    // The preparation can take seconds, and the pause only a few round trips.
    const isPaused = (): boolean =>
      from.names.some((name) => from.node(name)?.services.router.groups[0]?.store.standby.isReadOnly);
    if (scene.chance(0.8)) while (!hasEnded && !isPaused()) await scene.sleep(2);
    const victims = scene.pick([[from], [to], [from], [to], [from, to]]);
    await Promise.all([first, ...victims.map((site) => pair.crash(site, scene.pick([5, 20, 100])))]);
    await pair.insist(() => switchOver(pair, to));
    await pair.untilFollowing();
  };
  return { name: 'an interrupted switchover', loses: 'nothing', run };
}

/** "Running the command again is always safe", so it either refuses or loses nothing, whatever the standby's state. */
export function attemptedSwitchover(pair: Pair): Way {
  const { scene, active: from, other: to } = pair;
  const run = async (): Promise<void> => {
    const request = { switchover: true, requireSwap: scene.chance(0.5), timeoutMs: 2_000, maxPauseMs: 1_000 };
    await promote(to, request).catch((error: unknown) => scene.trace?.(`the switchover fails: ${error}`));
    await scene.until(() => from.isWritable || to.isWritable);
    pair.putInCharge(from.isWritable ? from : to);
    pair.disturb();
  };
  return { name: 'a switchover to a standby in doubt', loses: 'nothing', run };
}

/** A link that it cuts stays cut, and a source that it stops stays down. */
export function forcedPromotion(pair: Pair): Way {
  const { scene, apps, active: lost, other: standby } = pair;
  const run = async (): Promise<void> => {
    await beginKeyMove(pair);
    if (scene.chance(0.7)) pair.cut();
    apps.traffic.burst();
    await scene.sleep(scene.random.below(scene.pick([30, 1_000])));
    if (scene.chance(0.6)) lost.switchOff();
    const request = { ...FORCE, markCompacted: scene.chance(0.15) };
    if (scene.chance(0.15))
      await Promise.all([pair.insist(() => promote(standby, request)), pair.crash(standby, scene.pick([5, 20]))]);
    else await checkReport(pair, await promote(standby, request));
    await pair.mayRepeat(() => promote(standby, request));
    pair.otherIs = pair.otherIs === 'following' ? 'lost' : 'astray';
    pair.putInCharge(standby);
    if (lost.isUp) await scene.sleep(DISCOVERY_MS);
  };
  return { name: `a forced promotion of ${standby.names}`, loses: 'writes', mayMislead: true, run };
}

/** The promotion says only what it has verified about its source. */
async function checkReport(pair: Pair, { source: verdict, warning }: StandbyPromoteResponse): Promise<void> {
  const { scene, active: source, other: standby } = pair;
  scene.trace?.(`the promotion reports: ${warning}`);
  const serves = source.isUp && (await source.accepts(`strays/${scene.nextId()}`));
  const isUnverified = verdict === 'unreachable' || verdict === 'unconfirmed';
  const isRight = isUnverified ? !standby.reaches(source) : verdict === (serves ? 'serving' : 'stopped');
  scene.expect(isRight, `the source ${serves ? 'serves' : 'does not serve'}, but the promotion reports: ${warning}`);
}
