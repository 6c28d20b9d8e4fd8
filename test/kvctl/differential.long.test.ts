// Compares kvctl with etcdctl: the same command lines must give the same output and exit codes.
// Needs: etcd, etcdctl

import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Cluster } from '../support/harness/cluster.js';
import { requireProgram } from '../support/harness/programs.js';
import { type Refusing, refusing } from '../support/harness/refusing.js';
import { IS_3_4, OUTPUT_ENV, shown, withoutAdditions } from './reference.js';
import { type Outcome, ResidentKvctl, requireKvctl, run, type Tool } from './run.js';
import type { Step } from './step.js';
import { SAME_BYTES, STEPS, UNREACHABLE } from './steps.js';

/** One etcd per tool, so that both tools see the same history. */
const clusters: Partial<Record<Tool, Cluster>> = {};
const captured: Record<Tool, Map<string, string>> = { etcdctl: new Map(), kvctl: new Map() };

const env = OUTPUT_ENV;

let resident: ResidentKvctl;
let closedPort: Refusing;

beforeAll(async () => {
  requireKvctl();
  resident = new ResidentKvctl();
  closedPort = await refusing();
  for (const tool of ['etcdctl', 'kvctl'] as const) captured[tool].set('nobody', closedPort.address);
  requireProgram('etcd');
  requireProgram('etcdctl');
  const flags = ['--unsafe-no-fsync', '--bcrypt-cost=4'];
  const start = (): Promise<Cluster> => Cluster.start({ kind: 'etcd', size: 1, flags });
  [clusters.etcdctl, clusters.kvctl] = await Promise.all([start(), start()]);
}, 40_000);

afterAll(async () => {
  resident.close();
  closedPort.close();
  await Promise.all(Object.values(clusters).map((cluster) => cluster.close()));
});

/**
 * Commands that need their own process: their child processes write to the output directly, and they are ended by
 * signals.
 */
const RUNS_PROGRAMS = /\b(lock|elect|watch)\b/;

async function runStep(tool: Tool, { args, capture, ...options }: Step): Promise<Outcome> {
  const variables = captured[tool];
  const filled = args.map((word) => word.replace(/\{(\w+)\}/g, (_, name: string) => variables.get(name) ?? '?'));
  const address = clusters[tool]?.endpoints.join(',') ?? '';
  const endpoints = args.some((word) => word.startsWith('--endpoints=')) ? [] : [`--endpoints=${address}`];
  // The steps hold byte strings, but command lines are ordinary text.
  const utf8 = filled.map((word) => Buffer.from(word, 'latin1').toString('utf8'));
  const line = [...endpoints, ...utf8];
  const isPlain = options.stdin === undefined && options.until === undefined && !RUNS_PROGRAMS.test(args.join(' '));
  const own = tool === 'kvctl' ? { ...options, env: { ...options.env, ...OUTPUT_ENV } } : options;
  const outcome = await (tool === 'kvctl' && isPlain ? resident.run(line, own) : run(tool, line, own));
  for (const [name, pattern] of Object.entries(capture ?? {})) {
    const found = pattern.exec(outcome.stdout)?.[1];
    if (found === undefined) throw new Error(`${tool} ${args.join(' ')} did not tell its ${name}`);
    variables.set(name, found);
  }
  return outcome;
}

describe.each(Object.entries(STEPS))('%s', (_name, steps) => {
  const named = steps
    .filter((step) => IS_3_4 || step.isFor34 !== true)
    .map((step): [string, Step] => {
      const env = Object.entries(step.env ?? {}).map(([name, value]) => `${name}=${value} `);
      const stdin = step.stdin === undefined ? '' : ` < ${JSON.stringify(step.stdin)}`;
      return [`${env.join('')}${step.args.map((word) => word || "''").join(' ')}${stdin}`, step];
    });
  test.each(named)('%s', async (_line, step) => {
    const [theirs, ours] = await Promise.all([runStep('etcdctl', step), runStep('kvctl', step)]);
    if (step.refusal === undefined) expect(shown(ours)).toEqual({ ...shown(theirs), code: step.code ?? theirs.code });
    else
      expect([theirs.code, ours.code, ours.stderr]).toEqual([0, step.code ?? 1, expect.stringContaining(step.refusal)]);
  });
});

describe('output is byte-identical on one three-member cluster', () => {
  let cluster: Cluster;
  let lease = '';

  beforeAll(async () => {
    cluster = await Cluster.start({ kind: 'etcd', flags: ['--unsafe-no-fsync'] });
    const endpoints = `--endpoints=${cluster.endpoints[0]}`;
    const granted = await run('etcdctl', [endpoints, 'lease', 'grant', '500']);
    lease = /lease (\w+)/.exec(granted.stdout)?.[1] ?? '';
    for (const key of ['a', 'k1', 'k2']) await run('etcdctl', [endpoints, 'put', key, `value of ${key}`]);
    await run('etcdctl', [endpoints, 'put', 'k2', 'again', `--lease=${lease}`]);
  }, 40_000);

  afterAll(() => cluster.close());

  test.each(SAME_BYTES)('%s', async (line) => {
    const args = [`--endpoints=${cluster.endpoints[0]}`, ...line.replace('{lease}', lease).split(' ')];
    const until = line.startsWith('watch') ? /again|value of a/ : undefined;
    // Otherwise a follower could apply the previous line's entry between the two runs.
    await cluster.caughtUp();
    const theirs = await run('etcdctl', args, { ...(until && { until }) });
    const ours = await (until ? run('kvctl', args, { until, env }) : resident.run(args, { env }));
    // A lease's remaining TTL changes between the two runs.
    const withoutTtl = (text: string): string =>
      text.replace(/remaining\(\d+s\)|"ttl":\d+|"TTL" : \d+/g, '<remaining>');
    expect({ code: ours.code, stdout: withoutTtl(withoutAdditions(ours.stdout)) }).toEqual({
      code: theirs.code,
      stdout: withoutTtl(theirs.stdout),
    });
  });

  test('behaves like etcdctl when one of several endpoints is down', async () => {
    for (const line of ['endpoint status', 'endpoint hashkv', 'defrag', 'get a']) {
      const endpoints = `--endpoints=${cluster.endpoints[1]},${closedPort.address}`;
      // The running member has the same limit, and must finish two defragmentations within it.
      const args = [endpoints, '--command-timeout=3s', ...line.split(' ')];
      const [theirs, ours] = await Promise.all([run('etcdctl', args), resident.run(args, { env })]);
      expect(shown(ours)).toEqual(shown(theirs));
    }
  });

  test('move-leader behaves like etcdctl at the leader, at a follower and with an unknown target', async () => {
    const all = `--endpoints=${cluster.endpoints.join(',')}`;
    const status = await run('etcdctl', [all, 'endpoint', 'status']);
    const rows = status.stdout.trim().split('\n');
    const ids = rows.map((row) => row.split(', ')[1] ?? '');
    const leader = rows.findIndex((row) => row.split(', ')[IS_3_4 ? 4 : 8] === 'true');
    const follower = (leader + 1) % 3;
    const args = (endpoint: number, target: string): string[] => [
      `--endpoints=${cluster.endpoints[endpoint]}`,
      'move-leader',
      target,
    ];
    const away = await run('etcdctl', args(leader, ids[follower] ?? ''));
    const back = await run('kvctl', args(follower, ids[leader] ?? ''));
    expect(away.stdout).toBe(`Leadership transferred from ${ids[leader]} to ${ids[follower]}\n`);
    expect(back).toMatchObject({ code: 0, stdout: `Leadership transferred from ${ids[follower]} to ${ids[leader]}\n` });
    for (const [endpoint, target] of [
      [follower, ids[leader] ?? ''],
      [leader, '999'],
    ] as const) {
      const theirs = await run('etcdctl', args(endpoint, target));
      expect(shown(await run('kvctl', args(endpoint, target)))).toEqual(shown(theirs));
    }
  });
});

describe('with no server at the address', () => {
  test.each(UNREACHABLE)('%s', async (line) => {
    const args = [`--endpoints=${closedPort.address}`, ...line.split(' ')];
    const [theirs, ours] = await Promise.all([run('etcdctl', args), resident.run(args, { env })]);
    expect(shown(ours)).toEqual(shown(theirs));
  });
});
