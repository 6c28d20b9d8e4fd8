import { mergeConfig } from 'vitest/config';
import { suiteConfig } from '../support/harness/suite-config.js';

// The network suite counts timeouts, so files run one at a time. A file's scenarios mostly wait, so several run at once.
export default mergeConfig(suiteConfig('procedures'), { test: { maxConcurrency: 6 } });
