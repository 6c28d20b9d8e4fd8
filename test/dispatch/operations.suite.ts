// An operator's routine procedures on real processes with TLS, a login and default options, under a steady stream of rides.

import { expect, it, onTestFailed } from 'vitest';
import { Region } from './operations/region.js';
import { Rides } from './operations/rides.js';

it('loses no ride and repeats no token during a deploy, restarts, new credentials, a switchover and a failback', async () => {
  await using region = await Region.create();
  onTestFailed(() => void process.stderr.write(region.logs()));
  await region.found();
  const rides = await Rides.start(region);

  await rides.during('a rolling deploy', () => rides.deploy());
  await rides.keepingTokens('a rolling restart', () => region.restartMembers());
  await rides.keepingTokens('new credentials', () => region.rotateCredentials());
  await rides.keepingTokens('a switchover', () => region.switchOver());
  await rides.keepingTokens('a failback', () => region.switchOver());

  await rides.stop();
  const stored = await rides.stored();
  expect(stored).toEqual([...rides.sink.answered].sort());
  expect([...rides.sink.assigned].sort()).toEqual(stored);
});
