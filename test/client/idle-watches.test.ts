// An idle watch keeps its position current, so that it survives a restart after a compaction.
// Needs: etcd

import { expect, it } from 'vitest';
import { Client, textOf, WatchCompactedError } from '../../src/client/index.js';
import { Cluster } from '../support/harness/cluster.js';
import { requireProgram } from '../support/harness/programs.js';

it.each(['etcd', 'hexkeep'] as const)('an idle watch of %s outlasts its history', { timeout: 60_000 }, async (kind) => {
  requireProgram('etcd');
  const cluster = await Cluster.start({ kind, size: 1 });
  try {
    using client = new Client({ endpoints: cluster.endpoints, watchProgressIntervalMs: 100 });
    using passive = new Client({ endpoints: cluster.endpoints, watchProgressIntervalMs: 0 });
    const [kept, lost] = [client.watch.key('quiet'), passive.watch.key('quiet')];
    await Promise.all([kept.ready, lost.ready]);
    let revision = 0;
    for (let i = 0; i < 5; i++) ({ revision } = await client.kv.put('elsewhere', ''));
    await client.kv.compact(revision);
    await expect.poll(() => kept.nextRevision, { timeout: 10_000 }).toBeGreaterThan(revision);
    const states: string[] = [];
    kept.sync.onChange(({ state }) => states.push(state));

    await cluster.members[0]?.kill();
    await cluster.startAll();
    await client.kv.put('quiet', 'news');
    const { value } = await kept[Symbol.asyncIterator]().next();
    expect([textOf(value.events[0].kv.value), states[0], states.at(-1)]).toEqual(['news', 'stale', 'current']);
    await expect(lost[Symbol.asyncIterator]().next()).rejects.toThrow(WatchCompactedError);
  } finally {
    await cluster.close();
  }
});
