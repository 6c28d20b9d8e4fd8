// How each program of the documentation and of examples/ is tested under faults, or why it need not be.

import { CLIENT_GUIDE } from './client-guide.js';
import { completeDispatcher } from './complete-dispatcher.js';
import { DISPATCHERS } from './dispatchers.js';
import { RECIPE_GUIDES } from './recipes.js';
import type { Scenario } from './scene.js';

/** Each runs a program, and those that it imports, on a simulated cluster. */
export const SCENARIOS: readonly Scenario[] = [...CLIENT_GUIDE, ...RECIPE_GUIDES, completeDispatcher, ...DISPATCHERS];

const demo = (files: string): string[] => files.split(/\s+/).map((file) => `examples/dispatch/${file}.ts`);

/** The programs that need real processes, by the test that runs them under faults. */
export const WITH_REAL_PROCESSES: Readonly<Record<string, readonly string[]>> = {
  'test/go/faults.suite.ts': [
    ...['consumer.py', 'store.py', 'worker.go', 'worker.py'].map((file) => `examples/languages/${file}`),
    'docs/guide/recipes/languages.md#guard-every-write',
  ],
};

/** The programs that claim nothing about what the store holds after a fault, by the reason. */
export const WITHOUT_GUARANTEE: Readonly<Record<string, readonly string[]>> = {
  'It shows how to connect, or how to start a member.': [
    'docs/guide/client.md#connect',
    'docs/guide/client.md#encryption-and-users',
    'docs/guide/client.md#tracing',
    'docs/reference/library-details.md#plain-grpc',
    'docs/reference/server.md#start-a-member',
  ],
  'It makes one call of a service whose worker runs under faults.': ['docs/guide/getting-started.md#a-cell-service:3'],
  'It only reads what a deploy would break. The library world runs deploys under faults.': [
    'docs/reference/services.md#deploys',
  ],
  'It does not use the store.': [
    'docs/guide/client.md#fencing',
    ...demo('car city kept-files map messages options page/city page/main place report ring rides screen'),
    ...demo('traffic two-regions/report v8-flags'),
  ],
  'It is a test itself.': ['docs/guide/recipes/dispatcher.md#test-it', 'docs/guide/testing.md#a-lost-owner'],
  'It stages a demo or checks its result, and ends the demo with an error if it fails.': [
    ...demo('city-run clock demo drivers faults fleet growth lines main observer phones proxies regions riders run'),
    ...demo(
      'proof/commit proof/deadlines proof/drivers proof/ledger proof/owners proof/prove proof/replay proof/rides',
    ),
    ...demo('two-regions/demo two-regions/region-run'),
  ],
};
