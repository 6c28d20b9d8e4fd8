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
        if (/connect to a peer|not connected|connected to a peer/.test(message))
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
  expect(await during(5_000)).toEqual([]);

  // The member with the smaller ID dials, so one of the others dials the middle member and one waits for it.
  const idOf = (name: string): bigint => cluster.node(name)?.services.memberId ?? 0n;
  const [dials, victim = '', waits] = [...cluster.names].sort((a, b) => (idOf(a) < idOf(b) ? -1 : 1));
  cluster.crash(victim);
  const warnings = await during(30_000);
  expect(warnings).toHaveLength(2);
  expect(warnings).toContainEqual(
    expect.stringMatching(`^${dials} warn cannot connect to a peer ${victim}:2380 .*refused`),
  );
  expect(warnings).toContainEqual(expect.stringMatching(`^${waits} warn a peer has not connected ${victim}:2380 `));
  expect(await during(40_000)).toEqual(warnings);

  await cluster.startAll();
  expect(await during(5_000)).toEqual([dials, waits].map((name) => `${name} info connected to a peer`).sort());
});
