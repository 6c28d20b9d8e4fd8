import { mergeConfig } from 'vitest/config';
import { suiteConfig } from '../support/harness/suite-config.js';
import { isolatedWorkers } from './isolated-worker.js';

export default mergeConfig(suiteConfig('programs'), {
  test: { globalSetup: 'test/programs/install.ts', pool: isolatedWorkers },
});
