// The ways to a healthy pair (docs/guide/standby.md).

import { buffer } from 'node:stream/consumers';
import { type RejoinOptions, rejoin } from '../../../cli/changes/rejoin.js';
import { textOf } from '../../../src/client/index.js';
import { openFile } from '../../sim/saved-data.js';
import { changeLayout } from './layout-changes.js';
import type { Pair } from './pair.js';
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

/** Runs `kvctl standby rejoin` at the other cluster, and notes what it saves. Adds the listed keys to `listed`. */
async function runRejoin(pair: Pair, options: Partial<RejoinOptions>, listed = new Set<string>()): Promise<void> {
  const { other, keys } = pair;
  const connection = other.connection('operator');
  const saving = {
    async saveSnapshot(file: AsyncIterable<Uint8Array>) {
      await keys.noteSaved(other, await openFile(await buffer(file))());
    },
    async save(changes: Parameters<NonNullable<RejoinOptions['save']>>[0]) {
      for await (const { events } of changes) for (const { kv } of events) if (kv) listed.add(textOf(kv.key));
    },
  };
  await rejoin(connection, { ...saving, ...options }).finally(() => connection.close());
}

async function prepareRejoin(pair: Pair): Promise<Partial<RejoinOptions>> {
  const { active, other, otherIs, scene } = pair;
  pair.heal();
  updatePasswordFiles(pair);
  await other.switchOn();
  await pair.keys.check(other);
  const needsSource = otherIs !== 'lost' && otherIs !== 'following';
  return needsSource || scene.chance(0.3) ? { source: active.urls } : {};
}

/** One command leads back from every state. */
export function rejoined(pair: Pair): Way {
  const { scene, apps, other } = pair;
  return elsewhere(`a rejoin of ${other.names}`, async () => {
    const options = await prepareRejoin(pair);
    const listed = new Set<string>();
    const command = (): Promise<void> => runRejoin(pair, options, listed);
    if (scene.chance(0.7)) await command();
    else await Promise.all([pair.insist(command), pair.crash(other, scene.pick([20, 200]))]);
    const unlisted = pair.otherIs === 'lost' ? apps.rides.lost.filter((key) => !listed.has(key)) : [];
    scene.expect(unlisted.length === 0, `the rejoin has not listed ${unlisted}`);
    if (scene.chance(0.2)) await command();
    await pair.untilFollowing();
  });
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
    if (scene.chance(0.5)) pair.cut();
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
