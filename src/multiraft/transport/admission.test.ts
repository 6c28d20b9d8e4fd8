import { describe, expect, it, vi } from 'vitest';
import { SimNetwork } from '../../../jepsen-lite/runtime/sim-network.js';
import { SimNode } from '../../../jepsen-lite/runtime/sim-node.js';
import { SimWorld } from '../../../jepsen-lite/runtime/sim-world.js';
import { OLDEST_CLUSTER_VERSION } from '../../features.js';
import { message } from '../../raft/message.js';
import { MessageType, type NodeId } from '../../raft/raft-types.js';
import { Admission } from './admission.js';
import { LEGACY_DIRECTORY, type Lineage, versionWith } from './lineage.js';
import { queryStanding } from './member-query.js';
import { Transport } from './transport.js';

const CLUSTER = 7n;

/** The data that a member has on disk. In `directories`, 'self' stands for the member and 'peer' for the other one. */
interface Data {
  readonly incarnation?: bigint;
  readonly legacy?: boolean;
  readonly directories?: Readonly<Record<string, bigint>>;
  readonly isDowngraded?: boolean;
  readonly blank?: boolean;
  /** Whether the member table has the published name of the peer. */
  readonly knowsPeerName?: boolean;
  /** The version that it reports, if not that of its lineage. */
  readonly clusterVersion?: number;
}

class TestMember {
  readonly transport: Transport;
  readonly admission: Admission;
  readonly logError = vi.fn();
  received = 0;
  stopped: string | undefined;
  /** Saving the bootstrap and data directory IDs waits for this promise. */
  disk: Promise<void> = Promise.resolve();
  readonly #peer: NodeId;

  constructor(self: NodeId, data: Data, world: SimWorld, network: SimNetwork) {
    const peer = 3n - self;
    this.#peer = peer;
    const runtime = new SimNode(`n${self}`, world, network).runtime();
    const addresses = [`n${peer}:2380`];
    this.transport = new Transport(
      { self, clusterId: CLUSTER, partitions: 1, runtime, silentTicksMax: 40 },
      {
        raft: () => void this.received++,
        call: () => {},
        beatFor: () => ({}),
        wantsFlush: () => runtime.timers.defer(() => this.transport.peers.get(peer)?.flush()),
        up: () => this.send(),
        down: () => {},
        query: () => ({ clusterId: CLUSTER }),
        removed: () => {},
      },
    );
    this.admission = new Admission({
      self,
      dataDir: '/data',
      recorded: recordOf(self, data),
      replicas: {
        isBlank: () => data.blank === true,
        isCandidate: () => false,
        isAlone: () => false,
        hasProtectedData: () => false,
        hasPublished: () => data.knowsPeerName === true,
      },
      runtime: { ...runtime, logger: { ...runtime.logger, error: this.logError } },
      ask: () => queryStanding(runtime, addresses, { clusterId: CLUSTER, memberId: self }),
      save: () => this.disk,
      markRefused: async () => {},
      fail: (error) => {
        this.stopped = String(error);
      },
    });
    this.transport.admitBy(this.admission);
    void this.transport.listen([`n${self}:2380`]);
    this.transport.add({ id: peer, addresses });
  }

  send(): void {
    this.transport.peers.get(this.#peer)?.sendRaft(1, message(MessageType.heartbeat, this.#peer, 1, {}), 0);
  }
}

function recordOf(self: NodeId, data: Data): Lineage | undefined {
  if (data.directories === undefined) return undefined;
  const idOf = (name: string): NodeId => ({ self, peer: 3n - self })[name] ?? BigInt(name);
  const directories = new Map(Object.entries(data.directories).map(([name, id]) => [idOf(name), id]));
  const { incarnation = 0n, legacy = false, clusterVersion = versionWith(incarnation, OLDEST_CLUSTER_VERSION) } = data;
  const lineage = { incarnation, clusterVersion, formerIncarnation: 0n, legacy, directories };
  if (data.isDowngraded !== true) return lineage;
  return { ...lineage, incarnation: 0n, clusterVersion: 0, formerIncarnation: lineage.incarnation, legacy: true };
}

/** Member 1 dials. */
function pair(a: Data, b: Data, idOfA: NodeId = 1n) {
  const world = new SimWorld(1);
  const network = new SimNetwork(world);
  return { world, a: new TestMember(idOfA, a, world, network), b: new TestMember(3n - idOfA, b, world, network) };
}

const EMPTY: Data = { blank: true };
const FROM_EARLIER_RELEASE: Data = {};
const FOUNDED: Data = { incarnation: 9n, directories: { self: 20n, 3: 30n } };
const UPGRADED: Data = { incarnation: 9n, legacy: true, directories: { self: LEGACY_DIRECTORY } };

describe.each([1n, 2n])('member %i and its peer', (id) => {
  it.each<[string, Data, Data]>([
    ['two empty founders', EMPTY, EMPTY],
    ['a late founder', EMPTY, FOUNDED],
    ['a late founder of an upgraded cluster', EMPTY, UPGRADED],
    ['a late founder that met an emptied member', { blank: true, directories: { self: 10n, 3: 31n } }, FOUNDED],
    ['a member that crashed before it learned the incarnation', { directories: { self: 10n, 3: 30n } }, FOUNDED],
    ['a member that was down during the upgrade', FROM_EARLIER_RELEASE, { ...UPGRADED, knowsPeerName: true }],
    ['two members whose cluster is about to get its first version', FROM_EARLIER_RELEASE, FROM_EARLIER_RELEASE],
    [
      'a member whose record an earlier release dropped',
      FROM_EARLIER_RELEASE,
      { ...UPGRADED, directories: { self: 20n, peer: 10n } },
    ],
    [
      'a member whose downgrade was abandoned',
      { incarnation: 9n, directories: { self: 10n }, isDowngraded: true },
      FOUNDED,
    ],
  ])('exchange messages: %s', async (_, ofA, ofB) => {
    const { world, a, b } = pair(ofA, ofB, id);
    await world.advance(2_000);
    expect([a.received > 0, b.received > 0, a.stopped, b.stopped]).toEqual([true, true, undefined, undefined]);
    expect(a.admission.lineage.incarnation).toBe(ofB.incarnation ?? 0n);
  });

  it.each<[string, Data, Data]>([
    ['another incarnation', { incarnation: 8n, directories: { self: 10n } }, FOUNDED],
    ['entries of a bootstrap with another third member', { directories: { self: 10n, 3: 31n } }, FOUNDED],
    ['two bootstraps that have not committed', { directories: { self: 10n, 3: 31n } }, { ...FOUNDED, incarnation: 0n }],
    ['data of an earlier release beside a new cluster', FROM_EARLIER_RELEASE, FOUNDED],
    ['data of an earlier release beside a bootstrap', FROM_EARLIER_RELEASE, { ...FOUNDED, incarnation: 0n }],
    [
      'downgraded data of another incarnation',
      { incarnation: 8n, directories: { self: 10n }, isDowngraded: true },
      FOUNDED,
    ],
    [
      'a second directory in the same incarnation',
      { incarnation: 9n, directories: { self: 10n } },
      { ...FOUNDED, directories: { self: 20n, peer: 11n } },
    ],
  ])('exchange nothing, and neither stops: %s', async (_, ofA, ofB) => {
    const { world, a, b } = pair(ofA, ofB, id);
    const lineages = [a.admission.lineage, b.admission.lineage];
    await world.advance(2_000);
    expect([a.received, b.received, a.stopped, b.stopped]).toEqual([0, 0, undefined, undefined]);
    expect([a.admission.lineage, b.admission.lineage]).toEqual(lineages);
    expect(a.logError.mock.calls.length + b.logError.mock.calls.length).toBeGreaterThan(0);
  });

  it.each<[string, Data]>([
    ['knows its directory', { ...FOUNDED, directories: { self: 20n, peer: 10n } }],
    ['knows its directory, but no incarnation yet', { directories: { self: 20n, peer: 10n } }],
    ['was just upgraded and knows its name', { knowsPeerName: true }],
  ])('exchange nothing, and the emptied one stops, when the other %s', async (_, ofB) => {
    const { world, a, b } = pair(EMPTY, ofB, id);
    await world.advance(2_000);
    expect([a.received, b.received, b.stopped]).toEqual([0, 0, undefined]);
    expect(a.stopped).toContain('has already been bootstrapped');
    expect(b.logError).not.toHaveBeenCalled();
  });

  it.each([
    ['an empty founder', EMPTY],
    ['a founder that crashed before it learned the incarnation', { directories: { self: 10n, 3: 30n } }],
  ])('exchange nothing, and %s stops, if the other runs at an old version', async (_, ofA) => {
    const { world, a, b } = pair(ofA, { ...FOUNDED, clusterVersion: OLDEST_CLUSTER_VERSION - 1 }, id);
    await world.advance(2_000);
    expect([a.received, b.received, a.admission.lineage.incarnation, b.admission.lineage.clusterVersion]).toEqual([
      0,
      0,
      0n,
      OLDEST_CLUSTER_VERSION - 1,
    ]);
    expect(a.stopped).toContain('this release needs cluster version');
  });

  it('stop, and record the true version, if they apply one that is too old', async () => {
    const { world, a } = pair(EMPTY, EMPTY, id);
    a.admission.applied(9n, OLDEST_CLUSTER_VERSION - 1);
    await world.advance(1);
    expect(a.admission.lineage.clusterVersion).toBe(OLDEST_CLUSTER_VERSION - 1);
    expect(a.stopped).toContain('this release needs cluster version');
  });

  it('process no message before the data directory ID of the other is on disk', async () => {
    const { world, a } = pair(EMPTY, FOUNDED, id);
    let written = (): void => {};
    a.disk = new Promise((resolve) => {
      written = resolve;
    });
    await world.advance(1_000);
    expect(a.received).toBe(0);
    written();
    await world.advance(1);
    expect(a.received).toBe(1);
  });

  it('close an open stream when they learn that they come from different cluster bootstraps', async () => {
    const { world, a, b } = pair(FROM_EARLIER_RELEASE, FROM_EARLIER_RELEASE, id);
    await world.advance(1_000);
    a.admission.applied(8n, OLDEST_CLUSTER_VERSION);
    b.admission.applied(9n, OLDEST_CLUSTER_VERSION);
    a.send();
    b.send();
    await world.advance(2_000);
    expect([a.received, b.received]).toEqual([1, 1]);
    expect(a.transport.peers.get(3n - id)?.up).toBe(false);
  });
});
