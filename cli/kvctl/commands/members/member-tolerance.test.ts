import { expect, it } from 'vitest';
import { toleranceText } from './member-tolerance.js';

it.each([
  [2, 2, false, 'Once the new member is ready, the cluster has 2 voting members and tolerates no member failure.'],
  [4, 0, false, 'Once the new member is ready, the cluster has 4 voting members and tolerates 1 member failure.'],
  [5, 5, false, 'Once the new member is ready, the cluster has 5 voting members and tolerates 2 member failures.'],
  [1, 1, true, 'Until the learner is promoted, the cluster has 1 voting member and tolerates no member failure.'],
  [
    5,
    3,
    false,
    'Once the new member is ready, the cluster has 5 voting members and tolerates 1 member failure. Each partition has 3 replicas (the replication factor).',
  ],
])('%i voters, factor %i, learner %s', (voters, replicationFactor, isLearner, text) => {
  expect(toleranceText({ voters, replicationFactor, isLearner }).trim()).toBe(text);
});
