// The table of reads in docs/guide/concepts.md, at a member that has lost its quorum.

import { expect, it } from 'vitest';
import { Code } from '../../../src/client/index.js';
import { inScene } from '../client/recipe-scene.js';

it('without a quorum, a linearizable read fails, a bounded one fails at its bound, and a serializable one is old', () =>
  inScene(async ({ client, cluster, sleep }) => {
    const [alone = '', ...others] = cluster.names.toSorted(
      (a, b) => Number(a === cluster.leader) - Number(b === cluster.leader),
    );
    const { kv } = cluster.client('reader', { endpoints: [`${alone}:2379`] });
    const read = (options: object) => kv.getText('k', { timeoutMs: 500, ...options });
    const outage = { code: expect.toBeOneOf([Code.unavailable, Code.deadlineExceeded]) };
    const bounded = { maxStalenessMs: 5_000 };
    await client.kv.put('k', 'old');
    expect([await read({}), await read(bounded)]).toEqual(['old', 'old']);

    for (const name of others) cluster.network.cut(alone, name);
    await cluster.client('writer', { endpoints: others.map((name) => `${name}:2379`) }).kv.put('k', 'new');
    expect(await read(bounded)).toBe('old');
    await expect(read({})).rejects.toMatchObject(outage);
    await sleep(5_000);
    await expect(read(bounded)).rejects.toMatchObject(outage);
    expect(await read({ serializable: true })).toBe('old');
  }, 3));
