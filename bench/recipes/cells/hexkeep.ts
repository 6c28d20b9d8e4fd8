// Starts one member and one worker.

import { VERSION } from '../../../src/version.js';
import { COMPACTING, clusterOptions } from '../../clusters/servers.js';
import { hexkeepCounters } from './hexkeep-counters.js';
import type { System } from './system.js';

export const hexkeep: System = {
  title: `Hexkeep ${VERSION}`,
  protocol: 'hexkeep',
  async start(processes) {
    const [endpoint = ''] = (await processes.startCluster({ ...clusterOptions(COMPACTING), size: 1 })).endpoints;
    processes.startModule('hexkeep-worker', [endpoint]);
    using counters = hexkeepCounters(endpoint);
    // A query needs no worker, so only a method shows that it is ready. No row uses this cell.
    await processes.untilSuccess('the worker', () => counters.add('probe'));
    return endpoint;
  },
};
