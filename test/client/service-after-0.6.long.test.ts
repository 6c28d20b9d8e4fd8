// A worker of this release takes over the sends and timers that a worker and a caller of 0.6.0 have left.

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Client } from '../../src/client/index.js';
import { startCluster } from '../../src/node/embedded.js';
import { clientOf, hasRelease, RELEASE_0_6 } from '../support/harness/release.js';
import { journalOf, notesOf } from '../support/service-send-cases.js';

const HOUR_MS = 3_600_000;

describe.runIf(hasRelease(RELEASE_0_6))('a worker of 0.6.0', () => {
  let cluster: Awaited<ReturnType<typeof startCluster>>;

  beforeAll(async () => {
    cluster = await startCluster({ nodes: 1 });
  });

  afterAll(() => cluster.close());

  it('leaves its state, sends and timers to this release', async () => {
    using old = new (await clientOf(RELEASE_0_6))({ endpoints: cluster.endpoints });
    using current = new Client({ endpoints: cluster.endpoints });
    const [before, after] = [journalOf(old), journalOf(current)];
    const [a, b] = ['a', 'b'];
    const first = await before.serve();
    await before.at(a).remind({ name: 't', ms: HOUR_MS, text: 'timer' });
    await before.at(a).note('call');
    await first.close();

    await before.send(a).note('send');
    await before.send(a).note('send with an ID', { id: 'x' });
    await before.send(b).note('send to a new cell');
    await using _next = await after.serve();
    await after.send(a).note('send with an ID', { id: 'x' });
    await cluster.advanceTime(2 * HOUR_MS);
    expect((await notesOf(current, a, 4)).sort()).toEqual(['call', 'send', 'send with an ID', 'timer']);
    expect(await notesOf(current, b, 1)).toEqual(['send to a new cell']);
  });
});
