import { suiteConfig } from '../harness/suite-config.js';

export default suiteConfig('crashes');
