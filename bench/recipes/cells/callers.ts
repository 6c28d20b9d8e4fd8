// The callers' process. Its argument is a plan, and its only message is the outcome.

import { hexkeepCounters } from './hexkeep-counters.js';
import { httpCounters } from './http-counters.js';
import { Load } from './load.js';
import type { Plan } from './run.js';

const { protocol, endpoint, pids, seconds } = JSON.parse(process.argv[2] ?? '') as Plan;
process.on('disconnect', () => process.exit(1));
const counters = protocol === 'hexkeep' ? hexkeepCounters(endpoint) : httpCounters(endpoint);
const outcome = await new Load(counters, pids).run(seconds);
process.send?.(outcome, () => process.exit(0));
