// Needs: etcd

import { programSteps } from './program-steps.js';
import { rawSteps } from './raw-steps.js';
import { watchSteps } from './raw-watch.js';
import { compareSessions } from './session.js';

const calls = [...rawSteps, ...programSteps];

compareSessions('single calls', calls);
compareSessions('watch streams', watchSteps);

const partitions = 8;
compareSessions('eight partitions: single calls', calls, { partitions });
compareSessions('eight partitions: watch streams', watchSteps, { partitions });
