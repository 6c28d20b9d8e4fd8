// The ways to a healthy pair (docs/guide/standby.md).

import type { RejoinOptions } from '../../../src/remote-cluster/rejoin.js';
import { changeLayout } from './layout-changes.js';
import type { Pair } from './pair.js';
import { besideStockClient, makeMistakes, runRejoin, swapAddresses } from './rejoin-command.js';
import { elsewhere, type Way } from './ways.js';

/** Gives both clusters the password that the standby will copy. */
function updatePasswordFiles({ active, other }: Pair): void {
  if (active.requiresLogin) for (const site of [active, other]) site.standbyPassword = active.rootPassword;
}

/** The first setup, and the failback of 0.3.0. */
export function newStandby(pair: Pair): Way {
  const { scene, shape, active, other } = pair;
  return elsewhere('a standby on empty directories', async () => {
    const partitions = shape === 'small' ? scene.random.below(2) : 0;
    other.empty();
    pair.goBack(other, 0);
    pair.hasServed.set(other, false);
    other.reconfigure({ partitions, grows: partitions === 0 });
    other.hasPartitionsFlag = true;
    other.standbyOf = active;
    updatePasswordFiles(pair);
    pair.heal();
    await other.switchOn();
    other.hasPartitionsFlag = false;
    if (scene.chance(0.2)) await pair.crash(other, 100);
    await pair.untilFollowing();
  });
}

const COPY_POLLS_MAX = 40;
const COPY_POLL_MS = 50;

/** A standby that resumes copying gets root's newer password, which must not happen during the operator's login. */
async function copyPassword({ scene, active, other }: Pair): Promise<void> {
  for (let i = 0; i < COPY_POLLS_MAX && other.rootPassword !== active.rootPassword; i++)
    await scene.sleep(COPY_POLL_MS);
}

async function prepareRejoin(pair: Pair): Promise<Partial<RejoinOptions>> {
  const { active, other, otherIs, scene } = pair;
  pair.heal();
  updatePasswordFiles(pair);
  await other.switchOn();
  await copyPassword(pair);
  await pair.keys.check(other);
  const needsSource = otherIs !== 'lost' && otherIs !== 'following';
  const source = needsSource || scene.chance(0.3) ? active.urls : [];
  await makeMistakes(pair, source);
  pair.hasWaitingRejoin = false;
  // docs/reference/standby.md: nothing shows that a restored cluster is the one to keep.
  return { source, force: source.length > 0 && other.isWritable && !other.isDetached && !active.knowsUrlOf(other) };
}

/** One command leads back from every state. */
export function rejoined(pair: Pair): Way {
  const { scene, apps, other } = pair;
  return elsewhere(`a rejoin of ${other.names}`, async () => {
    const options = await prepareRejoin(pair);
    const listed = new Set<string>();
    const command = (): Promise<void> => runRejoin(pair, options, listed);
    if (scene.chance(0.7)) await besideStockClient(pair, command);
    else await Promise.all([pair.insist(command), pair.crash(other, scene.pick([20, 200]))]);
    const unlisted = pair.otherIs === 'lost' ? apps.rides.lost.filter((key) => !listed.has(key)) : [];
    scene.expect(unlisted.length === 0, `the rejoin has not listed ${unlisted}`);
    if (scene.chance(0.2)) await command();
    await pair.untilFollowing();
  });
}

/** The members of the first standby have started without `--standby-of`. */
export function firstStandbyByRejoin(pair: Pair): Way {
  const { scene, active, other } = pair;
  const way = elsewhere('a first standby by a rejoin', async () => {
    other.reconfigure({ partitions: 0, grows: true });
    other.hasPartitionsFlag = false;
    updatePasswordFiles(pair);
    await other.switchOn();
    if (pair.operator.chance(0.5)) await other.accepts(`strays/${scene.nextId()}`);
    const force = other.revision > 1;
    await swapAddresses(pair);
    await pair.insist(() => runRejoin(pair, { source: active.urls, force }));
    await pair.untilFollowing();
  });
  return { ...way, mayMislead: true };
}

/** The command is interrupted, and the link or the cluster fails at that moment. Any other way may follow. */
export function abandonedRejoin(pair: Pair): Way {
  const { scene, other } = pair;
  return elsewhere(`an abandoned rejoin of ${other.names}`, async () => {
    const options = await prepareRejoin(pair);
    const stop = new AbortController();
    const command = runRejoin(pair, { ...options, signal: stop.signal }).catch(() => {});
    await scene.sleep(scene.random.float() * scene.pick([10, 40, 150]));
    stop.abort();
    pair.hasWaitingRejoin = scene.chance(0.5);
    if (pair.hasWaitingRejoin) pair.cut();
    else other.switchOff();
    await command;
    pair.disturb();
  });
}

export function layoutChanges(pair: Pair): Way {
  const { scene, active, other } = pair;
  const run = async (): Promise<void> => {
    const beside = scene.chance(0.6) ? [pair.crash(other, 500)] : [];
    for (let left = 1 + scene.random.below(3); left > 0; left--) {
      beside.push(scene.sleep(scene.random.below(300)).then(() => pair.compare().catch(() => {})));
      await changeLayout(scene, active);
      await scene.sleep(20 + scene.random.below(200));
    }
    await Promise.all(beside);
    await pair.untilFollowing();
  };
  return { name: 'changes of the layout', loses: 'nothing, unnoticed', run };
}
