// Tests refused requests, and the flags and commands that etcdctl gained after 3.4, which the differential test cannot
// compare.

import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { COMMANDS } from '../../cli/kvctl/commands.js';
import { Client } from '../../src/client/index.js';
import { Cluster } from '../support/harness/cluster.js';
import { type Refusing, refusing } from '../support/harness/refusing.js';
import { type Outcome, ResidentKvctl, type RunOptions, requireKvctl, run } from './run.js';

let cluster: Cluster;
let resident: ResidentKvctl;
let closedPort: Refusing;

const wordsOf = (line: string): string[] =>
  `--endpoints={endpoint} ${line}`
    .replaceAll('{endpoint}', cluster.endpoints[0] ?? '')
    .replaceAll('{nobody}', closedPort.address)
    .replaceAll('{folder}', cluster.folder)
    .split(' ');
const kvctl = (line: string): Promise<Outcome> => resident.run(wordsOf(line));
/** For commands that read standard input, and those that are interrupted. */
const kvctlAlone = (line: string, options?: RunOptions): Promise<Outcome> => run('kvctl', wordsOf(line), options);

beforeAll(async () => {
  requireKvctl();
  resident = new ResidentKvctl();
  closedPort = await refusing();
  const flags = ['--watch-progress-notify-interval=200ms'];
  cluster = await Cluster.start({ kind: 'hexkeep', size: 1, flags });
  // Revisions 2 to 5.
  for (const key of ['k1', 'k2', 'k3', 'k1']) await kvctl(`put ${key} ${key.toUpperCase()}`);
}, 40_000);

afterAll(async () => {
  resident.close();
  closedPort.close();
  await cluster.close();
});

test.each([
  ['get k --prefix --count-only -w fields', /"RaftTerm" : \d+\n"More" : false\n"Count" : 3\n$/],
  ['get k --prefix --count-only', /^3\n$/],
  ['get k --prefix --print-value-only --min-create-rev=3', /^K2\nK3\n$/],
  ['get k --prefix --print-value-only --max-create-rev=3', /^K1\nK2\n$/],
  ['get k --prefix --print-value-only --min-mod-rev=4', /^K1\nK3\n$/],
  ['get k --prefix --print-value-only --max-mod-rev=3', /^K2\n$/],
  ['get k1 --max-recv-bytes=1000 --max-request-bytes=1000', /^k1\nK1\n$/],
  ['get k1 --max-recv-bytes=-1', /^k1\nK1\n$/],
  ['del x z --range', /^0\n$/],
  ['member list --consistency=l', /, started, n1, /],
  ['member list --consistency=s', /, started, n1, /],
  ['member list -w json --hex', /^\{"header":\{"cluster_id":"[0-9a-f]+".*"members":\[\{"ID":"[0-9a-f]+"/],
])('%s', async (line, stdout) => {
  expect(await kvctl(line)).toEqual({ code: 0, stdout: expect.stringMatching(stdout), stderr: '' });
});

test.each([
  ['get k --count-only --keys-only', 128, 'cannot be set at the same time'],
  ['member list --consistency=x', 4, 'unknown consistency flag "x"'],
  ['put k4 0123456789 --max-request-bytes=10', 1, 'ResourceExhausted desc = trying to send message larger than max'],
  ['get k --prefix --max-recv-bytes=10', 1, 'ResourceExhausted desc = grpc: received message larger than max'],
  ['watch k --prefix --rev=1 --max-recv-bytes=10', 1, 'received message larger than max'],
  ['watch k --max-request-bytes=1', 1, 'trying to send message larger than max'],
  ['get k --output-version=4', 128, 'must be 3.4, 3.6 or 3.7'],
  ['add k1', 1, 'not a signed 64-bit decimal integer'],
  ['add n --max=0', 1, 'out of bounds'],
  ['add n 1.5', 128, 'the delta must be'],
  ['add', 128, 'needs a key'],
  ['downgrade validate 3.4', 1, 'invalid downgrade target version'],
  ['downgrade enable', 128, 'needs the target version'],
  ['downgrade cancel', 1, 'no inflight downgrade job'],
  ['check perf --prefix=k', 3, '"k" already has keys'],
  ['check datascale --load=huge', 4, 'unknown load "huge"'],
  ['make-mirror {endpoint} --dest-prefix=a --no-dest-prefix', 128, 'mutually exclusive'],
  ['member promote n1', 1, 'can only promote a learner member'],
  ...['member remove', 'member promote', 'member update', 'move-leader', 'partition move 1 --to=n1 --from'].map(
    (command) => [`${command} nobody`, 128, 'no member has the name or ID "nobody"; members: "n1"'] as const,
  ),
] as const)('%s is refused', async (line, code, message) => {
  expect(await kvctl(line)).toEqual({ code, stdout: '', stderr: expect.stringContaining(message) });
});

test('watch --progress-notify prints the revision while nothing changes', async () => {
  const { stdout } = await kvctlAlone('watch idle --progress-notify', { until: /\n/ });
  expect(stdout).toMatch(/^progress notify: 5\n/);
});

test('make-mirror copies the keys and then follows puts and deletes', async () => {
  const client = new Client({ endpoints: cluster.endpoints });
  const changes = client.watch.prefix('copy/', { startRevision: 1 });
  const stop = new AbortController();
  const mirror = kvctlAlone('make-mirror {endpoint} --prefix=k --dest-prefix=copy/', { signal: stop.signal });
  const seen: string[] = [];
  try {
    for await (const { events } of changes) {
      seen.push(...events.map(({ kv }) => `${Buffer.from(kv?.key ?? [])}=${Buffer.from(kv?.value ?? [])}`));
      if (seen.length === 3) for (const line of ['put k4 K4', 'del k2']) await kvctl(line);
      if (seen.length >= 5) break;
    }
  } finally {
    stop.abort();
    client.close();
  }
  expect(seen).toEqual(['copy/1=K1', 'copy/2=K2', 'copy/3=K3', 'copy/4=K4', 'copy/2=']);
  expect((await mirror).stderr).toBe('');
});

test('check perf reports on its load, cleans up and compacts', async () => {
  const { stdout } = await kvctl('check perf --duration=1s --prefix=load/ --auto-compact');
  expect(stdout).toMatch(
    /^(PASS|FAIL): Throughput is [1-9]\d* writes\/s\n.*\n.*\n(PASS|FAIL)\nCompacted with revision/,
  );
  expect((await kvctl('get load/ --prefix --count-only')).stdout).toBe('0\n');
});

test('add prints the sum, alone and in a transaction', async () => {
  expect((await kvctl('add seats')).stdout).toBe('1\n');
  expect((await kvctl('add seats -w json --min=0 -- -1')).stdout).toMatch(/"revision":\d+.*"sum":0\}\n$/);
  expect((await kvctl('add seats 9223372036854775807 -w fields')).stdout).toMatch(/"Sum" : 9223372036854775807\n$/);
  expect((await kvctlAlone('txn', { stdin: '\nadd stock 5 --max=5\n\n\n' })).stdout).toBe('SUCCESS\n\n5\n');
});

describe('with authentication', () => {
  beforeAll(async () => {
    for (const line of ['export k {folder}/keys.jsonl', 'user add root:pw', 'user add anna:pw', 'auth enable'])
      expect((await kvctl(line)).code).toBe(0);
  });

  test('--auth-jwt-token authenticates requests and watches', async () => {
    const body = JSON.stringify({ name: 'root', password: 'pw' });
    const login = await fetch(`http://${cluster.endpoints[0]}/v3/auth/authenticate`, { method: 'POST', body });
    const { token } = (await login.json()) as { token: string };
    const put = await kvctl(`put token 1 -w json --auth-jwt-token=${token}`);
    const { revision } = JSON.parse(put.stdout).header;
    const watch = await kvctlAlone(`watch token --rev=${revision} --auth-jwt-token=${token}`, { until: /1\n/ });
    expect(watch.stdout).toBe('PUT\ntoken\n1\n');
  });

  test.each([
    ['--dest-user=root:wrong', 'authentication failed'],
    ['--dest-user=', 'user name is empty'],
  ])('make-mirror %s fails at once, even with no key to copy', async (flag, message) => {
    const { code, stderr } = await kvctl(`--user=root:pw make-mirror {endpoint} --prefix=none/ ${flag}`);
    expect(stderr).toMatch(new RegExp(`^Error: destination: .*${message}`));
    expect(code).not.toBe(0);
  });

  /** Arguments with which each command gets as far as its request. */
  const ARGUMENTS: readonly (readonly [RegExp, string])[] = [
    [/^(put|elect|user (grant|revoke)-role|role revoke-permission)$/, ' a b'],
    [/^role grant-permission$/, ' a read b'],
    [/^user add$/, ' a:b'],
    [/^(add|get|del|history|watch|lock|(user|role|limit) (add|get|delete)|partition where)$/, ' a'],
    [/^(compaction|lease (keep-alive|revoke|timetolive)|partition (show|split))$/, ' 1'],
    [/^lease grant$/, ' 5'],
    [/^member (add|update)$/, ' n1 --peer-urls=http://{nobody}'],
    [/^(member (remove|promote)|move-leader)$/, ' n1'],
    [/^downgrade (enable|validate)$/, ' 3.4'],
    [/^limit set$/, ' a rate=1'],
    [/^routing (add|check|remove)$/, ' a/ +1'],
    [/^placement set$/, ' a/ --regions=eu'],
    [/^placement remove$/, ' a/'],
    [/^partition move$/, ' 1 --from=n1 --to=n1'],
    [/^partition merge$/, ' 1 --into=2'],
    [/^snapshot save$/, ' {folder}/denied.db'],
    [/^backup run$/, ' {folder}/denied'],
    [/^profile$/, ' {folder}/denied.cpuprofile'],
    [/^partition recover$/, ' --lost=n1'],
    [/^(outbox|ownership|queue|saga) (dead|list|owners|status)$/, ' a'],
    [/^(outbox|ownership|queue|saga) (discard|drain|retry|undrain)$/, ' a b'],
    [/^service (call|cancel|discard|retry|run|send)$/, ' a b c'],
    [/^service (dead|delete|history|sends|state|timers|waiting)$/, ' a b'],
    [/^service (cells|finish-upgrade)$/, ' a'],
    [/^recipe export$/, ' --listen-metrics-url=http://127.0.0.1:0'],
    [/^export$/, ' a'],
    [/^import$/, ' {folder}/keys.jsonl'],
    [/^undo$/, ' --prefix=a --to=2'],
    [/^make-mirror$/, ' {endpoint} --dest-user=anna:pw'],
    [/^top$/, ' --prefixes --interval=100ms'],
  ];
  const STDIN: Readonly<Record<string, string>> = { txn: '\nget a\n\n\n', 'user passwd': 'secret\n' };
  const SENDS_NO_REQUEST =
    /^(backup (list|restore|verify)|certs|cluster|completion|dashboard|decrypt|dispatch|reset-root-password|snapshot (export|restore|status)|version)/;
  /** An agent ends with its standard input, and a link retries until it is interrupted. */
  const RUNS_UNTIL_STOPPED = /^(agent|region link)/;
  const lines = COMMANDS.map(({ path }) => path)
    .filter((path) => !SENDS_NO_REQUEST.test(path) && !RUNS_UNTIL_STOPPED.test(path) && STDIN[path] === undefined)
    .map((path) => path + (ARGUMENTS.find(([pattern]) => pattern.test(path))?.[1] ?? ''));

  /** Exit code 128 would mean that the arguments were refused and no request was sent. */
  function expectRefusal({ code, stderr }: Outcome): void {
    expect(stderr).not.toMatch(/^\s+at |node:internal/m);
    expect(stderr).toMatch(/^(Error: |Failed to )/m);
    expect([1, 2, 5]).toContain(code);
  }

  test.each(lines)('%s, by a user without permissions, succeeds or reports the refusal', async (line) => {
    const outcome = await kvctl(`--user=anna:pw ${line}`);
    if (outcome.code === 0) expect(outcome.stderr).not.toMatch(/^\s+at |Error/m);
    else expectRefusal(outcome);
  });

  // Commands that reopen a stream after an error must not retry a refused login for ever.
  const STREAMING = ['watch a', 'lock a', 'elect -l a', 'lease keep-alive 1'];

  test.each(STREAMING)('%s reports a wrong password', async (line) => {
    expectRefusal(await kvctl(`--user=anna:wrong ${line}`));
  });

  test.each(['get a', ...STREAMING])('%s reports a wrong token', async (line) => {
    expectRefusal(await kvctl(`--auth-jwt-token=wrong.1 ${line}`));
  });

  test.each([
    ['txn', STDIN['txn']],
    ['user passwd root --interactive=false', STDIN['user passwd']],
    ['elect -l a', ''],
  ])('%s says "permission denied" in one line', async (line, stdin = '') => {
    const { code, stderr } = await kvctlAlone(`--user=anna:pw ${line}`, { stdin });
    expect([code, stderr]).toEqual([1, expect.stringMatching(/^Error: .*permission denied.*\n$/)]);
  });
});
