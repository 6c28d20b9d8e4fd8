import { describe } from 'vitest';
import { seeds } from '../../support/seeds.js';
import { compareAnswers, NAMES } from './same-answers.js';

const SEEDS = seeds(1);

describe.each(SEEDS)('members with and without a replica (seed %i)', (seed) => {
  describe('of the only partition', () => compareAnswers(seed, 1, NAMES));
  describe('of three partitions', () => compareAnswers(seed, 3, NAMES));
});
