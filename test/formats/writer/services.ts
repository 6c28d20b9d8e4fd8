// Writes the keys of a service with sends, timers and dead letters, and crashes together with its member.

import { mock } from 'node:test';
import type { Client } from '../../../src/client/index.js';
import { until } from '../../support/harness/wait.js';
import { connect, Fixture } from '../fixture.js';
import type { Release } from '../release.js';
import { continueDiary, DISTANT_MS, diaryOf, SERVICES_MEMBER } from '../services.js';
import { freeze } from './archive.js';
import { releaseOf } from './earlier-release.js';

const HOUR_MS = 3_600_000;

/** The wall clock must be mocked. It is in the past, so that everything but the distant timer is due when a test runs. */
async function startDiary(release: Release, client: Client): Promise<void> {
  const diary = diaryOf(release, client, true);
  const worker = await diary.serve({ onError: () => {} });
  for (const name of ['zoe', 'ada', 'max']) await diary.at('idle é').invite(name);
  await diary.at('sends').note('first', { id: 'answered' });

  for (const id of ['b', 'a']) await diary.send('dead').fragile(`send ${id}`, { id });
  await diary.at('dead').later({ name: 'timer', delayMs: 0 });
  await until('three dead letters', async () => {
    mock.timers.tick(HOUR_MS);
    // A call makes the owner look at its clock.
    await diary.at('dead').has('timer');
    return (await Array.fromAsync(diary.deadLetters('dead'))).length === 3;
  });

  await diary.send('retries').fragile('retried');
  await until('a retry', async () => (await Array.fromAsync(diary.sends('retries')))[0]?.state === 'retrying');
  for (const name of ['z', 'a']) await diary.at('timers').later({ name, delayMs: HOUR_MS });
  await diary.at('timers').later({ name: 'distant', delayMs: DISTANT_MS });
  await worker.close();
  await Promise.all(['c', 'b'].map((text) => diary.send('sends').note(text)));
  await diary.send('sends').note('once', { id: 'once' });
  await diary.send('sends').note('a');
}

export async function writeServices(name: string, commit: string): Promise<void> {
  const release = await releaseOf(commit);
  await using fixture = new Fixture();
  const client = connect(release, await fixture.start(release, [SERVICES_MEMBER]));
  mock.timers.enable({ apis: ['Date'], now: Date.parse('2020-01-01') });
  await startDiary(release, client).finally(() => mock.timers.reset());
  await fixture.kill();
  client.close();
  await freeze(fixture, name, async (copy) => {
    using next = connect(release, await copy.start(release, [SERVICES_MEMBER]));
    return await continueDiary(release, next);
  });
}
