// Traefik watches its routes in the store, and proxies requests by them.

import { once } from 'node:events';
import { createServer } from 'node:http';
import { expect, onTestFinished } from 'vitest';
import { freePorts } from '../../src/net/free-ports.js';
import { programPath } from '../support/third-party-programs.js';
import { http, SOON } from './host.js';
import { testProgram, upTo } from './scenario.js';

testProgram('Traefik', 'traefik/ +3', async (host) => {
  const [port = 0, backendPort = 0] = await freePorts(2);
  const backend = createServer((request, response) => response.end(request.url)).listen(backendPort, '127.0.0.1');
  onTestFinished(() => void backend.close());
  await once(backend, 'listening');
  await host.change({ 'traefik/http/services/echo/loadbalancer/servers/0/url': `http://127.0.0.1:${backendPort}` });
  host.start(
    programPath('traefik'),
    '--global.checkNewVersion=false',
    '--global.sendAnonymousUsage=false',
    `--entryPoints.web.address=127.0.0.1:${port}`,
    `--providers.etcd.endpoints=${host.cluster.endpoints.join(',')}`,
    '--providers.providersThrottleDuration=100ms',
  );

  async function setRoute(name: string, exists: boolean): Promise<void> {
    await host.change({
      [`traefik/http/routers/${name}/rule`]: exists ? `Path(\`/${name}\`)` : undefined,
      [`traefik/http/routers/${name}/service`]: exists ? 'echo' : undefined,
    });
    await expect.poll(() => http(port, `/${name}`), SOON).toMatchObject({ status: exists ? 200 : 404 });
  }

  return {
    async work(round) {
      await setRoute(`route${round}`, true);
      await setRoute('temporary', true);
      await setRoute('temporary', false);
      for (const i of upTo(round)) expect(await http(port, `/route${i}`)).toEqual({ status: 200, text: `/route${i}` });
    },
  };
});
