import { expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';

it('every member logs a peer that it cannot reach once a minute, and logs its return', async () => {
  let lines: string[] = [];
  const cluster = new SimCluster(
    1,
    3,
    {},
    {
      log(node, level, message, { address = '', reason = '' }) {
        if (/connect to a peer|not connected|established TCP streaming connection with remote peer/.test(message))
          lines.push(`${node} ${level} ${message} ${address} ${reason}`.trim());
      },
    },
  );
  const during = async (ms: number): Promise<string[]> => {
    await cluster.world.advance(ms);
    const taken = lines.sort();
    lines = [];
    return taken;
  };
  await cluster.startAll();
  const connected = cluster.names.map((name) => `${name} info established TCP streaming connection with remote peer`);
  expect(await during(5_000)).toEqual([...connected, ...connected].sort());

  // The member with the smaller ID sends the first Hello, so the middle member has peers in both roles.
  const idOf = (name: string): bigint => cluster.node(name)?.services.memberId ?? 0n;
  const [smaller, victim = '', larger] = [...cluster.names].sort((a, b) => (idOf(a) < idOf(b) ? -1 : 1));
  cluster.crash(victim);
  const warnings = await during(30_000);
  const refused = (name?: string) =>
    expect.stringMatching(`^${name} warn cannot connect to a peer ${victim}:2380 .*refused`);
  expect(warnings).toEqual([smaller, larger].sort().map(refused));
  expect(await during(40_000)).toEqual(warnings);

  await cluster.startAll();
  expect(await during(5_000)).toEqual(
    [smaller, larger, victim, victim]
      .map((name) => `${name} info established TCP streaming connection with remote peer`)
      .sort(),
  );
});
