import { suiteConfig } from '../support/harness/suite-config.js';

export default suiteConfig('install');
