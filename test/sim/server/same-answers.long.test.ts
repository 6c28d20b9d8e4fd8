import { describe } from 'vitest';
import { compareAnswers, NAMES } from './same-answers.js';

const SEEDS = Array.from({ length: Number(process.env['HEXKEEP_ANSWER_SEEDS'] ?? 1) }, (_, i) => i + 1);

describe.each(SEEDS)('members with and without a replica (seed %i)', (seed) => {
  describe('of the only partition', () => compareAnswers(seed, 1, NAMES));
  describe('of three partitions', () => compareAnswers(seed, 3, NAMES));
});
