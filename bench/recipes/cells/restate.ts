// Starts one Restate server and one worker. The server has its default settings, except for addresses, logging and telemetry.

import { join } from 'node:path';
import { httpCounters, post } from './http-counters.js';
import { packageIn, RESTATE_SDK, RESTATE_SERVER, versionIn } from './peers.js';
import type { System } from './system.js';

export const restateIn = (peers: string): System => ({
  title: `Restate ${versionIn(peers, RESTATE_SERVER)}, SDK ${versionIn(peers, RESTATE_SDK)}`,
  protocol: 'http',
  async start(processes) {
    const free = () => processes.freeEndpoint();
    const [node, ingress, admin, worker] = await Promise.all([free(), free(), free(), free()]);
    processes.start(join(packageIn(peers, RESTATE_SERVER), 'bin', 'restate-server'), ['--no-logo'], {
      RESTATE_BASE_DIR: processes.folder,
      RESTATE_NODE_NAME: 'one',
      RESTATE_DISABLE_TELEMETRY: 'true',
      DO_NOT_TRACK: '1',
      RESTATE_LOG_FILTER: 'warn',
      RESTATE_LISTEN_MODE: 'tcp',
      RESTATE_BIND_IP: '127.0.0.1',
      RESTATE_ADVERTISED_HOST: '127.0.0.1',
      RESTATE_BIND_ADDRESS: node,
      RESTATE_ADVERTISED_ADDRESS: `http://${node}`,
      RESTATE_INGRESS__BIND_ADDRESS: ingress,
      RESTATE_ADMIN__BIND_ADDRESS: admin,
    });
    // By default, the SDK logs two lines for each call.
    processes.startModule('restate-worker', [peers, worker], { RESTATE_LOGGING: 'WARN' });
    await processes.untilSuccess('Restate to register its worker', () =>
      post(`http://${admin}/deployments`, false, { uri: `http://${worker}` }),
    );
    using counters = httpCounters(ingress);
    await processes.untilSuccess('the first read', () => counters.read('probe'));
    return ingress;
  },
});
