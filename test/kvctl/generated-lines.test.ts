// Runs generated command lines with etcdctl and kvctl, each against its own etcd.
// Needs: etcd, etcdctl

import { afterAll, beforeAll, expect, test } from 'vitest';
import { seeded } from '../../jepsen-lite/raft/cluster.js';
import { Cluster } from '../support/harness/cluster.js';
import { requireProgram } from '../support/harness/programs.js';
import { type Refusing, refusing } from '../support/harness/refusing.js';
import { seeds } from '../support/seeds.js';
import { generateLine } from './generated-lines.js';
import { OUTPUT_ENV, shown } from './reference.js';
import { type Outcome, ResidentKvctl, requireKvctl, run } from './run.js';

let clusters: Cluster[] = [];
let resident: ResidentKvctl;
let closedPort: Refusing;

beforeAll(async () => {
  requireKvctl();
  requireProgram('etcd');
  requireProgram('etcdctl');
  resident = new ResidentKvctl();
  closedPort = await refusing();
  const start = (): Promise<Cluster> => Cluster.start({ kind: 'etcd', size: 1, flags: ['--unsafe-no-fsync'] });
  clusters = await Promise.all([start(), start()]);
}, 40_000);

afterAll(async () => {
  resident.close();
  closedPort.close();
  await Promise.all(clusters.map((cluster) => cluster.close()));
});

const isHelp = ({ stdout, stderr }: Outcome): boolean => /^NAME:$/m.test(stdout + stderr);

test.each(seeds(200))('seed %i', async (seed) => {
  const lineFor = (i: number) => generateLine(seeded(seed).float, clusters[i]?.endpoints[0] ?? closedPort.address);
  const [theirLine, { args, env, asksForHelp, mayDropInput }] = [lineFor(0), lineFor(1)];
  const ours = await resident.run(args, { env: { ...env, ...OUTPUT_ENV } });
  const line = `${JSON.stringify(env)} ${JSON.stringify(args)}`;
  // etcdctl would run the rest of such a line, and the two clusters would then differ.
  if (ours.stderr.includes('would be ignored')) return expect([ours.code, mayDropInput], line).toEqual([128, true]);
  const theirs = await run('etcdctl', theirLine.args, theirLine);
  if (isHelp(theirs) || /unknown command/.test(theirs.stderr)) {
    // etcdctl has run no command. It exits with 0 after an unknown subcommand, which kvctl must not.
    expect(ours.code !== 0 || (asksForHelp && isHelp(ours)), line).toBe(true);
    const isCommandHelp = theirs.code === 0 && asksForHelp && !/^COMMANDS:/m.test(theirs.stdout + theirs.stderr);
    // cobra takes the word after a leading help flag for its value, so it may explain another command.
    if (isCommandHelp && !args.includes('--')) expect([ours.code, isHelp(ours)], line).toEqual([0, true]);
  } else expect(shown(ours), line).toEqual(shown(theirs));
});

test.each([
  // As kubespray writes it.
  'endpoint --cluster health',
  'endp --cluster=true hea',
  'endpoint helth',
  'endpoint --cluster',
  'endpoint -- health',
  '-- endpoint health',
  'help endpoint helth',
])('%s fails when no server runs', async (line) => {
  const env = { ETCDCTL_ENDPOINTS: closedPort.address, ETCDCTL_COMMAND_TIMEOUT: '50ms' };
  expect(await resident.run(line.split(' '), { env })).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/^Error: /m),
  });
});

test.each([' HOST , HOST', 'HOST,', 'HTTP://HOST', 'http://HOST/v3'])('--endpoints="%s" is accepted', async (list) => {
  for (const [i, tool] of (['etcdctl', 'kvctl'] as const).entries()) {
    const args = [
      `--endpoints=${list.replaceAll('HOST', clusters[i]?.endpoints[0] ?? closedPort.address)}`,
      'get',
      'none',
    ];
    expect([tool, (await run(tool, args)).code]).toEqual([tool, 0]);
  }
});
