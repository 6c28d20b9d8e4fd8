// Three real members, `kvctl` and the library through the death of the leader. This is the one test of `npm test` that
// starts a cluster. It must pass on a busy machine, so it asserts no duration, and its deadlines only end a hang.

import { expect, it, onTestFailed } from 'vitest';
import { Client, op, textOf } from '../../src/client/index.js';
import { run } from '../kvctl/run.js';
import { Cluster } from '../support/harness/cluster.js';

const HANG_SECONDS = 300;
const HANG_MS = HANG_SECONDS * 1_000;
/** A member that waits for a CPU must not lose its leadership. */
const TIMING = ['--heartbeat-interval=500', '--election-timeout=5000'];

it.each([1, 4])(
  'writes, a lock and a watch survive the death of the leader, with %i partitions',
  async (partitions) => {
    await using cluster = await Cluster.create({ kind: 'hexkeep', flags: [...TIMING, `--partitions=${partitions}`] });
    onTestFailed(() => void process.stderr.write(cluster.logs()));
    await cluster.startAll(HANG_MS);
    const kvctl = async (...args: string[]): Promise<string> => {
      const limits = [`--dial-timeout=${HANG_SECONDS}s`, `--command-timeout=${HANG_SECONDS}s`];
      const endpoints = `--endpoints=${cluster.endpoints.join(',')}`;
      const { code, stdout, stderr } = await run('kvctl', [endpoints, ...limits, ...args], { isLasting: true });
      expect(code, stderr).toBe(0);
      return stdout;
    };
    using client = new Client({ endpoints: cluster.endpoints, callTimeoutMs: HANG_MS });

    const session = await client.lease.session(2 * HANG_SECONDS);
    const lock = await client.lock.acquire('dispatcher', session);
    const first = await client.kv.put('ride/1', 'requested');
    const watch = client.watch.prefix('ride/', { startRevision: first.revision });
    expect(await kvctl('put', 'ride/2', 'requested')).toBe('OK\n');

    await (await cluster.leader(HANG_MS)).kill();

    const { succeeded } = await client.kv.txn().if(lock.guard()).do(op.put('ride/1', 'assigned')).commit();
    expect(succeeded).toBe(true);
    expect(await kvctl('put', 'ride/3', 'requested')).toBe('OK\n');
    expect(await kvctl('get', '--prefix', 'ride/')).toBe('ride/1\nassigned\nride/2\nrequested\nride/3\nrequested\n');
    const seen: string[] = [];
    for await (const { events } of watch)
      if (seen.push(...events.map(({ kv }) => (kv ? `${textOf(kv.key)}=${textOf(kv.value)}` : ''))) >= 4) break;
    expect(seen).toEqual(['ride/1=requested', 'ride/2=requested', 'ride/1=assigned', 'ride/3=requested']);
  },
);
