// Tokens while members have wrong wall clocks, and after those are corrected.

import { afterEach, describe, expect, it } from 'vitest';
import { acceptsJwt, enableAuthentication, JWT_CONFIG } from '../../../jepsen-lite/sim/authentication.js';
import { peerUrlOf, SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import type { NodeConfig } from '../../../src/config.js';

const HOUR_MS = 3_600_000;
const MONTH_MS = 30 * 24 * HOUR_MS;
/** Four renewals of the authorization leases. */
const RENEWED_MS = 4_500;
const ALL = [true, true, true];

let cluster: SimCluster;

async function start(config: Partial<NodeConfig>, size = 3): Promise<void> {
  cluster = new SimCluster(1, size, config);
  cluster.world.epochMs = 1_800_000_000_000;
  await cluster.startAll();
  await enableAuthentication(cluster);
}

/** Restarts a follower with a wrong clock, and makes it the leader. */
async function leadWithWrongClock(offsetMs: number): Promise<void> {
  const { world, leader = '' } = cluster;
  const name = cluster.names.find((one) => one !== leader) as string;
  cluster.crash(name);
  cluster.machine(name).clock.wallOffsetMs = offsetMs;
  await cluster.startAll();
  await world.advance(RENEWED_MS);
  const to = cluster.node(name)?.services.memberId ?? 0n;
  await world.wait(cluster.node(leader)?.services.router.system.transferLeadership(to) as Promise<unknown>, 5_000);
  await world.advance(RENEWED_MS);
  expect(cluster.leader).toBe(name);
}

afterEach(() => {
  cluster.closeClients();
  expect(cluster.failures).toEqual([]);
});

describe('JWTs', () => {
  const areRight = (): boolean[] =>
    cluster.names.map((name) => acceptsJwt(cluster, name, 600) && !acceptsJwt(cluster, name, -600));

  it.each([2 * HOUR_MS, -3 * MONTH_MS])("are judged correctly while the leader's clock is off by %i ms", async (ms) => {
    await start(JWT_CONFIG);
    await leadWithWrongClock(ms);
    expect(areRight()).toEqual(ALL);
  });

  it.each([3 * MONTH_MS, -2 * HOUR_MS])('are judged correctly again after all clocks were off by %i ms', async (ms) => {
    await start(JWT_CONFIG);
    for (const offsetMs of [ms, 0]) {
      for (const { clock } of cluster.nodes.values()) clock.wallOffsetMs = offsetMs;
      await cluster.world.advance(RENEWED_MS);
      expect(areRight()).toEqual(ALL.map(() => offsetMs === 0));
    }
  });

  it.each([-MONTH_MS, MONTH_MS])(
    'are judged correctly after a restart that is off by %i ms, with a member down',
    async (ms) => {
      await start(JWT_CONFIG);
      await cluster.world.advance(RENEWED_MS);
      const [down = '', wrong = ''] = cluster.names.filter((name) => name !== cluster.leader);
      for (const name of [down, wrong]) cluster.crash(name);
      await cluster.world.advance(RENEWED_MS);
      cluster.machine(wrong).clock.wallOffsetMs = ms;
      void cluster.start(wrong);
      await cluster.world.until('it serves', 20_000, () => cluster.serves(wrong));
      await cluster.world.advance(RENEWED_MS);
      expect(areRight()).toEqual(cluster.names.map((name) => name !== down));
    },
  );

  it('are judged correctly while learners with wrong clocks outnumber the voters', async () => {
    await start({ ...JWT_CONFIG, learnersMax: 2 }, 1);
    const { world } = cluster;
    const operator = cluster.client('operator', { endpoints: ['n1:2379'] });
    for (const name of ['n2', 'n3']) {
      await world.wait(operator.cluster.add([peerUrlOf(name)], { learner: true }), 20_000);
      cluster.addNode(name);
      cluster.machine(name).clock.wallOffsetMs = MONTH_MS;
      void cluster.start(name);
      await world.until(`${name} is ready`, 20_000, () => cluster.isReady(name));
    }
    await world.advance(RENEWED_MS);
    expect(areRight()).toEqual(ALL);
  });

  it('are renewed by a client that finds its token expired only in a second attempt', async () => {
    await start(JWT_CONFIG);
    const { world, network, names, nodes } = cluster;
    const { kv } = cluster.client('c', { callTimeoutMs: 20_000 });
    await world.wait(kv.put('k', 'v'), 20_000);
    for (const { clock } of nodes.values()) clock.wallOffsetMs = HOUR_MS;
    await world.advance(RENEWED_MS);
    // The first attempt is lost with its connection.
    for (const name of names) network.cut('c', name);
    world.after(100, () => {
      for (const name of names) network.reset('c', name);
      network.healAll();
    });
    expect(String((await world.wait(kv.get('k'), 30_000))?.value)).toBe('v');
  });
});

it.each([MONTH_MS, -MONTH_MS])('a simple token outlasts a leader and all clocks that are off by %i ms', async (ms) => {
  await start({});
  const { username, password } = cluster.credentials ?? { username: '', password: '' };
  const authOf = (name: string) => cluster.node(name)?.services.auth;
  const token = await cluster.world.wait(authOf('n1')?.authenticate(username, password) as Promise<string>, 5_000);
  await leadWithWrongClock(ms);
  for (const { clock } of cluster.nodes.values()) clock.wallOffsetMs = ms;
  await cluster.world.advance(RENEWED_MS);
  const users = cluster.names.map(
    (name) => authOf(name)?.identify({ metadata: new Map([['token', token]]) }).user.name,
  );
  expect(users).toEqual(['root', 'root', 'root']);
});

it('a client logs in again after all members have restarted with clocks that precede its simple token', async () => {
  await start({});
  const { username, password } = cluster.credentials ?? { username: '', password: '' };
  const auth = () => cluster.node('n1')?.services.auth;
  const token = await cluster.world.wait(auth()?.authenticate(username, password) as Promise<string>, 5_000);
  const { kv } = cluster.client('c');
  await cluster.world.wait(kv.put('key', 'value'), 5_000);
  for (const name of cluster.names) {
    cluster.crash(name);
    cluster.machine(name).clock.wallOffsetMs = -MONTH_MS;
  }
  await cluster.startAll();
  await cluster.world.advance(RENEWED_MS);
  expect(() => auth()?.identify({ metadata: new Map([['token', token]]) })).toThrow('invalid auth token');
  expect(await cluster.world.wait(kv.getText('key'), 5_000)).toBe('value');
});
