// The wait for healthy members. This process stands in for a member: it serves /health and writes the log.

import { once } from 'node:events';
import { appendFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { pause } from '../../../../../src/timer.js';
import { removeFolder, temporaryFolder } from '../../../../../test/support/harness/cleanup.js';
import { LocalCluster, type LocalMember } from './local-cluster.js';

/** Shorter than two polls, so a wait fails unless nearly every poll sees progress. */
const TIMEOUT_MS = 75;
const server = createServer();
let cluster: LocalCluster;
let member: LocalMember;

beforeEach(async () => {
  cluster = await LocalCluster.create(temporaryFolder('local-cluster'), { nodes: 1, basePort: 0 });
  member = cluster.member('node1');
  // A member counts as running if its command line contains its data directory.
  Object.assign(member, { pid: process.pid, dataDir: '' });
});

afterEach(async () => {
  server.removeAllListeners('request').closeAllConnections();
  await once(server.close(), 'close');
  removeFolder(cluster.folder);
});

/** Logs a message at each health check, and passes the checks from the `healthyFrom`th on. */
async function serve(healthyFrom: number, messageOf: (check: number) => string): Promise<void> {
  let checks = 0;
  server.on('request', (_, response) => {
    appendFileSync(member.logFile, `${JSON.stringify({ ts: checks, msg: messageOf(checks) })}\n`);
    response.writeHead(++checks >= healthyFrom ? 200 : 503).end();
  });
  await once(server.listen(Number(new URL(member.clientUrl).port), '127.0.0.1'), 'listening');
}

test('outlasts its timeout while a member loads, and while it logs new messages', async () => {
  const healthy = cluster.waitUntilHealthy(TIMEOUT_MS);
  await pause(4 * TIMEOUT_MS);
  await serve(8, (check) => `step ${check}`);
  await expect(healthy).resolves.toBeUndefined();
});

test('outlasts its timeout while its caller sees progress', async () => {
  await serve(8, () => 'request took too long');
  let done = 0;
  cluster.otherProgress = () => done++;
  await expect(cluster.waitUntilHealthy(TIMEOUT_MS)).resolves.toBeUndefined();
});

test('fails, and names the log, if a member only repeats a message', async () => {
  await serve(Number.POSITIVE_INFINITY, () => 'waiting for a leader');
  await expect(cluster.waitUntilHealthy(TIMEOUT_MS)).rejects.toThrow(
    `node1 is not healthy, and has made no progress for 0 s: see ${member.logFile}`,
  );
});
