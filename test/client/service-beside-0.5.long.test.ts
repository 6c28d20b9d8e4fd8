// A worker of release 0.5.0 knows no sends or timers. It may delay them, but must lose none.

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Client, typed } from '../../src/client/index.js';
import { startCluster } from '../../src/node/embedded.js';
import { clientOf, hasRelease, RELEASE_0_5 } from '../support/harness/release.js';
import { journalOf, notesOf } from '../support/service-send-cases.js';

const HOUR_MS = 3_600_000;

describe.runIf(hasRelease(RELEASE_0_5))('a worker of 0.5.0', () => {
  let cluster: Awaited<ReturnType<typeof startCluster>>;

  beforeAll(async () => {
    cluster = await startCluster({ nodes: 1 });
  });

  afterAll(() => cluster.close());

  it('serves the calls of a cell, and leaves its sends and timers to a new worker', async () => {
    using old = new (await clientOf(RELEASE_0_5))({ endpoints: cluster.endpoints });
    using client = new Client({ endpoints: cluster.endpoints });
    const journal = journalOf(client);
    const first = await journal.serve();
    await journal.at('a').remind({ name: 't', ms: HOUR_MS, text: 'timer' });
    await first.close();

    const earlier = old.ownership.group('journal').service({
      state: { notes: typed<string[]>() },
      methods: { note: ({ notes }, text: string) => notes.put('all', [...(notes.get('all') ?? []), text]) },
    });
    const worker = await earlier.serve();
    await journal.send('a').note('send');
    await journal.send('a').note('send with an ID', { id: 'x' });
    await journal.send('b').note('send to a new cell');
    await cluster.advanceTime(2 * HOUR_MS);
    for (const cell of ['a', 'b']) await journal.at(cell).note('call');
    expect([worker.owned.toSorted(), await journal.at('a').texts()]).toEqual([['a', 'b'], ['call']]);

    await using _next = await journal.serve();
    await worker.close();
    expect((await notesOf(client, 'a', 4)).sort()).toEqual(['call', 'send', 'send with an ID', 'timer']);
    expect(await notesOf(client, 'b', 2)).toEqual(['call', 'send to a new cell']);
  });
});
