// Checks that the library continues the work that an earlier release has left in the store.

import { expect, it } from 'vitest';
import { connect, EXPECTED_FILE, Fixture } from './fixture.js';
import { continueRecipes, type ExpectedRecipes, RECIPES_MEMBER } from './recipes.js';
import { THIS_RELEASE } from './release.js';

it.each(['recipes-0.5.0'])('%s: a program continues with the results that its release gives', async (name) => {
  await using fixture = Fixture.unpack(name);
  const { earlierSteps, results: expected } = fixture.readJson<ExpectedRecipes>(EXPECTED_FILE);
  using client = connect(THIS_RELEASE, await fixture.start(THIS_RELEASE, [RECIPES_MEMBER]));
  const results = await continueRecipes(THIS_RELEASE, client);
  expect(results).toEqual(expected);
  // Each of these steps runs again, with the idempotency key that it had before the crash.
  const repeated = results.sagas.calls.filter((call) => earlierSteps.includes(call));
  expect(repeated.map((call) => call.split(' ', 2).join(' '))).toEqual([
    'again charge',
    'compensating undo-charge',
    'running charge',
    'stuck undo-charge',
  ]);
});
