// Checks that a service continues with the state, sends, timers and dead letters that an earlier release has stored.

import { expect, it } from 'vitest';
import { connect, EXPECTED_FILE, Fixture } from './fixture.js';
import { THIS_RELEASE } from './release.js';
import { continueDiary, SERVICES_MEMBER, type ServiceResults } from './services.js';

it.each(['services-0.6.0'])('%s: a service continues with the results that its release gives', async (name) => {
  await using fixture = Fixture.unpack(name);
  using client = connect(THIS_RELEASE, await fixture.start(THIS_RELEASE, [SERVICES_MEMBER]));
  expect(await continueDiary(THIS_RELEASE, client)).toEqual(fixture.readJson<ServiceResults>(EXPECTED_FILE));
});
