import { describe, expect, it } from 'vitest';
import { SimNetwork } from '../../../jepsen-lite/runtime/sim-network.js';
import { SimNode } from '../../../jepsen-lite/runtime/sim-node.js';
import { SimWorld } from '../../../jepsen-lite/runtime/sim-world.js';
import { Stranger, TACTICS } from '../../../jepsen-lite/sim/stranger.js';
import { Frame, type FrameInit, type PeerCall } from '../../../proto/gen/peer.js';
import { seeds } from '../../../test/support/seeds.js';
import { crc32 } from '../../checksum.js';
import { PeerMethod } from '../group-handle.js';
import { type Login, NO_LOGIN } from './gate.js';
import type { Peer } from './peer.js';
import { Transport } from './transport.js';

const TICK_MS = 25;
const NOISE = Buffer.from(Array.from({ length: 1_100_000 }, (_, i) => (i * 31) % 251));
const MEMBERS = [1n, 2n].map((memberId) => ({ memberId, peerUrls: [`http://n${memberId}:2380`] }));

const loginWith = (...keys: string[]): Login => ({ ...NO_LOGIN, needsProof: true, keys: () => keys });

/** One process. It records the requests that it sends and receives by flow, and responds to each at once. */
class Side {
  readonly name: string;
  readonly machine: SimNode;
  readonly transport: Transport;
  readonly peer: Peer;
  readonly sent: Record<string, number[]> = {};
  readonly received: Record<string, number[]> = {};
  readonly #world: SimWorld;
  downs = 0;
  #requests = 0;

  constructor(self: bigint, network: SimNetwork, login: Login) {
    this.name = `n${self}`;
    this.#world = network.world;
    this.machine = new SimNode(this.name, network.world, network);
    const runtime = this.machine.runtime();
    this.transport = new Transport(
      { self, clusterId: 7n, partitions: 1, runtime, silentTicksMax: 40 },
      {
        raft: () => {},
        call: (_, call) => {
          record(this.received, call);
          this.peer.replier(call.id, call.group, call.method)(undefined);
        },
        beatFor: () => ({}),
        wantsFlush: () => runtime.timers.defer(() => this.peer.flush()),
        up: () => {},
        down: () => this.downs++,
        query: () => ({ clusterId: 7n, partitions: 1, members: MEMBERS }),
        removed: () => {},
      },
    );
    this.transport.guardBy(login);
    runtime.timers.every(TICK_MS, () => this.transport.tick(TICK_MS));
    void this.transport.listen([`${this.name}:2380`]);
    this.transport.add({ id: 3n - self, addresses: [`n${3n - self}:2380`] });
    this.peer = this.transport.peers.get(3n - self) as Peer;
  }

  call(method: PeerMethod, bytes: number, group = 1): Promise<{ readonly isOk: boolean; readonly ms: number }> {
    const at = this.#requests++;
    const body = NOISE.subarray(at, at + bytes);
    const beganMs = this.#world.nowMs;
    record(this.sent, { group, method, body });
    return new Promise((resolve) =>
      this.peer.call(group, method, 1, body, (error) => resolve({ isOk: !error, ms: this.#world.nowMs - beganMs })),
    );
  }
}

function record(flows: Side['sent'], { group, method, body }: Pick<PeerCall, 'group' | 'method' | 'body'>): void {
  const flow = `${group} ${method}`;
  flows[flow] = [...(flows[flow] ?? []), crc32(body)];
}

async function connected(
  seed: number,
  prepare: (network: SimNetwork) => void = () => {},
  logins = [NO_LOGIN, NO_LOGIN],
) {
  const world = new SimWorld(seed);
  const network = new SimNetwork(world);
  prepare(network);
  const [first, second] = logins.map((login, i) => new Side(BigInt(i + 1), network, login)) as [Side, Side];
  await world.advance(6_000);
  expect([first.peer.up, second.peer.up]).toEqual([true, true]);
  const [a, b] = seed % 2 === 0 ? [first, second] : [second, first];
  return { world, network, a, b, random: world.randomOf('test') };
}

function shape(network: SimNetwork, bytesPerSecond: number, latencyMs: number, lossShare = 0): void {
  network.shape('n1', 'n2', { bytesPerSecond, latencyMs, lossShare, bufferBytes: 8e6 });
  network.shape('n2', 'n1', { bytesPerSecond, latencyMs, lossShare, bufferBytes: 8e6 });
}

/** The member `name` reacts to a challenge like release 0.6.0, which takes it for a frame without a Hello. */
function hideChallenges(network: SimNetwork, name: string): void {
  network.mangle = (_from, to, bytes) =>
    to === name && Frame.decode(bytes).challenge !== undefined ? [{ frame: Frame.encode({}), lateMs: 0 }] : undefined;
}

describe.each<[string, Login[], (network: SimNetwork) => void]>([
  [
    'a shared key, if only n1 can dial',
    [loginWith('k'), loginWith('old', 'k')],
    (n) => n.blockDials('n2', 'n1', 'refused'),
  ],
  ['a shared key, if only n2 can dial', [loginWith('k'), loginWith('k')], (n) => n.blockDials('n1', 'n2', 'refused')],
  ['different keys', [loginWith('a'), loginWith('b')], () => {}],
  ['no keys', [loginWith(), loginWith()], () => {}],
  ['release 0.6.0 as n1', [NO_LOGIN, loginWith('k')], (network) => hideChallenges(network, 'n1')],
  ['release 0.6.0 as n2', [loginWith('k'), NO_LOGIN], (network) => hideChallenges(network, 'n2')],
])('a stream with a login and %s', (_, logins, prepare) => {
  it('continues at once after each reset, and admits no stranger', async () => {
    for (const seed of seeds(4)) {
      const { world, network, a, b, random } = await connected(seed, prepare, logins);
      const stranger = await world.wait(Stranger.of(new SimNode('stranger', world, network).runtime(), 'n1'), 100);
      const guarded = ['n1', 'n2'].filter((_, i) => logins[i]?.needsProof);
      const admissions: Promise<boolean>[] = [];
      // A relay visits the other member too, which release 0.6.0 allows.
      const tactics = TACTICS.filter((tactic) => guarded.length === 2 || tactic !== 'relays');
      for (const tactic of [...tactics, ...tactics]) {
        for (const at of guarded) admissions.push(stranger.isAdmitted({ at, as: at === 'n1' ? 'n2' : 'n1', tactic }));
        await world.advance(random.float() * 3);
        network.reset('n1', 'n2');
        const { isOk, ms } = await world.wait(a.call(PeerMethod.propose, 100), 2_000);
        expect({ seed, isOk, isPrompt: ms < 20 }).toEqual({ seed, isOk: true, isPrompt: true });
        await world.advance(50 + random.below(1_500));
      }
      expect(await world.wait(Promise.all(admissions), 5_000), `seed ${seed}`).not.toContain(true);
      expect([b.received, a.downs, b.downs], `seed ${seed}`).toEqual([a.sent, 0, 0]);
    }
  });
});

describe('a stream', () => {
  it('delivers every request once and in order, through resets, stalls and one-sided dialing', async () => {
    for (const seed of seeds(40)) {
      const { world, network, a, b, random } = await connected(seed, (network) => {
        shape(network, seed % 7 < 3 ? 1e6 : 1e8, seed % 4 < 2 ? 1 : 20);
        if (seed % 5 === 1) network.blockDials('n1', 'n2', seed % 3 === 0 ? 'dropped' : 'refused');
        if (seed % 5 === 2) network.blockDials('n2', 'n1', seed % 3 === 0 ? 'dropped' : 'refused');
      });
      const calls: ReturnType<Side['call']>[] = [];
      for (let step = 0; step < 150; step++) {
        const dice = random.below(100);
        const method = dice % 3 === 0 ? PeerMethod.snapshotChunk : PeerMethod.propose;
        calls.push((dice % 2 === 0 ? a : b).call(method, Math.ceil(200_000 ** random.float()), random.below(3)));
        if (dice < 10) network.reset('n1', 'n2');
        else if (dice === 10) network.blackhole('n1', 'n2');
        else if (dice === 11) network.stall('n1', 'n2', random.below(2_500));
        await world.advance(random.float() ** 6 * 400);
      }
      const results = await world.wait(Promise.all(calls), 20_000);
      expect({ seed, failed: results.filter(({ isOk }) => !isOk) }).toEqual({ seed, failed: [] });
      expect([a.received, b.received], `seed ${seed}`).toEqual([b.sent, a.sent]);
      await world.advance(4_000);
      const { reconnects } = a.peer;
      await world.advance(12_000);
      expect([a.peer.up, b.peer.up, a.peer.reconnects, a.peer.queuedBytes]).toEqual([true, true, reconnects, 0]);
    }
  });

  it.each([
    [200e3, 1],
    [4e6, 1],
    [4e6, 50],
    [10e6, 100],
  ])('fills a link of %i B/s and %i ms, while control messages and other groups pass', async (rate, latencyMs) => {
    const { world, a } = await connected(1, (network) => shape(network, rate, latencyMs));
    const large = Array.from({ length: (5 * rate) / 1e6 }, () => a.call(PeerMethod.propose, 1e6));
    const boundMs = 4 * latencyMs + Math.min(4 * latencyMs, 250) + 150 + 65_536e3 / rate;
    for (const endMs = world.nowMs + 5_000; world.nowMs < endMs; await world.advance(20)) {
      const small = [a.call(PeerMethod.leaseKeepAlive, 16), a.call(PeerMethod.propose, 100, 2)] as const;
      const [control, other] = await world.wait(Promise.all(small), 10_000);
      expect(control.ms).toBeLessThan(boundMs);
      expect(other.ms).toBeLessThan(2 * boundMs);
    }
    const last = (await world.wait(Promise.all(large), 20_000)).at(-1);
    expect(last?.ms).toBeLessThan(5_200 + 16 * latencyMs);
    expect(a.peer.reconnects).toBe(0);
  });

  it.each(['propose', 'submit', 'submitMany', 'txnExecute'] as const)(
    'lets other requests, but no write, pass a large %s',
    async (name) => {
      const { world, a } = await connected(1, (network) => shape(network, 1e6, 1));
      void a.call(PeerMethod[name], 1e6);
      const write = a.call(PeerMethod.propose, 100);
      for (const method of [PeerMethod.txnPrepare, PeerMethod.txnOutcome, PeerMethod.readRange])
        expect((await world.wait(a.call(method, 100), 5_000)).ms).toBeLessThan(400);
      expect((await world.wait(write, 5_000)).ms).toBeGreaterThan(1_000);
    },
  );

  it('does not take the data that a retransmission releases for a faster link', async () => {
    const slowestMs: number[] = [];
    for (const seed of seeds(12)) {
      const { world, a } = await connected(seed, (network) => shape(network, 1e6, 50, 0.005));
      const large = Array.from({ length: 5 }, () => a.call(PeerMethod.propose, 1e6));
      const control: ReturnType<Side['call']>[] = [];
      for (; control.length < 50; await world.advance(100)) control.push(a.call(PeerMethod.leaseKeepAlive, 16));
      slowestMs.push(Math.max(...(await world.wait(Promise.all(control), 10_000)).map(({ ms }) => ms)));
      expect((await world.wait(Promise.all(large), 10_000)).at(-1)?.ms).toBeLessThan(6_000);
    }
    // The window's 500 ms, and a retransmission in each direction.
    expect(Math.max(...slowestMs)).toBeLessThan(1_100);
  });

  it.each([50, 150])('recovers its throughput after the latency has risen to %i ms', async (latencyMs) => {
    const { world, network, a } = await connected(1, (network) => shape(network, 4e6, 1));
    const large = Array.from({ length: 40 }, () => a.call(PeerMethod.propose, 1e6));
    await world.advance(1_000);
    shape(network, 4e6, latencyMs);
    expect((await world.wait(Promise.all(large), 200_000)).at(-1)?.ms).toBeLessThan(14_000);
  });
});

describe.each(seeds(2))('a peer (seed %i)', (seed) => {
  it.each([
    ['reset', false],
    ['reset', true],
    ['blackhole', false],
    ['blackhole', true],
  ] as const)('stays up through a %s (only it can dial: %s)', async (fault, isOneSided) => {
    const [from, to] = seed % 2 === 0 ? ['n1', 'n2'] : ['n2', 'n1'];
    const { world, network, a, b } = await connected(seed, (n) => isOneSided && n.blockDials(from, to, 'refused'));
    network[fault]('n1', 'n2');
    const { isOk, ms } = await world.wait(a.call(PeerMethod.readIndex, 8), 2_000);
    expect([isOk, a.downs, b.downs, a.peer.dialError !== undefined]).toEqual([true, 0, 0, isOneSided]);
    expect(ms).toBeLessThan(fault === 'reset' ? 10 : 600);
  });

  it('is taken for dead at most once if a firewall appears and resets follow each other quickly', async () => {
    const { world, network, a, b } = await connected(seed, (network) => shape(network, 1e6, 5));
    network.blockDials(a.name, b.name, 'refused');
    for (let i = 0; i < 20; i++) {
      network.reset('n1', 'n2');
      await world.advance(300);
    }
    expect(a.downs).toBeLessThanOrEqual(1);
    expect([a.peer.up, a.peer.dialError]).toEqual([true, 'connection refused']);
  });

  it('is down as soon as its process is gone', async () => {
    const { world, a, b } = await connected(seed);
    b.machine.crash();
    expect(await world.wait(a.call(PeerMethod.submit, 8), 5)).toMatchObject({ isOk: false });
    expect([a.peer.up, a.downs]).toEqual([false, 1]);
  });

  it('is down as soon as it stops, although its address then drops connections', async () => {
    const { world, network, a, b } = await connected(seed);
    network.blockDials(a.name, b.name, 'dropped');
    await b.transport.close();
    await world.advance(5);
    expect([a.peer.up, a.downs]).toEqual([false, 1]);
  });

  it('fails repeatable requests first when it is silent, and snapshots last', async () => {
    const { world, network, a } = await connected(seed);
    network.cut('n1', 'n2');
    const calls = [PeerMethod.readIndex, PeerMethod.submit, PeerMethod.snapshotChunk].map((m) => a.call(m, 8));
    await world.advance(9_000);
    expect([a.peer.up, a.downs]).toEqual([false, 0]);
    const results = await world.wait(Promise.all(calls), 2_000);
    expect(results.map(({ ms }) => Math.round(ms / 1_000))).toEqual([1, 4, 10]);
    network.healAll();
    await world.advance(3_000);
    expect([a.peer.up, a.downs]).toEqual([true, 1]);
  });

  it('is down while it can send but not receive', async () => {
    const { world, network, a, b } = await connected(seed);
    network.cutOneWay(a.name, b.name);
    await world.advance(2_500);
    expect([a.peer.up, b.peer.up]).toEqual([false, false]);
    network.healAll();
    await world.advance(10);
    expect([a.peer.up, b.peer.up]).toEqual([true, true]);
  });
});

describe.each(seeds(2))('a stream (seed %i)', (seed) => {
  it.each([300, 450])('keeps its connection on a path with a latency of %i ms', async (latencyMs) => {
    const { world, network, a } = await connected(seed);
    shape(network, 1e6, latencyMs);
    network.reset('n1', 'n2');
    await world.advance(10_000);
    const { reconnects } = a.peer;
    await world.advance(30_000);
    expect([a.peer.up, a.peer.reconnects]).toEqual([true, reconnects]);
  });

  it.each(['blackhole', 'reset'] as const)('ends if one frame causes a %s of every connection', async (fault) => {
    const { world, network, a } = await connected(seed, (network) => shape(network, 1e6, 1));
    let faultMs = 0;
    network.mangle = (from, to, bytes) => {
      // The frames that arrive together with the large one are lost too.
      if (bytes.length <= 1_400 && world.nowMs > faultMs) return undefined;
      faultMs = world.nowMs;
      network[fault](from, to);
      return [];
    };
    const large = a.call(PeerMethod.propose, 5_000);
    expect(await world.wait(large, 11_000)).toMatchObject({ isOk: false });
    await world.advance(3_000);
    expect(await world.wait(a.call(PeerMethod.readIndex, 8), 100)).toMatchObject({ isOk: true });
  });

  it.each<[string, (frame: Frame) => FrameInit[]]>([
    ['a frame is missing', () => []],
    ['a frame is repeated', (frame) => [frame, frame]],
    [
      'a frame that was never sent is acknowledged',
      (frame) => [{ ...frame, acknowledged: frame.acknowledged + 1_000 }],
    ],
  ])('ends, and a new one begins, if %s', async (_, falsify) => {
    const { world, network, a, b } = await connected(seed);
    network.mangle = (_from, _to, bytes) => {
      const frame = Frame.decode(bytes);
      if (frame.calls.length === 0) return undefined;
      network.mangle = undefined;
      return falsify(frame).map((each) => ({ frame: Frame.encode(each), lateMs: 0 }));
    };
    expect(await world.wait(a.call(PeerMethod.propose, 8), 1_000)).toMatchObject({ isOk: false });
    expect(Object.values(b.received).flat().length).toBeLessThanOrEqual(1);
    await world.advance(3_000);
    expect(await world.wait(a.call(PeerMethod.readIndex, 8), 100)).toMatchObject({ isOk: true });
  });

  it('recovers from a Hello with numbers that it has not requested', async () => {
    const { world, network, a, b } = await connected(seed);
    network.mangle = (from, _to, bytes) => {
      const { hello } = Frame.decode(bytes);
      if (from !== 'n2' || hello === undefined) return undefined;
      const resumption = { ...hello.resumption, stream: 2 ** 40 };
      return [{ frame: Frame.encode({ hello: { ...hello, resumption } }), lateMs: 0 }];
    };
    network.reset('n1', 'n2');
    await world.advance(100);
    network.mangle = undefined;
    network.reset('n1', 'n2');
    await world.advance(15_000);
    expect(await world.wait(a.call(PeerMethod.readIndex, 8), 100)).toMatchObject({ isOk: true });
    expect(b.received).toEqual(a.sent);
  });
});
