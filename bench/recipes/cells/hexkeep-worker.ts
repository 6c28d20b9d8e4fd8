// Hexkeep's worker process. Its argument is the endpoint.

import { Client } from '../../../src/client/index.js';
import { counterService } from './hexkeep-counters.js';

const [endpoint = ''] = process.argv.slice(2);
await counterService(new Client({ endpoints: [endpoint] })).serve();
