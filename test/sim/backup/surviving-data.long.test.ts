// Combines the directories of stopped members, whose replicas end at different moments.

import { describe, expect, it } from 'vitest';
import { withLimits } from '../../../jepsen-lite/sim/tight-limits.js';
import { PartitionsService } from '../../../proto/gen/hexkeep.js';
import { AlarmRequest, AlarmType } from '../../../proto/gen/rpc.js';
import { TxnDecision, TxnName } from '../../../proto/gen/txn.js';
import { withStoppedMembers } from '../../../src/backup/offline/stopped-members.js';
import { checkReplica, openReplicas, type StoppedReplica } from '../../../src/backup/offline/stopped-replica.js';
import { SurvivingData } from '../../../src/backup/offline/surviving-data.js';
import { restore } from '../../../src/backup/restore.js';
import { op } from '../../../src/client/index.js';
import { readIdentity } from '../../../src/data-directory/member-identity.js';
import { CommandKind } from '../../../src/mvcc/state-machine-types.js';
import type { Runtime } from '../../../src/runtime/ports.js';
import { openStores } from '../../../src/storage/stores.js';
import { CALL_MS, KEYS, Scene } from './lost-quorum-scene.js';
import { rescueRuntime } from './rescue-runtime.js';

/** Restores the data, and returns the report, the number of restored keys, and the last value of each key. */
async function outcomeOf(data: SurvivingData, runtime: Runtime) {
  const values = new Map<string, string>();
  for await (const { events } of data.blocks()) {
    for (const { kv } of events) if (kv!.value.length > 0) values.set(String(kv!.key), String(kv!.value));
  }
  const initialCluster = [{ name: 'new', peerUrls: ['http://new:2380'] }];
  const member = { name: 'new', dataDir: '/new', initialCluster, clusterToken: 'new' };
  const options = { ...member, partitions: 1, bumpRevision: 0, markCompacted: false };
  const { keys } = await restore({ blocks: () => data.blocks() }, options, runtime);
  const report = data.report();
  const flagged = report.filter((one) => one.mayBreakTransactions).map(({ group }) => group);
  return { keys, values, report, flagged, missing: data.missing };
}

function save(scene: Scene, names: readonly string[]) {
  const runtime = rescueRuntime(scene.cluster);
  const copies = names.map((name) => ({ dataDir: `/${name}`, original: name }));
  return scene.wait(withStoppedMembers(copies, undefined, runtime, (data) => outcomeOf(data, runtime)));
}

/** Like `save`, but takes the `stale` groups from n3, and the others from n1. */
function saveMixed(scene: Scene, stale: readonly number[]) {
  const runtime = rescueRuntime(scene.cluster);
  const saving = async () => {
    const chosen = new Map<number, StoppedReplica>();
    for (const name of ['n1', 'n3']) {
      const identity = await readIdentity(`/${name}`, runtime.disk);
      for (const replica of await openReplicas(name, identity, await openStores(`/${name}/member`, runtime))) {
        await checkReplica(replica);
        if (replica.log.lastIndex > 0 && stale.includes(replica.group) === (name === 'n3'))
          chosen.set(replica.group, replica);
      }
    }
    return outcomeOf(await SurvivingData.open(chosen.get(0)!.identity, chosen, runtime), runtime);
  };
  return scene.wait(saving());
}

async function stopN3(scene: Scene): Promise<void> {
  scene.cluster.crash('n3');
  await scene.cluster.world.advance(5_000);
}

async function stopAll(scene: Scene): Promise<void> {
  await scene.cluster.world.advance(500);
  scene.crashAll();
}

const all = (value: string) => new Map(KEYS.map((key) => [key, value]));

describe('the directories of several members', () => {
  async function spread(): Promise<Scene> {
    const scene = await new Scene(6, { partitions: 8 }, 5).fill();
    await scene.cluster.world.until('the replicas are placed', CALL_MS, () => scene.cluster.isPlaced);
    await scene.cluster.world.advance(120_000);
    await stopN3(scene);
    await scene.wait(scene.write('last'));
    await stopAll(scene);
    return scene;
  }

  it('give the newest replica of every partition', async () => {
    const { keys, values, report, flagged } = await save(await spread(), ['n3', 'n1', 'n2', 'n4']);
    expect([keys, values, flagged]).toEqual([KEYS.length, all('last'), []]);
    expect(new Set(report.map(({ dataDir }) => dataDir)).size).toBeGreaterThan(1);
  });

  it('give the other keys if a partition is in none of them', async () => {
    const { keys, values, missing, flagged } = await save(await spread(), ['n1']);
    expect(missing.length).toBeGreaterThan(0);
    expect([flagged, keys, new Set(values.values())]).toEqual([missing, values.size, new Set(['last'])]);
    expect(keys).toBeLessThan(KEYS.length);
  });

  it('are refused if they belong to different incarnations', async () => {
    const scene = await new Scene(1, { partitions: 1 }).fill();
    scene.crashAll();
    await scene.start('n1', true);
    scene.crashAll();
    await expect(save(scene, ['n1', 'n2'])).rejects.toThrow('n1 and n2 belong to different incarnations');
  });

  it('are reported as unreliable if the member has a CORRUPT alarm', async () => {
    const scene = await new Scene(1, { partitions: 2 }).fill();
    const { router, memberId } = scene.cluster.node('n1')!.services;
    const alarm = AlarmRequest.encode({ action: 1, memberID: memberId, alarm: AlarmType.CORRUPT });
    await scene.wait(router.system.propose(CommandKind.alarm, alarm));
    await stopAll(scene);
    expect((await save(scene, ['n1'])).report[1]?.mayBeLost).toContain('CORRUPT alarm');
  });
});

describe('a transaction that one participant lacks', () => {
  async function lacking(stale: readonly number[]) {
    const scene = await new Scene(1, { partitions: 2 }).fill();
    await stopN3(scene);
    await scene.wait(scene.write('last'));
    await stopAll(scene);
    return saveMixed(scene, stale);
  }

  it('is reported if the replica has not staged its changes', async () => {
    const { values, flagged } = await lacking([1]);
    expect([new Set(values.values()), flagged]).toEqual([new Set(['first', 'last']), [1]]);
  });

  it('is completed from the decision and the staged changes', async () => {
    const scene = await new Scene(1, { partitions: 2 }).fill();
    const { cluster } = scene;
    const { txns } = cluster.node('n3')!.services.router.groups[0]!.store;
    const written = scene.write('last');
    await cluster.world.until('the changes are staged', CALL_MS, () => txns.staged !== undefined, 0.01);
    await stopN3(scene);
    await scene.wait(written);
    await stopAll(scene);
    expect(await saveMixed(scene, [1])).toMatchObject({ values: all('last'), flagged: [] });
  });

  it('is reported if the system group lacks it too', async () => {
    const { values, flagged, report } = await lacking([0, 1]);
    expect([new Set(values.values()), flagged]).toEqual([new Set(['first', 'last']), [1]]);
    expect(report[1]?.mayBeLost).toContain('its part of transactions');
  });

  it('is not applied if another participant has aborted it', async () => {
    const scene = await new Scene(1, { partitions: 2 }).fill();
    const { cluster } = scene;
    await stopN3(scene);
    const { groups, system } = cluster.node('n1')!.services.router;
    const name = { term: 1_000, number: 1 };
    for (const kind of [CommandKind.txnPrepare, CommandKind.txnAbort])
      await scene.wait(groups[1]!.propose(kind, TxnName.encode(name)));
    const changes = [{ key: Buffer.from('aborted'), value: Buffer.from('v') }];
    const decision = TxnDecision.encode({ name, revision: 1e6, parts: [1, 2].map((group) => ({ group, changes })) });
    await scene.wait(system.propose(CommandKind.txnDecide, decision));
    scene.crashAll();
    expect((await saveMixed(scene, [1])).values).toEqual(all('first'));
  });
});

describe('a key move', () => {
  const merge = (scene: Scene) => scene.client.call(PartitionsService.merge, { from: 2, into: 1 }, 'write');

  it('loses no key wherever it was interrupted', () =>
    withLimits({ movePageKeys: 1 }, async () => {
      let interrupted = 0;
      for (let ms = 1, isDone = false; !isDone; ms += 11) {
        const scene = await new Scene(ms, { partitions: 2 }).fill();
        const before = await scene.keys();
        merge(scene).then(
          () => {
            isDone = true;
          },
          () => {},
        );
        await scene.cluster.world.advance(ms);
        if (scene.cluster.node('n1')?.services.router.system.store.routing.table.moving) interrupted++;
        scene.crashAll();
        expect(await save(scene, ['n2']), `${ms} ms`).toMatchObject({ keys: KEYS.length, values: all('first') });
        await scene.start('n1', true);
        expect([await scene.keys(), scene.cluster.failures], `${ms} ms`).toEqual([before, []]);
        scene.cluster.closeClients();
      }
      expect(interrupted).toBeGreaterThan(1);
    }));

  it('loses no key if the target ends before it, although later transactions are known', async () => {
    const scene = await new Scene(1, { partitions: 3 }).fill();
    await stopN3(scene);
    await scene.wait(merge(scene));
    const { router } = scene.cluster.node('n1')!.services;
    const keyIn = (id: number) =>
      KEYS.map((key) => `other-${key}`).find((key) => router.forKey(Buffer.from(key)).id === id)!;
    await scene.wait(
      scene.client.kv
        .txn()
        .do(op.put(keyIn(1), 'v'), op.put(keyIn(3), 'v'))
        .commit(),
    );
    await stopAll(scene);
    const { keys, values, flagged } = await saveMixed(scene, [1]);
    expect([keys, flagged]).toEqual([values.size, [1]]);
    expect(KEYS.map((key) => values.get(key))).toEqual(KEYS.map(() => 'first'));
  });

  it('counts a key once if the source ends before the key was deleted, and the target has it again', async () => {
    const scene = await new Scene(1, { partitions: 2 }).fill();
    await stopN3(scene);
    for (const key of KEYS) await scene.wait(scene.client.kv.delete(key));
    await scene.wait(merge(scene));
    await scene.wait(scene.write('again'));
    await stopAll(scene);
    expect(await saveMixed(scene, [2])).toMatchObject({ keys: KEYS.length, values: all('again') });
  });
});
