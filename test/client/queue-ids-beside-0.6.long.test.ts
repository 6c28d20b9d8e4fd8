// The IDs of jobs in a queue that producers and workers of release 0.6.0 share.

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Client, type Queue, type Session, textOf } from '../../src/client/index.js';
import { startCluster } from '../../src/node/embedded.js';
import { clientOf, hasRelease, RELEASE_0_6 } from '../support/harness/release.js';
import { LONG_WAIT } from '../support/harness/wait.js';

const HOUR_MS = 3_600_000;

interface Release {
  readonly client: Client;
  readonly session: Session;
}

describe.runIf(hasRelease(RELEASE_0_6))('beside 0.6.0', () => {
  let cluster: Awaited<ReturnType<typeof startCluster>>;
  const releases = {} as Record<'old' | 'new', Release>;
  let queues = 0;

  beforeAll(async () => {
    const OldClient = await clientOf(RELEASE_0_6);
    cluster = await startCluster({ nodes: 1 });
    const start = async (client: Client): Promise<Release> => ({ client, session: await client.lease.session(600) });
    releases.old = await start(new OldClient({ endpoints: cluster.endpoints }));
    releases.new = await start(new Client({ endpoints: cluster.endpoints }));
  });

  afterAll(async () => {
    for (const { client } of Object.values(releases)) client.close();
    await cluster.close();
  });

  function newQueue() {
    const name = `q${++queues}`;
    const of = (release: 'old' | 'new'): Queue => releases[release].client.queue.open(name);
    return {
      of,
      add: (release: 'old' | 'new', options = {}) => of(release).enqueue(null, { id: 'a', ...options }),
      claim: (release: 'old' | 'new') => of(release).claim(releases[release].session),
      keys: async () => (await releases.new.client.kv.prefix(`${name}/`)).kvs.map(({ key }) => textOf(key)),
    };
  }

  const both = ['old', 'new'] as const;
  const mixes = both.flatMap((first) => both.flatMap((worker) => both.map((second) => ({ first, worker, second }))));

  it.each(mixes)('an ID lasts for a day: $first producer, $worker worker, $second producer', async (mix) => {
    const { add, claim } = newQueue();
    const job = await add(mix.first);
    expect(await add(mix.second)).toBe(job);
    await (await claim(mix.worker)).ack();
    await cluster.advanceTime(23 * HOUR_MS);
    expect(await add(mix.second)).toBe(job);
    await cluster.advanceTime(2 * HOUR_MS);
    expect(await add(mix.second)).not.toBe(job);
  });

  it('an ID outlasts its lease while old workers fail its job, and ends a day after one has finished it', async () => {
    const { of, add, claim } = newQueue();
    const job = await add('new');
    await (await claim('old')).fail('failed', { retry: false });
    await cluster.advanceTime(50 * HOUR_MS);
    await of('old').requeue(job);
    expect(await add('new')).toBe(job);
    await (await claim('old')).ack();
    expect(await add('new')).toBe(job);
    await cluster.advanceTime(25 * HOUR_MS);
    expect(await add('new')).not.toBe(job);
  });

  it('an ID without a retention stops an old producer, and is free once an old worker has finished its job', async () => {
    const { add, claim } = newQueue();
    const job = await add('new', { keepIdMs: 0 });
    expect(await add('old')).toBe(job);
    await (await claim('old')).ack();
    expect(await add('new')).not.toBe(job);
  });

  it('a new worker deletes the keys that an old one has left', async () => {
    const { of, add, claim, keys } = newQueue();
    await add('new');
    const job = await claim('old');
    await releases.old.client.kv.txn().if(job.guard()).do(job.ackOp()).commit();
    await using _worker = of('new').worker(() => {});
    await cluster.advanceTime(25 * HOUR_MS);
    await expect.poll(async () => (await keys()).filter((key) => !key.includes('/waiting/')), LONG_WAIT).toEqual([]);
  });

  it.each(both)(
    'discarding the job of an old producer, or freeing its ID, lets the %s producer add it',
    async (next) => {
      const { of, add, claim } = newQueue();
      const first = await add('old');
      await (await claim('old')).fail('failed', { retry: false });
      await of('new').discard(first);
      const second = await add(next);
      expect(await of('new').freeId('a')).toBe(true);
      expect(new Set([first, second, await add(next)]).size).toBe(3);
    },
  );
});
