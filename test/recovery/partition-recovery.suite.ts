// `kvctl partition recover` against real processes, with authentication enabled.

import { expect, it } from 'vitest';
import { PartitionsService } from '../../proto/gen/hexkeep.js';
import { type Outcome, run } from '../kvctl/run.js';
import { Cluster } from '../support/harness/cluster.js';
import { until } from '../support/harness/wait.js';

const WAIT_MS = 90_000;
const eventually = <T>(what: string, probe: () => Promise<T | undefined>): Promise<T> =>
  until(what, probe, WAIT_MS, 500);
const KEYS = ['a', 'b', 'c', 'd', 'e', 'f'];

it('recovers partitions after two of five members are lost, and refuses these members afterwards', async () => {
  const flags = ['--partitions=3', '--replication-factor=3'];
  await using cluster = await Cluster.start({ kind: 'hexkeep', size: 5, flags });
  const ring = await eventually('every partition has three voters', async () => {
    const now = await cluster.caller(cluster.members[0]!).unary(PartitionsService.ring, {}, 5_000);
    const isPlaced = now.partitions.every((p) => p.voters.length === 3 && p.voters.join() === p.target.join());
    return isPlaced ? now : undefined;
  });
  const lostIds = ring.partitions[0]?.voters.slice(0, 2) ?? [];
  const names = ring.members.filter(({ memberId }) => lostIds.includes(memberId)).map(({ name }) => name);
  const lost = cluster.members.filter(({ name }) => names.includes(name));
  const endpoints = cluster.members.filter((member) => !lost.includes(member)).map(({ endpoint }) => endpoint);
  const kvctl = (line: string): Promise<Outcome> =>
    run('kvctl', [`--endpoints=${endpoints.join(',')}`, '--command-timeout=20s', ...line.split(' ')]);
  const succeed = async (line: string): Promise<string> => {
    const { code, stdout, stderr } = await kvctl(line);
    expect(code, `${line}: ${stderr}`).toBe(0);
    return stdout;
  };
  for (const key of KEYS) await succeed(`put ${key} 1`);
  for (const line of ['user add root:secret', 'user grant-role root root', 'user add app:secret', 'auth enable'])
    await succeed(line);
  const recover = `partition recover --lost=${names.join(',')}`;
  const root = '--user=root:secret';
  expect((await kvctl(`${root} ${recover}`)).stderr).toContain('is reachable');

  for (const member of lost) await member.kill();
  const preview = await eventually('the preview', async () => {
    const { code, stdout } = await kvctl(`${root} ${recover}`);
    return code === 0 ? stdout : undefined;
  });
  expect(preview).toMatch(/writes after revision \d+ may be missing/);
  const { plan } = JSON.parse(await succeed(`${root} ${recover} -w json`)).recovery[0];
  expect(preview).toContain(`--confirm=${plan}`);
  expect((await kvctl(`--user=app:secret ${recover} --confirm=${plan}`)).stderr).toContain('permission denied');
  const recovered = await succeed(`${root} ${recover} --confirm=${plan}`);
  expect(recovered).toContain('Recovered without');
  expect(await succeed(`${root} ${recover} --confirm=${plan}`)).toBe(recovered);

  expect(await succeed(`${root} get a z`)).toBe(KEYS.map((key) => `${key}\n1\n`).join(''));
  for (const key of KEYS) await succeed(`${root} put ${key} 2`);
  await eventually('every partition has three voters again', async () => {
    const { partitions } = JSON.parse(await succeed(`${root} partition ring -w json`));
    return partitions.every((p: { voters: unknown[] }) => p.voters.length === 3) ? true : undefined;
  });
  for (const member of lost) member.start();
  for (const member of lost) {
    await member.exited;
    expect(member.log).toContain('removed from the cluster');
  }
});
