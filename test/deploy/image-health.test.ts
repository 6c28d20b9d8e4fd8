// The image's health check, against a server that stands in for a member.

import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';

const CHECK = fileURLToPath(new URL('../../dist/cli/kvd/image-health.js', import.meta.url));

it.each([
  [200, 0],
  [503, 1],
])('requests the probe for rollouts, and turns status %i into exit code %i', async (status, exitCode) => {
  const requests: unknown[] = [];
  const server = createServer(({ url }, response) => {
    requests.push(url);
    response.writeHead(status).end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  try {
    const env = { ETCD_LISTEN_CLIENT_URLS: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
    const [code] = await once(execFile(process.execPath, [CHECK], { env }), 'exit');
    expect([code, requests]).toEqual([exitCode, ['/readyz?for=restart']]);
  } finally {
    server.close();
  }
});
