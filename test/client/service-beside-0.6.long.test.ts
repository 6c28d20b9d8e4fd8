// Workers of 0.6.0 and of this release take over each other's sends and timers, in a rolling upgrade and in a rollback.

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

  it.each(['upgrade', 'rollback'])('shares calls, sends and timers with this release in the %s', async (direction) => {
    using old = new (await clientOf(RELEASE_0_6))({ endpoints: cluster.endpoints });
    using current = new Client({ endpoints: cluster.endpoints });
    const [from, to] = direction === 'upgrade' ? [old, current] : [current, old];
    const [before, after] = [journalOf(from), journalOf(to)];
    const [a, b] = [`${direction}-a`, `${direction}-b`];
    const first = await before.serve();
    await after.at(a).remind({ name: 't', ms: HOUR_MS, text: 'timer' });
    await after.at(a).note('call');
    await first.close();

    await before.send(a).note('send');
    await before.send(a).note('send with an ID', { id: 'x' });
    await after.send(a).note('send with an ID', { id: 'x' });
    await before.send(b).note('send to a new cell');
    await using _next = await after.serve();
    await cluster.advanceTime(2 * HOUR_MS);
    expect((await notesOf(current, a, 4)).sort()).toEqual(['call', 'send', 'send with an ID', 'timer']);
    expect(await notesOf(current, b, 1)).toEqual(['send to a new cell']);
  });
});
