import { describe, expect, it } from 'vitest';
import { Frame, type MemberAnswerInit } from '../../proto/gen/peer.js';
import { config as base } from '../../test/support/fakes/node.js';
import type { NodeConfig } from '../config.js';
import type { Runtime } from '../runtime/ports.js';
import { clusterId as clusterIdOf, foundersOf, identify, memberId, writeIdentity } from './member-identity.js';

const cluster = (...names: string[]) => names.map((name) => ({ name, peerUrls: [`http://${name}:2380`] }));
const founded: NodeConfig = {
  ...base,
  name: 'a',
  dataDir: '/a',
  initialCluster: cluster('a', 'b', 'c'),
  partitions: 0,
};

const CLUSTER = clusterIdOf(founded.initialCluster, founded.clusterToken);

const warnings: string[] = [];

/** A runtime with an in-memory disk. `answer` is the response of the other members, if any are running. */
function machine(answer?: MemberAnswerInit): Runtime {
  warnings.length = 0;
  const files = new Map<string, Uint8Array>();
  const disk = {
    readFile: async (path: string) => files.get(path),
    writeFile: async (path: string, data: Uint8Array) => void files.set(path, data),
    exists: async (path: string) => files.has(path),
  };
  const dial = () => ({
    onClose: (closed: () => void) => void (answer === undefined && closed()),
    onFrame: (take: (frame: Uint8Array) => void) => void (answer !== undefined && take(Frame.encode({ answer }))),
    send: () => {},
    close: () => {},
  });
  const timers = { after: () => ({ cancel: () => {} }) };
  const logger = { warn: (_: object, message: string) => warnings.push(message) };
  return { disk, timers, logger, network: { dial } } as unknown as Runtime;
}

describe('the identity of a founding member', () => {
  it('comes from its flags on the first start, and from its record afterwards', async () => {
    const runtime = machine();
    const first = await identify({ ...founded, partitions: 4 }, runtime);
    expect(first).toMatchObject({ memberId: memberId(cluster('a')[0]!, 't'), partitions: 4, changed: false });
    expect(await identify(founded, runtime)).toEqual(first);
  });

  it('has automatic partitioning unless a number of partitions is configured', async () => {
    expect(await identify(founded, machine())).toMatchObject({ grows: true });
    expect(await identify({ ...founded, partitions: 1 }, machine())).toMatchObject({ partitions: 1, grows: false });
  });

  it('has no more partitions than there are slots', async () => {
    expect(await identify({ ...founded, partitions: 16_384 }, machine())).toMatchObject({ partitions: 16_384 });
    await expect(identify({ ...founded, partitions: 16_385 }, machine())).rejects.toThrow('16385 is too large');
  });

  it('has as many partitions as its cluster when it starts late', async () => {
    expect(await identify(founded, machine({ clusterId: CLUSTER, partitions: 3, lineage: {} }))).toMatchObject({
      partitions: 3,
      grows: false,
      joined: false,
    });
    // The other members are starting at the same time.
    expect(await identify(founded, machine({ refused: 'this member is starting' }))).toMatchObject({ grows: true });
  });

  it('has one partition if a record from the earliest releases has no count', async () => {
    const runtime = machine();
    const { clusterId, memberId } = await identify({ ...founded, partitions: 8 }, runtime);
    const record = { format: 2, clusterId: clusterId.toString(16), memberId: memberId.toString(16) };
    await runtime.disk.writeFile('/a/member/identity.json', Buffer.from(JSON.stringify(record)));
    expect(await identify(founded, runtime)).toMatchObject({ partitions: 1 });
  });

  it('keeps the founding members, the initial configuration of every group, even if the flags change', async () => {
    const runtime = machine();
    const first = await identify(founded, runtime);
    expect(foundersOf(first).map((m) => m.peerURLs)).toEqual([['http://a:2380'], ['http://b:2380'], ['http://c:2380']]);
    const later = { ...founded, initialCluster: cluster('a', 'b', 'c', 'd'), initialClusterState: 'existing' as const };
    expect(foundersOf(await identify(later, runtime))).toEqual(foundersOf(first));
    // A record from the earliest releases does not list the founding members.
    const { clusterId, memberId } = first;
    const record = { format: 2, clusterId: clusterId.toString(16), memberId: memberId.toString(16) };
    await runtime.disk.writeFile('/a/member/identity.json', Buffer.from(JSON.stringify(record)));
    expect(foundersOf(await identify(founded, runtime))).toEqual(foundersOf(first));
    expect(foundersOf(await identify(later, runtime))).toEqual([]);
  });

  it.each(['', '{}', '{"clusterId":"x","memberId":"1"}', '{"format":2,"clusterId":"1","memberId":"1","members":[{}]}'])(
    'is not taken from a damaged record: %s',
    async (text) => {
      const runtime = machine();
      await runtime.disk.writeFile('/a/member/identity.json', Buffer.from(text));
      await expect(identify(founded, runtime)).rejects.toThrow('not a readable identity record');
    },
  );

  it.each(['this', 'an earlier'])('is not changed by any flipped bit in the record of %s release', async (release) => {
    const [runtime, file] = [machine(), '/a/member/identity.json'];
    const read = async (): Promise<Buffer> => Buffer.from((await runtime.disk.readFile(file)) ?? []);
    let first = await identify({ ...founded, partitions: 4 }, runtime);
    if (release !== 'this') {
      first = { ...first, format: 4 };
      await writeIdentity(founded, runtime, first);
    }
    expect(await identify(founded, runtime)).toEqual(first);
    const intact = await read();
    for (let bit = 0; bit < 8 * intact.length; bit++) {
      await runtime.disk.writeFile(
        file,
        intact.map((byte, at) => (at === bit >> 3 ? byte ^ (1 << (bit & 7)) : byte)),
      );
      await identify(founded, runtime).then(
        (found) => expect(found).toEqual(first),
        (error) => expect(error).toMatchObject({ name: 'CorruptionError', file }),
      );
    }
  });

  const moved = { ...founded, initialCluster: [...cluster('b', 'c'), { name: 'a', peerUrls: ['http://x:1'] }] };
  it.each<[string, NodeConfig, RegExp]>([
    [
      'members',
      { ...founded, initialCluster: cluster('a', 'b') },
      /belongs to cluster \w+, but the flags describe cluster/,
    ],
    ['token', { ...founded, clusterToken: 'u' }, /belongs to cluster \w+, but the flags describe cluster/],
    ['name', { ...founded, name: 'b' }, /belongs to member \w+, which the flags name a$/],
    ['place', moved, /belongs to cluster \w+, but the flags describe cluster/],
  ])('is unchanged, with a warning, if the flags give a different %s', async (_, flags, why) => {
    const runtime = machine();
    const first = await identify(founded, runtime);
    expect([await identify(founded, runtime), warnings]).toEqual([first, []]);
    expect(await identify(flags, runtime)).toEqual(first);
    expect(warnings).toEqual([expect.stringMatching(why)]);
  });

  it('warns that a member which was bootstrapped alone by mistake cannot join another cluster', async () => {
    const runtime = machine();
    const first = await identify({ ...founded, initialCluster: cluster('a') }, runtime);
    expect(await identify({ ...founded, initialClusterState: 'existing' }, runtime)).toEqual(first);
    expect(warnings).toEqual([
      expect.stringMatching(/which has no other member: to join .* without the data directory$/),
    ]);
    await writeIdentity(founded, runtime, { ...first, changed: true });
    await identify({ ...founded, initialClusterState: 'existing' }, runtime);
    expect(warnings).toHaveLength(1);
  });

  it('rejects a different number of partitions', async () => {
    for (const partitions of [0, 1]) {
      const runtime = machine();
      await identify({ ...founded, partitions }, runtime);
      await expect(identify({ ...founded, partitions: 2 }, runtime)).rejects.toThrow(
        `was created with --partitions ${partitions || 'auto'}, which cannot be changed`,
      );
    }
  });

  it('warns that an existing cluster cannot switch to automatic partitioning', async () => {
    const runtime = machine();
    const first = await identify({ ...founded, partitions: 1 }, runtime);
    expect(await identify(founded, runtime)).toEqual(first);
    expect(warnings).toEqual([]);
    expect(await identify({ ...founded, grows: true }, runtime)).toEqual(first);
    expect(warnings).toEqual([expect.stringMatching(/^--partitions auto has no effect: .* --partitions 1,/)]);
  });

  it('warns only of definite mismatches after the membership has changed', async () => {
    const runtime = machine();
    const first = await identify(founded, runtime);
    const grown = { ...founded, initialCluster: cluster('a', 'b', 'c', 'd') };
    expect(await identify({ ...grown, initialClusterState: 'existing' }, runtime)).toEqual(first);
    await writeIdentity(founded, runtime, { ...first, changed: true });
    for (const flags of [grown, moved]) expect(await identify(flags, runtime)).toEqual({ ...first, changed: true });
    expect(warnings).toEqual([]);
    await identify({ ...grown, name: 'b' }, runtime);
    expect(warnings).toHaveLength(1);
    await expect(identify({ ...grown, partitions: 2 }, runtime)).rejects.toThrow('which cannot be changed');
  });
});

describe('a founding member without data', () => {
  const self = memberId(cluster('a')[0]!, 't');
  const known = { clusterId: CLUSTER, partitions: 1 };

  it.each<[string, MemberAnswerInit, string]>([
    [
      'knows its data directory',
      { lineage: { directories: [{ memberId: self, directoryId: 7n }] } },
      'already been bootstrapped',
    ],
    ['has its name', { lineage: { toMemberId: self, published: true } }, 'already been bootstrapped'],
    ['runs a release before 0.1.0', {}, 'stop all members'],
    ['runs release 0.1.0', { lineage: { incarnationId: 9n } }, 'stop all members'],
    ['has removed it', { removed: true, lineage: {} }, 'permanently removed'],
  ])('does not start, and writes nothing, when a peer %s', async (_, answer, reason) => {
    const runtime = machine({ ...known, ...answer });
    await expect(identify({ ...founded, partitions: 1 }, runtime)).rejects.toThrow(reason);
    expect(await runtime.disk.exists('/a/member/identity.json')).toBe(false);
  });
});

describe('the format of a data directory', () => {
  it('is the cluster version while the incarnation ID of the cluster is recorded', async () => {
    const runtime = machine();
    const format = async (): Promise<number> =>
      JSON.parse(Buffer.from((await runtime.disk.readFile('/a/member/identity.json')) ?? []).toString()).format;
    const identity = await identify(founded, runtime);
    const lineage = {
      incarnation: 0n,
      formerIncarnation: 0n,
      legacy: false,
      clusterVersion: 0,
      directories: new Map([[1n, 2n ** 63n]]),
    };
    for (const [incarnation, clusterVersion, expected] of [
      [0n, 0, 7],
      [9n, 7, 7],
      [9n, 8, 8],
    ] as const) {
      await writeIdentity(founded, runtime, { ...identity, lineage: { ...lineage, incarnation, clusterVersion } });
      expect(await format()).toBe(expected);
      expect((await identify(founded, runtime)).lineage).toEqual({ ...lineage, incarnation, clusterVersion });
    }
  });
});
