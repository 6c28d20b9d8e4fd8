// When a member raises data whose cluster version is too old (docs/design/membership.md). test/release/old-versions.suite.ts
// has the cases that need the code of an earlier release.

import { expect, it, vi } from 'vitest';
import { peerUrlOf } from '../../../jepsen-lite/sim/cluster.js';
import { Frame, type MemberAnswerInit } from '../../../proto/gen/peer.js';
import type { EncryptionConfig, NodeConfig } from '../../../src/config.js';
import { dataIn, readIdentity, writeIdentity } from '../../../src/data-directory/member-identity.js';
import { encryptedPath } from '../../../src/disk/encryption/encrypted-disk.js';
import { keyFileIn, openDisk } from '../../../src/disk/encryption/open-disk.js';
import { CorruptionError, DAMAGE_REMEDY } from '../../../src/errors.js';
import { OLDEST_CLUSTER_VERSION as OLDEST } from '../../../src/features.js';
import { queryMember } from '../../../src/multiraft/transport/member-query.js';
import { RepairClient } from '../../../src/node/repair/repair-client.js';
import { writeOldDirectory } from '../../support/fakes/old-directory.js';
import { type Release, ROUTES, THIS_RELEASE, UpgradeScene } from '../../support/fakes/upgrade-scene.js';

const OLD = OLDEST - 1;

/** A stopped cluster, in which the members `old` have the old version. By default all have. */
async function stopped(size: number, old?: readonly string[], config?: Partial<NodeConfig>): Promise<UpgradeScene> {
  const scene = new UpgradeScene(size, config);
  const { cluster } = scene;
  await scene.start(THIS_RELEASE, ...cluster.names);
  await scene.write();
  await cluster.world.advance(1_000);
  await scene.stop(...cluster.names);
  for (const name of old ?? cluster.names) {
    const runtime = cluster.machine(name).runtime();
    const { disk } = await scene.wait(openDisk(runtime, { encryption: config?.encryption, ...dataIn(`/${name}`) }));
    await scene.wait(writeOldDirectory(`/${name}`, { ...runtime, disk }, OLD));
  }
  return scene;
}

const identityOf = (scene: UpgradeScene, name: string) =>
  scene.wait(readIdentity(`/${name}`, scene.cluster.machine(name).runtime().disk));

/** Responds to queries in place of a stopped member, as release 0.6.0 does. */
async function runOldMember(scene: UpgradeScene, name: string, state: 'serves' | 'converts' = 'serves'): Promise<void> {
  const { clusterId, memberId, lineage } = await identityOf(scene, name);
  const answer: MemberAnswerInit =
    state === 'serves'
      ? {
          clusterId,
          dataFormat: OLD,
          lineage: { memberId, incarnationId: lineage?.incarnation, clusterVersion: OLD },
          offers: [{ group: 1, index: 1, term: 1 }],
        }
      : { refused: 'this member is converting its data; retry', dataFormat: 7 };
  const { network } = scene.cluster.machine(name).runtime();
  await network.listen(`${name}:2380`, (link) => {
    link.onClose(() => {});
    link.onFrame((bytes) => (Frame.decode(bytes).query ? link.send(Frame.encode({ answer })) : link.close()));
  });
}

it.each([1, 3])('%i members raise their data after a stop, and commit the version before they serve', async (size) => {
  const scene = await stopped(size);
  await scene.start(THIS_RELEASE, ...scene.cluster.names);
  await scene.expectWrites(...scene.cluster.names);
  expect(await scene.format('n1')).toBe(OLDEST);
});

it.each(['serves', 'converts'] as const)('a member opens no store beside an old one that %s', async (state) => {
  const scene = await stopped(3);
  await runOldMember(scene, 'n3', state);
  const { disk } = scene.cluster.machine('n1');
  const spies = [vi.spyOn(disk, 'openStore'), vi.spyOn(disk, 'writeFile')];
  await scene.expectRefused('n1');
  for (const spy of spies) expect(spy).not.toHaveBeenCalled();
});

it('a minority waits, and reports nothing that an earlier release would count towards its quorum', async () => {
  const scene = await stopped(5);
  const { cluster } = scene;
  scene.launch(THIS_RELEASE, 'n1', 'n2');
  await cluster.world.advance(30_000);
  const { clusterId } = await identityOf(scene, 'n3');
  const answer = await scene.wait(queryMember(cluster.machine('n3').runtime(), 'n1:2380', { clusterId }));
  expect(answer).toMatchObject({ isWaiting: true, clusterId: 0n, dataFormat: 0, lineage: { clusterVersion: 0 } });
  expect([await scene.format('n1'), await scene.format('n2')]).toEqual([OLD, OLD]);
  await scene.start(THIS_RELEASE, 'n1', 'n2', 'n3');
  await scene.expectWrites('n3');
});

it('a waiting member exits when an old one returns, and names its address', async () => {
  const scene = await stopped(3);
  scene.launch(THIS_RELEASE, 'n1');
  await scene.cluster.world.advance(5_000);
  await runOldMember(scene, 'n3');
  expect([await scene.exit(), await scene.format('n1')]).toEqual([
    expect.stringMatching(/runs at n3:2380\. If .* removed/),
    OLD,
  ]);
});

it('a member that keeps exiting does not complete the quorum of one that cannot reach the old member', async () => {
  const scene = await stopped(3);
  const { cluster } = scene;
  await runOldMember(scene, 'n3');
  cluster.network.cut('n2', 'n3');
  scene.launch(THIS_RELEASE, 'n2');
  for (let restarts = 0; restarts < 20; restarts++) {
    await scene.expectRefused('n1');
    await cluster.world.advance(130);
  }
  expect([await scene.format('n2'), cluster.failures]).toEqual([OLD, []]);
});

it('a member that lags behind the raise starts, although another still runs at the old version', async () => {
  const scene = await stopped(5, ['n4', 'n5']);
  await scene.start(THIS_RELEASE, 'n1', 'n2', 'n3');
  await runOldMember(scene, 'n5');
  await scene.start(THIS_RELEASE, 'n4');
  await scene.expectWrites('n4');
});

it('a member whose state has the version needs no quorum to record it', async () => {
  const scene = await stopped(3, []);
  const identity = await identityOf(scene, 'n1');
  const lineage = identity.lineage && { ...identity.lineage, clusterVersion: OLD };
  await scene.wait(writeIdentity({ dataDir: '/n1' }, scene.cluster.machine('n1').runtime(), { ...identity, lineage }));
  scene.launch(THIS_RELEASE, 'n1');
  await scene.cluster.world.advance(10_000);
  expect(await scene.format('n1')).toBe(OLDEST);
});

it('a damaged state is not repaired from old members', async () => {
  const scene = await stopped(3);
  const { cluster } = scene;
  const damage = new CorruptionError('/n1/member/state/000001.ldb', 0, 'a checksum does not match', DAMAGE_REMEDY);
  // The old member returns between the first check and the repair.
  vi.spyOn(cluster.machine('n1').disk, 'openStore').mockImplementationOnce(async () => {
    await returned.promise;
    throw damage;
  });
  const returned = Promise.withResolvers<void>();
  scene.launch(THIS_RELEASE, 'n1');
  await cluster.world.advance(5_000);
  await runOldMember(scene, 'n3');
  returned.resolve();
  await cluster.world.advance(5_000);
  expect([cluster.failures.at(-1), await scene.format('n1')]).toEqual([expect.stringMatching(ROUTES), OLD]);
});

it('a member with a damaged state counts towards the quorum, and is repaired from the member that it lets raise', async () => {
  const scene = await stopped(3);
  const damage = new CorruptionError('/n2/member/state/000001.ldb', 0, 'a checksum does not match', DAMAGE_REMEDY);
  vi.spyOn(scene.cluster.machine('n2').disk, 'openStore').mockRejectedValueOnce(damage);
  scene.cluster.sick.add('n2');
  await scene.start(THIS_RELEASE, 'n1', 'n2');
  await scene.expectWrites('n1', 'n2');
});

it('a learner that has received no state finds no quorum itself, and follows the voters', async () => {
  const scene = new UpgradeScene(2);
  const { cluster } = scene;
  await scene.start(THIS_RELEASE, 'n1', 'n2');
  await scene.write();
  await cluster.world.advance(10_000);
  const memberId = (await scene.wait(scene.client.cluster.add([peerUrlOf('n3')], { learner: true })))?.ID ?? 0n;
  await cluster.world.advance(1_000);
  await scene.stop('n1', 'n2');
  for (const name of cluster.names)
    await scene.wait(writeOldDirectory(`/${name}`, cluster.machine(name).runtime(), OLD));
  cluster.addNode('n3', memberId);
  const founder = await identityOf(scene, 'n1');
  const members = [...founder.members, { memberId, peerUrls: [peerUrlOf('n3')] }];
  const lineage = founder.lineage && { ...founder.lineage, directories: new Map([[memberId, 2n]]) };
  const joiner = { ...founder, name: 'n3', memberId, members, peerAddresses: ['n1:2380', 'n2:2380'], lineage };
  await scene.wait(writeIdentity({ dataDir: '/n3' }, cluster.machine('n3').runtime(), { ...joiner, joined: true }));
  scene.launch(THIS_RELEASE, 'n2', 'n3');
  await cluster.world.advance(10_000);
  expect([await scene.format('n2'), await scene.format('n3'), cluster.failures]).toEqual([OLD, OLD, []]);
  await scene.start(THIS_RELEASE, ...cluster.names);
  await scene.expectWrites('n1', 'n2');
});

it('a member that has lost its data does not serve with one that it has let raise', async () => {
  const scene = await stopped(3);
  const { cluster } = scene;
  cluster.detachVolume('n2');
  scene.launch(THIS_RELEASE, 'n1', 'n2');
  await cluster.world.advance(20_000);
  expect([cluster.isReady('n1'), cluster.isReady('n2')]).toEqual([false, false]);
  await scene.start(THIS_RELEASE, 'n1', 'n3');
  await scene.expectWrites('n1', 'n3');
});

const withKeys = (...fills: number[]): EncryptionConfig => ({
  keys: async () => fills.map((fill) => Buffer.alloc(32, fill)),
});

it.each([
  ['encrypts its data', undefined, withKeys(1)],
  ['decrypts its data', withKeys(1), { ...withKeys(1), isOff: true }],
  ['changes its key', withKeys(1), withKeys(2, 1)],
])('a member %s only once it has met a quorum', async (_, before, encryption) => {
  const scene = await stopped(3, undefined, { encryption: before });
  const { cluster } = scene;
  const keyFile = () => scene.wait(cluster.machine('n1').runtime().disk.readFile(keyFileIn('/n1')));
  const former = await keyFile();
  const withNewFlags: Release = (config, ...rest) => THIS_RELEASE({ ...config, encryption }, ...rest);
  scene.launch(withNewFlags, 'n1');
  await cluster.world.advance(10_000);
  expect(await keyFile()).toEqual(former);
  await scene.start(withNewFlags, ...cluster.names);
  await scene.expectWrites(...cluster.names);
  expect(await keyFile()).not.toEqual(former);
});

it('a forced cluster waits for no quorum before it encrypts its data', async () => {
  const scene = await stopped(3);
  scene.cluster.reconfigure({ encryption: withKeys(1), forceNewCluster: true, forceBumpRevision: 0 });
  await scene.start(THIS_RELEASE, 'n1');
  await scene.expectWrites('n1');
});

it.each([
  ['the supported', []],
  ['an old', ['n1']],
])('a member at %s version completes an encryption that a crash has interrupted', async (_, old) => {
  const scene = await stopped(1, old);
  const { cluster } = scene;
  const { disk } = cluster.machine('n1');
  const openStore = disk.openStore.bind(disk);
  let isCopying = false;
  const spy = vi.spyOn(disk, 'openStore').mockImplementation((path, ...rest) => {
    isCopying ||= path === encryptedPath('/n1/member/state');
    return isCopying ? new Promise(() => {}) : openStore(path, ...rest);
  });
  cluster.reconfigure({ encryption: withKeys(1) });
  scene.launch(THIS_RELEASE, 'n1');
  await cluster.world.until('the copy begins', 60_000, () => isCopying);
  cluster.crash('n1');
  spy.mockRestore();
  await scene.start(THIS_RELEASE, 'n1');
  await scene.expectWrites('n1');
});

it('a repair takes no offer of a member that still runs at an old version', async () => {
  const scene = await stopped(3, ['n3']);
  await runOldMember(scene, 'n3');
  const config = { dataDir: '/n1', initialCluster: [], listenPeerUrls: [] } as unknown as NodeConfig;
  const client = new RepairClient(config, await identityOf(scene, 'n1'), scene.cluster.machine('n1').runtime());
  await scene.wait(client.query());
  expect(client.offers).toEqual([]);
});
